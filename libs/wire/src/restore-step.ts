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
}

/** The progress of a restore, in the response to a step: the state before that step. */
export const RESTORE_STATES = ['none', 'begun', 'cleared'] as const;
export type RestoreState = (typeof RESTORE_STATES)[number];

const BYTES = 9;
const FENCE_BYTES = BYTES + 4;

export function isFenceStep(step: RestoreStep | undefined): boolean {
  return step === 'fence' || step === 'unfence';
}

/** `u8 step | u64 revision`, and for the steps of a fence `u32 owner` */
export function encodeRestoreRequest({ step, revision, owner = 0 }: RestoreRequest): Uint8Array {
  const bytes = new Uint8Array(isFenceStep(step) ? FENCE_BYTES : BYTES);
  bytes[0] = RESTORE_STEPS.indexOf(step);
  storeU53(bytes, 1, revision);
  if (isFenceStep(step)) storeU32(bytes, BYTES, owner);
  return bytes;
}

/** @throws ProtocolError */
export function readRestoreRequest(bytes: Uint8Array): RestoreRequest {
  const step = RESTORE_STEPS.at(bytes[0]);
  const revision =
    bytes.length === (isFenceStep(step) ? FENCE_BYTES : BYTES) ? loadU53(bytes, 1) : Number.NaN;
  if (step === undefined || Number.isNaN(revision)) throw new ProtocolError('malformed', 'step of a restore');
  return isFenceStep(step) ? { step, revision, owner: loadU32(bytes, BYTES) } : { step, revision };
}
