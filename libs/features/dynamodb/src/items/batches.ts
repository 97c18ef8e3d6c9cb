/** `BatchGetItem` and `BatchWriteItem`. The whole request is validated and permitted before its first item is accessed. */
import { assert } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { z } from 'zod';
import { invalid } from '../errors.ts';
import { BATCH_GET_BYTES_MAX, BATCH_GETS_MAX, BATCH_WRITES_MAX } from '../limits.ts';
import type { Call } from '../requests/call.ts';
import {
  attributeMap,
  projection,
  readMembers,
  readShape,
  returnCapacity,
  tableName,
  violations,
} from '../requests/shapes.ts';
import { type Item, readItem, sizeOfItem } from '../values/attribute-value.ts';
import { checkKey } from '../values/item-key.ts';
import { Capacity } from './capacity.ts';
import { type ItemRow, locate, readVersions } from './item-row.ts';
import { ItemWrite, readWrite } from './item-write.ts';
import { commitWrite, readProjection, returnMetrics } from './single-items.ts';
import type { WriteQueue } from './write-queue.ts';

/**
 * The number of keys that are read concurrently. Rows of 400 KB would otherwise need more memory than a caller can have, before
 * the response is cut.
 */
const READ_TOGETHER = 25;

const batchShape = z.object({ RequestItems: attributeMap.optional(), ...returnCapacity, ...returnMetrics });
const keysShape = z.object({
  Keys: z.array(attributeMap).min(1),
  ConsistentRead: z.boolean().optional(),
  ...projection,
});
const writesShape = z.array(
  z.object({
    PutRequest: z.object({ Item: attributeMap }).optional(),
    DeleteRequest: z.object({ Key: attributeMap }).optional(),
  }),
);

function readTables<S extends z.ZodType>(
  operation: string,
  members: z.output<typeof attributeMap> | undefined,
  shape: S,
) {
  const tables = readMembers('RequestItems', members, shape);
  if (tables.length === 0) throw invalid(`The requestItems parameter is required for ${operation}`);
  // The response has to use the spelling of the request, which can be an ARN.
  return tables.map(([given, part]) => ({
    given,
    name: readShape(tableName, given, ['RequestItems']),
    part,
  }));
}

/** Whether an item occurs twice, which batches and transactions forbid. */
export function hasDuplicates(rows: readonly ItemRow[]): boolean {
  return new Set(rows.map(({ id }) => id)).size < rows.length;
}

function checkDistinct(rows: readonly ItemRow[]): void {
  if (hasDuplicates(rows)) throw invalid('Provided list of item keys contains duplicates');
}

/**
 * `BatchGetItem`: reads up to 100 items, which are no snapshot. Keys beyond 16 MiB of items are returned as `UnprocessedKeys`.
 */
export async function batchGetItem(call: Call, json: unknown): Promise<object> {
  const request = readShape(batchShape, json);
  const tables = readTables('BatchGetItem', request.RequestItems, keysShape);
  for (const { given, part } of tables) {
    if (part.Keys.length <= BATCH_GETS_MAX) continue;
    const constraint = `Member must have length less than or equal to ${BATCH_GETS_MAX}`;
    throw violations([
      `Value at 'RequestItems.${given}.member.Keys' failed to satisfy constraint: ${constraint}`,
    ]);
  }
  const count = tables.reduce((sum, { part }) => sum + part.Keys.length, 0);
  if (count > BATCH_GETS_MAX) throw invalid('Too many items requested for the BatchGetItem call');
  const parts: {
    given: string;
    part: z.output<typeof keysShape>;
    project: (item: Item) => Item;
    rows: ItemRow[];
  }[] = [];
  for (const { given, name, part } of tables) {
    const [keys, project] = [await call.map(part.Keys, (key) => readItem(key)), readProjection(part)];
    const table = await call.open(name);
    for (const key of keys) checkKey(table.key, key);
    parts.push({ given, part, project, rows: keys.map((key) => locate(call, 'read', table, key)) });
  }
  const allRows = parts.flatMap(({ rows }) => rows);
  checkDistinct(allRows);
  call.rights.spend({ operations: count - 1 });
  const capacity = new Capacity(request.ReturnConsumedCapacity);
  const items = new Map<ItemRow, Item | undefined>();
  let bytes = 0;
  for (let at = 0; at < count && bytes <= BATCH_GET_BYTES_MAX; at += READ_TOGETHER) {
    const rows = allRows.slice(at, at + READ_TOGETHER);
    await call.map(await readVersions(call, rows), ({ item }, i) => {
      const size = sizeOfItem(item);
      if ((bytes += size) > BATCH_GET_BYTES_MAX) return;
      const { part, project } = parts.find((one) => one.rows.includes(rows[i])) as (typeof parts)[number];
      capacity.read(rows[i].table, size, part.ConsistentRead);
      items.set(rows[i], item && project(item));
    });
  }
  assert(items.size > 0, 'each response makes progress');
  const results = parts.map(({ given, part, rows }) => {
    const Keys = part.Keys.filter((_, i) => !items.has(rows[i]));
    return {
      given,
      items: rows.flatMap((row) => items.get(row) ?? []),
      rest: Keys.length === 0 ? [] : [[given, { ...part, Keys }] as const],
    };
  });
  return {
    Responses: Object.fromEntries(results.map(({ given, items }) => [given, items])),
    UnprocessedKeys: Object.fromEntries(results.flatMap(({ rest }) => rest)),
    ConsumedCapacity: capacity.list(),
  };
}

/**
 * `BatchWriteItem`: puts or deletes up to 25 items, each in its own transaction. It returns no `UnprocessedItems`, which the
 * SDKs do not retry. It fails instead, and a retry skips what has been written.
 */
export async function batchWriteItem(queue: WriteQueue, call: Call, json: unknown): Promise<object> {
  const request = readShape(batchShape, json);
  const tables = readTables('BatchWriteItem', request.RequestItems, writesShape);
  for (const { given, part } of tables) {
    if (part.length >= 1 && part.length <= BATCH_WRITES_MAX) continue;
    const lengths = `less than or equal to ${BATCH_WRITES_MAX}, Member must have length greater than or equal to 1`;
    const constraint = `Map value must satisfy constraint: [Member must have length ${lengths}]`;
    throw violations([
      `Value '{${given}=[${part.length} requests]}' at 'requestItems' failed to satisfy constraint: ${constraint}`,
    ]);
  }
  const entries = tables.flatMap(({ name, part }) => part.map((entry) => ({ TableName: name, ...entry })));
  if (entries.length > BATCH_WRITES_MAX)
    throw invalid('Too many items requested for the BatchWriteItem call');
  const requested = await call.map(entries, ({ TableName, PutRequest: put, DeleteRequest: deletion }) => {
    if ((put === undefined) === (deletion === undefined))
      throw invalid('A WriteRequest must contain exactly one of PutRequest and DeleteRequest');
    return readWrite(put === undefined ? 'Delete' : 'Put', { TableName, ...put, ...deletion });
  });
  const capacity = new Capacity(request.ReturnConsumedCapacity);
  const writes = await Promise.all(
    requested.map(async (one) => new ItemWrite(call, await call.open(one.tableName), one, capacity.isWanted)),
  );
  checkDistinct(writes.map(({ target }) => target));
  call.rights.spend({ operations: writes.length - 1 });
  const errors: unknown[] = [];
  const commit = async (write: ItemWrite, i: number): Promise<void> => {
    const { old, item } = await commitWrite(queue, call, write, call.identify(i));
    capacity.write(write.table, old, item);
  };
  await Promise.all(
    await call.map(writes, (write, i) => commit(write, i).catch((error: unknown) => errors.push(error))),
  );

  // An error that no retry mends comes first.
  if (errors.length > 0)
    throw errors.find((error) => !(error instanceof HoldfastError && error.retryable)) ?? errors[0];
  return {
    UnprocessedItems: {},
    ConsumedCapacity: capacity.list(),
    ItemCollectionMetrics:
      request.ReturnItemCollectionMetrics === 'SIZE' ? describeCollections(writes) : undefined,
  };
}

/** The member `ItemCollectionMetrics` of a batch or a transaction, by table. */
export function describeCollections(writes: readonly ItemWrite[]): object {
  const described = writes.filter(
    (write) => write.target.isWritten && write.describeCollection() !== undefined,
  );
  const tables = [...Map.groupBy(described, ({ table }) => table.name)];
  return Object.fromEntries(
    tables.map(([name, group]) => [name, group.map((write) => write.describeCollection())]),
  );
}
