import {
  type Cancel,
  type Clock,
  type Kernels,
  type Network,
  type NodeId,
  type Random,
  toHex,
} from '@holdfast/io';
import type {
  Operation,
  OpSink,
  RangeEntry,
  ClusterTopology,
  Ticket,
  Transport,
  ReadyCallback,
  WatchHandle,
  WatchQuery,
  WatchSink,
} from '@holdfast/transport';
import {
  Consistency,
  type DataResponseReader,
  DEADLINE_MS_MAX,
  type Frame,
  type Hello,
  type HoldfastError,
  isOfInterval,
  OpKind,
  type RangeMap as WireRangeMap,
  wallMsOfRevision,
} from '@holdfast/wire';
import type { CallSender } from '../../base/flow/call.ts';
import { SLOW_ANSWER_MS } from '../../base/limits.ts';
import { parseHello } from '../link/hello.ts';
import type { LinkOwner } from '../link/link-owner.ts';
import type { NodeLink } from '../link/node-link.ts';
import type { ClientObserver } from '../../base/observer.ts';
import type { Router } from '../routing/router.ts';
import { Watches, type WatchesHost } from '../watch/watches.ts';
import { explainOldNode } from './old-node.ts';
import { OpResponse, StepResponse } from './op-response.ts';
import { Dispatcher } from './dispatcher.ts';
import type { EngineOptions } from './engine-options.ts';
import { HedgedRead, HedgedReads, type HedgeTarget, isHedged } from './hedged-reads.ts';
import { closedError, FATAL } from '../../base/error-classification.ts';
import { deadlineError, PendingOps } from './pending-ops.ts';
import { LinkTable } from './link-table.ts';
import { BroadcastLookup, type LookupHost } from './broadcast-lookup.ts';
import { OpList } from '../../base/op-list.ts';
import type { PendingOp } from './pending-op.ts';
import { Readiness } from '../../base/readiness.ts';
import { validateOperation } from '../../base/refusal.ts';
import { Retries } from './retries.ts';

/**
 * Sends the attempts of calls to the nodes, and ends them at their deadline. The {@link Dispatcher} finds a node for each attempt, and the
 * links carry it. After an error, {@link Retries} follows a redirect, and `Call.retry` decides about anything else.
 *
 * An operation that has started always has an alarm (deadline or retry). Besides, it is in at most one of: the queue of a link, a sent
 * batch, the parked list of a route, a list of the map source.
 */
export class Engine
  implements Transport, CallSender, HedgeTarget, LinkOwner<NodeLink>, LookupHost, WatchesHost
{
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly kernels: Kernels;
  readonly observer: ClientObserver;
  readonly deadlineMs: number;
  readonly isProxy: boolean;
  readonly #options: EngineOptions;
  readonly #links: LinkTable;
  readonly #pending: PendingOps;
  readonly #dispatcher: Dispatcher;
  readonly #router: Router;
  readonly #retries: Retries;
  /** The time of the cluster at the zero of the monotonic clock, in milliseconds since 1970. */
  #clusterOriginMs: number | undefined;
  readonly #watches: Watches;
  readonly #hedgedReads: HedgedReads | undefined;
  /** The operations of this turn that have the default deadline. It begins when they can leave, however long their caller runs. */
  readonly #unstarted = new OpList<PendingOp>();
  readonly #dirty: NodeLink[] = [];
  #flushPlanned = false;
  #clusterId: Uint8Array;
  #closed = false;
  #lastError: HoldfastError | undefined;
  /** Called when the first map has arrived, or the client has failed. */
  readonly #readiness = new Readiness();
  /** Called when no link is connecting any more. */
  readonly #attempts = new Readiness();

  constructor(options: EngineOptions) {
    this.network = options.network;
    this.clock = options.clock;
    this.random = options.random;
    this.kernels = options.kernels;
    this.observer = options.observer;
    this.deadlineMs = options.deadlineMs;
    this.isProxy = options.proxy;
    this.#options = options;
    this.#clusterId = options.clusterId;
    this.#links = new LinkTable(this, options.seeds);
    this.#pending = new PendingOps(options, this, (op, nowMs) => this.#wake(op, nowMs));
    this.#dispatcher = new Dispatcher(options, this.#links, this.#pending);
    this.#router = this.#dispatcher.router;
    this.#retries = new Retries(options, this.#pending, this.#dispatcher);
    this.#watches = new Watches(this, this.#router, this.#dispatcher.leaders);
    this.#hedgedReads = options.hedging ? new HedgedReads(this, options.observer) : undefined;
  }

  get pendingOps(): number {
    return this.#pending.count;
  }

  get lastError(): HoldfastError | undefined {
    return this.#lastError;
  }

  getBacklogMs(tenant: number): number {
    return this.#pending.getBacklogMs(tenant);
  }

  get topology(): ClusterTopology {
    const links = [...this.#links.all()];
    return {
      cluster: toHex(this.#clusterId),
      connected: links.flatMap(({ ready, nodeId }) => (ready && nodeId !== 0 ? [nodeId] : [])),
      relayed: links.flatMap(({ ready, nodeId: node, path: { relay } }) =>
        ready && node !== 0 && relay !== undefined ? [{ node, via: relay.nodeId }] : [],
      ),
      suspended: links.flatMap(({ breaker, nodeId }) => (breaker.closed || nodeId === 0 ? [] : [nodeId])),
      leaders: this.#router.routes.map(({ rangeId: range, leader, followerRead }) => ({
        range,
        leader: followerRead?.follower === leader ? followerRead.leader : leader,
      })),
      ranges: this.#router.map?.ranges ?? [],
      leaderless: this.#router.leaderless.flatMap(([keyspace, { range }]) =>
        range.replicas.some((node) => this.#links.of(node)?.ready === true) ? [keyspace] : [],
      ),
      retriesLeft: this.#retries.left,
      clockOffsetMs:
        this.#clusterOriginMs === undefined
          ? undefined
          : this.clock.wallMs() - this.clock.monotonicMs() - this.#clusterOriginMs,
    };
  }

  whenReady(callback: ReadyCallback): Cancel {
    const forget = this.#readiness.add(callback);
    if (this.#closed) this.#readiness.settle(closedError());
    else if (this.#router.map !== undefined) this.#readiness.settle(undefined);
    else this.#dispatcher.refreshMap();
    return forget;
  }

  connectAll(timeoutMs: number): Promise<void> {
    for (const { nodeId } of this.#router.map?.nodes ?? []) this.#links.of(nodeId)?.connect();
    return new Promise((resolve) => {
      const end = (): void => {
        cancelTimer();
        forget();
        resolve();
      };
      const cancelTimer = this.clock.schedule(timeoutMs, end);
      const forget = this.#attempts.add(end);
      this.#settleAttempts();
    });
  }

  #settleAttempts(): void {
    if ([...this.#links.all()].every(({ state }) => state !== 'connecting')) this.#attempts.settle(undefined);
  }

  submit(operation: Operation, sink: OpSink, tag: number): Ticket | undefined {
    if (this.#hedgedReads !== undefined && isHedged(operation))
      return this.#hedgedReads.submit(operation, sink, tag);
    const isBroadcast = operation.kind === OpKind.lookup && operation.range === undefined;
    if (!isBroadcast || this.#closed || validateOperation(operation) !== undefined)
      return this.submitTo(operation, sink, tag);
    return new BroadcastLookup(this, operation, sink, tag, this.#resolveDeadline(operation.deadlineMs));
  }

  /** Submits to one range. @param avoid a node that must not answer a weak read; 0 = none */
  submitTo(operation: Operation, sink: OpSink, tag: number, avoid: NodeId | 0 = 0): PendingOp | undefined {
    const refusal = this.#closed
      ? closedError()
      : (validateOperation(operation) ?? this.#pending.refusal(operation));
    if (refusal !== undefined) {
      this.clock.defer(() => sink.failed(refusal, tag));
      return undefined;
    }
    const trace = operation.trace ?? this.#options.trace?.();
    const deadlineMs = this.#resolveDeadline(operation.deadlineMs);
    const op = this.#pending.begin(operation, this.clock.monotonicMs(), deadlineMs, avoid);
    op.trace = trace;
    op.start(undefined, sink, tag);
    return op;
  }

  send(op: PendingOp): void {
    if (op.hasExplicitDeadline || this.isProxy) return this.#start(op, op.sinceMs);
    this.#unstarted.push(op);
    this.#planFlush();
  }

  abort(op: PendingOp, cause: unknown): void {
    op.abandon(op.batch !== undefined, cause);
  }

  release(op: PendingOp): void {
    this.#pending.release(op);
  }

  #start(op: PendingOp, nowMs: number): void {
    if (!op.hasExplicitDeadline) op.deadlineAtMs = nowMs + this.#resolveDeadline();
    this.#pending.wakeAtDeadline(op, nowMs);
    this.#dispatcher.begin(op, nowMs);
  }

  /** Ranges of the map in use. */
  get ranges(): readonly RangeEntry[] {
    return this.#router.map?.ranges ?? [];
  }

  cancel(ticket: Ticket, serial: number, cause: unknown): void {
    if (ticket instanceof BroadcastLookup) ticket.cancel(cause);
    else if (ticket instanceof HedgedRead) ticket.cancel(this, cause);
    else if (ticket.serial === serial) this.abort(ticket as PendingOp, cause);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#hedgedReads?.close();
    this.#watches.close(closedError());
    this.#dispatcher.close();
    this.#pending.drain((op) => this.abort(op, undefined));
    for (let op; (op = this.#unstarted.first) !== undefined;) this.abort(op, undefined);
    this.#links.close(closedError());
    this.#readiness.settle(closedError());
  }

  watch(query: WatchQuery, sink: WatchSink): WatchHandle {
    return this.#watches.open(query, sink);
  }

  get knownKeyspaces(): Transport['knownKeyspaces'] {
    return this.#router.map;
  }

  parts(...interval: Parameters<Transport['parts']>): ReturnType<Transport['parts']> {
    return this.#router.parts(...interval);
  }

  // Events of links.

  hello(link: NodeLink): Hello {
    const { token, agent, versions } = this.#options;
    const current = typeof token === 'string' ? token : token();
    return parseHello(this.#clusterId, link.expected, current, agent, versions);
  }

  linkReady(link: NodeLink, clusterId: Uint8Array): void {
    if (this.#clusterId.length === 0) this.#clusterId = clusterId;
    if (link.nodeId !== 0) this.observer.connected?.(link.address, link.nodeId);
    this.#dispatcher.linkReady(link);
    this.#settleAttempts();
  }

  linkDown(link: NodeLink, reason: HoldfastError): void {
    this.observer.disconnected?.(link.address, link.nodeId, reason);
    this.#watches.linkDown(link);
    this.#dispatcher.linkDown(link);
    this.#settleAttempts();
    if (this.#closed) return;
    this.#lastError = reason;
    if (reason.code === 'HF_WRONG_NODE') {
      this.#links.probe(link.address);
      this.#dispatcher.refreshMap();
    }
    if (this.#router.map === undefined && FATAL.has(reason.code)) {
      this.#readiness.settle(reason);
      this.#dispatcher.giveUp(reason);
    } else if (reason.code === 'HF_UNAUTHENTICATED' && this.topology.connected.length === 0) {
      // The token has been retired, so no newer map will arrive.
      this.#dispatcher.giveUp(reason);
    }
  }

  watchFrame(link: NodeLink, frame: Frame): void {
    this.#watches.received(link, frame);
  }

  linkDirty(link: NodeLink): void {
    if (!link.dirty) {
      link.dirty = true;
      this.#dirty.push(link);
    }
    this.#planFlush();
  }

  getLink(node: NodeId): NodeLink | undefined {
    return this.#links.of(node);
  }

  readonly refreshMap = (): void => this.#dispatcher.refreshMap();

  mapArrived(link: NodeLink, content: WireRangeMap): void {
    if (this.#dispatcher.install(link, content)) {
      this.#lastError = undefined;
      this.#readiness.settle(undefined);
    }
    if (this.#router.map === undefined) this.#dispatcher.mapFailed(link);
    else this.#dispatcher.mapArrived(link);
  }

  mapFailed(link: NodeLink): void {
    this.#dispatcher.mapFailed(link);
  }

  answered(op: PendingOp, link: NodeLink, reader: DataResponseReader, i: number): void {
    if (!reader.ok(i)) {
      this.#retries.failed(op, link, explainOldNode(op, link.version, reader.error(i)));
      return;
    }
    link.breaker.succeeded();
    this.#retries.succeeded();
    if (op.beforeRevision > 0)
      this.#dispatcher.windows.executed(op, reader.revision(i), this.clock.monotonicMs());
    const { route } = op;
    if (route !== undefined && (!op.needsNoLeader || reader.served(i) === Consistency.strong)) {
      const leader = reader.leaderHint(i);
      if (leader === 0) this.#dispatcher.leaders.found(route, link.nodeId);
      else this.#dispatcher.leaders.servedByFollower(route, link.nodeId, leader);
    }
    const resumeKey = isOfInterval(op.kind) ? this.#router.resumeKey(op, reader.resumeKey(i)) : undefined;
    const { isWrite, keyspace } = op;
    // The clock of a node is current when it has just stored something.
    if (i === 0 && reader.writtenBytes(i) > 0)
      this.#clusterOriginMs = wallMsOfRevision(reader.clock) - this.clock.monotonicMs();

    const Response = op.isKeyTransaction ? StepResponse : OpResponse;
    const response = new Response(reader, i, isWrite, resumeKey, keyspace);
    this.release(op);
    op.done(response);
  }

  refused(op: PendingOp, link: NodeLink, error: HoldfastError): void {
    this.#retries.failed(op, link, error);
  }

  lost(op: PendingOp, _link: NodeLink, reason: HoldfastError): void {
    this.#retries.lost(op, reason);
  }

  unsent(op: PendingOp, _link: NodeLink, reason: HoldfastError): void {
    this.#retries.unsent(op, reason);
  }

  // Time.

  #wake(op: PendingOp, nowMs: number): void {
    if (nowMs >= op.deadlineAtMs) {
      this.#expire(op);
      return;
    }
    this.#pending.wakeAtDeadline(op, nowMs);
    this.#dispatcher.resume(op);
  }

  #expire(op: PendingOp): void {
    const { batch } = op;
    const nowMs = this.clock.monotonicMs();
    // Neither a very short deadline nor slow operations of one caller may open the circuit of a healthy node for all.
    if (batch !== undefined && nowMs - batch.sentAtMs >= SLOW_ANSWER_MS) {
      if (!batch.link.hasAnsweredSince(batch.sentAtMs)) batch.link.breaker.failed(nowMs, false);
    }
    const noMap = op.lastError === '' && this.#router.map === undefined;
    op.failed(deadlineError(op, noMap ? (this.#lastError?.message ?? '') : op.lastError));
  }

  #planFlush(): void {
    if (this.#flushPlanned) return;
    this.#flushPlanned = true;
    this.clock.defer(this.#flush);
  }

  /** Called at the end of a turn: all links with queued operations send them. */
  readonly #flush = (): void => {
    const nowMs = this.clock.monotonicMs();
    try {
      for (let op; (op = this.#unstarted.shift()) !== undefined;) this.#start(op, nowMs);
    } finally {
      this.#flushPlanned = false;
    }
    for (const link of this.#dirty.splice(0)) {
      link.dirty = false;
      link.pump(nowMs);
    }
    this.#dispatcher.refreshOldMap(nowMs);
  };

  #resolveDeadline(deadlineMs = this.deadlineMs): number {
    return Math.min(Math.max(0, deadlineMs), DEADLINE_MS_MAX);
  }
}
