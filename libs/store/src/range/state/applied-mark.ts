import { assert, equalBytes, loadU53, type RangeId, rangeId, storeU53 } from '@holdfast/io';
import { wallMsOfRevision } from '../../base/revision.ts';
import type { CommandReader } from '../../log/commands/command-reader.ts';
import { type CommandVersion, toCommandVersion } from '../../base/format-version.ts';

/**
 * The position up to which a range is applied. Stored with the memtable and durable with its flush.
 *
 * ```
 * u64 index | u64 term | u64 revision                         24 bytes, little-endian
 * from command version 2 on: u64 version | u64 time           16 bytes
 * ```
 */
export interface AppliedMark {
  readonly index: number;
  readonly term: number;
  /** At or above every revision applied so far. */
  readonly revision: number;
  /** Highest version of the applied commands. All members can read it, and later commands have it too. Default: 1. */
  readonly commandVersion?: CommandVersion;
  /**
   * The time of the range, in milliseconds since 1970: it determines what has expired. Since command version 2; before,
   * the revision determines it ({@link appliedTimeMs}).
   */
  readonly timeMs?: number;
}

const MARK_BYTES = 40;
const MARK_BYTES_OF_VERSION_1 = 24;
/** Range ids are lower than this, because each range has two marks in the tree. */
const RANGE_ID_LIMIT = 2 ** 31;

/** The time of a range at this mark, in milliseconds since 1970. */
export function appliedTimeMs({ timeMs, revision }: AppliedMark): number {
  return timeMs ?? wallMsOfRevision(revision);
}

/** The mark of a range that the entry at `mark` creates: its own log is empty. */
export function firstMark(mark: AppliedMark): AppliedMark {
  return { ...mark, index: 0, term: 0 };
}

/** The mark after `before` and `entry`. @param command in the entry, if any */
export function markAt(
  { index, term }: Pick<AppliedMark, 'index' | 'term'>,
  before: AppliedMark,
  command?: Pick<CommandReader, 'version' | 'lastRevision' | 'timeMs'>,
): AppliedMark {
  const { commandVersion: versionBefore = 1 } = before;
  const { version = 1, lastRevision = 0, timeMs = 0 } = command ?? {};
  const commandVersion = version > versionBefore ? version : versionBefore;
  const mark = { index, term, revision: Math.max(before.revision, lastRevision), commandVersion };
  return commandVersion === 1 ? mark : { ...mark, timeMs: Math.max(appliedTimeMs(before), timeMs) };
}

/** The mark of the tree with the {@link AppliedMark} of the range. */
export function appliedMarkId(range: RangeId): number {
  assert(range < RANGE_ID_LIMIT, 'a range id is below 2^31');
  return range;
}

/** The mark of the tree with the descriptor of the range. It becomes durable together with the data. */
export function descriptorMarkId(range: RangeId): number {
  return appliedMarkId(range) + RANGE_ID_LIMIT;
}

/** In place of the descriptor: the replica was removed, and its log may not be deleted yet. */
export const REMOVAL_MARK: Uint8Array = Uint8Array.of(0);

/** In place of the descriptor, for ever: another range has taken this one over. */
export const ABSORBED_MARK: Uint8Array = Uint8Array.of(1);

/** Whether the mark is one of these two. */
export function isRemovalMark(descriptor: Uint8Array): boolean {
  return descriptor.length === REMOVAL_MARK.length;
}

export function isAbsorbedMark(descriptor: Uint8Array | undefined): boolean {
  return descriptor !== undefined && equalBytes(descriptor, ABSORBED_MARK);
}

/** The range of a descriptor mark; undefined for other marks. */
export function rangeOfDescriptorMark(mark: number): RangeId | undefined {
  return mark >= RANGE_ID_LIMIT ? rangeId(mark - RANGE_ID_LIMIT) : undefined;
}

export function encodeAppliedMark(mark: AppliedMark): Uint8Array {
  const { commandVersion = 1, timeMs = 0 } = mark;
  const bytes = new Uint8Array(commandVersion === 1 ? MARK_BYTES_OF_VERSION_1 : MARK_BYTES);
  storeU53(bytes, 0, mark.index);
  storeU53(bytes, 8, mark.term);
  storeU53(bytes, 16, mark.revision);
  if (commandVersion === 1) return bytes;
  storeU53(bytes, 24, commandVersion);
  storeU53(bytes, 32, timeMs);
  return bytes;
}

export function decodeAppliedMark(bytes: Uint8Array): AppliedMark {
  const mark = { index: loadU53(bytes, 0), term: loadU53(bytes, 8), revision: loadU53(bytes, 16) };
  if (bytes.length === MARK_BYTES_OF_VERSION_1) return mark;
  assert(bytes.length === MARK_BYTES, 'an applied mark has 24 or 40 bytes');
  return { ...mark, commandVersion: toCommandVersion(loadU53(bytes, 24)), timeMs: loadU53(bytes, 32) };
}
