import { copyBytes, EMPTY_BYTES, type KeyspaceId } from '@holdfast/io';
import { asIs, type CallOptions, execute, type OpResult, type Transport } from '@holdfast/transport';
import {
  Consistency,
  type DataSize,
  encodeMaintenanceRequest,
  HoldfastError,
  OpKind,
  readDataSize,
} from '@holdfast/wire';
import type { KeyspaceInfo } from './keyspaces.ts';

/** Keyspaces that are estimated at the same time, and ranges of each. */
const CONCURRENT = 16;

/**
 * Adds up the estimates of the ranges of a strong keyspace. The deadline applies to each range.
 *
 * @param index the id of an index, for its entries; 0 for the rows
 */
export async function estimateInRanges(
  transport: Transport,
  keyspace: KeyspaceId,
  index: number,
  options: CallOptions,
): Promise<DataSize> {
  const parts = transport.parts(keyspace, EMPTY_BYTES, EMPTY_BYTES) ?? [
    { start: EMPTY_BYTES, end: EMPTY_BYTES },
  ];
  const value = encodeMaintenanceRequest({ kind: 'size', index, ranges: parts.length });
  const request = { kind: OpKind.maintenance, keyspace, value };
  const sum = { rows: 0, bytes: 0 };
  // The map can be old. A range counts only for the request that names its first key, so none counts twice.
  await forEachConcurrently(parts, async ({ start, end }) => {
    for (let key: Uint8Array | undefined = start; key !== undefined;) {
      const { deadlineMs, signal } = options;
      const result: OpResult = await execute(
        transport,
        { ...request, key, endKey: end, deadlineMs },
        asIs,
        signal,
      );
      const { rows, bytes } = readDataSize(result.value);
      sum.rows += rows;
      sum.bytes += bytes;
      key = result.resumeKey === undefined ? undefined : copyBytes(result.resumeKey);
    }
  });
  return sum;
}

/**
 * Adds `size` to the active keyspaces. The deadline applies to all of them together: a keyspace whose nodes have not responded by then
 * stays without one.
 */
export async function addSizes(
  transport: Transport,
  keyspaces: readonly KeyspaceInfo[],
  { deadlineMs = transport.deadlineMs, signal }: CallOptions,
): Promise<readonly KeyspaceInfo[]> {
  const endMs = transport.clock.monotonicMs() + deadlineMs;
  const options: CallOptions = {
    signal,
    get deadlineMs() {
      const leftMs = Math.floor(endMs - transport.clock.monotonicMs());
      if (leftMs < 1) throw new HoldfastError('HF_DEADLINE_EXCEEDED');
      return leftMs;
    },
  };
  const sizes = new Map<number, DataSize>();
  await forEachConcurrently(keyspaces, async (info) => {
    if (info.state !== 'active') return;
    try {
      sizes.set(info.id, await estimateSize(transport, info, options));
    } catch (error) {
      if (!(error instanceof HoldfastError) || signal?.aborted === true) throw error;
    }
  });
  return keyspaces.map((info) => (sizes.has(info.id) ? { ...info, size: sizes.get(info.id) } : info));
}

/** The rows of a keyspace of any kind. */
export function estimateSize(
  transport: Transport,
  info: KeyspaceInfo,
  options: CallOptions,
): Promise<DataSize> {
  return info.replication === 'raft'
    ? estimateInRanges(transport, info.id as KeyspaceId, 0, options)
    : estimateInReplica(transport, info.name, options);
}

/** Each replica of a leaderless keyspace has all its rows. */
function estimateInReplica(
  transport: Transport,
  keyspace: string,
  { deadlineMs, signal }: CallOptions,
): Promise<DataSize> {
  const value = encodeMaintenanceRequest({ kind: 'size', index: 0, ranges: 1 });
  const operation = {
    kind: OpKind.maintenance,
    keyspace,
    key: EMPTY_BYTES,
    value,
    consistency: Consistency.one,
    deadlineMs,
  };
  return execute(transport, operation, (result) => readDataSize(result.value), signal);
}

/** Begins no further item after a failure. */
export async function forEachConcurrently<T>(
  items: readonly T[],
  work: (item: T) => Promise<void>,
): Promise<void> {
  let next = 0;
  const run = async (): Promise<void> => {
    try {
      while (next < items.length) await work(items[next++]);
    } finally {
      next = items.length;
    }
  };
  await Promise.all(Array.from({ length: Math.min(CONCURRENT, items.length) }, run));
}
