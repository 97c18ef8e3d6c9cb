/** `GetItem`, `PutItem`, `UpdateItem` and `DeleteItem`. */
import { z } from 'zod';
import { DynamoDbError, invalid } from '../errors.ts';
import { Binder } from '../expressions/binder.ts';
import type { Path } from '../expressions/expression.ts';
import { readAttributesToGet } from '../expressions/legacy.ts';
import { compileProjection } from '../expressions/projection.ts';
import type { Call, Identity } from '../requests/call.ts';
import {
  attributeMap,
  checkParameterStyle,
  projection,
  readShape,
  returnCapacity,
  tableName,
} from '../requests/shapes.ts';
import { type Item, readItem, sizeOfItem } from '../values/attribute-value.ts';
import { checkKey } from '../values/item-key.ts';
import { Capacity } from './capacity.ts';
import { locate, readVersions } from './item-row.ts';
import { ItemWrite, keyShape, legacyCondition, putShape, readWrite, updateShape } from './item-write.ts';
import type { WriteQueue } from './write-queue.ts';

/** The parameter that asks for `ItemCollectionMetrics`. */
export const returnMetrics = { ReturnItemCollectionMetrics: z.enum(['SIZE', 'NONE']).optional() };
const alone = {
  ...legacyCondition,
  ...returnCapacity,
  ...returnMetrics,
  ReturnValues: z.enum(['ALL_NEW', 'UPDATED_OLD', 'ALL_OLD', 'NONE', 'UPDATED_NEW']).default('NONE'),
};
const WRITES = {
  Put: putShape.extend(alone),
  Update: updateShape.extend({ ...alone, AttributeUpdates: attributeMap.optional() }),
  Delete: keyShape.extend(alone),
};
const getShape = z.object({
  TableName: tableName,
  Key: attributeMap,
  ConsistentRead: z.boolean().optional(),
  ...projection,
  ...returnCapacity,
});

/** The attributes that a read of single items returns. @throws DynamoDbError */
export function readProjection(request: z.output<z.ZodObject<typeof projection>>): (item: Item) => Item {
  checkParameterStyle(request, ['AttributesToGet'], ['ProjectionExpression']);
  const binder = new Binder(request);
  const paths =
    binder.projection(request.ProjectionExpression) ?? readAttributesToGet(request.AttributesToGet);
  binder.checkAllUsed();
  return compileProjection(paths);
}

/** `GetItem`: every read is strongly consistent. `ConsistentRead` only changes the reported capacity. */
export async function getItem(call: Call, json: unknown): Promise<object> {
  const request = readShape(getShape, json);
  const key = readItem(request.Key);
  const project = readProjection(request);
  const table = await call.open(request.TableName);
  checkKey(table.key, key);
  const [{ item }] = await readVersions(call, [locate(call, 'read', table, key)]);
  const capacity = new Capacity(request.ReturnConsumedCapacity);
  if (capacity.isWanted) capacity.read(table, sizeOfItem(item), request.ConsistentRead);
  return { Item: item && project(item), ConsumedCapacity: capacity.only() };
}

/** `PutItem`, `UpdateItem` and `DeleteItem`. A retry of the same SDK call is applied once, and gets the same response. */
export async function writeItem(
  kind: keyof typeof WRITES,
  queue: WriteQueue,
  call: Call,
  json: unknown,
): Promise<object> {
  const request = readShape(WRITES[kind], json);
  const { ReturnValues: returned } = request;
  if (kind !== 'Update' && returned !== 'NONE' && returned !== 'ALL_OLD')
    throw invalid('ReturnValues can only be ALL_OLD or NONE');
  const requested = readWrite(kind, request);
  const table = await call.open(request.TableName);
  const capacity = new Capacity(request.ReturnConsumedCapacity);
  const write = new ItemWrite(call, table, requested, returned !== 'NONE' || capacity.isWanted);
  const { old, item } = await commitWrite(queue, call, write, call.identify());
  const whole = returned === 'NONE' ? undefined : returned.endsWith('_OLD') ? old : item;
  const paths: readonly Path[] | undefined = returned.startsWith('UPDATED_')
    ? requested.actions.flatMap(({ name, path }) =>
        name === 'REMOVE' && returned === 'UPDATED_NEW' ? [] : [path],
      )
    : undefined;
  const attributes = whole && compileProjection(paths)(whole);
  return {
    Attributes: attributes === undefined || Object.keys(attributes).length === 0 ? undefined : attributes,
    ConsumedCapacity: capacity.write(table, old, item).only(),
    ItemCollectionMetrics:
      request.ReturnItemCollectionMetrics === 'SIZE' ? write.describeCollection() : undefined,
  };
}

/** Commits the write of one item. @returns the old item if the write reads it, and the new one */
export function commitWrite(
  queue: WriteQueue,
  call: Call,
  write: ItemWrite,
  identity: Identity,
): Promise<Readonly<Record<'old' | 'item', Item | undefined>>> {
  return queue.commit<Record<'old' | 'item', Item | undefined>>(call, {
    targets: [write.target],
    identity,
    decide([old]) {
      const item = write.apply(old);
      return item instanceof DynamoDbError
        ? { refusal: item }
        : { versions: [write.encode(item)], result: { old, item } };
    },
  });
}
