import { BytesMap, equalBytes, type NodeId, randomInteger } from '@holdfast/io';
import { type ErrorCode, SMALL_TRANSACTION_STEPS_MAX, TransactionMessageKind } from '@holdfast/wire';
import { decodeKeyspaceId } from '../../base/tree-keys.ts';
import type { Resolution } from '../../log/commands/command.ts';
import { hasUnknownOutcome, type WriteFailure, type WriteWaiter } from '../../range/proposals.ts';
import type { Replica } from '../../range/replica.ts';
import { FieldReader } from '../../range/state/transactions/fields.ts';
import { GROUP_BYTES_MAX } from '../../range/state/transactions/group-members.ts';
import type { Lock } from '../../range/state/transactions/lock-table.ts';
import { mustYield, type Priority, Waiting } from '../../range/state/transactions/priority.ts';
import { INDEX_REFUSALS_MAX } from '../../range/state/transactions/range-locks.ts';
import type { DecidedTransaction } from '../../range/state/transactions/records.ts';
import { joinUsedKeys, type UsedKeys, widen } from '../../range/state/transactions/used-keys.ts';
import { decodeVote, type Vote, type Votes } from '../../range/state/transactions/votes.ts';
import { type GrantedClaims, NO_CLAIMS } from '../../range/state/unique/claim.ts';
import { APPLIED, type MutationOutcome, type MutationVerdict } from '../../range/state/writes/outcome.ts';
import { ClaimLocks, type UniqueConflict } from '../unique/claim-locks.ts';
import { foreseeClaims, type ForeseenClaims, isUnchangedSince } from '../unique/foresee-claims.ts';
import { Coordination, type Errand } from './coordination.ts';
import { type Attempt, type DividedMember, type GroupPart, listGroupParts, type Member } from './group.ts';
import { encodeMemberParts } from './member-parts.ts';
import { collectUsedKeys, countOps, findFirstOfIntervals } from './partition.ts';
import type { RangeAnswer } from './range-rpc.ts';
import { resolveMessage } from './resolve-message.ts';
import { tally } from './tally.ts';
import {
  addOwnPart,
  countOwnOps,
  ENTRY_BYTES_MAX,
  measureOwnPart,
  type OwnPart,
  PASSING,
  RETRY_MS,
  type TransactionContext,
} from './transaction-request.ts';

/** Longest time for which an attempt keeps locks without progress, in milliseconds. Its whole duration grows with its ranges. */
const HOLD_MS_MAX = 2000;
/** That time for each check and step, if this makes it longer, in milliseconds. */
const HOLD_MS_PER_STEP = 0.25;

/** Refusals after which the keys can be locked all the same. */
const UNCERTAIN: ReadonlySet<ErrorCode> = new Set(['HF_CONNECTION_LOST', 'HF_UNAVAILABLE', 'HF_TIMEOUT']);

/** Verdicts of the deciding range after which a member is attempted again. */
const UNDECIDED: ReadonlySet<MutationVerdict> = new Set([
  'locked',
  'postponed',
  'outdated',
  'undecidable',
  'moved',
  'unclaimed',
]);

interface VotedMember extends DividedMember {
  /** What the other ranges are told. It must not change during the attempt. */
  readonly expected: Resolution;
  /** One for each of its other parts that has voted. */
  readonly votes: Vote[];
  voteBytes: number;
}

/**
 * One attempt to commit a group of transactions: it locks their keys in the other ranges, proposes one command that decides them all,
 * and has the other ranges carry that out (ADR 0045, ADR 0130).
 *
 * A member depends only on earlier ones. So until the decision is proposed, the group can be cut off at any position: the other ranges
 * drop what they have prepared for the rest.
 */
export class GroupAttempt implements Attempt {
  readonly #node: TransactionContext;
  readonly #replica: Replica;
  readonly #ended: () => void;
  readonly #id: Uint8Array;
  readonly #term: number;
  /** The tree key by which the other ranges find the decision. */
  readonly #anchor: Uint8Array;
  /** The members at the beginning. The first one is the oldest, and determines the priority and the deadline. */
  readonly #all: readonly VotedMember[];
  /** Those that are not cut off. */
  #members: readonly VotedMember[];
  readonly #parts: readonly GroupPart[];
  readonly #coordination = new Coordination();
  /** The parts that may have locked their keys. */
  readonly #requested = new Set<GroupPart>();
  /** `yielded`: it has released its locks, and keeps its place in the queue until an older transaction has ended. */
  #phase: 'preparing' | 'prepared' | 'yielded' | 'deciding' | 'ended' = 'preparing';
  /** When it last got a lock or began to claim values, in monotonic milliseconds; infinite: it holds nothing. */
  #progressedAtMs = Number.POSITIVE_INFINITY;
  /** Locks of values of unique indexes. Undefined: not requested yet. */
  #claims: ClaimLocks | undefined;
  /** The transaction has the claims of all its rows. */
  #isClaimed = false;
  #granted: GrantedClaims | undefined;

  /** @param ended called once, before the members learn how the attempt has ended */
  constructor(members: readonly DividedMember[], node: TransactionContext, ended: () => void) {
    this.#node = node;
    this.#ended = ended;
    this.#replica = members[0].member.request.replica;
    this.#id = node.nextId(this.#replica);
    this.#term = this.#replica.raft.term;
    this.#anchor = members[0].own.keys[0].key;
    this.#all = members.map((one) => ({
      ...one,
      expected: one.member.hints.expected,
      votes: [],
      voteBytes: 0,
    }));
    this.#members = this.#all;
    this.#parts = listGroupParts(members);
  }

  get isDeciding(): boolean {
    return this.#phase === 'deciding';
  }

  begin(): void {
    for (const { member } of this.#members) member.join(this);
    this.#node.running(this.#id, this);
    const { contended } = this.#first.hints;
    // Ranges can have been merged.
    if (contended !== undefined)
      this.#coordination.conflicted(
        Math.max(
          0,
          this.#parts.findIndex(({ range }) => range === contended),
        ),
      );
    const errands = this.#coordination.begin(this.#parts.length);
    this.#continue(() => this.#perform(errands));
  }

  tick(nowMs: number): void {
    if (nowMs - this.#progressedAtMs > Math.max(HOLD_MS_MAX, HOLD_MS_PER_STEP * this.#steps))
      this.#abort(undefined, RETRY_MS);
  }

  /** An older transaction waits for a lock of this attempt. One that has all its locks ends soon anyway. */
  wound(): void {
    if (this.#phase === 'preparing') this.#abort('HF_CONFLICT', 0);
  }

  leave(member: Member): void {
    const position = this.#members.findIndex((one) => one.member === member);
    this.#members = this.#members.filter((one) => one.member !== member);
    this.#cutOff(position);
  }

  get #first(): Member {
    return this.#all[0].member;
  }

  /** Each stage of a large transaction has a turn of the event loop to itself. */
  #continue(stage: () => void): void {
    if (this.#steps > SMALL_TRANSACTION_STEPS_MAX) this.#node.context.clock.schedule(0, stage);
    else stage();
  }

  get #steps(): number {
    return countOps(this.#first.request.transaction) - 1;
  }

  #perform(errands: readonly Errand[]): void {
    for (const errand of errands) {
      // A range on this node can refuse at once, which ends the attempt.
      if (this.#phase !== 'preparing') return;
      if (errand.kind === 'prepare') {
        this.#prepare(this.#parts[errand.part], errand.waiting);
      } else {
        this.#phase = 'prepared';
        this.#decide();
      }
    }
  }

  #prepare(part: GroupPart, waiting: Priority['waiting'] | undefined): void {
    const waits = waiting !== undefined;
    const calls = this.#node.calls();
    const leftMs = this.#first.endsAtMs - this.#node.context.clock.monotonicMs();
    // In a long queue for a lock, each transaction would get it just before its deadline, block the others, and then give up. So it
    // only waits while there is time for the remaining parts.
    const neededMs = waits ? Math.min(leftMs / 2, this.#coordination.roundsLeft * calls.callMs) : 0;
    const members = part.members.map(({ position, part: own }) => {
      const { expected, others } = this.#all[position];
      return { member: position, expected, transaction: others[own].transaction };
    });
    this.#requested.add(part);
    calls.call(
      {
        kind: TransactionMessageKind.prepare,
        key: part.key,
        lastKey: part.lastKey,
        transaction: this.#id,
        anchor: this.#anchor,
        revision: this.#first.beganAt,
        resolution: waiting ?? Waiting.inOrder,
        refusal: undefined,
        deadlineMs: Math.max(1, Math.ceil(leftMs - neededMs)),
        waits,
        content: encodeMemberParts(members),
      },
      (answer) => {
        if (this.#phase !== 'preparing') return;
        if (answer.refusal === undefined) this.#prepared(part, answer);
        else this.#refused(part, answer.refusal);
      },
    );
  }

  #prepared(part: GroupPart, { revision, content }: RangeAnswer): void {
    const { clock, hybridClock } = this.#node.context;
    this.#progressedAtMs = clock.monotonicMs();
    // The revisions of the members are above every offer.
    hybridClock.observe(revision);
    // A response is valid only while it is delivered.
    const votes = new FieldReader(content.slice());
    for (const { position, part: own } of part.members) {
      if (votes.isAtEnd) {
        this.#cutOff(position);
        break;
      }
      const vote = votes.next();
      this.#all[position].votes[own] = decodeVote(vote);
      this.#all[position].voteBytes += vote.length;
    }
    const errands = this.#coordination.prepared();
    this.#continue(() => this.#perform(errands));
  }

  #refused(part: GroupPart, code: ErrorCode): void {
    if (!UNCERTAIN.has(code)) this.#requested.delete(part);
    if (code === 'HF_CONFLICT') {
      const { range } = this.#parts[findFirstOfIntervals(this.#parts, this.#parts.indexOf(part))];
      for (const { member } of this.#members) member.hints.contended = range;
      return this.#abort(code, 0);
    }
    this.#end();
    this.#release();
    for (const { member, others } of this.#members) {
      if (!others.some(({ range }) => range === part.range)) {
        member.retry('HF_CONFLICT', 0);
      } else if (PASSING.has(code)) {
        member.hints.unreachable = part.range;
        member.retry(code, RETRY_MS);
      } else if (part.members.length > 1) {
        // Bisection finds the members that the range refuses for good.
        member.hints.groupSizeMax = Math.floor(part.members.length / 2);
        member.retry('HF_CONFLICT', 0);
      } else {
        member.giveUp(code);
      }
    }
  }

  /** Proposes the decision, after other transactions that have locked keys of this range. */
  #decide(): void {
    if (this.#phase !== 'prepared') return;
    const { isLeader, raft, locks } = this.#replica;
    if (!isLeader) return this.#fail('not-leader', 0);
    if (raft.term !== this.#term) return this.#abort(undefined, 0);
    this.#cutOff(this.#countDecidable());
    if (this.#members.length === 0) return;

    const used = joinUsedKeys(this.#members.map(({ own }) => collectUsedKeys(own)));
    const blocker = locks.findBlocker(used, this.#isWide);
    if (blocker !== undefined) return this.#waitFor(blocker, used);
    if (this.#members.length === 1 && !this.#isClaimed && this.#concernsUniqueRows) {
      // What cannot be read now is being repaired.
      this.#claim(used).catch(() => this.#claimFailed('HF_UNAVAILABLE'));
      return;
    }

    const parts = this.#members.map((_, position) => this.#toOwnPart(position));
    // Groups of several members are much smaller.
    if (measureOwnPart(parts[0]) > ENTRY_BYTES_MAX) return this.#claimFailed('HF_BATCH_TOO_LARGE');
    this.#phase = 'deciding';
    const outcomes: MutationOutcome[] = [];
    const settled = (outcome: MutationOutcome): void => {
      if (outcomes.push(outcome) === parts.length) this.#decided(outcomes, used);
    };
    const waiter: WriteWaiter = {
      // A single write, after the last unique index of the range was dropped.
      applied: (_, revision) => settled({ ...APPLIED, revision }),
      settled: (_, outcome) => settled(outcome),
      failed: (_, failure, leader) => this.#fail(failure, leader),
      wants: () => parts.some(({ request }) => request.wants()),
    };
    const ops = parts.reduce((sum, part) => sum + countOwnOps(part), 0);
    const command = this.#replica.mutation(
      waiter,
      0,
      ops,
      parts.some(({ own }) => own.intervals.length > 0),
    );
    for (const part of parts) addOwnPart(command, part, this.#node.context);
    this.#node.ranges.wake(this.#replica);
  }

  /** How many of the first members can be decided together. */
  #countDecidable(): number {
    let size = this.#members.length;
    let bytes = 0;
    for (const [position, { member, votes, voteBytes }] of this.#members.entries()) {
      bytes += voteBytes;
      // The client may already have the response that the transaction was not applied.
      if (!member.request.wants()) size = Math.min(size, position);
      if (bytes > GROUP_BYTES_MAX) size = Math.min(size, Math.max(1, position));
      // Claims are granted to one transaction at a time.
      if (!votes.some(changesClaims)) continue;
      member.hints.groupSizeMax = 1;
      size = Math.min(size, Math.max(1, position));
    }
    return size;
  }

  #toOwnPart(position: number): OwnPart {
    const { member, own, others } = this.#members[position];
    const needsVotes = others.length > 0 || this.#granted !== undefined;
    return { request: member.request, own, votes: needsVotes ? this.#collectVotes(position) : undefined };
  }

  #collectVotes(position: number): Votes {
    const { own, others, votes, expected } = this.#members[position];
    return {
      ...tally(others, votes, expected),
      id: this.#id,
      anchor: this.#anchor,
      member: position,
      isLast: position === this.#members.length - 1,
      ownChecks: own.places.checks,
      isOver: false,
      granted: this.#granted,
    };
  }

  get #isWide(): boolean {
    return this.#members.some(({ member }) => member.hints.indexRefusals >= INDEX_REFUSALS_MAX);
  }

  /** Waits in the deciding range. If the holder may be waiting for the locks of this attempt, a new one begins after it. */
  #waitFor(blocker: Lock, used: UsedKeys): void {
    const { locks } = this.#replica;
    const priority = { beganAt: this.#first.beganAt, id: this.#id, waiting: Waiting.inOrder };
    const mayWait =
      this.#parts.length === 0 ||
      locks.isEnding(blocker.id) ||
      !mustYield(priority, 'deciding', locks.priorities.get(blocker.id));
    if (mayWait) return locks.wait(blocker, () => this.#decide(), { used, isWide: this.#isWide, priority });
    this.#phase = 'yielded';
    this.#node.running(this.#id, undefined);
    this.#release();
    locks.wait(blocker, () => {
      if (this.#phase === 'yielded') this.#abort('HF_CONFLICT', 0);
    });
  }

  /** @param outcomes of the members, in their order */
  #decided(outcomes: readonly MutationOutcome[], used: UsedKeys): void {
    const members = this.#members;
    for (const [position, { verdict, payload, counter }] of outcomes.entries()) {
      const { hints } = members[position].member;
      if (verdict === 'locked' && payload.length > 0) hints.indexRefusals++;
      if (verdict === 'outdated') hints.expected = counter as Resolution;
      if (verdict === 'unclaimed') hints.groupSizeMax = 1;
    }
    const [{ verdict, payload }] = outcomes;
    if (members.length === 1 && (verdict === 'locked' || verdict === 'postponed')) {
      // Nothing is decided, so the locks can serve another proposal.
      this.#phase = 'prepared';
      const holder = this.#replica.isLeader ? this.#replica.locks.held.get(payload) : undefined;
      return holder === undefined ? this.#decide() : this.#waitFor(holder, used);
    }

    this.#end();
    const undecided = members.filter((_, position) => UNDECIDED.has(outcomes[position].verdict));
    for (const [position, outcome] of outcomes.entries())
      if (!UNDECIDED.has(outcome.verdict)) members[position].member.settle(outcome);
    const decided = this.#replica.transactions.decided.get(this.#id);
    if (decided !== undefined) this.#node.carryOut(this.#replica, decided);
    this.#release(decided);
    this.#regroup(undecided, members.length - undecided.length);
  }

  /** The members from this position on are attempted again in another group. Without any before it, the attempt ends. */
  #cutOff(position: number): void {
    const later = this.#members.slice(position);
    this.#members = this.#members.slice(0, position);
    if (position === 0) {
      this.#end();
      this.#release();
    }
    this.#regroup(later, position);
  }

  /**
   * Their next groups are smaller, unless much of this one was of use. That bounds the work that is wasted on members whose
   * outcomes cannot be predicted.
   *
   * @param kept the number of the other members
   */
  #regroup(members: readonly VotedMember[], kept: number): void {
    const sizeMax = Math.max(2 * kept, Math.ceil(this.#all.length / 2));
    for (const { member } of members) {
      if (this.#all.length > 1) member.hints.groupSizeMax = Math.min(member.hints.groupSizeMax, sizeMax);
      member.retry('HF_CONFLICT', 0);
    }
  }

  get #concernsUniqueRows(): boolean {
    const [{ member, own, votes }] = this.#members;
    const { unique } = this.#replica;
    return (
      member.request.claims !== undefined ||
      (unique !== undefined && own.keys.some(({ key }) => unique.has(decodeKeyspaceId(key)))) ||
      votes.some(changesClaims)
    );
  }

  /**
   * Gets the claims of all values that the rows of the only member get, then decides. All other ranges have locked their parts.
   * @param used in this range
   */
  async #claim(used: UsedKeys): Promise<void> {
    const replica = this.#replica;
    const [{ member, own, votes }] = this.#members;
    const { context, locator, calls } = this.#node;
    const { clock, time, tree, hybridClock } = context;
    // A prepared write can get a revision below the applied one.
    const isSettled = replica.locks.held.findBlocker(widen(used)) === undefined;
    const since = isSettled ? replica.applied.revision : undefined;
    // Without votes, a transaction that only checks would not be evaluated.
    const part = { request: { ...member.request, isNamed: false }, own, votes: this.#collectVotes(0) };
    const foreseen = await foreseeClaims(context, replica, time.nowMs(), (command) =>
      addOwnPart(command, part, context),
    );
    if (this.#steps > SMALL_TRANSACTION_STEPS_MAX) await context.pacing.wait();
    if (this.#phase !== 'prepared') return;
    const { succeeded } = foreseen;
    const voted = votes.map((vote) => vote[succeeded ? 'success' : 'failure'].claims);
    const changes = [foreseen.changes, ...voted.map((claims) => claims ?? NO_CLAIMS)];
    const checked = succeeded ? (member.request.claims ?? []) : [];
    const claimed = [...checked, ...changes.flatMap((change) => change.claimed)];
    if (claimed.length > 0) {
      this.#progressedAtMs = clock.monotonicMs();
      const host = { clock, tree, hybridClock, locator, calls };
      this.#claims = new ClaimLocks(host, replica, this.#id, this.#anchor, member.endsAtMs);
      const all = { claimed, left: changes.flatMap(({ left }) => left) };
      const result = await this.#claims.lock(all, this.#parts.length === 0);
      if (this.#phase !== 'prepared') return;
      if (result.kind === 'failed') return this.#claimFailed(result.code, undefined, result.detail);
      if (result.kind === 'taken') return this.#taken(result.conflicts, foreseen, since);
      this.#granted = { succeeded, claims: result.claims };
    } else if (voted.some((claims) => claims !== undefined)) {
      this.#granted = { succeeded, claims: [] };
    }
    this.#isClaimed = true;
    this.#continue(() => this.#decide());
  }

  /**
   * Refuses the transaction, unless the conflicts follow from an outdated view of its own range: its checks may have another
   * result by now, or it may overwrite a row that has got the value meanwhile.
   *
   * @param since the applied revision before its claims were foreseen; undefined: rows that its checks could find were locked then
   */
  async #taken(
    conflicts: readonly UniqueConflict[],
    { checked, refusal }: ForeseenClaims,
    since: number | undefined,
  ): Promise<void> {
    const { context, ranges } = this.#node;
    const [{ member, own }] = this.#members;
    if (since === undefined) {
      member.hints.indexRefusals = INDEX_REFUSALS_MAX;
      return this.#claimFailed('HF_CONFLICT');
    }
    const owners = conflicts
      .map(({ owner }) => owner)
      .filter((owner) => own.keys.some(({ key }) => equalBytes(key, owner)));
    const used = { ...checked, reads: [...checked.reads, ...owners] };
    const isCurrent = await isUnchangedSince(context.tree, ranges, this.#replica, used, since);
    if (!isCurrent) this.#claimFailed('HF_CONFLICT');
    else if (refusal === undefined) this.#claimFailed('HF_NOT_UNIQUE', conflicts);
    else this.#claimFailed(refusal);
  }

  /** The delay is random, because two transactions that need the claims of each other must not try again at the same time. */
  #claimFailed(code: ErrorCode, conflicts?: readonly UniqueConflict[], detail?: string): void {
    if (this.#phase !== 'prepared') return;
    if (PASSING.has(code)) return this.#abort(code, randomInteger(this.#node.context.random, 1, RETRY_MS));
    this.#end();
    this.#release();
    this.#first.giveUp(code, conflicts, detail);
  }

  /** Releases all locks. The members begin again after the delay. */
  #abort(code: ErrorCode | undefined, delayMs: number): void {
    this.#end();
    this.#release();
    for (const { member } of this.#members) member.retry(code, delayMs);
  }

  /** The decision was not proposed or not applied; after some failures, that is unknown. */
  #fail(failure: WriteFailure, leader: NodeId | 0): void {
    this.#end();
    if (!hasUnknownOutcome(failure)) this.#release();
    for (const { member } of this.#members) member.fail(failure, leader);
  }

  /**
   * Ends the locks of the parts that write nothing.
   * @param decided undefined: no part writes. Otherwise a part without a write can share its lock with another one, so it ends
   * like that
   */
  #release(decided?: DecidedTransaction): void {
    if (decided === undefined) this.#claims?.release();
    const written = new BytesMap<true>();
    for (const key of decided?.keys ?? []) written.set(key, true);
    const isWritten = ({ members }: GroupPart): boolean =>
      members.some(({ position, part }) =>
        this.#all[position].others[part].keys.some(({ key }) => written.has(key)),
      );
    const parts = [...this.#requested].filter((part) => !isWritten(part));
    this.#requested.clear();
    for (const { key, lastKey } of parts)
      this.#node.calls().call(resolveMessage([key, lastKey], this.#id, decided), () => undefined);
  }

  #end(): void {
    this.#phase = 'ended';
    this.#node.running(this.#id, undefined);
    this.#ended();
  }
}

function changesClaims({ success }: Vote): boolean {
  return success.claims !== undefined;
}
