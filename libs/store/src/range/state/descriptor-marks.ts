/**
 * A descriptor is stored as marks of the tree, so that it becomes durable together with the data: one for each index and each schema, by
 * its position, and one for everything else. A change of an index therefore writes that index and not the others.
 */
import { assert, decodeUtf8, EMPTY_BYTES, type RangeId, utf8 } from '@holdfast/io';
import type { Tree, WriteBatch } from '@holdfast/lsm';
import { descriptorMarkId, indexMarkId, schemaMarkId } from './applied-mark.ts';
import { decodeDescriptor, encodeDescriptor, type RangeDescriptor } from './descriptor.ts';
import {
  decodeRangeIndex,
  encodeRangeIndex,
  type RangeIndex,
  type RangeIndexJson,
} from './indexes/range-index.ts';
import type { RangeSchema } from './schemas/range-schemas.ts';

/** Changes of marks, by their ids. Empty bytes remove a mark. */
export type Marks = readonly (readonly [id: number, content: Uint8Array])[];

/**
 * The marks that store a descriptor in place of what the tree has of its range.
 * @param before the descriptor in the tree. Indexes that are the same objects in both are not written again
 */
export function descriptorMarks(
  tree: Pick<Tree, 'mark'>,
  descriptor: RangeDescriptor,
  before?: RangeDescriptor,
): Marks {
  const { id, indexes, schemas = [] } = descriptor;
  const changed: [number, Uint8Array][] = [];
  for (const [position, index] of indexes.entries()) {
    if (index === before?.indexes[position]) continue;
    changed.push([indexMarkId(id, position), utf8(JSON.stringify(encodeRangeIndex(index)))]);
  }
  for (const [position, schema] of schemas.entries()) {
    if (schema !== before?.schemas?.[position])
      changed.push([schemaMarkId(id, position), utf8(JSON.stringify(schema))]);
  }
  const rest = encodeDescriptor({ ...descriptor, indexes: [], schemas: undefined });
  return [...changed, ...replaceDescriptorMark(tree, id, rest, indexes.length, schemas.length)];
}

/**
 * The marks that set the mark of the descriptor, and remove those of indexes and schemas.
 * @param content a descriptor, `REMOVAL_MARK` or `ABSORBED_MARK`
 * @param keptIndexes the positions below this stay, and likewise for `keptSchemas`
 */
export function replaceDescriptorMark(
  tree: Pick<Tree, 'mark'>,
  range: RangeId,
  content: Uint8Array,
  keptIndexes = 0,
  keptSchemas = 0,
): Marks {
  const marks: [number, Uint8Array][] = [[descriptorMarkId(range), content]];
  for (let position = keptIndexes; tree.mark(indexMarkId(range, position)) !== undefined; position++)
    marks.push([indexMarkId(range, position), EMPTY_BYTES]);
  for (let position = keptSchemas; tree.mark(schemaMarkId(range, position)) !== undefined; position++)
    marks.push([schemaMarkId(range, position), EMPTY_BYTES]);
  return marks;
}

export function addMarks(batch: WriteBatch, marks: Marks): void {
  for (const [id, content] of marks) batch.mark(id, content);
}

/** The descriptor of a range that the tree has. */
export function readDescriptor(tree: Pick<Tree, 'mark'>, range: RangeId): RangeDescriptor {
  const descriptor = decodeDescriptor(tree.mark(descriptorMarkId(range)) ?? EMPTY_BYTES);
  assert(descriptor !== undefined, 'a stored descriptor is readable');
  const indexes: RangeIndex[] = [];
  for (let mark; (mark = tree.mark(indexMarkId(range, indexes.length))) !== undefined;)
    indexes.push(decodeRangeIndex(JSON.parse(decodeUtf8(mark) ?? '') as RangeIndexJson));
  const schemas: RangeSchema[] = [];
  for (let mark; (mark = tree.mark(schemaMarkId(range, schemas.length))) !== undefined;)
    schemas.push(JSON.parse(decodeUtf8(mark) ?? '') as RangeSchema);
  return { ...descriptor, ...(indexes.length > 0 && { indexes }), ...(schemas.length > 0 && { schemas }) };
}
