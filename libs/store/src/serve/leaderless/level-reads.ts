import { asError, copyBytes } from '@holdfast/io';
import { isStorageError } from '@holdfast/lsm';
import { Consistency } from '@holdfast/wire';
import { type DataCall, OpWait } from '../../base/peers/data-call.ts';
import { RETRY_AFTER_MS } from '../requests/write-waiter.ts';
import type { LeaderlessKeyspace } from './keyspace-replicas.ts';
import type { KeyVersion } from './key-version.ts';
import type { ReadRounds } from './read-rounds.ts';

/** Calls `use` with what this node has of the key of an operation, at once if it is in memory. */
export function readOwn(
  call: DataCall,
  op: number,
  { versions }: LeaderlessKeyspace,
  use: (own: KeyVersion) => void,
): void {
  try {
    const found = versions.get(call.reader.key(op));
    if (!(found instanceof Promise)) {
      use(found);
      return;
    }
    call.awaits(op, OpWait.node);
    found
      .then((version) => {
        if (!call.waitsFor(op)) return;
        call.awaits(op, OpWait.quorum);
        use(version);
      })
      .catch((error: unknown) => failRead(call, op, error));
  } catch (error) {
    failRead(call, op, error);
  }
}

/** What an operation wants to see of its key. */
interface Wanted {
  /** Replicas that take part. */
  readonly needed: number;
  /** The client has seen this revision; 0: none. */
  readonly minRevision: number;
}

/** Calls `use` with the version that includes those of all replicas that take part. The call is rejected without enough of them. */
export function readAtLevel(
  reads: Pick<ReadRounds, 'add'>,
  call: DataCall,
  op: number,
  keyspace: LeaderlessKeyspace,
  own: KeyVersion,
  { needed, minRevision }: Wanted,
  use: (version: KeyVersion, served: Consistency) => void,
): void {
  const { isComplete, rule, horizon } = keyspace.versions;
  // Every replica has had everything up to the horizon. The record of a deletion is removed then. Without earlier versions, this
  // replica does not count, so another one must have the revision.
  const isBehind = minRevision > horizon && !(isComplete && rule.includes(own, minRevision));
  if (needed === 1 && isComplete && !isBehind) {
    use(own, Consistency.one);
    return;
  }
  reads.add(keyspace, {
    key: call.reader.key(op).slice(),
    // The responses come in later turns.
    own: isComplete ? { revision: own.revision, stored: copyBytes(own.stored) } : undefined,
    needed,
    minRevision: isBehind ? minRevision : 0,
    done: (version, served) => {
      if (version !== undefined) use(version, served);
      else call.refuse(op, isBehind ? 'HF_REPLICA_BEHIND' : 'HF_NO_QUORUM', { retryAfterMs: RETRY_AFTER_MS });
    },
  });
}

export function failRead(call: DataCall, op: number, error: unknown): void {
  if (isStorageError(error)) call.refuse(op, 'HF_CORRUPTION', { detail: asError(error).message });
  else call.onException(op, 'read', error, 'not_applied');
}
