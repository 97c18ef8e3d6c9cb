/** What imports and exports must say about leaderless keyspaces in which a put does not replace the value of its key. */
import type { KeyspaceInfo } from '@holdfast/client';
import type { Output } from '../output.ts';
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

export function hasConcurrentValues(keyspace: KeyspaceInfo | undefined): boolean {
  return getValues(keyspace) === 'concurrent';
}

function getValues(keyspace: KeyspaceInfo | undefined): string | undefined {
  return typeof keyspace?.replication === 'object' ? keyspace.replication.values : undefined;
}
