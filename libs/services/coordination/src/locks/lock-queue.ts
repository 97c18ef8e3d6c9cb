import type { LockName } from '@holdfast/transport';
import { wallMsOfRevision } from '@holdfast/wire';
import type { LockMode, LockState } from '../coordination.ts';
import { LOCK_WAITERS_LISTED_MAX } from '../limits.ts';
import type { Place } from '../rows/keys.ts';

/** A request for a lock. Its row is written once, and has the fencing token as its revision and at the end of its key. */
export interface LockRequest {
  readonly id: string;
  readonly mode: LockMode;
  /** The most holders that it accepts, itself included; undefined: any number. */
  readonly permits: number | undefined;
  /** Undefined: it has a lease of its own. */
  readonly lease: number | undefined;
  readonly value: string | undefined;
  /** The name that the requester has given itself. Like `principal`, it is only shown, and never decides anything. */
  readonly holder?: string | undefined;
  /** Who has authenticated the request at a gateway. */
  readonly principal?: string | undefined;
}

/** A stored request, with its fencing token. */
export interface QueuedRequest extends LockRequest {
  readonly token: number;
}

/** The prefix of the requests for a lock, in the companion of its keyspace. */
export function lockPrefix(companion: string, { name, isElection }: LockName): Place {
  return { keyspace: companion, key: `${isElection === true ? 'e' : 'l'}${name}\0` };
}

/** The inverse of {@link lockPrefix}. */
export function readLockPrefix(key: string): Pick<LockName, 'name' | 'isElection'> {
  return { name: key.slice(1, -1), isElection: key.startsWith('e') };
}

/**
 * The number of holders among the requests for a lock, in the order of their arrival. They are the longest prefix of compatible
 * requests, so none overtakes another one, and no removal of a request takes the lock from a holder.
 */
function countHolders(requests: readonly Pick<LockRequest, 'mode' | 'permits'>[]): number {
  let permits = Number.POSITIVE_INFINITY;
  for (const [position, request] of requests.entries()) {
    permits = Math.min(permits, request.permits ?? permits);
    if (request.mode !== requests[0].mode || position >= permits) return position;
  }
  return requests.length;
}

/** The requests for a lock at one revision. */
export class LockQueue {
  readonly requests: readonly QueuedRequest[];
  readonly revision: number;
  readonly #holders: number;

  /** @param requests in the order of their tokens */
  constructor(requests: readonly QueuedRequest[], revision: number) {
    this.requests = requests;
    this.revision = revision;
    this.#holders = countHolders(requests);
  }

  /** The token of the first holder; 0 if the lock is free. */
  get firstToken(): number {
    return this.requests[0]?.token ?? 0;
  }

  status(token: number): 'held' | 'waiting' | 'ended' {
    if (this.revision < token) return 'waiting';
    const position = this.requests.findIndex((request) => request.token === token);
    if (position < 0) return 'ended';
    return position < this.#holders ? 'held' : 'waiting';
  }

  /** Whether a further request would hold the lock at once. */
  admits(request: LockRequest): boolean {
    return countHolders([...this.requests, request]) > this.requests.length;
  }

  get state(): LockState {
    const waiters = this.requests.slice(this.#holders, this.#holders + LOCK_WAITERS_LISTED_MAX);
    return {
      holders: this.requests
        .slice(0, this.#holders)
        .map((request) => ({ ...describeRequest(request), value: request.value })),
      waiting: this.requests.length - this.#holders,
      ...(waiters.length > 0 && { waiters: waiters.map(describeRequest) }),
    };
  }
}

function describeRequest({ token, mode, holder, principal }: QueuedRequest): LockState['holders'][number] {
  return { token, mode, holder, principal, requestedAtMs: wallMsOfRevision(token) };
}
