/** What the rows of an import do to the values that their keys have. */
import type { KeyspaceInfo } from '@holdfast/client';
import type { Output } from '../output.ts';
import type { ClientStore } from '../store/client-store.ts';
import { UsageError } from '../usage-error.ts';

/** Why no row can be imported into a keyspace; undefined when rows can, or the keyspace is unknown. */
export function findImportObstacle(keyspace: KeyspaceInfo | undefined): string | undefined {
  const values = getValues(keyspace);
  if (values !== 'counter' && values !== 'set') return undefined;
  return `the keyspace ${keyspace?.name} has ${values}s, which an import cannot write; to copy or restore them, use \`holdfast backup\``;
}

/** Warns if rows will not replace values. @throws UsageError when the keyspace takes no rows */
export function checkImportTarget(keyspace: KeyspaceInfo | undefined, output: Output): void {
  const obstacle = findImportObstacle(keyspace);
  if (obstacle !== undefined) throw new UsageError(obstacle);
  if (hasConcurrentValues(keyspace))
    output.note('warning: this keyspace keeps concurrent values, so a row does not replace those of its key');
}

/**
 * Whether the rows of an import are written without a condition. An import that needs that, but was not asked to replace rows, can only
 * fill an empty keyspace.
 *
 * @param options `resume`: the first run has found the keyspace empty
 * @throws UsageError
 */
export async function chooseOverwrite(
  store: ClientStore,
  keyspace: KeyspaceInfo | undefined,
  options: { readonly keyspace: string } & Partial<
    Readonly<Record<'overwrite' | 'generateKeys' | 'allowRepeatedKeys' | 'resume', boolean | undefined>>
  >,
): Promise<boolean> {
  if (options.overwrite === true || options.generateKeys === true || hasConcurrentValues(keyspace))
    return true;
  // A listing shows only one replica, which can lack rows, so it cannot prove that the keyspace is empty.
  if (typeof keyspace?.replication === 'object')
    throw new UsageError(
      `${options.keyspace} is leaderless, so an import replaces the rows with the same keys: add --overwrite`,
    );
  if (options.allowRepeatedKeys !== true) return false;
  if (options.resume === true) return true;
  if (await store.isEmpty(options.keyspace)) return true;
  throw new UsageError(
    `${options.keyspace} has rows, and an import with --allow-repeated-keys would replace those with the same keys: add --overwrite`,
  );
}

export function hasConcurrentValues(keyspace: KeyspaceInfo | undefined): boolean {
  return getValues(keyspace) === 'concurrent';
}

function getValues(keyspace: KeyspaceInfo | undefined): string | undefined {
  return typeof keyspace?.replication === 'object' ? keyspace.replication.values : undefined;
}
