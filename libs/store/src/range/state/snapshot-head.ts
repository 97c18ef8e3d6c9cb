import { assert, concatBytes, decodeUtf8, fromHex, toDataView, toHex, utf8 } from '@holdfast/io';
import type { HorizonHold, RangeTombstone } from '@holdfast/lsm';
import type { AppliedMark } from './applied-mark.ts';
import { COMMAND_VERSION_MAX } from '../../base/format-version.ts';
import { decodeDescriptor, encodeDescriptor, type RangeDescriptor } from './descriptor.ts';

/**
 * A snapshot of a range on the wire: `u32 LE head bytes | head (JSON) | file | file | …`. The files are exported tables
 * with their own checksums.
 */
export interface SnapshotHead {
  /** The state in the snapshot. */
  readonly mark: AppliedMark;
  readonly descriptor: RangeDescriptor;
  readonly rangeTombstones: readonly RangeTombstone[];
  /** Below this revision, versions may be missing because the sender has dropped them. */
  readonly horizon: number;
  /** The intervals in which the sender has kept more. */
  readonly holds?: readonly HorizonHold[] | undefined;
  /** Sizes of the files, in bytes. */
  readonly files: readonly number[];
}

/** Most bytes of a head. The largest descriptor fits: all its indexes with the longest definitions, each in the middle of a build. */
export const SNAPSHOT_HEAD_BYTES_MAX: number = 256 * 1024 * 1024;
export const HEAD_LENGTH_BYTES = 4;

interface HeadJson {
  /** The highest command version in the log. A node that cannot read it would lose the effects of such commands. */
  readonly format: number;
  readonly mark: AppliedMark;
  readonly descriptor: string;
  readonly rangeTombstones: readonly { start: string; end: string | null; revision: number }[];
  readonly horizon: number;
  readonly holds?: readonly { start: string; end: string; revision: number }[] | undefined;
  readonly files: readonly number[];
}

/** The length and the head, at the start of the stream. */
export function encodeSnapshotHead(head: SnapshotHead): Uint8Array {
  const json: HeadJson = {
    format: head.mark.commandVersion,
    mark: head.mark,
    descriptor: toHex(encodeDescriptor(head.descriptor)),
    rangeTombstones: head.rangeTombstones.map(({ start, end, revision }) => ({
      start: toHex(start),
      end: end === undefined ? null : toHex(end),
      revision,
    })),
    horizon: head.horizon,
    holds: head.holds?.map(({ start, end, revision }) => ({
      start: toHex(start),
      end: toHex(end),
      revision,
    })),
    files: head.files,
  };
  const text = utf8(JSON.stringify(json));
  assert(text.length <= SNAPSHOT_HEAD_BYTES_MAX, 'snapshot head larger than SNAPSHOT_HEAD_BYTES_MAX');
  const length = new Uint8Array(HEAD_LENGTH_BYTES);
  toDataView(length).setUint32(0, text.length, true);
  return concatBytes([length, text]);
}

/** Undefined when the bytes are not a head of a supported version. */
export function decodeSnapshotHead(bytes: Uint8Array): SnapshotHead | undefined {
  const text = decodeUtf8(bytes);
  if (text === undefined) return undefined;
  const json = JSON.parse(text) as HeadJson;
  const descriptor = decodeDescriptor(fromHex(json.descriptor));
  if (descriptor === undefined || json.format > COMMAND_VERSION_MAX) return undefined;
  return {
    mark: json.mark,
    descriptor,
    rangeTombstones: json.rangeTombstones.map(({ start, end, revision }) => ({
      start: fromHex(start),
      end: end === null ? undefined : fromHex(end),
      revision,
    })),
    horizon: json.horizon,
    holds: json.holds?.map(({ start, end, revision }) => ({
      start: fromHex(start),
      end: fromHex(end),
      revision,
    })),
    files: json.files,
  };
}

/** A complete snapshot on disk. The engine verifies the files when it ingests them. */
export interface StagedSnapshot {
  readonly head: SnapshotHead;
  readonly paths: readonly string[];
}
