/** `TransactWriteItems` and `TransactGetItems`, each one transaction of the store. Conflicts are resolved here, since no SDK retries them. */
import { hash } from 'node:crypto';
import { computeFingerprint } from '@holdfast/transport';
import { hasCode, OpKind, TRANSACTION_BYTES_MAX, SMALL_TRANSACTION_KEY_BYTES_MAX } from '@holdfast/wire';
import { z } from 'zod';
import { DynamoDbError, invalid } from '../errors.ts';
import { EvaluationBudget } from '../expressions/expression.ts';
import { TRANSACTION_ITEM_BYTES_MAX, TRANSACTION_ITEMS_MAX } from '../limits.ts';
import type { Call, Identity } from '../requests/call.ts';
import { attributeMap, projection, readShape, returnCapacity, tableName } from '../requests/shapes.ts';
import { isObject, type Item, readItem, sizeOfItem } from '../values/attribute-value.ts';
import { checkKey } from '../values/item-key.ts';
import { describeCollections, hasDuplicates } from './batches.ts';
import { Capacity } from './capacity.ts';
import { type ItemRow, locate, toVersion } from './item-row.ts';
import { ItemWrite, keyShape, putShape, readWrite, type RequestedWrite, updateShape } from './item-write.ts';
import { readProjection, returnMetrics } from './single-items.ts';
import type { Decision, WriteQueue } from './write-queue.ts';

/** A `ClientRequestToken` names the same request for so long, in milliseconds. */
const TOKEN_WINDOW_MS = 10 * 60 * 1000;
/** What the documents of a transaction may have beside its keys and the heads of its steps, in bytes. */
const DOCUMENT_BYTES = TRANSACTION_BYTES_MAX - 2 * SMALL_TRANSACTION_KEY_BYTES_MAX;
const KERNELS = { sha256: (bytes: Uint8Array) => hash('sha256', bytes, 'buffer') };

const actionShape = z.object({
  Put: putShape.optional(),
  Update: updateShape.extend({ UpdateExpression: z.string() }).optional(),
  Delete: keyShape.optional(),
  ConditionCheck: keyShape.extend({ ConditionExpression: z.string() }).optional(),
});
const writeShape = z.object({
  TransactItems: z.array(actionShape).min(1).max(TRANSACTION_ITEMS_MAX),
  ClientRequestToken: z.string().min(1).max(36).optional(),
  ...returnCapacity,
  ...returnMetrics,
});
const getShape = z.object({
  TransactItems: z
    .array(z.object({ Get: z.object({ TableName: tableName, Key: attributeMap, ...projection }) }))
    .min(1)
    .max(TRANSACTION_ITEMS_MAX),
  ...returnCapacity,
});

type Items = readonly (Item | undefined)[];

/** `TransactWriteItems`: up to 100 actions on distinct items. A `TransactionCanceledException` has a reason for each action. */
export async function transactWriteItems(queue: WriteQueue, call: Call, json: unknown): Promise<object> {
  const request = readShape(writeShape, json);
  const requested = await call.map(request.TransactItems, readAction);
  if (
    await isTooLarge(
      call,
      requested.map(({ attributes }) => attributes),
    )
  )
    throw tooLarge();
  const capacity = new Capacity(request.ReturnConsumedCapacity, 'Write');
  const tables = await Promise.all(requested.map(({ tableName: name }) => call.open(name)));
  const writes = cancelIfInvalid(
    requested,
    (one, i) => new ItemWrite(call, tables[i], one, capacity.isWanted),
  );
  const targets = writes.map(({ target }) => target);
  checkDistinct(targets);
  call.rights.spend({ operations: writes.length - 1 });
  const token = request.ClientRequestToken;
  const identity: Identity =
    token === undefined
      ? call.identify()
      : {
          name: `token ${token}`,
          fingerprint: computeFingerprint(KERNELS, await call.map(requested, toFingerprint)),
          windowMs: TOKEN_WINDOW_MS,
        };
  const { old, items, isReplay } = await queue.commit(call, {
    targets,
    identity,
    decide: (before, isRecalled) => decide(call, writes, before, isRecalled),
  });
  // The API reports a repetition of a token as a read of the items.
  const consumed = isReplay ? new Capacity(request.ReturnConsumedCapacity, 'Read') : capacity;
  await call.map(writes, ({ table }, i) =>
    isReplay ? consumed.read(table, sizeOfItem(items[i]), true) : consumed.write(table, old[i], items[i]),
  );
  return {
    ConsumedCapacity: consumed.list(),
    ItemCollectionMetrics:
      request.ReturnItemCollectionMetrics === 'SIZE' ? describeCollections(writes) : undefined,
  };
}

/** A digest of an action, with its members sorted. The Go SDK writes the members of a map in a different order each time. */
function toFingerprint(write: RequestedWrite): Uint8Array {
  const text = JSON.stringify(write, (_, value: unknown) =>
    isObject(value) && Object.keys(value).length > 1
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value,
  );
  return KERNELS.sha256(Buffer.from(text));
}

function readAction(action: z.output<typeof actionShape>): RequestedWrite {
  const kinds = actionShape.keyof().options.filter((kind) => action[kind] !== undefined);
  const parameters = action[kinds[0]];
  if (parameters === undefined || kinds.length > 1)
    throw invalid('TransactItems can only contain one of Check, Put, Update or Delete');
  return readWrite(kinds[0], parameters);
}

async function decide(
  call: Call,
  writes: readonly ItemWrite[],
  old: Items,
  isReplay: boolean,
): Promise<Decision<{ old: Items; items: Items; isReplay: boolean }>> {
  const budget = new EvaluationBudget();
  const outcomes = await call.map(writes, (write, i) => write.apply(old[i], budget));
  if (outcomes.some((outcome) => outcome instanceof DynamoDbError))
    return { refusal: cancellation(outcomes) };
  const items = outcomes as Items;
  if (
    await isTooLarge(
      call,
      items.filter((_, i) => writes[i].target.isWritten),
    )
  )
    return { refusal: tooLarge() };
  const versions = await call.map(writes, (write, i) => write.encode(items[i]));
  const bytes = versions.reduce((sum, version) => sum + (version?.value?.length ?? 0), 0);
  const fitting =
    bytes <= DOCUMENT_BYTES ? versions : await call.map(writes, (write, i) => write.encode(items[i], 0));
  return { versions: fitting, result: { old, items, isReplay } };
}

/** `TransactGetItems`: reads up to 100 distinct items, with at most 4 MiB together, at one revision. */
export async function transactGetItems(call: Call, json: unknown): Promise<object> {
  const request = readShape(getShape, json);
  const gets = await call.map(request.TransactItems, ({ Get }) => ({
    key: readItem(Get.Key),
    project: readProjection(Get),
  }));
  const tables = await Promise.all(request.TransactItems.map(({ Get }) => call.open(Get.TableName)));
  const rows = cancelIfInvalid(gets, ({ key }, i) => {
    checkKey(tables[i].key, key);
    return locate(call, 'read', tables[i], key);
  });
  checkDistinct(rows);
  call.rights.spend({ operations: rows.length - 1 });
  const success = rows.map(({ table, bytes }) => ({
    kind: OpKind.get,
    keyspace: table.keyspace.id,
    key: bytes,
  }));
  const transaction = { checks: [], success, failure: [] };
  const result = await call
    .execute({ ...success[0], kind: OpKind.transaction, transaction })
    .catch((error: unknown) => {
      throw hasCode(error, 'HF_BATCH_TOO_LARGE') ? tooLarge() : error;
    });
  const { results } = result.transaction();
  call.rights.hold(results.reduce((sum, { value }) => sum + value.length, 0));
  const items = await call.map(results, (read, i) => toVersion(rows[i], read).item);
  if (await isTooLarge(call, items)) throw tooLarge();
  const capacity = new Capacity(request.ReturnConsumedCapacity, 'Read');
  await call.map(items, (item, i) => capacity.read(tables[i], sizeOfItem(item), true));
  return {
    // Unlike `GetItem`, it omits an item whose projection is empty.
    Responses: items
      .map((item, i) => item && gets[i].project(item))
      .map((Item) => (Item === undefined || Object.keys(Item).length === 0 ? {} : { Item })),
    ConsumedCapacity: capacity.list(),
  };
}

/** An action that does not fit its table cancels the transaction, with a reason at its position. */
function cancelIfInvalid<T, R>(
  actions: readonly T[],
  prepare: (action: T, position: number) => R,
): readonly R[] {
  const outcomes = actions.map((action, i) => {
    try {
      return prepare(action, i);
    } catch (error) {
      if (error instanceof DynamoDbError) return error;
      throw error;
    }
  });
  if (outcomes.some((outcome) => outcome instanceof DynamoDbError)) throw cancellation(outcomes);
  return outcomes as R[];
}

function cancellation(outcomes: readonly unknown[]): DynamoDbError {
  const reasons = outcomes.map((outcome) => {
    if (!(outcome instanceof DynamoDbError)) return { Code: 'None' };
    const Code = outcome.type === 'ValidationException' ? 'ValidationError' : 'ConditionalCheckFailed';
    return { Code, Message: outcome.message, ...outcome.members };
  });
  const codes = reasons.map(({ Code }) => Code).join(', ');
  const message = `Transaction cancelled, please refer cancellation reasons for specific reasons [${codes}]`;
  return new DynamoDbError('TransactionCanceledException', message, { CancellationReasons: reasons });
}

function checkDistinct(rows: readonly ItemRow[]): void {
  if (hasDuplicates(rows))
    throw invalid('Transaction request cannot include multiple operations on one item');
}

async function isTooLarge(call: Call, items: Items): Promise<boolean> {
  return (
    (await call.map(items, sizeOfItem)).reduce((sum, size) => sum + size, 0) > TRANSACTION_ITEM_BYTES_MAX
  );
}

function tooLarge(): DynamoDbError {
  return invalid('Transaction request cannot be larger than 4 MB');
}
