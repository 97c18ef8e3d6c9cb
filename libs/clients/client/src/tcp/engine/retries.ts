import { type Clock, type Random, fullJitterMs } from '@holdfast/io';
import { Consistency, ERRORS, HoldfastError, RESTORING_DETAIL } from '@holdfast/wire';
import type { Backoff } from '../../base/flow/call.ts';
import { ATTEMPTS_MAX, CONNECTIONS_LOST_MAX, RETRY_BUDGET, RETRY_MS } from '../../base/limits.ts';
import type { NodeLink } from '../link/node-link.ts';
import type { ClientObserver } from '../../base/observer.ts';
import { RetryBudget } from '../../base/retry/retry-budget.ts';
import { isSafeToResend } from '../../base/retry/retry-policy.ts';
import { supersedeAttempt } from '../../base/retry/write-windows.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { EngineOptions } from './engine-options.ts';
import { FATAL, LEADER_ERRORS, NODE_ERRORS } from '../../base/error-classification.ts';
import { asksKnownRange } from './broadcast-lookup.ts';
import type { PendingOp } from './pending-op.ts';
import type { PendingOps } from './pending-ops.ts';

/** Sends an attempt that has missed its node or range to another one, and is the backoff for other errors (ADR 0007). */
export class Retries implements Backoff {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #observer: ClientObserver;
  readonly #pending: PendingOps;
  readonly #dispatcher: Dispatcher;
  readonly #budget = new RetryBudget(RETRY_BUDGET);

  constructor(
    { clock, random, observer }: Pick<EngineOptions, 'clock' | 'random' | 'observer'>,
    pending: PendingOps,
    dispatcher: Dispatcher,
  ) {
    this.#clock = clock;
    this.#random = random;
    this.#observer = observer;
    this.#pending = pending;
    this.#dispatcher = dispatcher;
  }

  /** Retries that the budget allows now. */
  get left(): number {
    return Math.floor(this.#budget.tokens);
  }

  /** An attempt has succeeded, which earns a part of a later retry. */
  succeeded(): void {
    this.#budget.succeeded();
  }

  /** The connection has ended after the operation was sent: its outcome is unknown. */
  lost(op: PendingOp, reason: HoldfastError): void {
    const detail = reason.detail ?? reason.message;
    op.lastError = detail;
    if (op.isWrite) markUnknown(op);
    const again =
      isSafeToResend(op.isWrite, 'unknown', op.idempotent) && ++op.connectionsLost < CONNECTIONS_LOST_MAX;
    if (again) {
      this.#observer.retried?.(reason.code, 0);
      op.trace?.retried(reason.code);
      this.#dispatcher.dispatch(op);
      return;
    }
    op.failed(new HoldfastError('HF_CONNECTION_LOST', { detail, cause: reason }));
  }

  /** The operation was queued but not sent. */
  unsent(op: PendingOp, reason: HoldfastError): void {
    op.lastError = reason.message;
    if (FATAL.has(reason.code)) op.failed(reason);
    else this.#dispatcher.dispatch(op);
  }

  /** The node has responded with an error. */
  failed(op: PendingOp, link: NodeLink, error: HoldfastError): void {
    const { code } = error;
    const outcome = op.isWrite ? error.outcome : 'not_applied';
    if (outcome !== 'not_applied') markUnknown(op);
    op.lastError = error.message;
    if (NODE_ERRORS.has(code)) link.breaker.failed(this.#clock.monotonicMs(), false);
    else link.breaker.succeeded();

    if (code === 'HF_WRONG_RANGE' && asksKnownRange(op)) return op.failed(error);
    const { route } = op;
    if (route !== undefined && ERRORS[code].number >= 200 && ERRORS[code].number < 300 && !op.needsNoLeader) {
      this.#dispatcher.leaders.found(route, link.nodeId);
    }
    if (isSafeToResend(op.isWrite, outcome, op.idempotent) && this.#reroute(op, link, error)) return;
    op.retry(error, this);
  }

  add(op: PendingOp, error: HoldfastError): boolean {
    const { code } = error;
    // A restore ends by itself, and a refusal costs the node little.
    const awaitsRestore = code === 'HF_CONFLICT' && error.detail === RESTORING_DETAIL;
    // The replicas that a level needs are away for longer than a call waits, and another level may do.
    const isLevelLost = op.isLeaderless && code === 'HF_NO_QUORUM';
    const attemptsMax = awaitsRestore ? Number.POSITIVE_INFINITY : isLevelLost ? 2 : ATTEMPTS_MAX;
    const backoffMs = fullJitterMs(RETRY_MS, op.attempts, this.#random);
    const pauseMs = op.choosePauseMs(error, attemptsMax, backoffMs, this.#clock.monotonicMs());
    if (pauseMs === undefined || !(awaitsRestore || this.#budget.spend(op.load?.tenant))) return false;
    this.#observer.retried?.(code, pauseMs);
    op.trace?.retried(code);
    this.#pending.wakeIn(op, pauseMs);
    return true;
  }

  /** Sends the operation to another node or range at once if the error requires that. */
  #reroute(op: PendingOp, { nodeId }: NodeLink, error: HoldfastError): boolean {
    const { code } = error;
    const { route } = op;
    if (op.node !== 0 && (code === 'HF_NOT_LEADER' || code === 'HF_REPLICA_BEHIND')) {
      // Its replica is not there yet, or is being repaired.
      this.#dispatcher.dispatchLater(op, error.message);
      return true;
    }
    if (code === 'HF_WRITE_EXPIRED') {
      const { revision = 0 } = error;
      this.#dispatcher.windows.executed(op, revision, this.#clock.monotonicMs());
      op.expirations++;
      // Only the caller can extend its own window.
      if (op.beforeRevision === op.revisionLimit || revision >= op.revisionLimit) op.failed(error);
      else this.#dispatcher.dispatch(op);
      return true;
    }
    if (code === 'HF_NOT_LEADER') {
      // Callers see this at their deadline, and the code alone does not tell them what to look for.
      if (error.detail === undefined)
        op.lastError = 'no leader of the range was found; a majority of its nodes may be down';
      if (route !== undefined && nodeId !== 0)
        this.#dispatcher.leaders.refused(route, nodeId, error.leaderHint ?? 0);
      // Without a leader, another replica may still have closed the revision of an eventual read.
      const triesOther =
        op.anyReplica &&
        op.consistency === Consistency.eventual &&
        (op.revision !== 0 || op.pinned) &&
        (error.leaderHint ?? 0) === 0 &&
        op.avoid === 0 &&
        this.#dispatcher.hasOtherReplica(op, nodeId);
      if (triesOther) op.avoid = nodeId;
      else op.anyReplica = false;
      this.#dispatcher.dispatch(op);
      return true;
    }
    if (LEADER_ERRORS.has(code) && route !== undefined && nodeId !== 0 && !op.needsNoLeader) {
      // A new leader is expected soon. The search for it determines the delay.
      this.#dispatcher.leaders.lost(route, nodeId);
      this.#dispatcher.dispatch(op);
      return true;
    }
    if (code === 'HF_RANGE_STOPPED' && route !== undefined && nodeId !== 0) {
      // The other replicas may be healthy. The attempts are counted, so that the caller gets this error if they are not.
      this.#dispatcher.leaders.lost(route, nodeId);
      op.avoid = nodeId;
    }
    // The client stays with one replica of a leaderless keyspace. This one is behind, or has handed the keyspace over.
    if (
      (code === 'HF_REPLICA_BEHIND' || code === 'HF_WRONG_RANGE') &&
      op.isLeaderless &&
      route !== undefined
    ) {
      const { replicas } = route.range;
      if (replicas[route.rotation % replicas.length] === nodeId) route.rotation++;
    }
    // New maps have not helped, so they lag behind a move of the range. Its other replicas may know the leader.
    if (
      code === 'HF_WRONG_RANGE' &&
      op.mapRequests > 1 &&
      route !== undefined &&
      nodeId !== 0 &&
      !op.isLeaderless
    )
      this.#dispatcher.leaders.lost(route, nodeId);
    if (code === 'HF_WRONG_RANGE' || (code === 'HF_KEYSPACE_NOT_FOUND' && op.findKeyspaceAnew())) {
      this.#dispatcher.wantMap(op, error.message);
      return true;
    }
    // Another replica may be more up to date; otherwise the leader is.
    if (code === 'HF_REPLICA_BEHIND' && op.attempts + 1 >= (route?.range.replicas.length ?? 0))
      op.anyReplica = false;
    return false;
  }
}

/** The current attempt of a write may have been applied, or may still be. */
function markUnknown(op: PendingOp): void {
  op.maybeApplied = true;
  supersedeAttempt(op);
}
