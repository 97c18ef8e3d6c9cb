import type { MismatchError } from '@holdfast/expression';
import { hasCode, withDetail } from '@holdfast/wire';

/** Most rows and index entries that a range reads for one page of a statement. */
export const PAGE_READS_MAX = 100_000;

/** A request to a node costs as much as reading so many rows. */
export const REQUEST_READS = 100;

/** Steps of work that cost as much as reading one row. */
export const STEPS_PER_READ = 200;

/** The time in which a range reads a full page, with a wide margin, in milliseconds. */
const FULL_PAGE_MS = 500;

/** What a response of a range has cost, in rows. */
export function countReads({ entries, rows, steps }: MismatchError['work']): number {
  return REQUEST_READS + Math.max(entries + rows, steps / STEPS_PER_READ);
}

/** The detail with which a range refuses a page. An error has no other place for its cost. */
export function describeMismatch({ message, work }: MismatchError): string {
  return `${message} (${Math.floor(countReads(work))} reads)`;
}

const REPORTED_READS = / \((\d+) reads\)$/;

/**
 * What a request for a page has cost that has ended without one. Unless the range has reported that, it is the most that it can have
 * read. A request that had the time for a full page and has timed out has waited for the cluster instead.
 */
function estimateReads(error: unknown, deadlineMs: number): number {
  if (hasCode(error, 'HF_QUERY_INVALID', 'HF_QUERY_TOO_LARGE')) return PAGE_READS_MAX;
  const wasCutShort = hasCode(error, 'HF_TIMEOUT', 'HF_DEADLINE_EXCEEDED') && deadlineMs <= FULL_PAGE_MS;
  return REQUEST_READS + (wasCutShort ? (PAGE_READS_MAX * deadlineMs) / FULL_PAGE_MS : 0);
}

/** Counts the reads of one request, and charges each when it happens, so that the charge does not depend on how the request ends. */
export class ReadMeter {
  total = 0;
  readonly #onReads: ((count: number) => void) | undefined;

  constructor(onReads: ((count: number) => void) | undefined) {
    this.#onReads = onReads;
  }

  charge(count: number): void {
    this.total += count;
    if (count > 0) this.#onReads?.(count);
  }

  /** Charges a request for a page that has failed. @returns its error for the caller */
  chargeFailure(error: unknown, deadlineMs: number): unknown {
    const reported = hasCode(error, 'HF_QUERY_INVALID') && REPORTED_READS.exec(error.detail ?? '');
    this.charge(reported ? Number(reported[1]) : estimateReads(error, deadlineMs));
    return reported ? withDetail(error, reported.input.slice(0, reported.index)) : error;
  }
}
