import { assert, type NodeId } from '@holdfast/io';
import type { Settings } from './config.ts';
import type { Tracked } from './quorum.ts';
import { Window } from './window.ts';

/**
 * How the leader sends entries to a peer.
 * - `probe`: it does not know where the logs match. It sends one append at a time and waits for the response.
 * - `replicate`: the logs match. Appends are pipelined within the in-flight limits.
 * - `snapshot`: the log starts too late for the peer. Nothing is sent until the snapshot has arrived.
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/** The leader's knowledge about a member, including itself. Valid only while leading. */
export class Progress implements Tracked {
  readonly id: NodeId;
  /** Durable on the peer and equal to the leader's log. Never decreases within a term. */
  match = 0;
  /** The next index to send. Invariant: match < next. Entries in between are in flight. */
  next: number;
  state: ProgressState = 'probe';
  learner: boolean;
  /** In `probe`: an append is in flight. Wait for its response or that of the next heartbeat. */
  paused = false;
  /** Send an append even if it is empty, to find the end of the peer's log. */
  appendDue = false;
  /** The highest commit index sent. Reduced when the appends with it may have been lost. */
  sentCommit = 0;
  commit = 0;
  heardAt: number;
  /** When the leader last sent such an append because of a heartbeat response. */
  requestedAt: number;
  readRound = 0;
  readonly inflights = new Window();

  constructor(id: NodeId, learner: boolean, next: number, heardAt: number) {
    this.id = id;
    this.learner = learner;
    this.next = next;
    this.heardAt = heardAt;
    this.requestedAt = heardAt;
  }

  /** A new term of leadership begins. Nothing is known, and the peer counts as reachable. */
  reset(next: number, heardAt: number): void {
    this.match = 0;
    this.sentCommit = 0;
    this.commit = 0;
    this.readRound = 0;
    this.heardAt = heardAt;
    this.requestedAt = heardAt;
    this.state = 'probe';
    this.next = next;
    this.paused = false;
    this.appendDue = true;
    this.inflights.clear();
  }

  /** @param next index to probe; at least `match + 1`. */
  becomeProbe(next: number): void {
    assert(next > this.match, 'match < next');
    this.state = 'probe';
    this.next = next;
    this.paused = false;
    this.appendDue = true;
    this.inflights.clear();
    if (this.sentCommit >= next) this.sentCommit = next - 1;
  }

  becomeReplicate(): void {
    this.state = 'replicate';
    this.next = this.match + 1;
    this.paused = false;
    this.inflights.clear();
  }

  becomeSnapshot(): void {
    this.state = 'snapshot';
    this.paused = false;
    this.appendDue = false;
    this.inflights.clear();
  }

  /** Whether the in-flight limits allow no more entries for now. */
  full(settings: Settings): boolean {
    return (
      this.inflights.count >= settings.inflightMessagesMax ||
      this.inflights.bytes >= settings.inflightBytesMax
    );
  }

  /** An append with `count` entries from `next` on has been sent. */
  sent(count: number, bytes: number, commit: number): void {
    this.appendDue = false;
    this.sentCommit = commit;
    if (this.state === 'probe') {
      this.paused = true;
    } else if (count > 0) {
      this.next += count;
      this.inflights.add(this.next - 1, bytes);
    }
  }

  /**
   * Whether an empty append is useful to send the commit index alone: the peer can use it and does not have it. While
   * entries are in flight it waits for their responses, because under load the next entries include the commit index
   * anyway.
   */
  wantsCommit(commit: number): boolean {
    return commit > this.sentCommit && this.sentCommit < this.next - 1 && this.inflights.count === 0;
  }

  /** The peer has all entries up to `index`. Returns false when that was known. */
  acknowledge(index: number): boolean {
    if (index <= this.match) return false;
    this.match = index;
    if (this.next <= index) this.next = index + 1;
    return true;
  }

  /**
   * The peer has rejected an append after `rejected` and suggests that the logs could match at `hint`. Returns false
   * for an outdated rejection.
   */
  reject(rejected: number, hint: number): boolean {
    if (this.state === 'snapshot') return false;
    if (this.state === 'replicate') {
      if (rejected <= this.match) return false;
      this.becomeProbe(this.match + 1);
      return true;
    }
    if (this.next - 1 !== rejected) return false;
    this.becomeProbe(Math.max(Math.min(rejected, hint + 1), this.match + 1));
    return true;
  }
}
