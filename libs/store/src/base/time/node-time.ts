import type { MachineClock, NodeId } from '@holdfast/io';
import { ClockHealth } from '@holdfast/wire';
import { ElapsedTime } from './elapsed-time.ts';
import { agreement, lowerMedian, PeerTimes, type TimeOpinion } from './peer-times.ts';

/**
 * The wall clocks of a starting majority agree when they differ by at most this. Milliseconds. One wrong clock can set the
 * cluster back by as much, and values then expire that much too early after the next start, which corrects the time.
 */
const AGREEMENT_MS = 250;
/** How long a starting node, or a majority without agreement, waits for other nodes, in milliseconds. */
const AGREEMENT_WAIT_MS = 3000;
/** A node that is further ahead of the majority does not lead, because values would expire too early. Milliseconds. */
export const AHEAD_MS_MAX = 500;
/** A node that is further behind the majority was suspended, and corrects its time at once. Milliseconds. */
const BEHIND_MS_MAX = 1000;
/** Smaller differences to other nodes are corrected by this fraction of the elapsed time. */
const PEER_SLEW = 1 / 32;
/** The same for the wall clock of the machine: the usual error of a cheap quartz. */
const WALL_SLEW = 1 / 2000;
/** A wall clock has jumped if it changes by more than this between two checks. Milliseconds. */
const JUMP_MS = 500;

/** The state of a node's clock, for operators. */
export interface ClockStatus {
  /** Wall clock of the machine minus the node's time, in milliseconds. */
  readonly wallOffsetMs: number;
  /** How often the wall clock has jumped since the node started. */
  readonly jumps: number;
  /** False while the node cannot lead, because it has not compared its time yet or is ahead of the majority. */
  readonly isAgreed: boolean;
}

/**
 * The time of a node, by which values expire and revisions are stamped. Milliseconds since 1970.
 *
 * The wall clock is read once, at the start; afterwards time advances by {@link ElapsedTime}. A starting node compares
 * its time with the others before it may lead: it takes over the time of a running cluster, and a majority that starts
 * together agrees on one. Small differences are corrected slowly. A wall clock that is wrong or jumps therefore does
 * not change when values expire, or which revisions are stamped.
 *
 * The time never decreases, and is never earlier than what a log has recorded.
 */
export class NodeTime {
  readonly #clock: MachineClock;
  readonly #elapsed: ElapsedTime;
  readonly #peers = new PeerTimes();
  /** Difference to the elapsed time. */
  #offsetMs: number;
  #lastMs = 0;
  #isSettled = false;
  #isAhead = false;
  /** Elapsed time since which a majority is present but does not agree. */
  #disagreesSinceMs: number | undefined;
  readonly #startedMs: number;
  #tickedMs: number;
  #wallOffsetMs = 0;
  #jumps = 0;

  constructor(clock: MachineClock) {
    this.#clock = clock;
    this.#elapsed = new ElapsedTime(clock);
    this.#startedMs = this.#elapsed.nowMs();
    this.#tickedMs = this.#startedMs;
    this.#offsetMs = -this.#tickedMs;
  }

  /** An integer. */
  nowMs(): number {
    const nowMs = Math.floor(this.#elapsed.nowMs() + this.#offsetMs);
    if (nowMs > this.#lastMs) this.#lastMs = nowMs;
    return this.#lastMs;
  }

  /**
   * When a value written now expires. Notices a sleep of the machine that has only just ended, which would shorten the time to
   * live. @param ttlMs 0 = never, and so is the result
   */
  computeExpiry(ttlMs: number): number {
    if (ttlMs === 0) return 0;
    this.#elapsed.checkAfterSleep();
    // Until the time is settled, it continues from the last log entry, and lacks the time in which the node was down.
    return this.opinion().ms + ttlMs;
  }

  /** Elapsed time of this node, to measure the response time of a peer. */
  elapsedMs(): number {
    this.#elapsed.poll();
    return this.#elapsed.nowMs();
  }

  /** Moves the time forward to one that a log has recorded. */
  observe(ms: number): void {
    if (ms <= this.nowMs()) return;
    // After a sleep of the machine, the uptime contains its duration, which must not be added twice: also not in small
    // steps, as the entries of a log bring it.
    this.#elapsed.poll();
    if (ms > this.nowMs()) this.#offsetMs = ms - this.#elapsed.nowMs();
  }

  /** False until the node has compared its time with a majority. Until then, the time can be arbitrarily far behind. */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  /** Whether the time is not settled, although the node has had enough time to reach a majority. */
  get isAlone(): boolean {
    return !this.#isSettled && this.#elapsed.nowMs() - this.#startedMs > AGREEMENT_WAIT_MS;
  }

  /** Whether this node can lead ranges. */
  get mayLead(): boolean {
    return this.#isSettled && !this.#isAhead;
  }

  /** The time that this node sends to its peers. */
  opinion(): TimeOpinion {
    const nowMs = this.nowMs();
    if (!this.#isSettled) return { ms: Math.max(nowMs, this.#wallMs()), clockHealth: ClockHealth.alone };
    return { ms: nowMs, clockHealth: this.#isAhead ? ClockHealth.ahead : ClockHealth.agreed };
  }

  /** See {@link PeerTimes.heard}. */
  heard(peer: NodeId, opinion: TimeOpinion, requestedMs: number): void {
    this.#peers.heard(peer, opinion, requestedMs, this.elapsedMs());
  }

  lost(peer: NodeId): void {
    this.#peers.lost(peer);
  }

  /**
   * Checks the clocks of the machine and of the peers.
   * @param others how many peers are a majority together with this node
   * @returns the jump of the wall clock since the last call, in milliseconds; usually 0
   */
  tick(others: number): number {
    this.#elapsed.poll();
    const elapsedMs = this.#elapsed.nowMs();
    const passedMs = elapsedMs - this.#tickedMs;
    this.#tickedMs = elapsedMs;
    if (this.#isSettled) this.#follow(passedMs);
    else this.#settle(others, elapsedMs);
    return this.#isSettled ? this.#checkWallClock() : 0;
  }

  status(): ClockStatus {
    return { wallOffsetMs: this.#wallOffsetMs, jumps: this.#jumps, isAgreed: this.mayLead };
  }

  #settle(others: number, elapsedMs: number): void {
    const peers = this.#peers;
    if (peers.count < others) {
      this.#disagreesSinceMs = undefined;
      return;
    }
    const ownMs = Math.max(this.#offsetMs, this.#wallMs() - elapsedMs);
    const running = peers.ahead(ownMs, ClockHealth.agreed);
    const aheadMs = running.length > 0 ? lowerMedian(running) : this.#agreed(ownMs, others + 1, elapsedMs);
    if (aheadMs === undefined) return;
    this.#isSettled = true;
    // Never decreases: the log has recorded this time.
    this.#offsetMs = Math.max(this.#offsetMs, ownMs + aheadMs);
    this.#wallOffsetMs = this.#clock.wallMs() - this.nowMs();
  }

  /**
   * How far the time of a starting majority is ahead of this node's clock; undefined without agreement while more nodes
   * may connect.
   */
  #agreed(ownMs: number, majority: number, elapsedMs: number): number | undefined {
    const opinions = [0, ...this.#peers.ahead(ownMs, ClockHealth.alone, ClockHealth.ahead)];
    const found = agreement(opinions, Math.max(1, majority), AGREEMENT_MS);
    if (found !== undefined) return found;
    this.#disagreesSinceMs ??= elapsedMs;
    return elapsedMs - this.#disagreesSinceMs < AGREEMENT_WAIT_MS ? undefined : lowerMedian(opinions);
  }

  #follow(passedMs: number): void {
    const { agreed, ahead } = ClockHealth;
    // Nodes that are ahead count too: once they are a majority, their time is valid.
    const aheadMs = lowerMedian([0, ...this.#peers.ahead(this.#offsetMs, agreed, ahead)]);
    this.#isAhead = aheadMs < -AHEAD_MS_MAX;
    if (aheadMs > BEHIND_MS_MAX) {
      this.#offsetMs += aheadMs;
      this.#wallOffsetMs -= aheadMs;
      return;
    }
    const wallMs = this.#wallMs() - this.#tickedMs - this.#offsetMs;
    this.#offsetMs += within(aheadMs, passedMs * PEER_SLEW) + within(wallMs, passedMs * WALL_SLEW);
  }

  /** The wall clock counts complete milliseconds; the current one has already begun. */
  #wallMs(): number {
    return this.#clock.wallMs() + 1;
  }

  #checkWallClock(): number {
    const offsetMs = this.#clock.wallMs() - this.nowMs();
    const jumpMs = offsetMs - this.#wallOffsetMs;
    this.#wallOffsetMs = offsetMs;
    if (Math.abs(jumpMs) < JUMP_MS) return 0;
    this.#jumps++;
    return jumpMs;
  }
}

function within(value: number, bound: number): number {
  return Math.min(bound, Math.max(-bound, value));
}
