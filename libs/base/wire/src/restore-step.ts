import { loadU32, loadU53, storeU32, storeU53 } from '@holdfast/io';
import { ProtocolError } from './holdfast-error.ts';

/**
 * The steps of a restore, in which a range takes over rows with their original revisions. Between the first and the
 * last step, the range refuses all other writes.
 *
 * `begin`: refuse other writes. `clear`: remove everything in the range, including deletions. `end`: accept writes
 * again; no older version is readable. `abandon`: undo `begin`; not possible after `clear`.
 *
 * `fence` and `unfence` are independent of the others, and are sent as `OpKind.fence`: between them, the range refuses the writes
 * to the keyspace of the operation.
 */
const RESTORE_STEPS = ['begin', 'clear', 'end', 'abandon', 'fence', 'unfence'] as const;
export type RestoreStep = (typeof RESTORE_STEPS)[number];

export interface RestoreRequest {
  readonly step: RestoreStep;
  /** Begin: the highest revision that will be restored. All later writes get higher ones. */
  readonly revision: number;
  /**
   * Fence and unfence: the id of the staging keyspace for which the fence is set; 0 in the restore of a whole cluster. `unfence`
   * closes that keyspace in the range, so a delayed `fence` of the same owner has no effect.
   */
  readonly owner?: number | undefined;
  /** Clear: the fencing token of the restore. A range is cleared only for a greater one, and then accepts only rows that have it. */
  readonly epoch?: number | undefined;
  /** Clear: the last keyspace id that was assigned. Up to it, all ids but `keyspaces` are closed. */
  readonly lastKeyspace?: number | undefined;
  /** Clear: the ids of the keyspaces of the backup. */
  readonly keyspaces?: readonly number[] | undefined;
}

/** The progress of a restore, in the response to a step: the state before that step. */
export const RESTORE_STATES = ['none', 'begun', 'cleared'] as const;
export type RestoreState = (typeof RESTORE_STATES)[number];

const BYTES = 9;
/** The value of `restoreRows` begins with `u8 flags | u32 epoch`. */
export const RESTORED_ROWS_HEADER_BYTES = 5;

export function isFenceStep(step: RestoreStep | undefined): boolean {
  return step === 'fence' || step === 'unfence';
}

/** `u8 step | u64 revision`, and numbers of type `u32`: `owner` for the steps of a fence, and `epoch | lastKeyspace | keyspaces` for `clear`. */
export function encodeRestoreRequest(request: RestoreRequest): Uint8Array {
  const { step, revision, owner = 0, epoch = 0, lastKeyspace = 0, keyspaces = [] } = request;
  const numbers = step === 'clear' ? [epoch, lastKeyspace, ...keyspaces] : isFenceStep(step) ? [owner] : [];
  const bytes = new Uint8Array(BYTES + 4 * numbers.length);
  bytes[0] = RESTORE_STEPS.indexOf(step);
  storeU53(bytes, 1, revision);
  for (const [i, number] of numbers.entries()) storeU32(bytes, BYTES + 4 * i, number);
  return bytes;
}

/** @throws ProtocolError */
export function readRestoreRequest(bytes: Uint8Array): RestoreRequest {
  const step = RESTORE_STEPS.at(bytes[0]);
  const count = (bytes.length - BYTES) / 4;
  const isWhole =
    step === 'clear' ? Number.isInteger(count) && count >= 2 : count === Number(isFenceStep(step));
  const revision = isWhole ? loadU53(bytes, 1) : Number.NaN;
  if (step === undefined || Number.isNaN(revision)) throw new ProtocolError('malformed', 'step of a restore');
  const [first, lastKeyspace, ...keyspaces] = Array.from({ length: count }, (_, i) =>
    loadU32(bytes, BYTES + 4 * i),
  );
  if (step === 'clear') return { step, revision, epoch: first, lastKeyspace, keyspaces };
  return isFenceStep(step) ? { step, revision, owner: first } : { step, revision };
}

/** @param flags `RestoreFlag`s @param epoch with `keepRevisions`: that of the step `clear` */
export function encodeRestoredRowsHeader(flags: number, epoch = 0): Uint8Array {
  const header = new Uint8Array(RESTORED_ROWS_HEADER_BYTES);
  header[0] = flags;
  storeU32(header, 1, epoch);
  return header;
}

/** The epoch in the value of `restoreRows`. */
export function readRestoreEpoch(value: Uint8Array): number {
  return loadU32(value, 1);
}
