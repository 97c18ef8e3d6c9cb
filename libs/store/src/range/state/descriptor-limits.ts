/**
 * The limits of the lists in a descriptor. Replicas check them at the place of a command in the log, where concurrent requests
 * cannot pass them together. Within them, a descriptor fits into its marks and into the head of a snapshot.
 */
import { KEYSPACE_INDEXES_MAX } from '@holdfast/catalog';
import { utf8 } from '@holdfast/io';
import { encodeDefinition } from '@holdfast/index';
import { CLOSED_RUNS_MAX } from './closed-keyspaces.ts';
import type { RangeDescriptor } from './descriptor.ts';
import { isMaintained, RANGE_INDEXES_MAX, type RangeIndex } from './indexes/range-index.ts';
import { measureSchemas } from './schemas/range-schemas.ts';
import { APPLIED, type MutationOutcome } from './writes/outcome.ts';

/**
 * The definitions of all indexes of a range together, in bytes as they are stored.
 *
 * Most have less than 100, and the longest conditions tens of thousands.
 */
export const RANGE_INDEX_BYTES_MAX: number = 16 * 1024 * 1024;
/** The schemas of all keyspaces of a range together, in bytes as they are stored. */
export const RANGE_SCHEMA_BYTES_MAX: number = 16 * 1024 * 1024;
/** The definitions of the indexes and schemas of a range that is merged into its left neighbour, in bytes. One log entry has them all. */
export const MERGED_INDEX_BYTES_MAX: number = 4 * 1024 * 1024;
/** Most keyspaces of one range whose writes are refused because a restore is about to replace them. */
export const RANGE_FENCES_MAX = 512;

const MAKE_ROOM = 'delete indexes, or split the range between its keyspaces';

/** By the fields of an index, which stay the same object while its state changes. */
const definitionBytes = new WeakMap<RangeIndex['fields'], number>();

export function measureDefinitions(indexes: readonly RangeIndex[]): number {
  let sum = 0;
  for (const index of indexes) {
    let bytes = definitionBytes.get(index.fields);
    if (bytes === undefined) {
      bytes = utf8(JSON.stringify([index.name, encodeDefinition(index)])).length;
      definitionBytes.set(index.fields, bytes);
    }
    sum += bytes;
  }
  return sum;
}

/** How much of their limits the indexes and schemas of a range use, as a number of small indexes. */
export function weighDefinitions({ indexes, schemas }: Pick<RangeDescriptor, 'indexes' | 'schemas'>): number {
  const bytes = measureDefinitions(indexes) + measureSchemas(schemas);
  return Math.max(indexes.length, (bytes * RANGE_INDEXES_MAX) / RANGE_INDEX_BYTES_MAX);
}

/**
 * The refusal of a change of a descriptor that exceeds a limit; undefined: it is allowed. Only lists that grow are checked, so a
 * range that is beyond a limit can still shrink.
 */
export function findExcess(before: RangeDescriptor, after: RangeDescriptor): MutationOutcome | undefined {
  const ofIndexes = findIndexExcess(before.indexes, after.indexes);
  if (ofIndexes !== undefined) return { ...APPLIED, verdict: 'too-many-indexes', payload: utf8(ofIndexes) };
  const schemaBytes = after.schemas === before.schemas ? 0 : measureSchemas(after.schemas);
  if (schemaBytes > RANGE_SCHEMA_BYTES_MAX) {
    const reason = `the schemas of a range would have ${schemaBytes} bytes, and the limit is ${RANGE_SCHEMA_BYTES_MAX}: split the range between its keyspaces`;
    return { ...APPLIED, verdict: 'too-many-schemas', payload: utf8(reason) };
  }
  const refuse = (reason: string): MutationOutcome => ({
    ...APPLIED,
    verdict: 'range-full',
    payload: utf8(reason),
  });
  if (after.closed.runs > Math.max(CLOSED_RUNS_MAX, before.closed.runs))
    return refuse(`a range keeps at most ${CLOSED_RUNS_MAX} runs of deleted keyspace ids`);
  if ((after.fences?.length ?? 0) > Math.max(RANGE_FENCES_MAX, before.fences?.length ?? 0))
    return refuse(`at most ${RANGE_FENCES_MAX} keyspaces of a range can be restored at the same time`);
  return undefined;
}

function findIndexExcess(before: readonly RangeIndex[], after: readonly RangeIndex[]): string | undefined {
  const added = after.at(-1);
  if (added === undefined || after.length <= before.length) return undefined;
  if (after.length > RANGE_INDEXES_MAX)
    return `a range has at most ${RANGE_INDEXES_MAX} indexes: ${MAKE_ROOM}`;
  const bytes = measureDefinitions(after);
  if (bytes > RANGE_INDEX_BYTES_MAX)
    return `the definitions of the indexes of a range would have ${bytes} bytes, and the limit is ${RANGE_INDEX_BYTES_MAX}: ${MAKE_ROOM}`;
  // During a rebuild, two indexes have the same name.
  const countNames = (indexes: readonly RangeIndex[]): number =>
    new Set(
      indexes.filter((one) => one.keyspace === added.keyspace && isMaintained(one)).map(({ name }) => name),
    ).size;
  return countNames(after) > Math.max(KEYSPACE_INDEXES_MAX, countNames(before))
    ? `a keyspace has at most ${KEYSPACE_INDEXES_MAX} indexes`
    : undefined;
}
