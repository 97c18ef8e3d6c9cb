import {
  compareBytes,
  decodeUtf8,
  fromHex,
  type NodeId,
  nodeId,
  type RangeId,
  rangeId,
  toHex,
  utf8,
} from '@holdfast/io';
import type { ConfState } from '@holdfast/raft';
import type { RestoreState } from '@holdfast/wire';
import {
  decodeRangeIndex,
  encodeRangeIndex,
  type RangeIndex,
  type RangeIndexJson,
} from './indexes/range-index.ts';
import type { Frozen, Merging } from '../../log/commands/merging.ts';
import type { Splitting } from '../../log/commands/splitting.ts';
import { compareDataKey } from '../../base/tree-keys.ts';
import { ClosedKeyspaces } from './closed-keyspaces.ts';
import type { RangeSchemas } from './schemas/range-schemas.ts';
import type { WriteFences } from './write-fence.ts';

/** The bounds of a range, its members, and its closed keyspaces. Replicated state of the range itself. */
export interface RangeDescriptor {
  readonly id: RangeId;
  /** First tree key of the range. */
  readonly start: Uint8Array;
  /** First tree key after the range. */
  readonly end: Uint8Array;
  /** Increases with every change of bounds and replicas. */
  readonly generation: number;
  readonly conf: ConfState;
  /** Revision of the latest record of members that `conf` agrees with; 0: none. */
  readonly confRevision: number;
  /** Deleted keyspaces: their keys are neither readable nor writable. */
  readonly closed: ClosedKeyspaces;
  /** The indexes that writes maintain, and which of them queries can use. */
  readonly indexes: readonly RangeIndex[];
  /** The highest id of an index that the range was asked to drop. It accepts no new index up to this id. Absent: none. */
  readonly droppedIndexId?: number | undefined;
  /** The range accepts only rows of a backup, with their original revisions. Absent in normal operation. */
  readonly restoring?: Exclude<RestoreState, 'none'> | undefined;
  /** While `restoring` is `cleared`: the fencing token of the restore whose rows are accepted. */
  readonly restoreEpoch?: number | undefined;
  /** Keyspaces whose writes are refused for a time. Absent: none. */
  readonly fences?: WriteFences;
  /** The schemas that writes must satisfy, of the keyspaces within its bounds. Absent: none. */
  readonly schemas?: RangeSchemas;
  /** The split in preparation. */
  readonly splitting?: Splitting | undefined;
  /** From this local key on, some can belong to rows that left with a split. Absent: there are none. */
  readonly foreignFrom?: Uint8Array | undefined;
  /** Where older index entries are, the latest change first. Absent: all are in the space of the range. */
  readonly origins?: readonly Origin[] | undefined;
  /** The merge in preparation: this range will take over its right neighbour. */
  readonly merging?: Merging | undefined;
  /** Its left neighbour will take over this range. */
  readonly frozen?: Frozen | undefined;
  /** The cluster has divided it by itself at its start, and may undo that. */
  readonly isMergeable?: true | undefined;
  /** Generations of ranges that it has taken over: so the sum over all ranges never decreases. */
  readonly absorbed?: number | undefined;
  /** The entry of the last split in each of its latest terms, oldest first. They tell a replica that gets a snapshot which of its own entries are committed. */
  readonly splitEntries?: readonly EntryId[] | undefined;
}

/** A position in the log of a range. */
export interface EntryId {
  readonly index: number;
  readonly term: number;
}

export function rangeContains(descriptor: RangeDescriptor, keyspace: number, userKey: Uint8Array): boolean {
  const { start, end } = descriptor;
  return compareDataKey(keyspace, userKey, start) >= 0 && compareDataKey(keyspace, userKey, end) < 0;
}

/** Whether the range has all keys of the interval; bounds are tree keys. */
export function rangeCovers(descriptor: RangeDescriptor, start: Uint8Array, end: Uint8Array): boolean {
  return compareBytes(descriptor.start, start) <= 0 && compareBytes(end, descriptor.end) <= 0;
}

interface DescriptorJson {
  readonly id: number;
  readonly start: string;
  readonly end: string;
  readonly generation: number;
  readonly voters: readonly number[];
  readonly votersOutgoing: readonly number[];
  readonly learners: readonly number[];
  readonly learnersNext: readonly number[];
  readonly autoLeave: boolean;
  /** Absent if 0. */
  readonly confRevision?: number;
  /** Absent if empty. */
  readonly closed?: string;
  /** Absent if empty. */
  readonly indexes?: readonly RangeIndexJson[];
  readonly droppedIndexId?: number;
  /** Absent in normal operation. */
  readonly restoring?: RangeDescriptor['restoring'];
  readonly restoreEpoch?: number;
  readonly fences?: WriteFences;
  readonly schemas?: RangeSchemas;
  readonly splitting?: {
    readonly right: number;
    readonly key: string;
    readonly copied: string;
    readonly isMergeable?: true;
  };
  readonly foreignFrom?: string;
  readonly origins?: readonly OriginJson[];
  readonly merging?: Omit<Merging, 'right'> & { readonly right: number };
  readonly frozen?: { readonly attempt: number; readonly left: number };
  readonly isMergeable?: true;
  readonly absorbed?: number;
  readonly splitEntries?: readonly EntryId[];
}

interface OriginJson {
  readonly range: number;
  readonly until: number;
  readonly start?: string;
  readonly end?: string;
}

/** JSON, because it is readable in dumps and changes rarely. Keys are hexadecimal. */
export function encodeDescriptor(descriptor: RangeDescriptor): Uint8Array {
  const { splitting, foreignFrom, origins, merging, frozen, isMergeable, absorbed, splitEntries } =
    descriptor;
  const json: DescriptorJson = {
    id: descriptor.id,
    start: toHex(descriptor.start),
    end: toHex(descriptor.end),
    generation: descriptor.generation,
    voters: descriptor.conf.voters,
    votersOutgoing: descriptor.conf.votersOutgoing,
    learners: descriptor.conf.learners,
    learnersNext: descriptor.conf.learnersNext,
    autoLeave: descriptor.conf.autoLeave,
    ...(descriptor.confRevision > 0 && { confRevision: descriptor.confRevision }),
    ...(descriptor.closed.runs > 0 && { closed: descriptor.closed.toString() }),
    ...(descriptor.indexes.length > 0 && { indexes: descriptor.indexes.map(encodeRangeIndex) }),
    ...(descriptor.droppedIndexId !== undefined && { droppedIndexId: descriptor.droppedIndexId }),
    ...(descriptor.restoring !== undefined && { restoring: descriptor.restoring }),
    ...(descriptor.restoreEpoch !== undefined && { restoreEpoch: descriptor.restoreEpoch }),
    ...(descriptor.fences !== undefined && { fences: descriptor.fences }),
    ...(descriptor.schemas !== undefined && { schemas: descriptor.schemas }),
    ...(splitting !== undefined && {
      splitting: {
        right: splitting.right,
        key: toHex(splitting.key),
        copied: toHex(splitting.copied),
        ...(splitting.isMergeable && { isMergeable: true }),
      },
    }),
    ...(foreignFrom !== undefined && { foreignFrom: toHex(foreignFrom) }),
    ...(origins !== undefined && {
      origins: origins.map(({ range, until, start, end }) => ({
        range,
        until,
        ...(start !== undefined && { start: toHex(start) }),
        ...(end !== undefined && { end: toHex(end) }),
      })),
    }),
    ...(merging !== undefined && { merging }),
    ...(frozen !== undefined && { frozen }),
    ...(isMergeable !== undefined && { isMergeable }),
    ...(absorbed !== undefined && { absorbed }),
    ...(splitEntries !== undefined && { splitEntries }),
  };
  return utf8(JSON.stringify(json));
}

/** Undefined when the bytes are not a descriptor. */
export function decodeDescriptor(bytes: Uint8Array): RangeDescriptor | undefined {
  const text = decodeUtf8(bytes);
  if (text === undefined) return undefined;
  const json = JSON.parse(text) as DescriptorJson;
  const { splitting, foreignFrom, origins, merging, frozen, isMergeable, absorbed, splitEntries } = json;
  const nodes = (ids: readonly number[]): readonly NodeId[] => ids.map(nodeId);
  return {
    id: rangeId(json.id),
    start: fromHex(json.start),
    end: fromHex(json.end),
    generation: json.generation,
    conf: {
      voters: nodes(json.voters),
      votersOutgoing: nodes(json.votersOutgoing),
      learners: nodes(json.learners),
      learnersNext: nodes(json.learnersNext),
      autoLeave: json.autoLeave,
    },
    confRevision: json.confRevision ?? 0,
    closed: ClosedKeyspaces.parse(json.closed ?? ''),
    indexes: (json.indexes ?? []).map(decodeRangeIndex),
    ...(json.droppedIndexId !== undefined && { droppedIndexId: json.droppedIndexId }),
    ...(json.restoring !== undefined && { restoring: json.restoring }),
    ...(json.restoreEpoch !== undefined && { restoreEpoch: json.restoreEpoch }),
    ...(json.fences !== undefined && { fences: json.fences }),
    ...(json.schemas !== undefined && { schemas: json.schemas }),
    ...(splitting !== undefined && {
      splitting: {
        right: rangeId(splitting.right),
        key: fromHex(splitting.key),
        copied: fromHex(splitting.copied),
        ...(splitting.isMergeable && { isMergeable: true }),
      },
    }),
    ...(foreignFrom !== undefined && { foreignFrom: fromHex(foreignFrom) }),
    ...(origins !== undefined && {
      origins: origins.map(({ range, until, start, end }) => ({
        range: rangeId(range),
        until,
        ...(start !== undefined && { start: fromHex(start) }),
        ...(end !== undefined && { end: fromHex(end) }),
      })),
    }),
    ...(merging !== undefined && { merging: { ...merging, right: rangeId(merging.right) } }),
    ...(frozen !== undefined && { frozen: { ...frozen, left: rangeId(frozen.left) } }),
    ...(isMergeable !== undefined && { isMergeable }),
    ...(absorbed !== undefined && { absorbed }),
    ...(splitEntries !== undefined && { splitEntries }),
  };
}

/**
 * Whether `range` has taken over `other`. A range always keeps its first key, and the generations of the ranges that a key
 * belongs to one after the other increase.
 */
export function isAbsorbedBy(
  other: Pick<RangeDescriptor, 'id' | 'start' | 'generation'>,
  range: Pick<RangeDescriptor, 'id' | 'start' | 'end' | 'generation'>,
): boolean {
  return (
    other.id !== range.id &&
    other.generation > 0 &&
    other.generation < range.generation &&
    compareBytes(range.start, other.start) <= 0 &&
    compareBytes(other.start, range.end) < 0
  );
}

/**
 * The space with older index entries of some rows: they had another range then. The copies made for a split or a merge
 * lack the entries of older versions, so reads below its revision use the old space.
 */
export interface Origin {
  readonly range: RangeId;
  /** Revision of the split or merge. */
  readonly until: number;
  /** First tree key of these rows. Absent: that of the range. */
  readonly start?: Uint8Array;
  /** The tree key after them. Absent: the end of the range. */
  readonly end?: Uint8Array;
}
