import { toState } from './generate/compare.ts';
import { findUsedField, Shapes } from './generate/schema-shape.ts';
import { formatSubject, listConditionPaths } from './generate/sql-text.ts';
import type { MigrationClient } from './migration-client.ts';
import type { Migration } from './migration-files.ts';
import { conflictError } from './plan.ts';

/**
 * Refuses migrations after which a schema no longer has a field that the condition of a feed uses. That feed would report each changed
 * row as no longer matching, and then stay silent. Feeds are in no file, so only a run can check this, before its first statement.
 *
 * @throws HoldfastError `HF_CONFLICT`; as {@link toState} and {@link Shapes} for a keyspace with such a feed; those of the reads
 */
export async function refuseStaleFeeds(client: MigrationClient, due: readonly Migration[]): Promise<void> {
  const schemas = new Map<string, string>();
  for (const { action } of due.flatMap(({ steps }) => steps)) {
    if (action.kind === 'setSchema') schemas.set(action.keyspace, action.schema);
  }
  for (const { name: keyspace, state } of schemas.size === 0 ? [] : await client.keyspaces.list()) {
    const next = schemas.get(keyspace);
    if (next === undefined || state !== 'active') continue;
    const old = await client.schemas.describe(keyspace);
    if (old === undefined) continue;
    const { feeds } = await client.coordination.listFeeds({ keyspace });
    const selective = feeds.filter(({ where }) => where !== undefined);
    if (selective.length === 0) continue;
    const { schema = next } = toState({ name: keyspace, schema: next });
    const shapes = new Shapes();
    const lost = shapes.listLostFields(shapes.parse(old.source), shapes.parse(schema));
    for (const { name, where } of selective) {
      const field = findUsedField(lost, listConditionPaths(keyspace, where));
      if (field !== undefined)
        throw conflictError(
          `the feed ${name} uses ${formatSubject(keyspace, field)}, which the migrations remove: delete the feed first, and create it again after them`,
        );
    }
  }
}
