import { type NodeId, randomInteger } from '@holdfast/io';
import { type ErrorCode, findResultStep, findRetryOf } from '@holdfast/wire';
import { Resolution } from '../../log/commands/command.ts';
import type { WriteFailure, WriteWaiter } from '../../range/proposals.ts';
import { GROUP_SIZE_MAX } from '../../range/state/transactions/group-members.ts';
import type { Votes } from '../../range/state/transactions/votes.ts';
import { outcomeOfRead } from '../../range/state/writes/decide-transaction.ts';
import type { MutationOutcome } from '../../range/state/writes/outcome.ts';
import type { UniqueConflict } from '../unique/claim-locks.ts';
import type { GroupQueue } from './group-queue.ts';
import type { Attempt, Division, Hints, Member } from './group.ts';
import { hasIntervals, partition, type TransactionPart, withoutIntervals } from './partition.ts';
import { isReadOnly, readSnapshot } from './read-only.ts';
import { sendReservations } from './reserve.ts';
import { tally } from './tally.ts';
import {
  addOwnPart,
  countOwnOps,
  PASSING,
  RETRY_MS,
  type TransactionContext,
  type TransactionRequest,
} from './transaction-request.ts';

/** Fraction of its deadline in which a transaction must be decided, so that the client gets a definite response. */
const DECIDE_WITHIN = 0.9;
/** Longest wait of a read-only transaction for a range, in milliseconds, before it looks for its leader again. */
const READ_MS_MAX = 1000;
/** Most revisions of a read-only transaction that writes may overtake. It then takes locks, so that it ends in any case. */
const OVERTAKEN_MAX = 16;

/** One transaction, from the request to its outcome. It can take several attempts, each as a member of a group. */
export class RunningTransaction implements Member {
  readonly request: TransactionRequest;
  readonly beganAt: number;
  readonly endsAtMs: number;
  readonly hints: Hints = {
    expected: Resolution.success,
    groupSizeMax: GROUP_SIZE_MAX,
    contended: undefined,
    unreachable: undefined,
    indexRefusals: 0,
  };
  readonly #node: TransactionContext;
  readonly #queue: GroupQueue;
  #ended: () => void = () => undefined;
  /** The latest one. */
  #division: Division | undefined;
  #attempt: Attempt | undefined;
  /** How many revisions of a read-only transaction were overtaken. */
  #overtaken = 0;
  #lastFailure: ErrorCode = 'HF_UNAVAILABLE';
  /** When the next attempt begins, in monotonic milliseconds; infinite: it does not wait for that. */
  #retryAtMs = Number.POSITIVE_INFINITY;
  /** `recording`: an entry is in the log that finds or stores an outcome under its idempotency key. */
  #phase: 'running' | 'recording' | 'ended' = 'running';

  /** @param queue that of the deciding range */
  constructor(request: TransactionRequest, node: TransactionContext, queue: GroupQueue) {
    this.request = request;
    this.#node = node;
    this.#queue = queue;
    this.beganAt = findRetryOf(request.transaction.checks) ?? node.context.hybridClock.now();
    this.endsAtMs = node.context.clock.monotonicMs() + request.deadlineMs * DECIDE_WITHIN;
  }

  /** It takes part in no further group. */
  get isOver(): boolean {
    return this.#phase !== 'running';
  }

  /** @param ended called when it has its outcome */
  begin(ended: () => void): void {
    this.#ended = ended;
    const division = this.#divide();
    if (division === undefined) return;
    if (this.#takesNoLocks(division)) this.#read(division);
    else this.#queue.begin({ ...division, member: this });
  }

  tick(nowMs: number): void {
    if (this.isOver || this.#attempt?.isDeciding === true || !this.#mayContinue(nowMs)) return;
    this.#attempt?.tick(nowMs);
    if (nowMs < this.#retryAtMs) return;
    this.#retryAtMs = Number.POSITIVE_INFINITY;
    const division = this.#divide();
    if (division === undefined) return;
    if (this.#takesNoLocks(division)) this.#read(division);
    else this.#queue.retry({ ...division, member: this });
  }

  divide(): Division | undefined {
    return this.#mayContinue(this.#node.context.clock.monotonicMs()) ? this.#divide() : undefined;
  }

  join(attempt: Attempt): void {
    this.#attempt = attempt;
  }

  retry(code: ErrorCode | undefined, delayMs: number): void {
    this.#attempt = undefined;
    this.#lastFailure = code ?? this.#lastFailure;
    if (delayMs === 0 && this.#division !== undefined) this.#queue.retry({ ...this.#division, member: this });
    else this.#delay(delayMs);
  }

  /** Ends without a decision. An earlier request with the same idempotency key may have been applied. */
  giveUp(code: ErrorCode, conflicts?: readonly UniqueConflict[], detail?: string): void {
    const { replica, isNamed } = this.request;
    const own = this.#division?.own;
    this.#attempt = undefined;
    if (!isNamed || own === undefined || !replica.isLeader || !this.request.wants())
      return this.#refuse(code, conflicts, detail);
    // Its intervals can be in several ranges by now.
    this.#record(withoutIntervals(own), { ...tally([], []), isOver: true }, (verdict) =>
      // After a split, another range has the record of an earlier request.
      this.#refuse(verdict === 'moved' ? 'HF_WRONG_RANGE' : code, conflicts, detail),
    );
  }

  settle(outcome: MutationOutcome): void {
    this.#end();
    const { transaction } = this.request;
    if (this.#division !== undefined && findRetryOf(transaction.checks) !== undefined) {
      const { own, others } = this.#division;
      // A function without writes needs no reservation, because it can read at the revision of its failed attempt.
      const willRetry = outcome.verdict === 'applied' && !outcome.succeeded && !isReadOnly(transaction);
      sendReservations(this.#node.calls(), [...others, own], this.beganAt, willRetry);
    }
    this.request.settled(outcome);
  }

  /** The decision was not proposed or not applied; after some failures, that is unknown. */
  fail(failure: WriteFailure, leader: NodeId | 0): void {
    this.#end();
    const { likelyLeader } = this.request.replica;
    this.request.failed(failure, failure === 'not-leader' ? leader || likelyLeader : leader);
  }

  /** Ends the transaction if this node no longer leads, or if its client will not wait for a decision. */
  #mayContinue(nowMs: number): boolean {
    const { isLeader } = this.request.replica;
    if (isLeader && nowMs < this.endsAtMs && this.request.wants()) return true;
    this.#attempt?.leave(this);
    if (isLeader) this.giveUp(this.#lastFailure);
    else this.fail('not-leader', 0);
    return false;
  }

  #divide(): Division | undefined {
    const { replica, transaction } = this.request;
    const parts = partition(transaction, (key) => this.#node.locator.locate(key)?.id);
    const own = parts?.at(-1);
    if (!replica.isLeader) {
      this.fail('not-leader', 0);
    } else if (parts === undefined || own?.range !== replica.id) {
      // The client has an old map, or this node has.
      this.#refuse('HF_WRONG_RANGE');
    } else if (findResultStep(transaction) !== findResultStep(own.transaction)) {
      // A repetition would not find its record after a split.
      this.#refuse('HF_BAD_REQUEST');
    } else {
      this.#division = { own, others: parts.slice(0, -1) };
      if (hasIntervals(replica.descriptor, own.intervals)) return this.#division;
      this.giveUp('HF_PRECONDITION_FAILED');
    }
    return undefined;
  }

  #delay(delayMs: number): void {
    const { clock } = this.#node.context;
    this.#retryAtMs = clock.monotonicMs() + delayMs;
    if (delayMs === 0) clock.defer(() => this.tick(clock.monotonicMs()));
  }

  #takesNoLocks({ others }: Division): boolean {
    const { avoidsLog, transaction } = this.request;
    return (
      avoidsLog === true || (others.length > 0 && this.#overtaken < OVERTAKEN_MAX && isReadOnly(transaction))
    );
  }

  #read(division: Division): void {
    this.#readSnapshot(division).catch(() => this.isOver || this.giveUp('HF_INTERNAL'));
  }

  /** Reads all parts at one revision. Only an idempotency key needs a log entry, which records the result. */
  async #readSnapshot({ own, others }: Division): Promise<void> {
    const { context, locator, calls } = this.#node;
    const parts = [...others, own];
    const leftMs = Math.ceil(this.endsAtMs - context.clock.monotonicMs());
    const host = { hybridClock: context.hybridClock, locator, calls: calls() };
    // The reason, if the deadline passes before all ranges have responded.
    this.#lastFailure = 'HF_TIMEOUT';
    const snapshot = await readSnapshot(host, parts, Math.max(1, Math.min(READ_MS_MAX, leftMs)));
    if (this.isOver) return;
    if (snapshot === 'HF_CONFLICT') {
      this.#overtaken++;
      return this.#delay(0);
    }
    if (typeof snapshot === 'string') {
      if (PASSING.has(snapshot)) this.retry(snapshot, randomInteger(context.random, 1, RETRY_MS));
      else this.giveUp(snapshot);
      return;
    }
    const results = tally(parts, snapshot.votes);
    if (!this.request.isNamed) return this.settle(outcomeOfRead(results, snapshot.revision));
    this.#record(own, { ...results, isOver: false, readAt: snapshot.revision }, () => {
      this.#phase = 'running';
      this.#delay(0);
    });
  }

  /**
   * Proposes an entry that writes no row. Its outcome is that under the idempotency key.
   * @param otherwise called if it has neither found nor stored one
   */
  #record(
    own: TransactionPart,
    known: Omit<Votes, 'id' | 'anchor' | 'member' | 'isLast' | 'ownChecks'>,
    otherwise: (verdict: 'undecidable' | 'moved') => void,
  ): void {
    const { request } = this;
    const { replica } = request;
    if (!replica.isLeader) return this.fail('not-leader', 0);
    if (!request.wants()) return this.#refuse(this.#lastFailure);
    this.#phase = 'recording';
    const waiter: WriteWaiter = {
      applied: () => undefined,
      settled: (_, outcome) => {
        const { verdict } = outcome;
        if (verdict === 'postponed') this.#record(own, known, otherwise);
        else if (verdict === 'undecidable' || verdict === 'moved') otherwise(verdict);
        else this.settle(outcome);
      },
      failed: (_, failure, leader) => this.fail(failure, leader),
      wants: () => request.wants(),
    };
    const group = { id: this.#node.nextId(replica), anchor: own.keys[0].key, member: 0, isLast: true };
    const part = { request, own, votes: { ...known, ...group, ownChecks: own.places.checks } };
    const command = replica.mutation(waiter, 0, countOwnOps(part), own.intervals.length > 0);
    addOwnPart(command, part, this.#node.context);
    this.#node.ranges.wake(replica);
  }

  #refuse(code: ErrorCode, conflicts?: readonly UniqueConflict[], detail?: string): void {
    this.#end();
    this.request.refused(code, conflicts, detail);
  }

  #end(): void {
    this.#phase = 'ended';
    this.#attempt = undefined;
    this.#ended();
  }
}
