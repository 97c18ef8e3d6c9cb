import { readU53, toDataView, writeU53 } from '@holdfast/io';

const CONTEXT_BYTES = 8;

/**
 * The context of a configuration change: the revision of the record of members that caused it. Part of the log format:
 * `u64 revision`, little-endian, or empty.
 */
export function confChangeContext(revision: number): Uint8Array {
  const bytes = new Uint8Array(CONTEXT_BYTES);
  writeU53(toDataView(bytes), 0, revision);
  return bytes;
}

/** 0 for a change without a record, such as the end of a joint configuration. */
export function readConfRevision(context: Uint8Array): number {
  return context.length === CONTEXT_BYTES ? readU53(toDataView(context), 0) : 0;
}
