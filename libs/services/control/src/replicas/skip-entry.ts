import { EMPTY_BYTES, type KeyspaceId, type NodeId, type RangeId } from '@holdfast/io';
import { asIs, type CallOptions, execute, type Transport } from '@holdfast/transport';
import {
  afterChange,
  Consistency,
  encodeMaintenanceRequest,
  type EntryRequest,
  type EntryStatus,
  HoldfastError,
  OpKind,
  readEntryStatus,
} from '@holdfast/wire';

/** The deadline applies to each request. */
export interface SkipEntryOptions extends CallOptions {
  /** Members of the range that are not asked. They must never be started again, because they may have applied the entry. */
  readonly lostNodes?: readonly NodeId[] | undefined;
  /** Skips the entry although its writes may have been acknowledged: before a restart, or by the range that decides their transaction. */
  readonly acceptLoss?: boolean | undefined;
}

/**
 * See `Replicas.skipEntry`. This is a two-phase commit: no replica skips the entry before all have durably promised never to
 * apply it. A promise needs no abort, because a replica that has given it is replaced by a snapshot from one that has gone on.
 */
export async function skipEntry(
  transport: Transport,
  range: RangeId,
  entry: number,
  { lostNodes = [], acceptLoss = false, deadlineMs, signal }: SkipEntryOptions,
): Promise<readonly NodeId[]> {
  if (transport.topology === undefined)
    throw new HoldfastError('HF_UNSUPPORTED', { detail: 'not available through a gateway' });
  const ask = async (kind: EntryRequest['kind'], node?: NodeId): Promise<EntryStatus> => {
    const place = { keyspace: 0 as KeyspaceId, key: EMPTY_BYTES, range, node };
    const value = encodeMaintenanceRequest({ kind, entry });
    const operation = {
      ...place,
      kind: OpKind.maintenance,
      value,
      consistency: Consistency.eventual,
      deadlineMs,
    };
    try {
      return readEntryStatus((await execute(transport, operation, asIs, signal)).value);
    } catch (error) {
      if (!(error instanceof HoldfastError) || node === undefined) throw error;
      throw new HoldfastError(error.code, {
        detail: `node ${node}: ${error.detail ?? error.info.title}`,
        cause: error,
      });
    }
  };

  // The first replica can lag, and lack members that the others know.
  const statuses = new Map<NodeId, EntryStatus>();
  const members = new Set((await ask('inspect-entry')).members as readonly NodeId[]);
  for (const node of members) {
    if (lostNodes.includes(node)) continue;
    const status = await ask('inspect-entry', node);
    statuses.set(node, status);
    for (const member of status.members) members.add(member as NodeId);
  }
  const stopped = [...statuses.values()].find(({ stoppedAt }) => stoppedAt === entry);
  if (stopped === undefined) throw conflict(`no replica of range ${range} has stopped at entry ${entry}`);
  const check = (node: NodeId, { applied, mayHaveApplied }: EntryStatus): void => {
    if (applied >= entry)
      throw conflict(`node ${node} is past entry ${entry}, and the stopped replicas are replaced from it`);
    if (mayHaveApplied && !acceptLoss)
      throw conflict(
        `the writes of entry ${entry} may have been acknowledged: node ${node} may have applied it before it was restarted, or it completes transactions that other ranges have committed`,
      );
  };
  for (const [node, status] of statuses) check(node, status);

  const nodes = [...statuses.keys()].sort((a, b) => a - b);
  await afterChange('some replicas have promised not to apply the entry', async () => {
    for (const node of nodes) check(node, await ask('fence-entry', node));
    for (const node of nodes) await ask('skip-entry', node);
  });
  return nodes;
}

function conflict(detail: string): HoldfastError {
  return new HoldfastError('HF_CONFLICT', { detail, retryable: false });
}
