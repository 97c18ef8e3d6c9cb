import type { Revision } from '@holdfast/io';
import { REVISIONS_PER_MS } from './write-window.ts';

/** 2026-01-01T00:00:00Z in milliseconds since 1970: the zero of revisions. */
export const REVISION_EPOCH_MS = Date.UTC(2026, 0, 1);

/** The revision that stands for the start of a millisecond. */
export function revisionOfWallMs(wallMs: number): Revision {
  return (Math.max(0, Math.floor(wallMs) - REVISION_EPOCH_MS) * REVISIONS_PER_MS) as Revision;
}

/** The wall-clock milliseconds that a revision was stamped at, give or take the skew of the stamping clock. */
export function wallMsOfRevision(revision: number): number {
  return Math.floor(revision / REVISIONS_PER_MS) + REVISION_EPOCH_MS;
}

/**
 * The revision at which a read sees every write up to the end of this millisecond. It is never 0, which stands for the
 * latest state: a time before all revisions is too old to be read, and one after them is in the future.
 */
export function readRevisionAt(wallMs: number): Revision {
  return Math.min(Math.max(1, revisionOfWallMs(wallMs + 1) - 1), Number.MAX_SAFE_INTEGER) as Revision;
}

/**
 * A moment by the time that the nodes agree on. It is no number, so that arithmetic with the wall clock of a gateway, which can be
 * wrong by any amount, does not compile.
 */
export class ClusterTime {
  readonly #ms: number;

  constructor(revision: number) {
    this.#ms = wallMsOfRevision(revision);
  }

  msSince(earlier: ClusterTime): number {
    return this.#ms - earlier.#ms;
  }

  /** For responses, and for comparisons with times that applications have stored. */
  toDate(): Date {
    return new Date(this.#ms);
  }
}
