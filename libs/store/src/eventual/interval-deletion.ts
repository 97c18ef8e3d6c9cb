import { REPLICA_PLACES } from '@holdfast/catalog';
import { EMPTY_BYTES } from '@holdfast/io';
import { clearDotted } from '@holdfast/eventual';
import { Consistency, DELETE_RANGE_KEYS_MAX, SCAN_READS_MAX } from '@holdfast/wire';
import { encodeStoredValue } from '../command/stored-value.ts';
import type { DataCall } from '../request/data-call.ts';
import type { LeaderlessKeyspace } from './keyspace-replicas.ts';
import type { StateChange } from './keyspace-versions.ts';
import { answerDeleted, type WriteGroups } from './write-groups.ts';

/** A deleted key has a value that expired long ago: with a revision, until every replica has had it. */
export const DELETED: Uint8Array = encodeStoredValue(EMPTY_BYTES, EMPTY_BYTES, 1);

interface Deletion {
  readonly writes: Pick<WriteGroups, 'add' | 'addBefore' | 'change'>;
  /** Replicas that must have it on disk. */
  readonly needed: number;
  readonly isLive: (stored: Uint8Array) => boolean;
  /** The next revision. Undefined: the call was rejected. */
  readonly stamp: () => number | undefined;
}

/** Deletes the keys of an interval that this replica has, up to a limit. What others write at the same time can stay. */
export async function deleteInterval(
  call: DataCall,
  op: number,
  keyspace: LeaderlessKeyspace,
  { writes, needed, isLive, stamp }: Deletion,
): Promise<void> {
  const { reader } = call;
  const { versions } = keyspace;
  const asked = reader.limit(op);
  const keysMax = asked === 0 ? DELETE_RANGE_KEYS_MAX : Math.min(asked, DELETE_RANGE_KEYS_MAX);
  const keys: Uint8Array[] = [];
  let reads = 0;
  let resumeKey: Uint8Array = EMPTY_BYTES;
  await versions.visit({ start: reader.key(op), end: reader.endKey(op) }, (key, _revision, stored) => {
    if (keys.length === keysMax || reads++ === SCAN_READS_MAX) {
      resumeKey = key.slice();
      return false;
    }
    if (isLive(stored())) keys.push(key.slice());
    return true;
  });
  if (!call.waitsFor(op)) return;
  const deleted = { count: keys.length, resumeKey };
  const last = keys.pop();
  if (last === undefined) {
    answerDeleted(call, op, deleted, { served: Consistency.one, revision: 0 });
    return;
  }
  // All in this turn: they are one record of the log, and the answer comes with the last one.
  for (const key of keys) {
    const revision = stamp();
    if (revision === undefined) return;
    if (versions.merges) writes.change(keyspace, clearingAt(key, revision));
    else writes.addBefore(keyspace, key, DELETED, revision);
  }
  const revision = stamp();
  if (revision === undefined) return;
  const write = { call, op, revision, needed, flags: 0, deleted };
  if (versions.merges) writes.change(keyspace, clearingAt(last, revision), write);
  else writes.add(keyspace, last, DELETED, write);
}

function clearingAt(key: Uint8Array, revision: number): StateChange {
  return { key, apply: (state) => clearDotted(state, revision, REPLICA_PLACES) };
}
