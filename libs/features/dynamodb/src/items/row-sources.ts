/**
 * The rows that `Query` and `Scan` read, in batches. Those of a table are an interval of its keyspace. Those of a secondary index come
 * from a statement, so they are never stale, and the index of the keyspace only makes it fast.
 */
import { formatPath, quoteName } from '@holdfast/index';
import {
  copyBytes,
  decodeUtf8,
  EMPTY_BYTES,
  type KeyInterval,
  keySuccessor,
  maxKey,
  minKey,
  compareBytes,
  prefixEnd,
  utf8,
} from '@holdfast/io';
import { HEX_MEMBER, type KeyAttribute } from '@holdfast/schema';
import { type ScanSegment, OpKind } from '@holdfast/wire';
import type { KeyCondition, KeyTest } from '../expressions/key-condition.ts';
import { PAGE_BYTES_MAX } from '../limits.ts';
import type { Call } from '../requests/call.ts';
import type { IndexDefinition, Table } from '../tables/table.ts';
import { type Item, toBytes, type Value } from '../values/attribute-value.ts';
import { encodeItem, formatValue } from '../values/document.ts';
import { encodeKey, encodePartition, encodeSortKey, hasKey } from '../values/item-key.ts';
import {
  formatSegmentTest,
  markPageEnd,
  SEGMENT_BATCHES,
  SEGMENT_FIRST_ROWS,
  shareReads,
} from './segments.ts';

/** The maximum number of rows in one batch. */
const BATCH_ROWS = 1000;
/** The most reads for each row of a statement that follows an index. */
const INDEX_READS_MAX = 4;

/** A stored row, which need not be a valid item. */
export interface Row {
  /** Undefined if it is not UTF-8. */
  readonly key: string | undefined;
  /** Text is valid JSON. */
  readonly value: Uint8Array | string;
  /** Absent for JSON. */
  readonly contentType?: Uint8Array;
  readonly endsPage?: true;
}

/** The rows that one page reads, before its filter. */
export interface Selection {
  readonly table: Table;
  readonly index: IndexDefinition | undefined;
  /** Undefined for a scan. */
  readonly condition: KeyCondition | undefined;
  /** The key attributes of the table and the index, after which the rows begin. */
  readonly after: Item | undefined;
  readonly isReverse: boolean;
  /** How many rows are probably needed. */
  readonly rows: number;
  /** The segment of a parallel scan. A few rows of other segments are returned too, as places at which a page can end. */
  readonly segment?: ScanSegment | undefined;
}

/**
 * Reads batches of rows until the caller stops.
 *
 * @throws HoldfastError without the right to read the partition, or for a scan or a global index, the whole table
 */
export function readRows(call: Call, selection: Selection): AsyncGenerator<readonly Row[]> {
  const { table, index, condition } = selection;
  const partition =
    condition === undefined || index?.isGlobal === true ? undefined : toPartition(table, condition.partition);
  call.rights.permit('read', table.keyspace, partition);
  const batches =
    index === undefined ? readTable(call, selection, partition) : readIndex(call, selection, index);
  return selection.segment === undefined ? batches : markPageEnd(batches);
}

function toPartition({ key }: Table, value: Value): KeyInterval {
  const text = encodePartition(value);
  return key.length === 1
    ? { start: utf8(text), end: utf8(`${text}\0`) }
    : { start: utf8(`${text}/`), end: utf8(`${text}0`) };
}

async function* readTable(
  call: Call,
  selection: Selection,
  partition: KeyInterval | undefined,
): AsyncGenerator<readonly Row[]> {
  const { table, condition, after, isReverse } = selection;
  let { start, end } = partition ?? { start: EMPTY_BYTES, end: EMPTY_BYTES };
  if (condition?.sort !== undefined)
    ({ start, end } = toInterval(condition.partition, condition.sort, { start, end }));
  if (after !== undefined) {
    const key = utf8(encodeKey(table.key, after));
    if (isReverse) end = minKey(end, key);
    else start = maxKey(start, keySuccessor(key));
  }
  for (
    let batch = 0, limit = Math.min(selection.rows, BATCH_ROWS);
    end.length === 0 || compareBytes(start, end) < 0;
    limit = Math.min(2 * limit, BATCH_ROWS)
  ) {
    const page = await call.execute({
      kind: OpKind.scan,
      keyspace: table.keyspace.id,
      key: start,
      endKey: end,
      reverse: isReverse,
      limit,
      limitBytes: PAGE_BYTES_MAX,
      // A page that has not ended by now needs the key of any row.
      ...(selection.segment && (batch++ < SEGMENT_BATCHES ? { segment: selection.segment } : { limit: 1 })),
    });
    const rows: Row[] = [];
    for (const row = page.rows(); row.next();)
      rows.push({ key: row.keyText(), value: row.value, contentType: row.contentType });
    call.rights.spend({ rows: page.reads ?? rows.length });
    yield rows;
    if (page.resumeKey === undefined) return;
    if (isReverse) end = copyBytes(page.resumeKey);
    else start = copyBytes(page.resumeKey);
  }
}

function toInterval(partition: Value, { name, values }: KeyTest, { start, end }: KeyInterval): KeyInterval {
  const [low, high = low] = values.map((value) =>
    utf8(`${encodePartition(partition)}/${encodeSortKey(value)}`),
  );
  if (name === '<' || name === '<=') return { start, end: name === '<' ? low : keySuccessor(low) };
  if (name === '>' || name === '>=') return { start: name === '>' ? keySuccessor(low) : low, end };
  return { start: low, end: name === 'begins_with' ? (prefixEnd(low) ?? end) : keySuccessor(high) };
}

/** The path to the value of a key attribute, as statements and indexes write it.  */
export function toField({ name, type }: KeyAttribute): string {
  const path = ['_value', quoteName(name), ...(type === 'B' ? [formatPath([HEX_MEMBER])] : [])];
  return path.join('.');
}

/** The statement for the rows of an index in their order, without a limit. */
function formatSelect(
  selection: Selection,
  index: IndexDefinition,
): { readonly text: string; readonly parameters: readonly string[] } {
  const { table, condition, after, isReverse } = selection;
  const parameters: string[] = [];
  const bind = (value: Value): string =>
    `$${parameters.push(formatValue(value.B === undefined ? value : { S: toBytes(value).toString('hex') }))}`;
  const from = quoteName(table.keyspace.name);
  const fields = index.key.map(toField);
  const equal = condition === undefined ? [] : [condition.partition, ...condition.following];
  const tests = index.key.flatMap(({ type }, position) => {
    const field = fields[position];
    if (position < equal.length) return `${field} = ${bind(equal[position])}`;
    if (position === equal.length && condition?.sort !== undefined)
      return formatTest(field, condition.sort, bind);
    // Values of other types do not compare, so this selects those of the type of the key.
    return type === 'N' ? `${field} > -1e126` : `${field} > ''`;
  });
  if (condition !== undefined && !index.isGlobal) {
    const text = encodePartition(condition.partition);
    tests.push(`${from}._key >= ${bind({ S: `${text}/` })} AND ${from}._key < ${bind({ S: `${text}0` })}`);
  }
  const skipped = equal.length;
  const order = [...fields.slice(skipped), `${from}._key`];
  if (after !== undefined) {
    const values = [
      ...index.key.slice(skipped).map(({ name }) => after[name]),
      { S: encodeKey(table.key, after) },
    ];
    tests.push(`(${order.join(', ')}) ${isReverse ? '<' : '>'} (${values.map(bind).join(', ')})`);
  }
  if (selection.segment !== undefined) tests.push(formatSegmentTest(`${from}._key`, selection.segment));
  const sorting = order.map((field) => (isReverse ? `${field} DESC` : field)).join(', ');
  const text = `SELECT ${from}._key, ${from}._value FROM ${from} WHERE ${tests.join(' AND ')} ORDER BY ${sorting}`;
  return { text, parameters };
}

/** All statements read at one revision, and each continues behind the last item of the one before. */
async function* readIndex(
  call: Call,
  selection: Selection,
  index: IndexDefinition,
): AsyncGenerator<readonly Row[]> {
  const { table, segment } = selection;
  const permit = () => ({ keyspace: table.keyspace.id, keys: undefined });
  let [{ after }, offset] = [selection, 0];
  let revision: number | undefined;
  // Without a LIMIT, the planner would choose the cheapest way to all rows instead of that to the first ones.
  for (let limit = Math.min(selection.rows, segment === undefined ? BATCH_ROWS : SEGMENT_FIRST_ROWS); ;) {
    const { text, parameters } = formatSelect({ ...selection, after }, index);
    let [count, reads] = [0, 0];
    const onReads = (more: number): void => {
      reads += more;
      call.rights.spend({ rows: shareReads(more, segment) });
    };
    const limited = `${text} LIMIT ${limit} OFFSET ${offset}`;
    const statement = { text: limited, parameters, revision, permit, onReads, tenant: call.rights.tenant.id };
    let cursor: string | undefined;
    let last: Row | undefined;
    do {
      const page = await call.retrying(() =>
        call.cluster.statements.page({ ...statement, cursor, ...call.remaining }),
      );
      const rows = page.rows.map(splitRow);
      yield rows;
      ({ cursor, revision } = page);
      count += rows.length;
      last = rows.at(-1) ?? last;
    } while (cursor !== undefined);
    if (count < limit) return;
    const item = last && toExactItem(table, index, last);
    [after, offset] = item === undefined ? [after, offset + count] : [item, 0];
    // A large limit makes the planner sort the table, which pays only if it has read much more than these rows anyway.
    limit = reads > INDEX_READS_MAX * count ? 4 * limit : Math.min(4 * limit, BATCH_ROWS);
  }
}

/** Undefined unless the item has the row's place in the index. Another protocol can have written a key that the item only approximates. */
function toExactItem(table: Table, index: IndexDefinition, { key, value }: Row): Item | undefined {
  const item = table.toItem(key, value);
  return item && hasKey(index.key, item) && decodeUtf8(encodeItem(item)) === value ? item : undefined;
}

function formatTest(field: string, { name, values }: KeyTest, bind: (value: Value) => string): string {
  if (name === 'BETWEEN') return `${field} >= ${bind(values[0])} AND ${field} <= ${bind(values[1])}`;
  if (name !== 'begins_with') return `${field} ${name} ${bind(values[0])}`;
  const end = findTextAfter(encodeSortKey(values[0]));
  return `${field} >= ${bind(values[0])}${end === undefined ? '' : ` AND ${field} < ${bind({ S: end })}`}`;
}

/** The least text after all that begin with `prefix`. */
function findTextAfter(prefix: string): string | undefined {
  const points = Array.from(prefix, (char) => char.codePointAt(0) as number);
  while (points.at(-1) === 0x10ffff) points.pop();
  const last = points.pop();
  return last === undefined
    ? undefined
    : String.fromCodePoint(...points, last === 0xd7ff ? 0xe000 : last + 1);
}

const ROW_HEAD = /^\{"_key":"([^"\\]*(?:\\.[^"\\]*)*)","_value":/;

/** The document keeps its text, and so all digits of its numbers. */
function splitRow(row: string): Row {
  const head = ROW_HEAD.exec(row);
  if (head === null) return { key: undefined, value: EMPTY_BYTES };
  const key = head[1].includes('\\') ? (JSON.parse(`"${head[1]}"`) as string) : head[1];
  return { key, value: row.slice(head[0].length, -1) };
}
