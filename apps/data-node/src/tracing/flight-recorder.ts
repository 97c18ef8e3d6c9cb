import type { AnsweredCall, Node, NodeObserver } from '@holdfast/store';
import { decodeContext, encodeContext, type SpanExport, type SpanIds } from '@holdfast/telemetry';
import { isWrite } from '@holdfast/wire';
import { CallHistory, type CallTimes } from './call-times.ts';
import { EntryHistory } from './entry-times.ts';
import { callSpans, followerSpan } from './node-spans.ts';

/** Most requests for the spans of batches that are still in progress. */
const REQUESTS_MAX = 256;
/** A request for an unknown batch is dropped after this time, in milliseconds. */
const REQUEST_MS_MAX = 30_000;

interface SpanRequest {
  readonly port: object;
  readonly requestId: number;
  readonly parent: SpanIds;
  readonly untilMs: number;
}

/**
 * Remembers when recent work reached each step, and reports it as spans when it is requested. So requests carry no trace
 * context, and whether a request deserves a trace is decided after it. The idea is that of Hindsight (Zhang et al., "The
 * Benefit of Hindsight: Tracing Edge-Cases in Distributed Systems", NSDI 2023).
 */
export class FlightRecorder {
  readonly #spans: Pick<SpanExport, 'add'>;
  readonly #entries = new EntryHistory();
  /** The last applied entry of each range. */
  readonly #applied = new Map<number, number>();
  readonly #calls = new CallHistory();
  #requests: SpanRequest[] = [];
  #node: Pick<Node, 'explainElsewhere'> | undefined;

  constructor(spans: Pick<SpanExport, 'add'>) {
    this.#spans = spans;
  }

  /** The other nodes are asked through this one. */
  follow(node: Pick<Node, 'explainElsewhere'>): void {
    this.#node = node;
  }

  readonly observer: NodeObserver = {
    ready: (range, { entries, committed }) => {
      if (entries.length === 0 && committed.length === 0) return;
      const nowMs = performance.now();
      for (const { index } of entries) this.#entries.begin(range, index, nowMs);
      for (const { index } of committed) this.#entries.reached('committed', range, index, nowMs);
    },
    persisted: (range, { entries }) => {
      if (entries.length === 0) return;
      const nowMs = performance.now();
      for (const { index } of entries) this.#entries.reached('durable', range, index, nowMs);
    },
    applied: (range, { index }) => {
      this.#applied.set(range, index);
      this.#entries.reached('applied', range, index, performance.now());
    },
    installed: (range, { index }) => void this.#applied.set(range, index),
    answered: (call) => this.#answered(call),
    explainCall: (port, requestId, context) => {
      const parent = decodeContext(context);
      const call = this.#calls.find(port, requestId);
      if (call !== undefined) this.#explain(call, parent);
      else this.#sendRequest({ port, requestId, parent, untilMs: performance.now() + REQUEST_MS_MAX });
    },
    explainEntry: ({ range, index }, context) => {
      const entry = this.#entries.find(range, index);
      const span = entry && followerSpan(entry, decodeContext(context));
      if (span !== undefined) this.#spans.add(span);
    },
  };

  #sendRequest(request: SpanRequest): void {
    if (this.#requests.length < REQUESTS_MAX) this.#requests.push(request);
  }

  #answered(call: AnsweredCall): void {
    const { range, kind } = call.last;
    // Responses to writes are made while their entry is applied, so it is the one after the last applied one.
    const index = isWrite(kind) ? (this.#applied.get(range) ?? 0) + 1 : 0;
    const endMs = performance.now();
    this.#calls.add(call, endMs, index);
    if (this.#requests.length > 0) this.#explainLate(call, endMs);
  }

  /** A batch ended after the request, for example because the client did not wait for it. */
  #explainLate({ port, requestId }: AnsweredCall, endMs: number): void {
    const matching: SpanRequest[] = [];
    this.#requests = this.#requests.filter((request) => {
      const isRequested = request.port === port && request.requestId === requestId;
      if (isRequested) matching.push(request);
      return !isRequested && endMs < request.untilMs;
    });
    const call = matching.length === 0 ? undefined : this.#calls.find(port, requestId);
    if (call === undefined) return;
    // Its entry is applied at the end of this turn.
    setImmediate(() => {
      for (const { parent } of matching) this.#explain(call, parent);
    });
  }

  #explain(call: CallTimes, parent: SpanIds): void {
    const entry = call.index === 0 ? undefined : this.#entries.find(call.range, call.index);
    const { spans, waiting } = callSpans(call, entry, parent);
    for (const span of spans) this.#spans.add(span);
    if (waiting === undefined || entry === undefined) return;
    const place = { range: entry.range, index: entry.index };
    this.#node?.explainElsewhere(place as Parameters<Node['explainElsewhere']>[0], encodeContext(waiting));
  }
}

/** One observer that passes each event to both. */
export function bothObservers(first: NodeObserver, second: NodeObserver): NodeObserver {
  /** No event has more parts. */
  type Listener = (a: unknown, b: unknown, c: unknown, d: unknown) => void;
  const both: Record<string, Listener> = { ...(first as Record<string, Listener>) };
  for (const [name, listener] of Object.entries(second as Record<string, Listener>)) {
    const other = both[name];
    both[name] =
      other === undefined
        ? listener
        : (a, b, c, d) => {
            other(a, b, c, d);
            listener(a, b, c, d);
          };
  }
  return both as NodeObserver;
}
