/**
 * The key of an item in its keyspace is text: the partition key, and with a sort key a slash and that. So the items of a partition are
 * adjacent and in the order of their sort keys, and grants for prefixes apply to them.
 */
import { hash } from 'node:crypto';
import { invalid, invalidParameter } from '../errors.ts';
import { PARTITION_KEY_BYTES_MAX, SORT_KEY_BYTES_MAX } from '../limits.ts';
import {
  createItem,
  type Item,
  type ScalarType,
  sizeOfValue,
  toBytes,
  typeOf,
  type Value,
} from './attribute-value.ts';
import { isValidNumber, toSortableNumber } from './number.ts';

export interface KeyAttribute {
  readonly name: string;
  readonly type: ScalarType;
}

/** The partition key, and possibly the sort key. */
export type KeySchema = readonly KeyAttribute[];

/** A longer partition key is cut, and ends with its digest. Then the keys of 100 items fit into a transaction. In bytes. */
const PARTITION_TEXT_BYTES = 256;
const KEPT_CHARS = 64;

/** The beginning of the keys of all items with this partition key, without the slash. It has no slash itself. */
export function encodePartition(value: Value): string {
  const text =
    value.S?.replaceAll('%', '%25').replaceAll('/', '%2F') ?? value.N ?? toBytes(value).toString('hex');
  if (Buffer.byteLength(text) <= PARTITION_TEXT_BYTES) return text;
  return `${text.slice(0, KEPT_CHARS).toWellFormed()}%#${hash('sha256', text, 'base64url')}`;
}

/** Keeps the order, and for strings and binary values also prefixes. */
export function encodeSortKey(value: Value): string {
  return value.S ?? (value.N === undefined ? toBytes(value).toString('hex') : toSortableNumber(value.N));
}

/** @param item has valid key attributes */
export function encodeKey([partition, sort]: KeySchema, item: Item): string {
  const text = encodePartition(item[partition.name]);
  return sort === undefined ? text : `${text}/${encodeSortKey(item[sort.name])}`;
}

export function pickKey(schema: KeySchema, item: Item): Item {
  const key = createItem();
  for (const { name } of schema) key[name] = item[name];
  return key;
}

/** Whether a stored item has all attributes of a key, with valid values. */
export function hasKey(schema: KeySchema, item: Item): boolean {
  return schema.every(({ name, type }, position) => {
    const value = item[name];
    if (value?.[type] === undefined || findSizeProblem(value, position) !== undefined) return false;
    return value.N === undefined ? value.S?.isWellFormed() !== false : isValidNumber(value.N);
  });
}

/** Validates the parameter `Key`. @throws DynamoDbError */
export function checkKey(schema: KeySchema, key: Item): void {
  const isMatching = schema.every(({ name, type }) => key[name]?.[type] !== undefined);
  if (!isMatching || Object.keys(key).length !== schema.length)
    throw invalid('The provided key element does not match the schema');
  checkItemKey(schema, key);
}

/** Validates the key attributes of a whole item. @throws DynamoDbError */
export function checkItemKey(schema: KeySchema, item: Item): void {
  for (const [position, { name, type }] of schema.entries()) {
    const value = item[name];
    if (value === undefined) throw invalidParameter(`Missing the key ${name} in the item`);
    if (value[type] === undefined)
      throw invalidParameter(`Type mismatch for key ${name} expected: ${type} actual: ${typeOf(value)}`);
    checkKeySize(name, value, position);
  }
}

/** An item need not have the key attributes of an index. @throws DynamoDbError for invalid ones */
export function checkIndexKey(index: string, schema: KeySchema, item: Item): void {
  for (const [position, { name, type }] of schema.entries()) {
    const value = item[name];
    if (value === undefined) continue;
    if (value[type] === undefined) {
      const types = `Expected: ${type} Actual: ${typeOf(value)}`;
      throw invalidParameter(`Type mismatch for Index Key ${name} ${types} IndexName: ${index}`);
    }
    if (findSizeProblem(value, position) === 'empty') {
      const problem = `A value specified for a secondary index key is not supported. ${describeEmpty(value)}`;
      throw invalid(`${NOT_VALID} ${problem} IndexName: ${index}, IndexKey: ${name}`);
    }
    checkKeySize(name, value, position);
  }
}

const NOT_VALID = 'One or more parameter values are not valid.';

/** @param position 0 for a partition key, 1 for a sort key @throws DynamoDbError */
export function checkKeySize(name: string, value: Value, position: number): void {
  const problem = findSizeProblem(value, position);
  if (problem === 'empty') throw invalid(`${NOT_VALID} ${describeEmpty(value)} Key: ${name}`);
  if (problem === undefined) return;
  throw invalidParameter(
    position === 0
      ? `Size of hashkey has exceeded the maximum size limit of ${PARTITION_KEY_BYTES_MAX} bytes`
      : `Aggregated size of all range keys has exceeded the size limit of ${SORT_KEY_BYTES_MAX} bytes`,
  );
}

function findSizeProblem(value: Value, position: number): 'empty' | 'long' | undefined {
  const size = sizeOfValue(value);
  if (size === 0) return 'empty';
  return size > (position === 0 ? PARTITION_KEY_BYTES_MAX : SORT_KEY_BYTES_MAX) ? 'long' : undefined;
}

function describeEmpty({ S }: Value): string {
  return `The AttributeValue for a key attribute cannot contain an empty ${S === undefined ? 'binary' : 'string'} value.`;
}
