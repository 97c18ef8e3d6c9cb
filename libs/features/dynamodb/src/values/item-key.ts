/** The key attributes of items. `libs/documents/schema` derives the key of a row from them, because ranges enforce that for other protocols. */
import {
  formatPartitionKey,
  formatRowKey,
  formatSortKey,
  type KeyAttribute,
  type KeyValue,
  PARTITION_KEY_BYTES_MAX,
  SORT_KEY_BYTES_MAX,
} from '@holdfast/schema';
import { invalid, invalidParameter } from '../errors.ts';
import { createItem, type Item, sizeOfValue, toBytes, typeOf, type Value } from './attribute-value.ts';
import { isValidNumber } from './number.ts';

/** The attributes of the partition key, followed by those of the sort key. Only a global index can have several of either. */
export type KeySchema = readonly (KeyAttribute & {
  /** It belongs to the partition key, although it is not the first attribute. */
  readonly extendsPartition?: true;
})[];

/** The API's names for the partition key and the sort key. */
export type KeyType = 'HASH' | 'RANGE';

/** Whether the attribute at this position belongs to the partition key or to the sort key. */
export function keyTypeAt(schema: KeySchema, position: number): KeyType {
  return position === 0 || schema[position].extendsPartition === true ? 'HASH' : 'RANGE';
}

function toKeyValue(value: Value): KeyValue {
  if (value.S !== undefined) return { type: 'S', text: value.S };
  return value.N === undefined
    ? { type: 'B', text: toBytes(value).toString('hex') }
    : { type: 'N', text: value.N };
}

/** The part of a row's key that stands for the partition key (docs/formats/dynamodb.md). */
export function encodePartition(value: Value): string {
  return formatPartitionKey(toKeyValue(value));
}

/** The part of a row's key that stands for the sort key. Its bytes have the order of the values. */
export function encodeSortKey(value: Value): string {
  return formatSortKey(toKeyValue(value));
}

/** The key of the row of an item. @param item has valid key attributes */
export function encodeKey(schema: KeySchema, item: Item): string {
  return formatRowKey(schema.map(({ name }) => toKeyValue(item[name])));
}

/** The key attributes of an item, which must have all of them. */
export function pickKey(schema: KeySchema, item: Item): Item {
  const key = createItem();
  for (const { name } of schema) key[name] = item[name];
  return key;
}

/** Whether a stored item has all attributes of a key, with valid values. */
export function hasKey(schema: KeySchema, item: Item): boolean {
  return schema.every(({ name, type }, position) => {
    const value = item[name];
    if (value?.[type] === undefined || findSizeProblem(value, keyTypeAt(schema, position)) !== undefined)
      return false;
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
    checkKeySize(name, value, keyTypeAt(schema, position));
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
    if (findSizeProblem(value, keyTypeAt(schema, position)) === 'empty') {
      const problem = `A value specified for a secondary index key is not supported. ${describeEmpty(value)}`;
      throw invalid(`${NOT_VALID} ${problem} IndexName: ${index}, IndexKey: ${name}`);
    }
    checkKeySize(name, value, keyTypeAt(schema, position));
  }
}

const NOT_VALID = 'One or more parameter values are not valid.';

/** Refuses a key attribute that is empty or too long. @throws DynamoDbError */
export function checkKeySize(name: string, value: Value, keyType: KeyType): void {
  const problem = findSizeProblem(value, keyType);
  if (problem === 'empty') throw invalid(`${NOT_VALID} ${describeEmpty(value)} Key: ${name}`);
  if (problem === undefined) return;
  throw invalidParameter(
    keyType === 'HASH'
      ? `Size of hashkey has exceeded the maximum size limit of ${PARTITION_KEY_BYTES_MAX} bytes`
      : `Aggregated size of all range keys has exceeded the size limit of ${SORT_KEY_BYTES_MAX} bytes`,
  );
}

function findSizeProblem(value: Value, keyType: KeyType): 'empty' | 'long' | undefined {
  const size = sizeOfValue(value);
  if (size === 0) return 'empty';
  return size > (keyType === 'HASH' ? PARTITION_KEY_BYTES_MAX : SORT_KEY_BYTES_MAX) ? 'long' : undefined;
}

function describeEmpty({ S }: Value): string {
  return `The AttributeValue for a key attribute cannot contain an empty ${S === undefined ? 'binary' : 'string'} value.`;
}
