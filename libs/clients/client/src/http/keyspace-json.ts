import type { LeaderlessSettings } from '@holdfast/catalog';
import type { KeyspaceInfo, ReplicaState } from '@holdfast/control';
import type { NodeId, Revision } from '@holdfast/io';

/** A keyspace as a gateway describes it. */
export interface KeyspaceJson {
  readonly name: string;
  readonly id: number;
  readonly state: KeyspaceInfo['state'];
  readonly replication:
    | 'raft'
    | (Omit<LeaderlessSettings, 'values'> & {
        readonly values: LeaderlessSettings['values'] | 'latest';
        readonly nodes: readonly NodeId[];
      });
  readonly replication_factor: number;
  readonly default_ttl_ms: number;
  readonly key_bytes_max: number;
  readonly value_bytes_max: number;
  readonly retention_ms: number;
  readonly leader_zone?: string;
  readonly quota_bytes?: number;
  readonly full?: boolean;
  readonly table?: KeyspaceInfo['table'];
  readonly restores?: KeyspaceInfo['restores'];
  readonly size?: KeyspaceInfo['size'];
  readonly revision: Revision;
}

export interface ReplicaJson {
  readonly node: NodeId;
  readonly error?: string;
  readonly complete?: boolean;
  readonly keys?: number;
  readonly settled_ms?: number;
  readonly others?: readonly {
    readonly node: NodeId;
    readonly connected: boolean;
    readonly owed_ms?: number;
    readonly compared_ms?: number;
    readonly comparison_took_ms?: number;
    readonly differences?: number;
  }[];
}

/** A keyspace in the HTTP API, and in the `--json` output of the command line. */
export function keyspaceJson(info: KeyspaceInfo): KeyspaceJson {
  const { name, id, state, replication, revision } = info;
  return {
    name,
    id,
    state,
    replication: replicationJson(info),
    replication_factor: replication === 'raft' ? 0 : replication.factor,
    default_ttl_ms: info.defaultTtlMs,
    key_bytes_max: info.keyBytesMax,
    value_bytes_max: info.valueBytesMax,
    retention_ms: info.retentionMs,
    ...(info.leaderZone !== undefined && { leader_zone: info.leaderZone }),
    ...(info.quotaBytes !== undefined && { quota_bytes: info.quotaBytes, full: info.isFull === true }),
    ...(info.table !== undefined && { table: { key: info.table.key } }),
    ...(info.restores !== undefined && { restores: info.restores }),
    ...(info.size !== undefined && { size: info.size }),
    revision,
  };
}

function replicationJson({ replication }: KeyspaceInfo): KeyspaceJson['replication'] {
  if (replication === 'raft') return replication;
  const { mode, factor, write, read, values = 'latest', replicas } = replication;
  return { mode, factor, write, read, values, nodes: replicas.map(({ node }) => node) };
}

/** A replica of a leaderless keyspace, likewise. */
export function replicaJson({ node, report, failure }: ReplicaState): ReplicaJson {
  if (report === undefined) return { node, error: failure?.code ?? 'HF_UNAVAILABLE' };
  return {
    node,
    complete: report.isComplete,
    keys: report.keys,
    settled_ms: report.settledMs,
    others: report.others.map(({ node: other, isConnected, owedMs, compared }) => ({
      node: other,
      connected: isConnected,
      owed_ms: owedMs,
      compared_ms: compared?.agoMs,
      comparison_took_ms: compared?.tookMs,
      differences: compared?.differences,
    })),
  };
}
