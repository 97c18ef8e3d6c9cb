import type { KeyspaceRecord } from '@holdfast/catalog';
import type { KeyspaceSettings } from '@holdfast/client';

/** The replication for a new keyspace like that of a record. The cluster chooses its replicas anew. */
export function replicationSettings({
  replication,
}: Pick<KeyspaceRecord, 'replication'>): KeyspaceSettings['replication'] {
  if (replication === 'raft') return replication;
  const { mode, factor, write, read, values } = replication;
  return { mode, factor, write, read, values };
}
