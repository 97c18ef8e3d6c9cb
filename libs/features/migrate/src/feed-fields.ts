import { parseQuery } from '@holdfast/query';
import { hasCode } from '@holdfast/wire';
import { type FieldPath, findUsedField } from './generate/schema-shape.ts';
import { formatSubject, listConditionPaths } from './generate/sql-text.ts';
import type { MigrationClient } from './migration-client.ts';
import type { Migration } from './migration-files.ts';
import { conflictError } from './plan.ts';

/**
 * Refuses migrations that remove a field from all rows while the condition of a feed uses it. That feed would report each row as no
 * longer matching, and then stay silent. Feeds are in no file, so only a run can check this, before its first statement.
 *
 * @throws HoldfastError `HF_CONFLICT`; those of the reads
 */
export async function refuseStaleFeeds(client: MigrationClient, due: readonly Migration[]): Promise<void> {
  const removed = new Map<string, FieldPath[]>();
  for (const { text, action } of due.flatMap(({ steps }) => steps)) {
    const fields = action.kind === 'change' ? listRemovedFields(text) : [];
    if (fields.length > 0) removed.set(action.keyspace, [...(removed.get(action.keyspace) ?? []), ...fields]);
  }
  if (removed.size === 0) return;
  for (const { name: keyspace, state, replication } of await client.keyspaces.list()) {
    const fields = removed.get(keyspace);
    if (fields === undefined || state !== 'active' || replication !== 'raft') continue;
    const { feeds } = await client.coordination.listFeeds({ keyspace }).catch((error: unknown) => {
      // A token for a prefix can list no feeds, and does not change all rows.
      if (!hasCode(error, 'HF_FORBIDDEN')) throw error;
      return { feeds: [] };
    });
    for (const { name, where } of feeds) {
      const field = findUsedField(fields, listConditionPaths(keyspace, where));
      if (field !== undefined)
        throw conflictError(
          `the feed ${name} uses ${formatSubject(keyspace, field)}, which the migrations remove: delete the feed first, and create it again after them`,
        );
    }
  }
}

/** The fields that a statement removes from all rows: with `WHERE TRUE`, or with `WHERE field IS NOT MISSING` or `IS NOT NULL`. */
function listRemovedFields(text: string): readonly FieldPath[] {
  const { statement } = parseQuery(text);
  if (statement.kind !== 'update') return [];
  const { where, removals } = statement;
  if (where.kind === 'literal' && where.value === true) return removals;
  if (where.kind !== 'not' || where.operand.kind !== 'isNull' || where.operand.operand.kind !== 'path')
    return [];
  const tested = JSON.stringify(where.operand.operand.path);
  return removals.filter((path) => JSON.stringify(path) === tested);
}
