import { decodeSchemaChange } from '@holdfast/catalog';
import { isWithin } from '@holdfast/io';
import { isFenceStep, readRestoreRequest, type RestoreRequest } from '@holdfast/wire';
import type { CommandReader } from '../../log/commands/command-reader.ts';
import { MutationKind } from '../../log/commands/command.ts';
import {
  changeIndexes,
  decodeIndexChange,
  dropKeyspaceIndexes,
  isRequested,
  withoutClaims,
} from './indexes/index-change.ts';
import { mergedBy } from './merge/merged-by.ts';
import { decodeMergeStep } from '../../log/commands/merging.ts';
import { withoutSchema, withSchema } from './schemas/range-schemas.ts';
import { rightHalf, splitBy } from './split/halves.ts';
import { decodeSplitStep } from '../../log/commands/splitting.ts';
import { ClosedKeyspaces } from './closed-keyspaces.ts';
import { type EntryId, rangeCovers, type RangeDescriptor } from './descriptor.ts';
import { findExcess } from './descriptor-limits.ts';
import { type MutationOutcome, refused } from './writes/outcome.ts';
import { isFenced, undecidedFences, withoutFence } from './write-fence.ts';

/**
 * Whether the range may have been split between the proposal of a command and its place in the log. Only then are the
 * keys of its ops checked again.
 */
export function isOutdated(
  { generation }: Pick<CommandReader, 'generation'>,
  descriptor: Pick<RangeDescriptor, 'generation'>,
): boolean {
  return generation !== descriptor.generation % 2 ** 32;
}

/** What a command does to the descriptor of its range. It is determined before anything is changed. */
export interface DescriptorEffect {
  /** The descriptor after the command. Absent: unchanged. */
  readonly descriptor?: RangeDescriptor;
  /** The range that the command creates. */
  readonly created?: RangeDescriptor | undefined;
  /** The outcome of a command that is refused, such as one that would exceed a limit of the descriptor. It has no effect at all. */
  readonly refusal?: MutationOutcome;
}

const NO_EFFECT: DescriptorEffect = {};

/** Terms with splits that a descriptor remembers. The last split of a term proves that the earlier ones are committed. */
const SPLIT_TERMS_MAX = 8;

/** @param isLocked transactions have locked keys of the range @param entry that of the command, if it is being applied */
export function effectOf(
  command: CommandReader,
  before: RangeDescriptor,
  isLocked = false,
  entry?: EntryId,
): DescriptorEffect {
  const after = describedBy(command, before, isOutdated(command, before), isLocked);
  if (after === undefined) return NO_EFFECT;
  const created = createdBy(command, before);
  const refusal = isDelayedDefinition(command, before, after)
    ? refused('index-dropped', 0)
    : findExcess(before, after);
  if (refusal !== undefined) return { refusal };
  if (created === undefined || entry === undefined) return { descriptor: after, created };
  const { index, term } = entry;
  const earlier = (before.splitEntries ?? []).filter((split) => split.term < term);
  const splitEntries = [...earlier, { index, term }].slice(-SPLIT_TERMS_MAX);
  return { descriptor: { ...after, splitEntries }, created };
}

/**
 * Whether a command adds an index whose id may have been dropped already. Nobody would drop it again, and the deletions of its former
 * entries would hide the new ones, which have the revisions of their rows.
 */
function isDelayedDefinition(
  command: CommandReader,
  before: RangeDescriptor,
  after: RangeDescriptor,
): boolean {
  if (command.onlyOp(MutationKind.index) === undefined || after.indexes.length <= before.indexes.length)
    return false;
  return after.indexes[after.indexes.length - 1].id <= (before.droppedIndexId ?? 0);
}

/** The descriptor after a command, whatever its size; undefined: unchanged. @param outdated see {@link isOutdated} */
function describedBy(
  command: CommandReader,
  descriptor: RangeDescriptor,
  outdated: boolean,
  isLocked: boolean,
): RangeDescriptor | undefined {
  const { closed } = descriptor;
  const changing = command.onlyOp(MutationKind.index);
  if (changing !== undefined) {
    const { keyspace, value, revision } = changing;
    const change = decodeIndexChange(value);
    if (outdated && isRequested(change)) return undefined;
    if (change.kind === 'define' && closed.has(keyspace)) return undefined;
    const indexes = changeIndexes(descriptor.indexes, keyspace, change, revision);
    // A restore defines the indexes of its backup in any order.
    const isRemembered = descriptor.restoring === undefined;
    if (isRemembered && change.kind === 'drop' && change.id > (descriptor.droppedIndexId ?? 0))
      return { ...descriptor, indexes, droppedIndexId: change.id };
    return indexes === descriptor.indexes ? undefined : { ...descriptor, indexes };
  }
  const constraining = command.onlyOp(MutationKind.schema);
  if (constraining !== undefined) {
    const { keyspace, key, value } = constraining;
    const change = decodeSchemaChange(value);
    if (change === undefined || closed.has(keyspace) || !isWithin(descriptor, key)) return undefined;
    if (isFenced(descriptor.fences, keyspace)) return undefined;
    const schemas = withSchema(descriptor.schemas, { keyspace, ...change });
    return schemas === descriptor.schemas ? undefined : { ...descriptor, schemas };
  }
  const restoring = command.onlyOp(MutationKind.restoreStep);
  if (restoring !== undefined) {
    const request = readRestoreRequest(restoring.value);
    if (!isFenceStep(request.step)) return restoredBy(request, descriptor);
    return isWithin(descriptor, restoring.key)
      ? fencedBy(request, restoring.keyspace, descriptor)
      : undefined;
  }
  const splitting = command.onlyOp(MutationKind.split);
  if (splitting !== undefined) return splitBy(descriptor, splitting.key, decodeSplitStep(splitting.value));
  const merging = command.onlyOp(MutationKind.merge);
  if (merging !== undefined) {
    return mergedBy(descriptor, decodeMergeStep(merging.value), merging.revision, isLocked);
  }
  const dropping = command.onlyOp(MutationKind.dropKeyspace);
  if (dropping === undefined || closed.has(dropping.keyspace)) return undefined;
  if (outdated && !rangeCovers(descriptor, dropping.key, dropping.deleteEnd)) return undefined;
  const dropped = dropping.keyspace;
  const closedAfter = closed.with(dropped);
  return {
    ...descriptor,
    closed: closedAfter,
    fences: undecidedFences(descriptor.fences, closedAfter),
    indexes: dropKeyspaceIndexes(descriptor.indexes, dropped),
    schemas: withoutSchema(descriptor.schemas, dropped),
  };
}

/** The range that a command creates; undefined: none. @param descriptor before the command */
function createdBy(command: CommandReader, descriptor: RangeDescriptor): RangeDescriptor | undefined {
  const splitting = command.onlyOp(MutationKind.split);
  if (splitting === undefined) return undefined;
  const step = decodeSplitStep(splitting.value);
  if (step.kind !== 'divide' || splitBy(descriptor, splitting.key, step) === undefined) return undefined;
  return rightHalf(descriptor, splitting.key, step.right, splitting.revision, step.isMergeable);
}

/** Ignores steps in the wrong order. */
function restoredBy(request: RestoreRequest, descriptor: RangeDescriptor): RangeDescriptor | undefined {
  const { step, epoch = 0, lastKeyspace = 0, keyspaces = [] } = request;
  const { restoring, restoreEpoch = 0 } = descriptor;
  switch (step) {
    case 'begin':
      // A split in preparation is given up. Its id is not used again.
      return restoring === undefined
        ? { ...descriptor, restoring: 'begun', splitting: undefined }
        : undefined;
    case 'clear':
      if (restoring === undefined || epoch <= restoreEpoch) return undefined;
      // The keyspaces of the backup keep their ids, which deleted keyspaces of this cluster may have had. So do its indexes.
      // Other ids are closed, because a client may still map a name to one, and its writes would be lost.
      return {
        ...descriptor,
        restoring: 'cleared',
        indexes: [],
        droppedIndexId: undefined,
        schemas: undefined,
        restoreEpoch: epoch,
        closed: ClosedKeyspaces.allBut(keyspaces, lastKeyspace),
        fences: undefined,
      };
    case 'abandon':
      return restoring === 'begun' ? { ...descriptor, restoring: undefined } : undefined;
    case 'end':
      if (restoring === undefined) return undefined;
      return {
        ...descriptor,
        restoring: undefined,
        restoreEpoch: undefined,
        indexes: withoutClaims(descriptor.indexes),
      };
    case 'fence':
    case 'unfence':
      return undefined;
  }
}

function fencedBy(
  { step, owner = 0 }: RestoreRequest,
  keyspace: number,
  descriptor: RangeDescriptor,
): RangeDescriptor {
  const fence = { keyspace, owner };
  const others = withoutFence(descriptor.fences, fence);
  const closes = step === 'unfence' && owner !== 0 && !descriptor.closed.has(owner);
  const closed = closes ? descriptor.closed.with(owner) : descriptor.closed;
  return {
    ...descriptor,
    closed,
    fences: undecidedFences(step === 'fence' ? [...others, fence] : others, closed),
  };
}
