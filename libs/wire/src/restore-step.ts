import { loadU32, loadU53, storeU32, storeU53 } from '@holdfast/io';
import { ProtocolError } from './holdfast-error.ts';

/**
 * The steps of a restore, in which a range takes over rows with their original revisions. Between the first and the
 * last step, the range refuses all other writes.
 *
 * `begin`: refuse other writes. `clear`: remove everything in the range, including deletions. `end`: accept writes
 * again; no older version is readable. `abandon`: undo `begin`; not possible after `clear`.
 *
 * `fence` is independent of the others: it refuses the writes to one keyspace for a time, see {@link RestoreRequest.fence}.
 */
export const RESTORE_STEPS = ['begin', 'clear', 'end', 'abandon', 'fence'] as const;
export type RestoreStep = (typeof RESTORE_STEPS)[number];

export interface RestoreRequest {
  readonly step: RestoreStep;
  /** Begin: the highest revision that will be restored. All later writes get higher ones. */
  readonly revision: number;
  /** Fence: the id of the keyspace, and how long its writes are refused, in milliseconds (u32). 0 lifts the fence. */
  readonly fence?: { readonly keyspace: number; readonly leaseMs: number } | undefined;
}

/** The progress of a restore, in the response to a step: the state before that step. */
export const RESTORE_STATES = ['none', 'begun', 'cleared'] as const;
export type RestoreState = (typeof RESTORE_STATES)[number];

const BYTES = 9;
const FENCE_BYTES = BYTES + 8;

/** `u8 step | u64 revision`, and for a fence `u32 keyspace | u32 lease` */
export function encodeRestoreRequest({ step, revision, fence }: RestoreRequest): Uint8Array {
  const bytes = new Uint8Array(fence === undefined ? BYTES : FENCE_BYTES);
  bytes[0] = RESTORE_STEPS.indexOf(step);
  storeU53(bytes, 1, revision);
  if (fence !== undefined) {
    storeU32(bytes, BYTES, fence.keyspace);
    storeU32(bytes, BYTES + 4, fence.leaseMs);
  }
  return bytes;
}

/** @throws ProtocolError */
export function readRestoreRequest(bytes: Uint8Array): RestoreRequest {
  const step = RESTORE_STEPS.at(bytes[0]);
  const revision = bytes.length === (step === 'fence' ? FENCE_BYTES : BYTES) ? loadU53(bytes, 1) : Number.NaN;
  if (step === undefined || Number.isNaN(revision)) throw new ProtocolError('malformed', 'step of a restore');
  if (step !== 'fence') return { step, revision };
  return { step, revision, fence: { keyspace: loadU32(bytes, BYTES), leaseMs: loadU32(bytes, BYTES + 4) } };
}
