import { assert, EMPTY_BYTES, equalBytes, randomInteger } from '@holdfast/io';
import { encodeTransaction, type ErrorCode, type Transaction, TransactionMessageKind } from '@holdfast/wire';
import type { CommandBuilder } from '../../log/commands/command-builder.ts';
import { MutationKind } from '../../log/commands/command.ts';
import { outcomeOfRead } from '../../range/state/writes/decide-transaction.ts';
import { APPLIED, type MutationOutcome } from '../../range/state/writes/outcome.ts';
import type { NodeContext } from '../../base/node-context.ts';
import { hasUnknownOutcome, type WriteFailure, type WriteWaiter } from '../../range/proposals.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import { addTransaction } from './add-transaction.ts';
import { decodeKeyspaceId } from '../../base/tree-keys.ts';
import { type Claim, type GrantedClaims, NO_CLAIMS } from '../../range/state/unique/claim.ts';
import { ClaimLocks, type UniqueConflict } from '../unique/claim-locks.ts';
import { foreseeClaims, type ForeseenClaims, isUnchangedSince } from '../unique/foresee-claims.ts';
import { Coordination, type Errand } from './coordination.ts';
import {
  findFirstOfIntervals,
  hasIntervals,
  countOps,
  partition,
  type TransactionPart,
  collectUsedKeys,
  withoutIntervals,
} from './partition.ts';
import type { RangeAnswer, RangeRpc } from './range-rpc.ts';
import type { RangeLocator } from './range-locator.ts';
import { isReadOnly, readSnapshot } from './read-only.ts';
import type { DecidedTransaction } from '../../range/state/transactions/records.ts';
import type { Lock, UsedKeys } from '../../range/state/transactions/lock-table.ts';
import { mustYield, type Priority, Waiting } from '../../range/state/transactions/priority.ts';
import { resolveMessage } from './resolve-message.ts';
import { tally } from './tally.ts';
import {
  decodeVote,
  encodeVotes,
  type OtherKey,
  type Vote,
  type Votes,
} from '../../range/state/transactions/votes.ts';

/** Delay before another attempt after a range could not be reached, in milliseconds. */
const RETRY_MS = 30;
/** Fraction of its deadline in which a transaction must be decided, so that the client gets a definite response. */
const DECIDE_WITHIN = 0.9;
/** Longest time for which an attempt keeps locks without progress, in milliseconds. Its whole duration grows with its ranges. */
const HOLD_MS_MAX = 2000;
/** Longest wait of a read-only transaction for a range, in milliseconds, before it looks for its leader again. */
const READ_MS_MAX = 1000;
/** Most revisions of a read-only transaction that writes may overtake. It then takes locks, so that it ends in any case. */
const OVERTAKEN_MAX = 16;
/** A client's write that involves several ranges, or rows of unique indexes. */
export interface TransactionRequest {
  /** Leads the range with the greatest key. */
  readonly replica: Replica;
  readonly transaction: Transaction;
  /** The write of one key, which is also the only step of `transaction`: adds its op to a command. */
  readonly single?: ((command: CommandBuilder) => void) | undefined;
  /** Claims that rows get without being written. The transaction checks their revisions. */
  readonly claims?: readonly Claim[] | undefined;
  /** From now, in milliseconds. */
  readonly deadlineMs: number;
  /** It has an idempotency key, so an earlier attempt may have been applied. */
  readonly isNamed: boolean;
  /** It only reads, and the log has no space for it. */
  readonly avoidsLog?: boolean | undefined;
  /** The command for its part in this range: with the idempotency key, if any. */
  command(waiter: WriteWaiter, ops: number, isAlone: boolean): CommandBuilder;
  /** The client still waits. */
  wants(): boolean;
  /** Exactly one of these is called. */
  settled(outcome: MutationOutcome): void;
  failed(failure: WriteFailure, leader: Parameters<WriteWaiter['failed']>[2]): void;
  refused(code: ErrorCode, conflicts?: readonly UniqueConflict[]): void;
}

export type CoordinatorContext = Pick<
  NodeContext,
  'clock' | 'time' | 'hybridClock' | 'settings' | 'tree' | 'random' | 'pacing'
>;

/** What a running transaction needs of its node. */
export interface TransactionContext {
  readonly context: CoordinatorContext;
  readonly ranges: Pick<Ranges, 'wake'>;
  readonly locator: RangeLocator;
  readonly calls: () => RangeRpc;
  nextId(replica: Replica): Uint8Array;
  /** An attempt begins, or has an outcome. */
  running(id: Uint8Array, transaction: Pick<RunningTransaction, 'wound'> | undefined): void;
  /** The transaction is decided: the other ranges have to carry it out. */
  carryOut(replica: Replica, decided: DecidedTransaction): void;
}

/** Refusals after which another attempt can succeed. */
const PASSING: ReadonlySet<ErrorCode> = new Set([
  'HF_CONFLICT',
  'HF_NOT_LEADER',
  'HF_WRONG_RANGE',
  'HF_CONNECTION_LOST',
  'HF_UNAVAILABLE',
  'HF_OVERLOADED',
  'HF_TIMEOUT',
  'HF_CANCELLED',
]);

/** Refusals after which the keys can be locked all the same. */
const UNCERTAIN: ReadonlySet<ErrorCode> = new Set(['HF_CONNECTION_LOST', 'HF_UNAVAILABLE', 'HF_TIMEOUT']);

/** One transaction, from the request to its outcome. It can take several attempts. */
export class RunningTransaction {
  readonly #request: TransactionRequest;
  readonly #node: TransactionContext;
  readonly #endsAtMs: number;
  /** See `Priority`. */
  readonly #beganAt: number;
  #ended: () => void = () => undefined;
  readonly #coordination = new Coordination();
  /** Of the current attempt. */
  #id: Uint8Array = EMPTY_BYTES;
  #term = 0;
  #own: TransactionPart | undefined;
  #others: readonly TransactionPart[] = [];
  #votes: (Vote | undefined)[] = [];
  /** Parts that were asked to lock their keys. */
  #requestedParts: number[] = [];
  /** Locks of values of unique indexes. Undefined: not requested yet. */
  #claims: ClaimLocks | undefined;
  /** The transaction has the claims of all its rows. */
  #isClaimed = false;
  #granted: GrantedClaims | undefined;
  #conflicts: readonly UniqueConflict[] | undefined;
  /** A read-only transaction has read all its parts at this revision. */
  #readAt: number | undefined;
  /** How many revisions of a read-only transaction were overtaken. */
  #overtaken = 0;
  /** The decision is in the log. */
  #isDeciding = false;
  #lastFailure: ErrorCode = 'HF_UNAVAILABLE';
  /** When the next attempt begins, monotonic milliseconds; infinite: one is running. */
  #retryAtMs = Number.POSITIVE_INFINITY;
  /** When the attempt last got a lock or began to claim values, monotonic milliseconds; infinite: it holds nothing. */
  #progressedAtMs = Number.POSITIVE_INFINITY;
  #isOver = false;

  constructor(request: TransactionRequest, node: TransactionContext) {
    this.#request = request;
    this.#node = node;
    this.#beganAt = node.context.hybridClock.now();
    this.#endsAtMs = node.context.clock.monotonicMs() + request.deadlineMs * DECIDE_WITHIN;
  }

  /** @param ended called when it has its outcome */
  begin(ended: () => void): void {
    this.#ended = ended;
    this.#attempt();
  }

  tick(nowMs: number): void {
    if (this.#isOver || this.#isDeciding) return;
    if (!this.#request.replica.isLeader) this.#fail('not-leader');
    else if (nowMs >= this.#endsAtMs || !this.#request.wants()) this.#giveUp(this.#lastFailure);
    else if (nowMs >= this.#retryAtMs) this.#attempt();
    else if (nowMs - this.#progressedAtMs > HOLD_MS_MAX) this.#restart(RETRY_MS);
  }

  /** An older transaction waits for a lock of this attempt. One that has all its locks ends soon anyway. */
  wound(): void {
    if (this.#isOver || this.#isDeciding || !this.#votes.includes(undefined)) return;
    this.#lastFailure = 'HF_CONFLICT';
    this.#restart(0);
  }

  #attempt(): void {
    const { replica, transaction } = this.#request;
    const { locator } = this.#node;
    this.#retryAtMs = Number.POSITIVE_INFINITY;
    if (!replica.isLeader) return this.#fail('not-leader');
    const parts = partition(transaction, (key) => locator.locate(key)?.id);
    const own = parts?.at(-1);
    // The client has an old map, or this node has.
    if (parts === undefined || own?.range !== replica.id) return this.#refuse('HF_WRONG_RANGE');
    this.#own = own;
    if (!hasIntervals(replica.descriptor, own.intervals)) return this.#giveUp('HF_PRECONDITION_FAILED');
    this.#others = parts.slice(0, -1);
    this.#id = this.#node.nextId(replica);
    this.#term = replica.raft.term;
    this.#votes = this.#others.map(() => undefined);
    this.#requestedParts = [];
    this.#claims = undefined;
    this.#granted = undefined;
    this.#isClaimed = false;
    this.#progressedAtMs = Number.POSITIVE_INFINITY;
    this.#readAt = undefined;
    const takesNoLocks = parts.length > 1 && this.#overtaken < OVERTAKEN_MAX && isReadOnly(transaction);
    if (takesNoLocks || this.#request.avoidsLog === true) {
      const id = this.#id;
      this.#read(id, parts).catch(() => this.#attemptFailed(id, 'HF_INTERNAL'));
      return;
    }
    this.#node.running(this.#id, this);
    this.#perform(this.#coordination.begin(this.#others.length));
  }

  /** Reads all parts at one revision. Only an idempotency key needs a log entry, which records the result. */
  async #read(id: Uint8Array, parts: readonly TransactionPart[]): Promise<void> {
    const { context, locator, calls } = this.#node;
    const leftMs = Math.ceil(this.#endsAtMs - context.clock.monotonicMs());
    const host = { hybridClock: context.hybridClock, locator, calls: calls() };
    // The reason, if the deadline passes before all ranges have responded.
    this.#lastFailure = 'HF_TIMEOUT';
    const snapshot = await readSnapshot(host, parts, Math.max(1, Math.min(READ_MS_MAX, leftMs)));
    if (this.#isOver || id !== this.#id) return;
    if (snapshot === 'HF_CONFLICT') {
      this.#overtaken++;
      return this.#restart(0);
    }
    if (typeof snapshot === 'string') return this.#attemptFailed(id, snapshot);
    if (this.#request.isNamed) {
      this.#others = parts;
      this.#votes = [...snapshot.votes];
      this.#readAt = snapshot.revision;
      return this.#decide(id);
    }
    const outcome = outcomeOfRead(tally(parts, snapshot.votes), snapshot.revision);
    this.#end();
    this.#request.settled(outcome);
  }

  #perform(errands: readonly Errand[]): void {
    const id = this.#id;
    for (const errand of errands) {
      // A range on this node can refuse at once, which ends the attempt.
      if (id !== this.#id) return;
      if (errand.kind === 'decide') this.#decide(this.#id);
      else this.#prepare(errand.part, errand.waiting);
    }
  }

  #prepare(part: number, waiting: Priority['waiting'] | undefined): void {
    const waits = waiting !== undefined;
    const id = this.#id;
    const { transaction, keys } = this.#others[part];
    const [anchor] = this.#own?.keys ?? [];
    assert(anchor !== undefined, 'a transaction has a part in the range that decides');
    this.#requestedParts.push(part);
    const calls = this.#node.calls();
    const leftMs = this.#endsAtMs - this.#node.context.clock.monotonicMs();
    // In a long queue for a lock, each transaction would get it just before its deadline, block the others, and then give up. So it
    // only waits while there is time for the remaining parts.
    const neededMs = waits ? Math.min(leftMs / 2, this.#coordination.roundsLeft * calls.callMs) : 0;
    calls.call(
      {
        kind: TransactionMessageKind.prepare,
        key: keys[0].key,
        lastKey: keys[keys.length - 1].key,
        transaction: id,
        anchor: anchor.key,
        revision: this.#beganAt,
        resolution: waiting ?? Waiting.inOrder,
        refusal: undefined,
        deadlineMs: Math.max(1, Math.ceil(leftMs - neededMs)),
        waits,
        content: encodeTransaction(transaction),
      },
      (answer) => {
        // The response to an earlier attempt.
        if (this.#isOver || id !== this.#id || this.#isDeciding) return;
        this.#answered(part, answer);
      },
    );
  }

  #answered(part: number, { refusal: failure, revision, content }: RangeAnswer): void {
    if (failure !== undefined) {
      this.#lastFailure = failure;
      if (!UNCERTAIN.has(failure))
        this.#requestedParts = this.#requestedParts.filter((other) => other !== part);
      if (failure === 'HF_CONFLICT') this.#coordination.conflicted(findFirstOfIntervals(this.#others, part));
      if (PASSING.has(failure)) this.#restart(failure === 'HF_CONFLICT' ? 0 : RETRY_MS);
      else this.#giveUp(failure);
      return;
    }
    this.#progressedAtMs = this.#node.context.clock.monotonicMs();
    // The revision of the transaction is above every offer.
    this.#node.context.hybridClock.observe(revision);
    this.#votes[part] = decodeVote(content);
    this.#perform(this.#coordination.prepared());
  }

  /** Proposes the decision, after other transactions that have locked keys of this range. */
  #decide(id: Uint8Array, isOver = false): void {
    const { replica } = this.#request;
    if (this.#isOver || id !== this.#id || this.#own === undefined) return;
    if (!replica.isLeader) return this.#fail('not-leader');
    if (replica.raft.term !== this.#term) return this.#restart(0);
    // The client may already have the response that the transaction was not applied.
    if (!this.#request.wants()) return this.#giveUp(this.#lastFailure);
    const usesKeys = !isOver && this.#readAt === undefined;
    const used = collectUsedKeys(this.#own);
    const blocker = usesKeys ? replica.locks.findBlocker(used) : undefined;
    if (blocker !== undefined) return this.#waitFor(blocker, used, id);
    if (usesKeys && !this.#isClaimed && this.#concernsUniqueRows) {
      // What cannot be read now is being repaired.
      this.#claim(id).catch(() => this.#attemptFailed(id, 'HF_UNAVAILABLE'));
      return;
    }
    this.#isDeciding = true;
    const waiter: WriteWaiter = {
      // A single write, after the last unique index of the range was dropped.
      applied: (_, revision) => this.#decided(id, { ...APPLIED, revision }, isOver),
      settled: (_, outcome) => this.#decided(id, outcome, isOver),
      failed: (_, failure, leader) => this.#fail(failure, leader),
      wants: () => this.#request.wants(),
    };
    const isAlone = this.#own.intervals.length > 0;
    const needsNote = isOver || this.#others.length > 0 || this.#granted !== undefined;
    const ops = this.#request.single === undefined ? countOps(this.#own.transaction) : 1;
    const command = this.#request.command(waiter, needsNote ? 1 + ops : ops, isAlone);
    if (needsNote) {
      command.note(MutationKind.decide, encodeVotes(this.#collected(id, isOver, this.#granted)));
    }
    this.#addOwn(command);
    this.#node.ranges.wake(replica);
  }

  /** Waits in the deciding range. If the holder may be waiting for the locks of this attempt, a new one begins after it. */
  #waitFor(blocker: Lock, used: UsedKeys, id: Uint8Array): void {
    const { locks } = this.#request.replica;
    const request = { used, priority: { beganAt: this.#beganAt, id, waiting: Waiting.inOrder } };
    this.#isDeciding = false;
    if (
      this.#others.length === 0 ||
      !mustYield(request.priority, 'deciding', locks.priorities.get(blocker.id))
    )
      return locks.wait(blocker, () => this.#decide(id), request);
    this.#lastFailure = 'HF_CONFLICT';
    this.#restart(HOLD_MS_MAX);
    locks.wait(blocker, () => {
      if (!this.#isOver && this.#id.length === 0) this.#restart(0);
    });
  }

  /** Adds the part of the deciding range to a command. */
  #addOwn(command: CommandBuilder): void {
    const { time } = this.#node.context;
    if (this.#request.single !== undefined) this.#request.single(command);
    else if (this.#own !== undefined)
      addTransaction(command, this.#own.transaction, (ttlMs) => time.computeExpiry(ttlMs));
  }

  get #concernsUniqueRows(): boolean {
    const { replica, claims } = this.#request;
    const { unique } = replica;
    return (
      claims !== undefined ||
      (unique !== undefined &&
        this.#own?.keys.some(({ key }) => unique.has(decodeKeyspaceId(key))) === true) ||
      this.#votes.some((vote) => vote?.success.claims !== undefined)
    );
  }

  /** Gets the claims of all values that rows get, then decides. All other ranges have locked their parts. */
  async #claim(id: Uint8Array): Promise<void> {
    const { replica } = this.#request;
    const { context, locator, calls } = this.#node;
    const { clock, time, tree, hybridClock } = context;
    const since = replica.applied.revision;
    const foreseen = await foreseeClaims(context, replica, time.nowMs(), (command) => {
      command.note(MutationKind.decide, encodeVotes(this.#collected(id)));
      this.#addOwn(command);
    });
    if (this.#isOver || id !== this.#id) return;
    const { succeeded } = foreseen;
    const votes = this.#votes.map((vote) => vote?.[succeeded ? 'success' : 'failure'].claims);
    const changes = [foreseen.changes, ...votes.map((claims) => claims ?? NO_CLAIMS)];
    const checked = succeeded ? (this.#request.claims ?? []) : [];
    const claimed = [...checked, ...changes.flatMap((change) => change.claimed)];
    const isRequested = claimed.length > 0;
    if (isRequested) {
      this.#progressedAtMs = clock.monotonicMs();
      const host = { clock, tree, hybridClock, locator, calls };
      const anchor = this.#own?.keys[0].key ?? EMPTY_BYTES;
      this.#claims = new ClaimLocks(host, replica, id, anchor, this.#endsAtMs);
      const all = { claimed, left: changes.flatMap(({ left }) => left) };
      const result = await this.#claims.lock(all, this.#others.length === 0);
      if (this.#isOver || id !== this.#id) return;
      if (result.kind === 'failed') return this.#attemptFailed(id, result.code);
      if (result.kind === 'taken') return this.#taken(id, result.conflicts, foreseen, since);
      this.#granted = { succeeded, claims: result.claims };
    } else if (votes.some((claims) => claims !== undefined)) {
      this.#granted = { succeeded, claims: [] };
    }
    this.#isClaimed = true;
    this.#decide(id);
  }

  /**
   * Refuses the transaction, unless the conflicts follow from an outdated view of its own range: its checks may have another
   * result by now, or it may overwrite a row that has got the value meanwhile.
   *
   * @param since the applied revision before its claims were foreseen
   */
  async #taken(
    id: Uint8Array,
    conflicts: readonly UniqueConflict[],
    { checked, refusal }: ForeseenClaims,
    since: number,
  ): Promise<void> {
    const { context, ranges } = this.#node;
    const owners = conflicts
      .map(({ owner }) => owner)
      .filter((owner) => this.#own?.keys.some(({ key }) => equalBytes(key, owner)));
    const used = { ...checked, reads: [...checked.reads, ...owners] };
    const isCurrent = await isUnchangedSince(context.tree, ranges, this.#request.replica, used, since);
    if (this.#isOver || id !== this.#id) return;
    if (!isCurrent) return this.#attemptFailed(id, 'HF_CONFLICT');
    if (refusal === undefined) this.#conflicts = conflicts;
    this.#giveUp(refusal ?? 'HF_NOT_UNIQUE');
  }

  /** The delay is random, because two transactions that need the claims of each other must not try again at the same time. */
  #attemptFailed(id: Uint8Array, code: ErrorCode): void {
    if (this.#isOver || id !== this.#id) return;
    this.#lastFailure = code;
    if (PASSING.has(code)) this.#restart(randomInteger(this.#node.context.random, 1, RETRY_MS));
    else this.#giveUp(code);
  }

  #decided(id: Uint8Array, outcome: MutationOutcome, isOver: boolean): void {
    const { replica } = this.#request;
    const { verdict, replayed } = outcome;
    if (verdict === 'locked' || verdict === 'postponed') {
      this.#decide(id, isOver);
      return;
    }
    if (verdict === 'undecidable' || verdict === 'moved' || verdict === 'unclaimed') {
      this.#isDeciding = false;
      // Another range has the record of an earlier request.
      if (isOver) this.#refuse(verdict === 'moved' ? 'HF_WRONG_RANGE' : this.#lastFailure);
      else this.#restart(0);
      return;
    }
    this.#end();
    this.#request.settled(outcome);
    const decided = replayed ? undefined : replica.transactions.decided.get(id);
    if (decided !== undefined) this.#node.carryOut(replica, decided);
    // Parts without a write only release their locks.
    const isWritten = ({ inSuccess, inFailure }: OtherKey): boolean =>
      decided !== undefined && (decided.succeeded ? inSuccess : inFailure);
    this.#release(({ keys }) => !keys.some(isWritten), decided);
  }

  #collected(id: Uint8Array, isOver = false, granted?: GrantedClaims): Votes {
    const { failedCheck, success, failure, keys } = tally(this.#others, this.#votes);
    const ownChecks = this.#own?.places.checks ?? [];
    return { id, failedCheck, ownChecks, success, failure, keys, isOver, granted, readAt: this.#readAt };
  }

  /** Releases all locks and begins again, after a delay. */
  #restart(delayMs: number): void {
    this.#drop();
    this.#retryAtMs = this.#node.context.clock.monotonicMs() + delayMs;
    if (delayMs === 0)
      this.#node.context.clock.defer(() => this.tick(this.#node.context.clock.monotonicMs()));
  }

  /** Ends without a decision. An earlier request with the same idempotency key may have been applied. */
  #giveUp(code: ErrorCode): void {
    this.#lastFailure = code;
    const { replica, isNamed } = this.#request;
    const canAsk = isNamed && this.#own !== undefined && replica.isLeader && this.#request.wants();
    this.#drop();
    if (!canAsk) return this.#refuse(code);
    this.#id = this.#node.nextId(replica);
    this.#term = replica.raft.term;
    this.#votes = [];
    this.#own = this.#own && withoutIntervals(this.#own);
    this.#decide(this.#id, true);
  }

  /** Ends the attempt, and its locks in other ranges. */
  #drop(): void {
    this.#node.running(this.#id, undefined);
    this.#release(() => true);
    this.#isDeciding = false;
    this.#id = EMPTY_BYTES;
    this.#progressedAtMs = Number.POSITIVE_INFINITY;
  }

  /**
   * Ends the locks of parts.
   * @param decided undefined: nothing is written in other ranges. Otherwise a part without a write can share its lock with
   * another one, so it ends like that
   */
  #release(concerns: (part: TransactionPart) => boolean, decided?: DecidedTransaction): void {
    const id = this.#id;
    if (decided === undefined) this.#claims?.release();
    const request = this.#requestedParts;
    this.#requestedParts = [];
    for (const part of request) {
      const { keys } = this.#others[part];
      if (!concerns(this.#others[part])) continue;
      this.#node.calls().call(
        resolveMessage(
          keys.map(({ key }) => key),
          id,
          decided,
        ),
        () => undefined,
      );
    }
  }

  /** The decision was not proposed or not applied; after some failures, that is unknown. */
  #fail(failure: WriteFailure, leader: Parameters<WriteWaiter['failed']>[2] = 0): void {
    if (this.#isOver) return;
    this.#end();
    if (!hasUnknownOutcome(failure)) this.#release(() => true);
    this.#request.failed(
      failure,
      failure === 'not-leader' ? leader || this.#request.replica.likelyLeader : leader,
    );
  }

  #refuse(code: ErrorCode): void {
    if (this.#isOver) return;
    this.#end();
    this.#release(() => true);
    this.#request.refused(code, this.#conflicts);
  }

  #end(): void {
    this.#isOver = true;
    this.#node.running(this.#id, undefined);
    this.#ended();
  }
}
