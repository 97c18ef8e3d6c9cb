/** `Query` and `Scan`. A page ends with the key of an item, so it can be continued at any time and at any gateway. */
import { utf8 } from '@holdfast/io';
import { isInSegment } from '@holdfast/wire';
import { z } from 'zod';
import { invalid, invalidParameter } from '../errors.ts';
import { Binder } from '../expressions/binder.ts';
import { holds } from '../expressions/condition.ts';
import { type Condition, EvaluationBudget, listAttributes, type Path } from '../expressions/expression.ts';
import { toKeyCondition } from '../expressions/key-condition.ts';
import { readAttributesToGet, readComparisons } from '../expressions/legacy.ts';
import { compileProjection } from '../expressions/projection.ts';
import { EVALUATION_STEPS_MAX, PAGE_BYTES_MAX } from '../limits.ts';
import type { Call } from '../requests/call.ts';
import {
  attributeMap,
  checkParameterStyle,
  conditionalOperator,
  placeholders,
  projection,
  readShape,
  resourceName,
  returnCapacity,
  tableName,
  violations,
} from '../requests/shapes.ts';
import type { IndexDefinition, Table } from '../tables/table.ts';
import { isObject, type Item, readItem, sizeOfItem } from '../values/attribute-value.ts';
import { hasKey, pickKey } from '../values/item-key.ts';
import { Capacity, projectToIndex } from './capacity.ts';
import { readRows, type Row, type Selection } from './row-sources.ts';

/** A page also ends after rows with so many bytes, which includes attributes that an index lacks. */
const ROW_BYTES = 8 * PAGE_BYTES_MAX;
const SEGMENTS = 1_000_000;

const common = z.object({
  TableName: tableName,
  IndexName: resourceName.optional(),
  ...returnCapacity,
  Select: z.enum(['SPECIFIC_ATTRIBUTES', 'COUNT', 'ALL_ATTRIBUTES', 'ALL_PROJECTED_ATTRIBUTES']).optional(),
  Limit: z.int().min(1).optional(),
  ConsistentRead: z.boolean().optional(),
  ExclusiveStartKey: attributeMap.optional(),
  FilterExpression: z.string().optional(),
  ...conditionalOperator,
  ...projection,
  ...placeholders,
});
const queryShape = common.extend({
  KeyConditionExpression: z.string().optional(),
  KeyConditions: attributeMap.optional(),
  QueryFilter: attributeMap.optional(),
  ScanIndexForward: z.boolean().default(true),
});
const scanShape = common.extend({
  ScanFilter: attributeMap.optional(),
  Segment: z
    .int()
    .min(0)
    .max(SEGMENTS - 1)
    .optional(),
  TotalSegments: z.int().min(1).max(SEGMENTS).optional(),
});

type Parameters = z.output<typeof common>;

interface Reading {
  readonly request: Parameters;
  readonly filter: Condition | undefined;
  readonly paths: readonly Path[] | undefined;
}

/**
 * `Query`: one page of a partition of a table or an index, in the order of the sort key. `Limit` counts items before the
 * filter.
 */
export async function query(call: Call, json: unknown): Promise<object> {
  if (isObject(json) && typeof json['Limit'] === 'number' && json['Limit'] < 1)
    throw violations([
      "Value at 'Limit' failed to satisfy constraint: Member must have value greater than or equal to 1",
    ]);
  const request = readShape(queryShape, json);
  // `KeyConditions` conflicts only with its own successor. guregu/dynamo sends it beside the other expressions.
  const legacyKeys = request.KeyConditionExpression === undefined ? [] : ['KeyConditions'];
  checkParameterStyle(
    request,
    ['AttributesToGet', 'QueryFilter', 'ConditionalOperator', ...legacyKeys],
    ['ProjectionExpression', 'FilterExpression', 'KeyConditionExpression'],
  );
  const binder = new Binder(request);
  const keys =
    binder.condition('KeyConditionExpression', request.KeyConditionExpression) ??
    readComparisons('KeyConditions', request.KeyConditions);
  if (keys === undefined)
    throw invalid(
      'Either the KeyConditions or KeyConditionExpression parameter must be specified in the request.',
    );
  const reading = readCommon(request, binder, 'QueryFilter', request.QueryFilter);
  const { table, index, after } = await openSource(call, request);
  const { key } = index ?? table;
  const condition = toKeyCondition(keys, key);
  const filtered =
    reading.filter && listAttributes(reading.filter).find((name) => key.some((one) => one.name === name));
  if (filtered !== undefined)
    throw invalid(
      `Filter Expression can only contain non-primary key attributes: Primary key attribute: ${filtered}`,
    );
  if (after !== undefined && !holds(keys, after))
    throw invalid('The provided starting key is outside query boundaries based on provided conditions');
  const isReverse = !request.ScanIndexForward;
  return readPage(
    call,
    { table, index, after, condition, isReverse, rows: request.Limit ?? Infinity },
    reading,
  );
}

/** `Scan`: one page of a table or an index, or of one segment of it. A page with a `LastEvaluatedKey` can be empty. */
export async function scan(call: Call, json: unknown): Promise<object> {
  const request = readShape(scanShape, json);
  checkParameterStyle(
    request,
    ['AttributesToGet', 'ScanFilter', 'ConditionalOperator'],
    ['ProjectionExpression', 'FilterExpression'],
  );
  const { Segment: segment, TotalSegments: total } = request;
  const absent = 'parameter is required but was not present in the request when';
  if (segment !== undefined && total === undefined)
    throw invalid(`The TotalSegments ${absent} Segment parameter is present`);
  if (segment === undefined && total !== undefined)
    throw invalid(`The Segment ${absent} parameter TotalSegments is present`);
  if (segment !== undefined && total !== undefined && segment >= total) {
    const values = `Segment: ${segment} is not less than TotalSegments: ${total}`;
    throw invalid(
      `The Segment parameter is zero-based and must be less than parameter TotalSegments: ${values}`,
    );
  }
  const reading = readCommon(request, new Binder(request), 'ScanFilter', request.ScanFilter);
  const selection = {
    ...(await openSource(call, request)),
    condition: undefined,
    isReverse: false,
    rows: request.Limit ?? Infinity,
    segment: segment === undefined || total === undefined ? undefined : { index: segment, total },
  };
  return readPage(call, selection, reading);
}

function readCommon(
  request: Parameters,
  binder: Binder,
  legacyName: string,
  legacy: z.output<typeof attributeMap> | undefined,
): Reading {
  const filter =
    binder.condition('FilterExpression', request.FilterExpression) ??
    readComparisons(legacyName, legacy, request.ConditionalOperator);
  const paths =
    binder.projection(request.ProjectionExpression) ?? readAttributesToGet(request.AttributesToGet);
  binder.checkAllUsed();
  const { Select: select, IndexName: index } = request;
  if (select === 'SPECIFIC_ATTRIBUTES' && paths === undefined)
    throw invalid(
      'Must specify the AttributesToGet or ProjectionExpression when choosing to get SPECIFIC_ATTRIBUTES',
    );
  if (select !== undefined && select !== 'SPECIFIC_ATTRIBUTES' && paths !== undefined)
    throw invalid(
      `Cannot specify the AttributesToGet or ProjectionExpression when choosing to get ${select}`,
    );
  if (select === 'ALL_PROJECTED_ATTRIBUTES' && index === undefined)
    throw invalid('ALL_PROJECTED_ATTRIBUTES can be used only when Querying using an IndexName');
  return { request, filter, paths };
}

async function openSource(
  call: Call,
  request: Parameters,
): Promise<Pick<Selection, 'table' | 'index' | 'after'>> {
  const { TableName, IndexName: name, ExclusiveStartKey: start } = request;
  const findIndex = ({ definition }: Table): IndexDefinition | undefined =>
    definition.indexes.find((one) => one.name === name);
  const after = start && readItem(start);
  let table = await call.open(TableName);
  // Another gateway can have created it a moment ago.
  if (name !== undefined && findIndex(table) === undefined) table = await call.read(TableName);
  const index = findIndex(table);
  if (name !== undefined && index === undefined)
    throw invalid(`The table does not have the specified index: ${name}`);
  if (index?.isGlobal === true && request.ConsistentRead === true)
    throw invalid('Consistent reads are not supported on global secondary indexes');
  if (
    index?.isGlobal === true &&
    request.Select === 'ALL_ATTRIBUTES' &&
    index.projection.ProjectionType !== 'ALL'
  ) {
    const reason = 'because its projection type is not ALL';
    throw invalidParameter(
      `Select type ALL_ATTRIBUTES is not supported for global secondary index ${name} ${reason}`,
    );
  }
  const names = new Set([...table.key, ...(index?.key ?? [])].map((one) => one.name));
  const isValid = (key: Item): boolean =>
    Object.keys(key).length === names.size && hasKey(table.key, key) && hasKey(index?.key ?? [], key);
  if (after !== undefined && !isValid(after))
    throw invalid('The provided starting key is invalid: The provided key element does not match the schema');
  return { table, index, after };
}

async function readPage(call: Call, selection: Selection, reading: Reading): Promise<object> {
  const page = new Page(selection, reading);
  for await (const rows of readRows(call, selection)) {
    call.rights.hold(rows.reduce((sum, { value }) => sum + value.length, 0));
    let hasRoom = true;
    await call.map(rows, (row) => (hasRoom &&= page.add(row)));
    if (!hasRoom) break;
  }
  return page.toResponse();
}

class Page {
  readonly #selection: Selection;
  readonly #reading: Reading;
  readonly #project: (item: Item) => Item;
  readonly #items: Item[] = [];
  #scanned = 0;
  #count = 0;
  #itemBytes = 0;
  #rowBytes = 0;
  #steps = 0;
  #lastKey: Item | undefined;

  constructor(selection: Selection, reading: Reading) {
    this.#selection = selection;
    this.#reading = reading;
    this.#project = compileProjection(reading.paths);
  }

  /** @returns false when the page is full @throws DynamoDbError */
  add(row: Row): boolean {
    const { table, index, segment } = this.#selection;
    const { request } = this.#reading;
    const isWanted = segment === undefined || isInSegment(utf8(row.key ?? ''), segment);
    this.#rowBytes += row.value.length + 64;

    const item = table.toItem(row.key, row.value, row.contentType);
    if (item === undefined || (index !== undefined && !hasKey(index.key, item))) return true;
    if (isWanted) this.#evaluate(item);
    const isFull =
      row.endsPage === true ||
      this.#scanned === request.Limit ||
      this.#itemBytes >= PAGE_BYTES_MAX ||
      this.#rowBytes >= ROW_BYTES ||
      this.#steps >= EVALUATION_STEPS_MAX;
    if (isFull) this.#lastKey = pickKey([...table.key, ...(index?.key ?? [])], item);
    return !isFull;
  }

  #evaluate(item: Item): void {
    const { table, index } = this.#selection;
    const { request, filter, paths } = this.#reading;
    const projected = index === undefined ? item : projectToIndex(table, index, item);
    // A local index can fetch the other attributes from the table.
    const visible = index?.isGlobal === true ? projected : item;
    const returned = paths !== undefined || request.Select === 'ALL_ATTRIBUTES' ? visible : projected;
    this.#scanned++;
    this.#itemBytes += sizeOfItem(returned);
    const budget = new EvaluationBudget();
    const isMatching = filter === undefined || holds(filter, visible, budget);
    this.#steps += budget.steps;
    if (!isMatching) return;
    this.#count++;
    if (request.Select !== 'COUNT') this.#items.push(this.#project(returned));
  }

  toResponse(): object {
    const { table, index } = this.#selection;
    const { request } = this.#reading;
    const capacity = new Capacity(request.ReturnConsumedCapacity);
    return {
      Items: request.Select === 'COUNT' ? undefined : this.#items,
      Count: this.#count,
      ScannedCount: this.#scanned,
      LastEvaluatedKey: this.#lastKey,
      ConsumedCapacity: capacity.read(table, this.#itemBytes, request.ConsistentRead, index).only(),
    };
  }
}
