import type { OperationTrace, SentFrame } from '@holdfast/client';
import { newSpanId, newTraceId, type ParentContext, type SpanIds } from '@holdfast/telemetry';

/** Most frames and repetitions that are remembered of one request. */
const FRAMES_MAX = 32;

/** The sampled requests in a frame, which all share its work. */
const sampledIn = new WeakMap<SentFrame, RequestTrace[]>();

/**
 * What a request has caused, in references to frames that exist anyway. Most requests end without a trace after one frame,
 * so this object is all that tracing costs them.
 */
export class RequestTrace implements OperationTrace {
  readonly parent: ParentContext | undefined;
  readonly isSampled: boolean;
  #first: SentFrame | undefined;
  #further: SentFrame[] | undefined;
  #retries: string[] | undefined;
  #ids: SpanIds | undefined;

  constructor(parent: ParentContext | undefined, isSampled: boolean) {
    this.parent = parent;
    this.isSampled = isSampled;
  }

  /** The span of the request. */
  get ids(): SpanIds {
    return (this.#ids ??= { traceId: this.parent?.traceId ?? newTraceId(), spanId: newSpanId() });
  }

  get frames(): readonly SentFrame[] {
    return this.#first === undefined ? [] : [this.#first, ...(this.#further ?? [])];
  }

  /** The error codes after which an operation was sent again. */
  get retries(): readonly string[] {
    return this.#retries ?? [];
  }

  sent(frame: SentFrame): void {
    if (this.#first === undefined) this.#first = frame;
    else {
      const further = (this.#further ??= []);
      const last = further.at(-1) ?? this.#first;
      if (last === frame || further.length + 1 >= FRAMES_MAX) return;
      further.push(frame);
    }
    if (!this.isSampled) return;
    const others = sampledIn.get(frame);
    if (others === undefined) sampledIn.set(frame, [this]);
    else others.push(this);
  }

  retried(code: string): void {
    const retries = (this.#retries ??= []);
    if (retries.length < FRAMES_MAX) retries.push(code);
  }

  /** The other sampled requests in a frame of this one. */
  sharing(frame: SentFrame): readonly SpanIds[] {
    const sampled = sampledIn.get(frame) ?? [];
    return sampled.filter((other) => other !== this).map(({ ids }) => ids);
  }
}
