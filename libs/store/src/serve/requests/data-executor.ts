import { type Kernels, type RangeId, TransientMap } from '@holdfast/io';
import {
  type DataRequestReader,
  DataResponseBuilder,
  type ErrorCode,
  type Frame,
  FrameType,
  isExport,
  isOfRange,
  isWrite,
  LEADERLESS_RANGE,
  OpKind,
  RestoreFlag,
} from '@holdfast/wire';
import { measureWrite } from './written-bytes.ts';
import type { Catalog } from '../../control/membership/catalog.ts';
import type { Retention } from '../../control/membership/retention.ts';
import { containsOpKeys } from '../../range/state/held-keys.ts';
import type { Replica } from '../../range/replica.ts';
import type { BatchedReadIndex } from '../../range/batched-read-index.ts';
import type { FailedEntries } from '../../range/failed-entries.ts';
import { EntryRequests, readEntryRequest } from '../maintenance/entry-requests.ts';
import type { Ranges } from '../../range/ranges.ts';
import { mayBreak } from '../../base/buggify.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';
import type { Turn } from '../../range/turn.ts';
import type { Session } from '../../base/peers/session.ts';
import { type CallHost, DataCall, OpWait } from '../../base/peers/data-call.ts';
import type { DiskSpaceMonitor } from '../../control/space/disk-space-monitor.ts';
import { type AnswerStep, reportException } from '../../base/observer.ts';
import { ReadExecutor } from './read-executor.ts';
import { ReadRounds } from './read-rounds.ts';
import { toTransaction } from '../../base/peers/to-transaction.ts';
import { WorkShares } from '../../base/peers/work-shares.ts';
import { WriteExecutor } from './write-executor.ts';
import type { Merges } from '../../control/merge/merges.ts';
import type { DecisionLog } from '../../control/placement/decision-log.ts';
import type { Leaderless } from '../leaderless/leaderless.ts';
import type { Splits } from '../../control/split/splits.ts';
import { CallWriteWaiter, RETRY_AFTER_MS } from './write-waiter.ts';
import { ServedOperations } from '../../control/activity/served-operations.ts';
import type { Transactions } from '../../control/transactions/transactions.ts';
import type { Peers } from '../../base/peers/peers.ts';
import type { WriteThrottle } from '../../control/space/write-throttle.ts';
import { findExcess } from './keyspace-limits.ts';
import { findTtl } from './keyspace-settings.ts';
import { findMislabelled } from './mislabelled-puts.ts';

/** Maximum number of unused builders for responses. Each keeps up to one or two mebibytes. */
const IDLE_ANSWERS_MAX = 64;
/**
 * A call that waits longer than this gets its own copy of the payload, so that it does not keep the buffer of its
 * connection. Milliseconds.
 */
const RETAIN_MS = 100;
/**
 * An operation that takes longer than this waits for a missing quorum and not for this node, so other ranges are served
 * meanwhile. Milliseconds.
 */
const STUCK_MS = 1000;

/** Suggested delay for clients of a node that starts, stops or has left the cluster, in milliseconds. */
const NOT_SERVING_RETRY_MS = 100;

interface Waiting {
  /** Monotonic time of the next deadline in the call, in milliseconds. */
  nextMs: number;
  retained: boolean;
}

export interface DataExecutorParts {
  readonly ranges: Ranges;
  readonly throttle: WriteThrottle;
  readonly diskSpace: DiskSpaceMonitor;
  readonly retention: Retention;
  readonly catalog: Catalog;
  readonly transactions: Transactions;
  readonly splits: Splits;
  readonly merges: Merges;
  readonly decisions: DecisionLog;
  readonly leaderless: Leaderless;
  readonly readIndex: BatchedReadIndex;
  readonly peers: Pick<Peers, 'roundTripMs'>;
  readonly failedEntries: FailedEntries;
}

/**
 * Executes batches. Writes are added to the next command of their range, reads to its next ReadIndex round. Responses
 * are sent at the end of the turn in which they are known.
 */
export class DataExecutor implements CallHost, Service {
  readonly clientFrames = [
    [FrameType.dataRequest, (session: Session, frame: Frame) => this.#receive(session, frame)],
  ] as const;
  readonly kernels: Kernels;
  readonly served = new ServedOperations();
  readonly #context: NodeContext;
  readonly #turn: Pick<Turn, 'plan'>;
  readonly #ranges: Ranges;
  readonly #onData: (call: DataCall) => void;
  readonly #catalog: Catalog;
  readonly #leaderless: Leaderless;
  readonly #reads: ReadExecutor;
  readonly #writes: WriteExecutor;
  readonly #entries: EntryRequests;
  /** Calls with pending operations. */
  readonly #inFlight = new TransientMap<DataCall, Waiting>();
  #inFlightBytes = 0;
  readonly #shares: WorkShares<DataCall>;
  #toFlush: DataCall[] = [];
  readonly #answers: DataResponseBuilder[] = [];

  /** @param onData receives every verified batch and must call {@link execute} */
  constructor(
    context: NodeContext,
    turn: Pick<Turn, 'plan'>,
    {
      ranges,
      throttle,
      diskSpace,
      retention,
      catalog,
      transactions,
      splits,
      merges,
      decisions,
      leaderless,
      readIndex,
      peers,
      failedEntries,
    }: DataExecutorParts,
    onData?: (call: DataCall) => void,
  ) {
    this.kernels = context.kernels;
    this.#context = context;
    this.#turn = turn;
    this.#ranges = ranges;
    this.#shares = new WorkShares(context.clock, {
      begin: (call) => this.#begin(call),
      computePauseMs: (call) => (throttle.isActive ? computePauseMs(call, throttle) : 0),
    });
    this.#catalog = catalog;
    this.#leaderless = leaderless;
    this.#onData = onData ?? ((call) => this.execute(call));
    this.#reads = new ReadExecutor(context, ranges, diskSpace, retention, readIndex, catalog, peers);
    this.#writes = new WriteExecutor(context, ranges, diskSpace, catalog, transactions, {
      splits,
      merges,
      decisions,
    });
    this.#entries = new EntryRequests(ranges, failedEntries);
  }

  get inFlight(): number {
    return this.#inFlight.size;
  }

  /**
   * Starts every operation of the call, now or later. Each gets a response before its deadline in any case. Never
   * throws: an exception ends the call, or one of its operations.
   */
  execute(call: DataCall): void {
    try {
      if (this.#context.life.isServing) this.#take(call);
      else call.refuseAll('HF_UNAVAILABLE', { retryAfterMs: NOT_SERVING_RETRY_MS });
    } catch (error) {
      call.abort('request', error);
    }
  }

  #receive(session: Session, frame: Frame): void {
    this.#context.meter.start();
    this.#onData(new DataCall(this, session, frame));
  }

  #take(call: DataCall): void {
    const { clock, settings, buggify } = this.#context;
    const sinceMs = clock.monotonicMs();
    const waiting: Waiting = { nextMs: Number.POSITIVE_INFINITY, retained: false };
    call.sinceMs = sinceMs;
    this.#inFlight.set(call, waiting);
    this.#inFlightBytes += call.bytes;
    if (this.#inFlightBytes > settings.inFlightBytesMax || buggify('overloaded')) {
      call.refuseAll('HF_OVERLOADED', {
        retryAfterMs: RETRY_AFTER_MS,
        detail: `requests in progress have more than ${settings.inFlightBytesMax} bytes`,
      });
      return;
    }
    waiting.nextMs = sinceMs + call.expire(0);
    this.#shares.add(call.tenant, call);
  }

  #begin(call: DataCall): void {
    const { observer, clock } = this.#context;
    if (observer.answered !== undefined) call.begunMs = clock.monotonicMs();
    const { reader } = call;
    // One page costs as much as all other work in progress, which would have to wait for it.
    if (isBulk(reader)) this.#shares.release(call);
    const waiter: CallWriteWaiter = new CallWriteWaiter(call, this.#context.buggify, (op, holder, isWide) => {
      const replica = this.#ranges.get(reader.rangeId(op));
      if (replica === undefined) call.refuse(op, 'HF_WRONG_RANGE');
      else this.#writes.retryAfter(holder, { call, op, replica, waiter, isWide });
    });
    const rounds = new ReadRounds();
    for (let op = 0; op < reader.count; op++) {
      if (call.isAnswered(op)) continue;
      try {
        this.#start(call, op, waiter, rounds);
      } catch (error) {
        this.#abandon(call, op, waiter, error);
      }
    }
    this.#reads.confirm(rounds);
    // Over many calls, each range is the first one in proportion to its operations.
    this.#context.meter.charge(this.#ranges.get(reader.rangeId(0))?.load.otherTime);
  }

  #start(call: DataCall, op: number, waiter: CallWriteWaiter, rounds: ReadRounds): void {
    const { reader } = call;
    const isOutdated = isWrite(reader.kind(op)) && findTtl(reader, op, this.#catalog) !== reader.ttlMs(op);
    if (isOutdated) this.#dispatchWithCurrentTtl(call, op, waiter, rounds);
    else this.#dispatch(call, op, waiter, rounds);
  }

  /** The client or this node has an outdated default time to live, so the node first reads all completed changes. */
  #dispatchWithCurrentTtl(call: DataCall, op: number, waiter: CallWriteWaiter, rounds: ReadRounds): void {
    const { reader } = call;
    call.awaits(op, OpWait.node);
    this.#catalog
      .current()
      .then((isCurrent) => {
        if (!call.waitsFor(op)) return;
        if (!isCurrent) {
          const detail = 'the records of the keyspaces cannot be read';
          return call.refuse(op, 'HF_UNAVAILABLE', { detail, retryAfterMs: RETRY_AFTER_MS });
        }
        reader.setTtlMs(op, findTtl(reader, op, this.#catalog));
        call.awaits(op, OpWait.quorum);
        this.#dispatch(call, op, waiter, rounds);
      })
      .catch((error: unknown) => this.#abandon(call, op, waiter, error));
  }

  /** The operation is not in the log yet, because commands are proposed at the end of the turn. */
  #abandon(call: DataCall, op: number, waiter: CallWriteWaiter, error: unknown): void {
    this.#ranges.get(call.reader.rangeId(op))?.proposals.withdraw(waiter, op);
    call.onException(op, 'request', error, 'not_applied');
  }

  #dispatch(call: DataCall, op: number, waiter: CallWriteWaiter, rounds: ReadRounds): void {
    if (call.reader.rangeId(op) === LEADERLESS_RANGE && !isOfRange(call.reader.kind(op))) {
      const excess =
        (this.#catalog.hasLimits ? findExcess(call.reader, op, this.#catalog) : undefined) ??
        findMislabelled(call.reader, op);
      // Only restores send writes beyond the limits of a leaderless keyspace.
      if (excess === undefined || call.reader.exceedsLimits(op)) this.#leaderless.execute(call, op);
      else call.refuse(op, excess.code, excess);
      return;
    }
    const ofEntry = readEntryRequest(call.reader, op);
    if (ofEntry !== undefined) return this.#entries.execute(call, op, ofEntry);
    const replica = this.#route(call, op);
    if (replica === undefined) return;
    replica.load.begin(call.reader, op);
    if (isWrite(call.reader.kind(op))) this.#writes.execute({ call, op, replica, waiter });
    else this.#reads.execute(call, op, replica, rounds);
    mayBreak(this.#context.buggify, 'request-breaks');
  }

  /** Ends operations whose deadline has passed. Called every tick. */
  tick(): void {
    const now = this.#context.clock.monotonicMs();
    for (const [call, waiting] of this.#inFlight) {
      if (!waiting.retained && now - call.sinceMs > RETAIN_MS) {
        waiting.retained = true;
        call.retain();
      }
      if (now - call.sinceMs > STUCK_MS) this.#shares.release(call);
      if (waiting.nextMs > now) continue;
      try {
        waiting.nextMs = call.sinceMs + call.expire(now - call.sinceMs);
      } catch (error) {
        call.abort('reply', error);
      }
    }
    this.#shares.startWaiting();
  }

  /** Sends the responses of this turn. */
  flush(): void {
    while (this.#toFlush.length > 0) {
      const calls = this.#toFlush;
      this.#toFlush = [];
      const nowMs = this.#context.clock.monotonicMs();
      for (const call of calls) {
        this.served.count(call, nowMs);
        try {
          mayBreak(this.#context.buggify, 'reply-breaks');
          call.flush();
        } catch (error) {
          call.abort('reply', error);
        }
      }
    }
    this.#shares.startWaiting();
  }

  clockMark(): number {
    return this.#context.hybridClock.read();
  }

  answered(call: DataCall): void {
    this.#toFlush.push(call);
    this.#turn.plan();
  }

  finished(call: DataCall): void {
    if (!this.#inFlight.delete(call)) return;
    this.#inFlightBytes -= call.bytes;
    this.#shares.ended(call);
    this.#context.observer.answered?.(call);
  }

  executed(reader: DataRequestReader, op: number): void {
    this.#ranges.get(reader.rangeId(op))?.load.count(reader, op);
  }

  refused(code: ErrorCode): void {
    this.served.refuse(code);
  }

  measureWrite(reader: DataRequestReader, op: number, answer?: Uint8Array): number {
    return measureWrite(reader, op, answer, this.#catalog.feedPrefixes);
  }

  takeAnswers(): DataResponseBuilder {
    return this.#answers.pop() ?? new DataResponseBuilder();
  }

  giveBackAnswers(answers: DataResponseBuilder): void {
    if (this.#answers.length < IDLE_ANSWERS_MAX) this.#answers.push(answers);
  }

  answerFailed(step: AnswerStep, thrown: unknown): void {
    reportException(this.#context.observer, step, thrown);
  }

  /** The replica for the operation; undefined when the operation was rejected. */
  #route(call: DataCall, op: number): Replica | undefined {
    const { reader } = call;
    const refusal = reader.refusal(op);
    if (refusal !== undefined) {
      call.refuse(op, refusal);
      return undefined;
    }
    if (namesLeaderless(reader, op, this.#catalog.leaderless)) {
      call.refuse(op, 'HF_UNSUPPORTED', { detail: 'a leaderless keyspace does not have this operation' });
      return undefined;
    }
    const replica = this.#ranges.get(reader.rangeId(op));
    if (replica?.isMember === true && !this.#context.buggify('wrong-range')) {
      if (containsOpKeys(replica.descriptor, reader, op))
        return refusesStopped(call, op, replica) ? undefined : replica;
    }
    call.refuse(op, 'HF_WRONG_RANGE');
    return undefined;
  }
}

/** The time in which the replicas can take the writes of a call. */
function computePauseMs({ reader, bytes }: DataCall, throttle: WriteThrottle): number {
  const written = new Set<RangeId>();
  for (let op = 0; op < reader.count; op++) if (isWrite(reader.kind(op))) written.add(reader.rangeId(op));
  return (1000 * bytes) / Math.min(...[...written].map((range) => throttle.getRate(range)));
}

/** Whether the operation was rejected, because an exception has stopped the replica. A healthy leader may serve it. */
function refusesStopped(
  call: DataCall,
  op: number,
  { id, applier: { failure }, leader, raft }: Replica,
): boolean {
  if (failure === undefined) return false;
  const detail = `range ${id} has stopped at entry ${failure.index} of its log on node ${raft.id}: see docs/operations/runbooks/replica-stopped.md`;
  if (leader === 0 || leader === raft.id) call.refuse(op, 'HF_RANGE_STOPPED', { detail });
  else call.refuse(op, 'HF_NOT_LEADER', { leaderHint: leader, detail });
  return true;
}

/** Whether an operation of a range names a leaderless keyspace, which has no keys in ranges. */
function namesLeaderless(reader: DataRequestReader, op: number, leaderless: Catalog['leaderless']): boolean {
  const kind = reader.kind(op);
  if (leaderless.size === 0 || kind === OpKind.dropKeyspace) return false;
  if (kind !== OpKind.transaction) return leaderless.has(reader.keyspaceId(op));
  const { checks = [], success = [], failure = [] } = toTransaction(reader, op) ?? {};
  return [...checks, ...success, ...failure].some(({ keyspace }) => leaderless.has(keyspace));
}

/** Pages of a backup have their own limits. A range accepts rows with their revisions only while it has no other work. */
function isBulk(reader: DataRequestReader): boolean {
  const kind = reader.kind(0);
  return (
    isExport(kind) || (kind === OpKind.restoreRows && (reader.value(0)[0] & RestoreFlag.keepRevisions) !== 0)
  );
}
