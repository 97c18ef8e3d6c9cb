import type { NodeId } from '@holdfast/io';

/** A read that waits for an index: from this node (`from` is 0) or forwarded by a follower. */
export interface ReadWaiter {
  readonly from: NodeId | 0;
  /** Token of the local reader, or of the follower's batch. */
  readonly token: number;
}

/** A quorum round. Every heartbeat with its sequence was sent after all of its reads had arrived. */
export interface ReadRound {
  readonly sequence: number;
  /** Commit index when the round began; at least that of every read in it. */
  readonly index: number;
  readonly waiters: readonly ReadWaiter[];
  /** Lease clock when the round began; 0 without a lease. */
  readonly sentMs: number;
}

/** Reads that a follower has forwarded to the leader. */
export interface ForwardedReads {
  readonly batch: number;
  readonly tokens: readonly number[];
  readonly sentTick: number;
}

/**
 * Waiting reads (thesis 6.4). On a leader: for the next round, then for its quorum. On other replicas: for the leader's
 * response. Sequences and batches are never reused, so a late response cannot match a newer request. A sequence belongs
 * to one term, and messages of other terms are dropped earlier.
 */
export class ReadQueue {
  /** Reads since the last round began or the last batch was forwarded. */
  waiting: ReadWaiter[] = [];
  /** In order of sequence. */
  rounds: ReadRound[] = [];
  forwarded: ForwardedReads[] = [];
  /** The latest sequence of a round; 0 before the first. */
  sequence = 0;
  /** Reads in `waiting`, `rounds` and `forwarded`. */
  size = 0;
  private batch: number;

  /** @param incarnation 32 random bits, so that responses to an earlier process of this node do not match. */
  constructor(incarnation: number) {
    this.batch = incarnation * 2 ** 20;
  }

  add(from: NodeId | 0, token: number): void {
    this.waiting.push({ from, token });
    this.size++;
  }

  /** Begins a round with all waiting reads. */
  openRound(index: number, sentMs: number): ReadRound {
    const round = { sequence: ++this.sequence, index, waiters: this.waiting, sentMs };
    this.rounds.push(round);
    this.waiting = [];
    return round;
  }

  /** Removes all reads that wait for a round, because they need none. */
  takeWaiting(): readonly ReadWaiter[] {
    const waiting = this.waiting;
    this.waiting = [];
    this.size -= waiting.length;
    return waiting;
  }

  /** Removes the rounds that a quorum has confirmed. A confirmed round confirms all earlier ones. */
  takeConfirmed(sequence: number): readonly ReadRound[] {
    let count = 0;
    while (count < this.rounds.length && this.rounds[count].sequence <= sequence) count++;
    if (count === 0) return [];
    const confirmed = this.rounds.splice(0, count);
    for (const round of confirmed) this.size -= round.waiters.length;
    return confirmed;
  }

  /** Combines all waiting reads into one request to the leader. */
  forward(tick: number): ForwardedReads {
    const reads = { batch: ++this.batch, tokens: this.waiting.map((waiter) => waiter.token), sentTick: tick };
    this.forwarded.push(reads);
    this.waiting = [];
    return reads;
  }

  /** The batch of a response; undefined when it was completed or abandoned earlier. */
  takeForwarded(batch: number): ForwardedReads | undefined {
    const at = this.forwarded.findIndex((reads) => reads.batch === batch);
    if (at < 0) return undefined;
    const reads = this.forwarded.splice(at, 1)[0];
    this.size -= reads.tokens.length;
    return reads;
  }

  /** Abandons batches sent before `tick`. Their tokens are added to `dropped`. */
  expireForwarded(tick: number, dropped: number[]): void {
    while (this.forwarded.length > 0 && this.forwarded[0].sentTick < tick) {
      const reads = this.forwarded.shift()!;
      this.size -= reads.tokens.length;
      for (const token of reads.tokens) dropped.push(token);
    }
  }

  /**
   * The role has changed, so there will be no responses. Local tokens are added to `dropped`; followers use their own
   * timeouts.
   */
  clear(dropped: number[]): void {
    if (this.size === 0 && this.rounds.length === 0) return;
    this.expireForwarded(Number.POSITIVE_INFINITY, dropped);
    for (const round of this.rounds) dropLocal(round.waiters, dropped);
    dropLocal(this.waiting, dropped);
    this.waiting = [];
    this.rounds = [];
    this.size = 0;
  }
}

function dropLocal(waiters: readonly ReadWaiter[], dropped: number[]): void {
  for (const waiter of waiters) if (waiter.from === 0) dropped.push(waiter.token);
}
