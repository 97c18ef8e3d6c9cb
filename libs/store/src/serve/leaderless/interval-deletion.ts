import { REPLICA_PLACES } from '@holdfast/catalog';
import { EMPTY_BYTES, type KeyInterval, type NodeId } from '@holdfast/io';
import { clearDotted, toLevel } from '@holdfast/leaderless';
import { Consistency, DELETE_RANGE_KEYS_MAX, LeaderlessKind, SCAN_READS_MAX } from '@holdfast/wire';
import { encodeStoredValue } from '../../base/stored-value.ts';
import type { DataCall } from '../../base/peers/data-call.ts';
import { RETRY_AFTER_MS } from '../requests/write-waiter.ts';
import { countForRead, type LeaderlessKeyspace, otherReplicas } from './keyspace-replicas.ts';
import type { StateChange } from './keyspace-versions.ts';
import { type SendRequest, PairComparison } from './pair-comparison.ts';
import type { ReplicaRequests } from './replica-requests.ts';
import { answerDeleted, type WriteGroups } from './write-groups.ts';

/** A deleted key has a value that expired long ago: with a revision, until every replica has had it. */
export const DELETED: Uint8Array = encodeStoredValue(EMPTY_BYTES, EMPTY_BYTES, 1);

interface Deletion {
  readonly writes: Pick<WriteGroups, 'add' | 'addBefore' | 'change'>;
  readonly requests: Pick<ReplicaRequests, 'send'>;
  readonly self: NodeId;
  /** Replicas whose keys it deletes, and that must have it on disk. */
  readonly needed: number;
  readonly isLive: (stored: Uint8Array) => boolean;
  /** The next `count` revisions. Undefined: the call was rejected. */
  readonly stamp: (count: number) => readonly number[] | undefined;
}

/**
 * Deletes the keys of an interval that the replicas of its level have, up to a limit. What others write at the same time can
 * stay.
 */
export async function deleteInterval(
  call: DataCall,
  op: number,
  keyspace: LeaderlessKeyspace,
  deletion: Deletion,
): Promise<void> {
  const { reader } = call;
  const { writes, needed, isLive, stamp } = deletion;
  const { versions, replication } = keyspace;
  const requestedLimit = reader.limit(op);
  const keysMax =
    requestedLimit === 0 ? DELETE_RANGE_KEYS_MAX : Math.min(requestedLimit, DELETE_RANGE_KEYS_MAX);
  const interval = { start: reader.key(op).slice(), end: reader.endKey(op).slice() };
  let page = await readPage(keyspace, interval, keysMax, isLive);
  if (needed > 1) {
    const bound = page.resumeKey;
    const part = { start: interval.start, end: bound.length > 0 ? bound : interval.end };
    if (!(await exchangeAtLevel(keyspace, part, deletion))) {
      const detail = `the level needs ${needed} replicas, and fewer have answered`;
      call.refuse(op, 'HF_NO_QUORUM', { detail, retryAfterMs: RETRY_AFTER_MS });
      return;
    }
    page = await readPage(keyspace, part, keysMax, isLive);
    if (page.resumeKey.length === 0) page = { keys: page.keys, resumeKey: bound };
  }
  if (!call.waitsFor(op)) return;
  const { keys, resumeKey } = page;
  const deleted = { count: keys.length, resumeKey };
  if (keys.length === 0) {
    answerDeleted(call, op, deleted, {
      served: Consistency[toLevel(needed, replication.factor)],
      revision: 0,
    });
    return;
  }
  const revisions = stamp(keys.length);
  if (revisions === undefined) return;
  // All in this turn: they are one record of the log, and the response comes with the last one.
  for (const [i, key] of keys.entries()) {
    const revision = revisions[i]!;
    const write = i === keys.length - 1 ? { call, op, revision, needed, flags: 0, deleted } : undefined;
    if (versions.merges) writes.change(keyspace, clearingAt(key, revision), write);
    else if (write === undefined) writes.addBefore(keyspace, key, DELETED, revision);
    else writes.add(keyspace, key, DELETED, write);
  }
}

/** The first live keys of the interval at this replica, and where the next page begins; empty: this is the last one. */
async function readPage(
  { versions }: LeaderlessKeyspace,
  interval: KeyInterval,
  keysMax: number,
  isLive: Deletion['isLive'],
): Promise<{ readonly keys: readonly Uint8Array[]; readonly resumeKey: Uint8Array }> {
  const keys: Uint8Array[] = [];
  let reads = 0;
  let resumeKey: Uint8Array = EMPTY_BYTES;
  await versions.visit(interval, (key, _revision, stored) => {
    if (keys.length === keysMax || reads++ === SCAN_READS_MAX) {
      resumeKey = key.slice();
      return false;
    }
    if (isLive(stored())) keys.push(key.slice());
    return true;
  });
  return { keys, resumeKey };
}

/** Resolves with true as soon as this replica has the versions that enough others have in the interval. */
function exchangeAtLevel(
  keyspace: LeaderlessKeyspace,
  interval: KeyInterval,
  { requests, self, needed }: Deletion,
): Promise<boolean> {
  const { promise, resolve, reject } = Promise.withResolvers<boolean>();
  const exchanged = [self];
  const exchanges = otherReplicas(keyspace, self).map(async (node) => {
    const send: SendRequest = (kind, content) =>
      new Promise((done) => requests.send(node, kind, keyspace.id, content, done));
    if ((await send(LeaderlessKind.whole, EMPTY_BYTES)) === undefined) return;
    if (!(await new PairComparison(keyspace, 0, send).exchange(interval))) return;
    exchanged.push(node);
    if (countForRead(keyspace.replication, exchanged) >= needed) resolve(true);
  });
  Promise.all(exchanges).then(() => resolve(false), reject);
  return promise;
}

function clearingAt(key: Uint8Array, revision: number): StateChange {
  return { key, apply: (state) => clearDotted(state, revision, REPLICA_PLACES) };
}
