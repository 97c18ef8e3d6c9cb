/** The write of one item, whether it stands alone, in a batch or in a transaction. */
import { z } from 'zod';
import { DynamoDbError, invalid, invalidParameter } from '../errors.ts';
import { Binder } from '../expressions/binder.ts';
import { holds } from '../expressions/condition.ts';
import { type Action, type Condition, EvaluationBudget } from '../expressions/expression.ts';
import { readAttributeUpdates, readExpected } from '../expressions/legacy.ts';
import { applyUpdate } from '../expressions/update.ts';
import { ITEM_BYTES_MAX } from '../limits.ts';
import type { Call } from '../requests/call.ts';
import {
  attributeMap,
  checkParameterStyle,
  conditionalOperator,
  placeholders,
  tableName,
} from '../requests/shapes.ts';
import type { Table } from '../tables/table.ts';
import { type Item, readItem, sizeOfItem, ValueCount } from '../values/attribute-value.ts';
import { encodeItem } from '../values/document.ts';
import { checkIndexKey, checkItemKey, checkKey, pickKey } from '../values/item-key.ts';
import { locate, type Version } from './item-row.ts';
import type { Target } from './write-queue.ts';

const conditional = z.object({
  TableName: tableName,
  ConditionExpression: z.string().optional(),
  ...placeholders,
  ReturnValuesOnConditionCheckFailure: z.enum(['ALL_OLD', 'NONE']).optional(),
});
/** The parameters that `PutItem` shares with a `Put` in a transaction. */
export const putShape = conditional.extend({ Item: attributeMap });
/** The parameters of a deletion or a condition check. */
export const keyShape = conditional.extend({ Key: attributeMap });
/** The parameters that `UpdateItem` shares with an `Update` in a transaction. */
export const updateShape = keyShape.extend({ UpdateExpression: z.string().optional() });
/** The legacy form of a condition, which transactions do not accept. */
export const legacyCondition = { Expected: attributeMap.optional(), ...conditionalOperator };

/** The kinds of writes, by their names in `TransactWriteItems`. */
export type WriteKind = 'Put' | 'Update' | 'Delete' | 'ConditionCheck';
/** The parameters of any kind of write. */
export type WriteParameters = z.output<typeof conditional> &
  Partial<z.output<typeof putShape> & z.output<typeof updateShape>> &
  z.output<z.ZodObject<typeof legacyCondition>> & {
    AttributeUpdates?: z.output<typeof attributeMap> | undefined;
  };

/** A write that has passed the checks which do not need its table. */
export interface RequestedWrite {
  readonly kind: WriteKind;
  readonly tableName: string;
  /** The item of a put, otherwise the key. */
  readonly attributes: Item;
  readonly condition: Condition | undefined;
  readonly actions: readonly Action[];
  readonly returnsOldOnFailure: boolean;
}

/** Validates the values and expressions of a write. @throws DynamoDbError */
export function readWrite(kind: WriteKind, request: WriteParameters): RequestedWrite {
  checkParameterStyle(
    request,
    ['AttributeUpdates', 'Expected', 'ConditionalOperator'],
    kind === 'Update' ? ['UpdateExpression', 'ConditionExpression'] : ['ConditionExpression'],
  );
  const attributes = readItem(kind === 'Put' ? request.Item : request.Key);
  if (kind === 'Put' && sizeOfItem(attributes) > ITEM_BYTES_MAX)
    throw invalid('Item size has exceeded the maximum allowed size');
  const binder = new Binder(request);
  const actions = binder.update(request.UpdateExpression) ?? readAttributeUpdates(request.AttributeUpdates);
  const condition =
    binder.condition('ConditionExpression', request.ConditionExpression) ??
    readExpected(request.Expected, request.ConditionalOperator);
  binder.checkAllUsed();
  const returnsOldOnFailure = request.ReturnValuesOnConditionCheckFailure === 'ALL_OLD';
  return { kind, tableName: request.TableName, attributes, condition, actions, returnsOldOnFailure };
}

/** A write that is valid for its table, and permitted. */
export class ItemWrite {
  readonly requested: RequestedWrite;
  readonly table: Table;
  readonly target: Target;

  /** @param needsOld the response depends on the old item @throws DynamoDbError */
  constructor(call: Call, table: Table, requested: RequestedWrite, needsOld: boolean) {
    const { kind, attributes, actions, condition } = requested;
    if (kind === 'Put') {
      checkItemKey(table.key, attributes);
      for (const { name, key } of table.definition.indexes) checkIndexKey(name, key, attributes);
    } else checkKey(table.key, attributes);
    for (const { path } of actions) {
      if (path[0] in attributes)
        throw invalidParameter(`Cannot update attribute ${path[0]}. This attribute is part of the key`);
    }
    const isWritten = kind !== 'ConditionCheck';
    const isRead = needsOld || kind === 'Update' || condition !== undefined;
    this.requested = requested;
    this.table = table;
    this.target = {
      ...locate(call, isWritten ? 'write' : 'read', table, attributes),
      isRead,
      isWritten,
      keepsExpiry: kind === 'Update',
    };
    if (isRead && isWritten) call.rights.permit('read', table.keyspace, { key: this.target.bytes });
  }

  /** The item afterwards, or why the write is refused. */
  apply(old: Item | undefined, budget = new EvaluationBudget()): Item | undefined | DynamoDbError {
    const { kind, attributes, condition, returnsOldOnFailure } = this.requested;
    try {
      if (condition !== undefined && !holds(condition, old, budget)) {
        const members = returnsOldOnFailure ? { Item: old } : {};
        return new DynamoDbError(
          'ConditionalCheckFailedException',
          'The conditional request failed',
          members,
        );
      }
      if (kind === 'Update') return this.#update(old ?? attributes, budget);
      return kind === 'Put' ? attributes : kind === 'Delete' ? undefined : old;
    } catch (error) {
      if (error instanceof DynamoDbError) return error;
      throw error;
    }
  }

  /** The new content of the row; undefined for a condition check. @param bytesMax see `encodeItem` */
  encode(item: Item | undefined, bytesMax?: number): Pick<Version, 'value' | 'item'> | undefined {
    return this.target.isWritten ? { item, value: item && encodeItem(item, bytesMax) } : undefined;
  }

  /** For `ReturnItemCollectionMetrics`. A partition has no limit of its size here, so the estimate is a constant. */
  describeCollection(): object | undefined {
    const { table, requested } = this;
    if (table.definition.indexes.every(({ isGlobal }) => isGlobal)) return undefined;
    return {
      ItemCollectionKey: pickKey(table.key.slice(0, 1), requested.attributes),
      SizeEstimateRangeGB: [0, 1],
    };
  }

  #update(old: Item, budget: EvaluationBudget): Item {
    const { actions } = this.requested;
    const item = applyUpdate(actions, old, budget);
    new ValueCount().addAll(Object.values(item));
    if (sizeOfItem(item) > ITEM_BYTES_MAX)
      throw invalid('Item size to update has exceeded the maximum allowed size');
    // An item from before an index can have other types for its keys, which only keeps it out of the index.
    for (const { name, key } of this.table.definition.indexes)
      if (actions.some(({ path }) => key.some((one) => one.name === path[0]))) checkIndexKey(name, key, item);
    return item;
  }
}
