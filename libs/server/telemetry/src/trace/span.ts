import type { SpanIds } from './trace-context.ts';

/** A finished span. Spans are built from times that were taken anyway, so that only kept traces cost something. */
export interface SpanRecord extends SpanIds {
  readonly parentSpanId?: string | undefined;
  readonly name: string;
  /** `server`: serves another process. `client`: waits for one. */
  readonly kind: 'server' | 'client' | 'internal';
  /** Times of `performance.now()`. */
  readonly startMs: number;
  readonly endMs: number;
  readonly attributes: Readonly<Record<string, string | number | string[]>>;
  /** Spans of other traces that shared the work. */
  readonly links?: readonly SpanIds[];
  readonly isFailed?: boolean;
}
