import type { AbortSignalLike, OpResult, ReplicaState } from '@holdfast/client';
import { copyBytes, EMPTY_BYTES, equalBytes, type KeyspaceId, type NodeId, sleep } from '@holdfast/io';
import {
  Consistency,
  encodeJoinedRecords,
  HoldfastError,
  OpKind,
  STORED_ROWS_BYTES_TARGET,
  StoredRowsBuilder,
} from '@holdfast/wire';
import { encodeStoredValue } from '../format/stored-value.ts';
import type { BackupWorld } from '../task.ts';
import type { ExportedBlock, RowSection } from './exported-block.ts';
import { execute, kept } from './retry.ts';

/** The content type of a row with several concurrent values: each is a stored value after its length, as in joined records. */
export const CONCURRENT_VALUES_TYPE: Uint8Array = Uint8Array.of(4);
/** After this time, a replica that still compares is asked again. Milliseconds. */
const COMPARE_MS = 20_000;
/** Comparing all replicas, in milliseconds. */
const MERGE_MS = 60 * 60_000;
/** How long replicas that run may have no connection to each other, for example after a restart. Milliseconds. */
const LINK_MS = 30_000;
const PAUSE_MS = 250;

/**
 * Gives each replica of a leaderless keyspace what any of them has. Afterwards each has every write that a majority has
 * acknowledged, and every deletion; and every new write gets a later revision.
 *
 * @returns the replicas that have compared everything with all others that run
 * @throws HoldfastError `HF_KEYSPACE_NOT_FOUND`; `HF_NO_QUORUM` when a majority cannot be reached, or its replicas cannot reach each other
 */
export async function mergeReplicas(
  { client, clock }: Pick<BackupWorld, 'client' | 'clock'>,
  keyspace: KeyspaceId,
  signal: AbortSignalLike | undefined,
): Promise<readonly NodeId[]> {
  const info = (await client.keyspaces.list({ signal })).find(({ id }) => id === keyspace);
  if (info?.state !== 'active' || info.replication === 'raft') throw deleted();
  const { length } = info.replication.replicas;
  const sinceMs = clock.monotonicMs();
  for (;;) {
    await client.keyspaces.repair(info.name, { deadlineMs: COMPARE_MS, signal });
    const elapsedMs = clock.monotonicMs() - sinceMs;
    const states = await client.keyspaces.replicas(info.name, { signal });
    const running = states.filter(({ report }) => report !== undefined);
    if (2 * running.length <= length) {
      const detail = `${length - running.length} of ${length} replicas of ${info.name} cannot be reached`;
      throw new HoldfastError('HF_NO_QUORUM', { detail });
    }
    const merged = running.filter((state) => hasCompared(state, running, elapsedMs));
    if (merged.length > 0) return merged.map(({ node }) => node);
    if (elapsedMs > (running.some((state) => canReach(state, running)) ? MERGE_MS : LINK_MS)) {
      const detail = `the replicas of ${info.name} cannot compare what they have`;
      throw new HoldfastError('HF_NO_QUORUM', { detail });
    }
    await sleep(clock, PAUSE_MS);
  }
}

/**
 * Runs work that reads leaderless keyspaces. They keep no old versions, and a listing of one that is being deleted can end early
 * without an error, so the result counts only if all of them still exist afterwards.
 *
 * @throws HoldfastError `HF_KEYSPACE_NOT_FOUND`, also instead of an error of the work
 */
export async function whileExisting(
  { client }: Pick<BackupWorld, 'client'>,
  keyspaces: readonly KeyspaceId[],
  signal: AbortSignalLike | undefined,
  work: () => Promise<unknown>,
): Promise<void> {
  if (keyspaces.length === 0) return;
  const [result] = await Promise.allSettled([work()]);
  const existing = (await client.keyspaces.list({ signal })).filter(({ state }) => state === 'active');
  if (keyspaces.some((keyspace) => !existing.some(({ id }) => id === keyspace))) throw deleted();
  if (result.status === 'rejected') throw result.reason;
}

function deleted(): HoldfastError {
  const detail = 'a leaderless keyspace was deleted while it was being read';
  return new HoldfastError('HF_KEYSPACE_NOT_FOUND', { detail });
}

/** Whether the replica has everything that the running ones had `elapsedMs` ago. */
function hasCompared(
  { node, report }: ReplicaState,
  running: readonly ReplicaState[],
  elapsedMs: number,
): boolean {
  if (report?.isComplete !== true) return false;
  return running.every((other) => {
    if (other.node === node) return true;
    const compared = report.others.find((one) => one.node === other.node)?.compared;
    return compared !== undefined && compared.agoMs + compared.tookMs <= elapsedMs;
  });
}

function canReach({ node, report }: ReplicaState, running: readonly ReplicaState[]): boolean {
  return running.every(
    (other) =>
      other.node === node || report?.others.some((one) => one.node === other.node && one.isConnected),
  );
}

/** The rows that a replica of a leaderless keyspace lists, with the values that readers see. */
export async function* listed(
  world: Pick<BackupWorld, 'client' | 'clock'>,
  { keyspace, replicas = [] }: Pick<RowSection, 'keyspace' | 'replicas'>,
  from: Uint8Array | undefined,
  signal: AbortSignalLike | undefined,
): AsyncGenerator<ExportedBlock> {
  const scan = { kind: OpKind.scan, keyspace, endKey: EMPTY_BYTES, consistency: Consistency.eventual };
  const nodes = [...replicas];
  let key: Uint8Array | undefined = from ?? EMPTY_BYTES;
  while (key !== undefined) {
    const page: OpResult = await execute(
      world,
      { ...scan, key, limitBytes: STORED_ROWS_BYTES_TARGET },
      signal,
      nodes,
    );
    key = kept(page.resumeKey);
    yield { ...toStoredRows(page), next: key && { key, below: 0 } };
  }
}

/** One row for each key, also if it has several values. */
function toStoredRows(page: OpResult): Pick<ExportedBlock, 'rows' | 'count'> {
  const rows = new StoredRowsBuilder();
  let key: Uint8Array = EMPTY_BYTES;
  let revision = 0;
  let values: Uint8Array[] = [];
  const end = (): void => {
    const [value] = values;
    if (value === undefined) return;
    const joined = {
      contentType: CONCURRENT_VALUES_TYPE,
      value: encodeJoinedRecords(values),
      expiresAtMs: 0,
    };
    rows.add(key, values.length === 1 ? value : encodeStoredValue(joined), revision);
  };
  const reader = page.rows();
  while (reader.next()) {
    if (!equalBytes(reader.key, key)) {
      end();
      key = copyBytes(reader.key);
      values = [];
    }
    ({ revision } = reader);
    values.push(encodeStoredValue(reader));
  }
  end();
  return { rows: rows.bytes, count: rows.count };
}
