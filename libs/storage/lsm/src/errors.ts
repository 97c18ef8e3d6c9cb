import { DiskError } from '@holdfast/io';

/** The kind of a damaged file. */
export type DamagedFile = 'manifest' | 'table' | 'log' | 'batch';

/**
 * Bytes on disk differ from what was written: a checksum, a length or an order is wrong. Nothing was changed. The
 * caller repairs the data from a replica or stops.
 */
export class CorruptionError extends Error {
  override readonly name: string = 'CorruptionError';
  readonly code = 'ECORRUPT';
  readonly kind: DamagedFile;
  readonly path: string;
  /** Bytes from the start of the file to the damaged structure. */
  readonly offset: number;
  /** Description of the damage. */
  readonly detail: string;

  constructor(kind: DamagedFile, path: string, offset: number, detail: string) {
    super(`damaged ${kind} ${path} at byte ${offset}: ${detail}`);
    this.detail = detail;
    this.kind = kind;
    this.path = path;
    this.offset = offset;
  }
}

/**
 * A write failed, and the tree or log accepts no more writes (ADR 0008). Existing readers still work. The process
 * should stop.
 */
export class BrokenError extends Error {
  override readonly name = 'BrokenError';
  readonly code = 'EBROKEN';

  constructor(what: string, cause: unknown) {
    super(
      `${what} is broken by an earlier failure: ${cause instanceof Error ? cause.message : String(cause)}`,
      { cause },
    );
  }
}

/**
 * A job ended early without a fault of tables or disk: it was cancelled, or its thread ended. The inputs are unchanged,
 * and the same compaction can be tried again.
 */
export class CompactionAbortedError extends Error {
  override readonly name = 'CompactionAbortedError';
  readonly code = 'EABORTED';

  constructor(reason: string, cause?: unknown) {
    super(`the compaction was aborted: ${reason}`, { cause });
  }
}

/** The tree, log or snapshot was used after `close` or `release`. */
export class ClosedError extends Error {
  override readonly name = 'ClosedError';
  readonly code = 'ECLOSED';

  constructor(what: string) {
    super(`${what} is closed`);
  }
}

/** Whether a read failed because of the data on disk or because the tree was closed. All other errors are bugs. */
export function isStorageError(error: unknown): error is Error {
  return (
    error instanceof CorruptionError ||
    error instanceof DiskError ||
    error instanceof BrokenError ||
    error instanceof ClosedError
  );
}
