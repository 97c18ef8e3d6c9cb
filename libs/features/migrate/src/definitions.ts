import type { Client, Fence } from '@holdfast/client';
import { hasCode, HoldfastError, withDetail } from '@holdfast/wire';
import type { MigrationClient } from './migration-client.ts';
import type { Step } from './migration-step.ts';

/** Most invalid rows that an error names. */
const VIOLATIONS_MAX = 3;

/** What {@link applyDefinition} needs from the run of a migration. */
export interface DefinitionRun {
  readonly client: Pick<MigrationClient, 'keyspaces' | 'schemas' | 'statements'>;
  /** The lock of the run. Without it, a delayed request could undo the later statements of another run. */
  readonly fenced: { readonly fence?: Fence };
  /** An earlier attempt may have had its effect. */
  readonly isRepeated: boolean;
  /** Waits before a build or a validation is polled again. It ends the run by throwing. */
  readonly pause: () => Promise<void>;
  /** Awaited between the pages of the check of a schema. It ends the run by throwing. */
  readonly betweenPages?: (() => Promise<void>) | undefined;
}

/**
 * Applies a statement on a keyspace, an index or a schema, and waits until it is complete. These cannot be in a transaction with the
 * record of the migration, so each can be repeated instead.
 *
 * @throws HoldfastError that names the keyspace
 */
export async function applyDefinition(
  step: Pick<Step, 'text' | 'action'>,
  run: DefinitionRun,
): Promise<void> {
  try {
    await apply(step, run);
  } catch (error) {
    const name = JSON.stringify(step.action.keyspace);
    if (!(error instanceof HoldfastError) || error.detail?.includes(name) === true) throw error;
    throw withDetail(error, `the keyspace ${name}: ${error.detail ?? error.info.title}`);
  }
}

async function apply({ text, action }: Pick<Step, 'text' | 'action'>, run: DefinitionRun): Promise<void> {
  const { client, fenced, isRepeated, pause } = run;
  const runStatement = async (): Promise<{ readonly state: string }> =>
    JSON.parse((await client.statements.page({ text, parameters: [], ...fenced })).rows[0]) as {
      state: string;
    };
  const tolerate = (code: Parameters<typeof hasCode>[1], isTolerated: boolean) => (error: unknown) => {
    if (!isTolerated || !hasCode(error, code)) throw error;
  };
  switch (action.kind) {
    case 'createKeyspace':
      await client.keyspaces
        .create(action.keyspace, action.settings, fenced)
        .catch(tolerate('HF_KEYSPACE_EXISTS', action.isConditional));
      return;
    case 'alterKeyspace':
      await client.keyspaces.update(action.keyspace, action.settings, fenced);
      return;
    case 'dropKeyspace':
      await client.keyspaces
        .delete(action.keyspace, fenced)
        .catch(tolerate('HF_KEYSPACE_NOT_FOUND', action.isConditional || isRepeated));
      return;
    case 'createIndex':
      while ((await runStatement()).state !== 'ready') await pause();
      return;
    case 'dropIndex':
      await runStatement().catch(tolerate('HF_INDEX_NOT_FOUND', isRepeated));
      return;
    case 'setSchema':
      return setSchema(action, run);
    case 'dropSchema':
      return client.schemas.delete(action.keyspace, fenced);
    case 'change':
      throw new TypeError('a change of rows is no definition');
  }
}

async function setSchema(
  { keyspace, schema, validates }: Step['action'] & { readonly kind: 'setSchema' },
  { client: { schemas }, fenced, pause, betweenPages }: DefinitionRun,
): Promise<void> {
  // A dry run comes first, so that a migration which fails does not leave a schema that rejects the writes to old rows.
  for (let after: string | undefined, isLeft = validates; isLeft; isLeft = after !== undefined) {
    const page = await schemas.check(keyspace, { schema, after });
    refuseViolations(page, 'not_applied');
    after = page.next;
    await betweenPages?.();
  }
  let info = await schemas.set(keyspace, schema, fenced);
  if (!validates) return;
  while (info.state !== 'valid') {
    if (info.complete) refuseViolations(info, 'applied');
    await pause();
    info = await schemas.validate(keyspace);
  }
}

function refuseViolations(
  { violations }: Pick<Awaited<ReturnType<Client['schemas']['check']>>, 'violations'>,
  outcome: 'applied' | 'not_applied',
): void {
  if (violations.length === 0) return;
  const rows = violations
    .slice(0, VIOLATIONS_MAX)
    .map(({ key, pointer, message }) => `${key} at "${pointer}": ${message}`);
  const detail = `existing rows violate the schema; repair them first: ${rows.join('; ')}`;
  throw new HoldfastError('HF_SCHEMA_VIOLATION', { detail, outcome });
}
