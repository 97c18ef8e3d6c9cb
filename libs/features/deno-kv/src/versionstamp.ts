import { toDataView } from '@holdfast/io';

export const VERSIONSTAMP_BYTES = 10;

/**
 * The versionstamp of a revision: its 8 bytes, the highest first, and two zeros. So versionstamps have the order of
 * revisions.
 */
export function encodeVersionstamp(revision: number): Uint8Array {
  const stamp = new Uint8Array(VERSIONSTAMP_BYTES);
  toDataView(stamp).setBigUint64(0, BigInt(revision));
  return stamp;
}

/** The revision with this versionstamp; undefined if there can be none. */
export function decodeVersionstamp(stamp: Uint8Array): number | undefined {
  const view = toDataView(stamp);
  const revision = Number(view.getBigUint64(0));
  return Number.isSafeInteger(revision) && view.getUint16(8) === 0 ? revision : undefined;
}
