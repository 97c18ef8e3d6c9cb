import type { KeyspaceInfo, ReplicaState } from '@holdfast/client';

/** A keyspace for `--json`, with the members of the HTTP API. */
export function keyspaceJson(info: KeyspaceInfo): object {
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
    revision,
  };
}

function replicationJson({ replication }: KeyspaceInfo): unknown {
  if (replication === 'raft') return replication;
  const { mode, factor, write, read, values = 'latest', replicas } = replication;
  return { mode, factor, write, read, values, nodes: replicas.map(({ node }) => node) };
}

/** A replica of a leaderless keyspace for `--json`, likewise. */
export function replicaJson({ node, report, failure }: ReplicaState): object {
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
