import { compareBytes } from '@holdfast/io';
import { CorruptionError } from '../errors.ts';
import { tableFileName, type TableMeta } from '../table/table-info.ts';

/**
 * Keys whose versions are lost: a damaged table was removed from the tree and has not been replaced. Reads in the span
 * fail; all others work. The span ends when a range that covers it is replaced.
 */
export interface DamagedSpan {
  readonly start: Uint8Array;
  /** Exclusive. */
  readonly end: Uint8Array;
  /** Number of the removed table. */
  readonly table: number;
}

/** The span of a table, from its smallest to its largest key, inclusive. */
export function toDamagedSpan({ number, smallestKey, largestKey }: TableMeta): DamagedSpan {
  const end = new Uint8Array(largestKey.length + 1);
  end.set(largestKey);
  return { start: smallestKey, end, table: number };
}

/** @throws CorruptionError when a span overlaps `[start, end)` (undefined: unbounded). */
export function checkSpans(
  spans: readonly DamagedSpan[],
  start: Uint8Array | undefined,
  end: Uint8Array | undefined,
): void {
  const touched = spans.find((span) => touches(span, start, end));
  if (touched !== undefined) throw lost(touched);
}

/** @throws CorruptionError when the key is in a span. */
export function checkKey(spans: readonly DamagedSpan[], key: Uint8Array): void {
  const touched = spans.find(({ start, end }) => compareBytes(start, key) <= 0 && compareBytes(key, end) < 0);
  if (touched !== undefined) throw lost(touched);
}

/** The remaining spans after `[start, end)` has been replaced. */
export function spansWithout(
  spans: readonly DamagedSpan[],
  start: Uint8Array | undefined,
  end: Uint8Array | undefined,
): readonly DamagedSpan[] {
  return spans.flatMap((span) => {
    if (!touches(span, start, end)) return [span];
    const rest: DamagedSpan[] = [];
    if (start !== undefined && compareBytes(span.start, start) < 0) rest.push({ ...span, end: start });
    if (end !== undefined && compareBytes(end, span.end) < 0) rest.push({ ...span, start: end });
    return rest;
  });
}

function touches(span: DamagedSpan, start: Uint8Array | undefined, end: Uint8Array | undefined): boolean {
  return (
    (end === undefined || compareBytes(span.start, end) < 0) &&
    (start === undefined || compareBytes(start, span.end) < 0)
  );
}

function lost({ table }: DamagedSpan): CorruptionError {
  return new CorruptionError(
    'table',
    tableFileName(table),
    0,
    'the table was damaged and taken out, and nothing has replaced it yet',
  );
}
