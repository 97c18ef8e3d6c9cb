/**
 * The value of `putRows`: stored rows of one keyspace, one for each key, without expiry. The operation stands for a transaction with a step
 * for each row, in the order of the keys, that asks for no results (ADR 0177). Its condition adds a check of each key:
 *
 * - `absent`: the key has no value.
 * - `revisionEquals`: the key has the revision of its row. Only such rows have revisions, and only they can be deletions.
 *
 * The transaction of a statement ends with a `result` step on the key of the operation. Its value is `u32 bytes | result | rows`.
 */
import { compareBytes, concatBytes, EMPTY_BYTES, loadU32, storeU32 } from '@holdfast/io';
import { Condition, OpKind, StepKind } from './data-ops.ts';
import { ProtocolError } from './holdfast-error.ts';
import {
  ROW_BLOCK_ROWS_MAX,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_KEY_BYTES_MAX,
  VALUE_BYTES_MAX,
} from './limits.ts';
import { StoredRowsBuilder, StoredRowsReader } from './stored-rows.ts';

/** The first version of commands with blocks. */
export const ROW_BLOCK_VERSION = 7;

/** The bytes of a stored value before its content type. */
const VALUE_HEAD_BYTES = 2;

const RESULT_HEAD_BYTES = 4;

/** Its bytes are views of its block. */
export type BlockRow = Readonly<Record<'key' | 'contentType' | 'value', Uint8Array>>;

/** What a `putRows` consists of. */
export interface RowBlock {
  readonly rows: Uint8Array;
  /** The greatest key of the transaction: that of the result, or else of the last row. */
  readonly key: Uint8Array;
  readonly condition: Condition;
  readonly result?: Uint8Array | undefined;
}

/** The value of the `putRows` of a statement. */
export function joinResult(result: Uint8Array, rows: Uint8Array): Uint8Array {
  const head = new Uint8Array(RESULT_HEAD_BYTES);
  storeU32(head, 0, result.length);
  return concatBytes([head, result, rows]);
}

/** The inverse of {@link joinResult}, as views. A value that is cut off has no rows. */
export function splitResult(value: Uint8Array, isStatement: boolean): Pick<RowBlock, 'rows' | 'result'> {
  if (!isStatement || value.length < RESULT_HEAD_BYTES) return { rows: value };
  const end = RESULT_HEAD_BYTES + loadU32(value, 0);
  return { rows: value.subarray(end), result: value.subarray(RESULT_HEAD_BYTES, end) };
}

/** Iterates over a block that was built or verified in this process. `value` is the stored value. */
export class RowBlockReader extends StoredRowsReader {
  readonly #block: Uint8Array;

  constructor(block: Uint8Array) {
    super(block, true);
    this.#block = block;
  }

  /** Where the user's bytes begin in the block. They end at `valueEnd`. A deletion has none. */
  get contentStart(): number {
    if (!this.isValue) return this.valueEnd;
    return this.valueStart + VALUE_HEAD_BYTES + this.#block[this.valueStart + 1];
  }

  get row(): BlockRow {
    const { contentStart } = this;
    const contentType = this.#block.subarray(this.valueStart + VALUE_HEAD_BYTES, contentStart);
    return { key: this.key, contentType, value: this.#block.subarray(contentStart, this.valueEnd) };
  }
}

export function listRows(block: Uint8Array): readonly BlockRow[] {
  const all: BlockRow[] = [];
  for (const rows = new RowBlockReader(block); rows.next();) all.push(rows.row);
  return all;
}

export function countRows(block: Uint8Array): number {
  const rows = new RowBlockReader(block);
  while (rows.next());
  return rows.index + 1;
}

interface BlockCheck<Keyspace> {
  readonly keyspace: Keyspace;
  readonly key: Uint8Array;
  readonly condition: Condition;
  readonly revision: number;
  readonly value: Uint8Array;
}

interface BlockStep<Keyspace, Ttl> extends BlockRow {
  readonly kind: typeof OpKind.put | typeof OpKind.delete | typeof StepKind.result;
  readonly keyspace: Keyspace;
  readonly ttlMs: Ttl;
  readonly ttlByDefault?: boolean;
  readonly omitsResult: boolean;
}

/** The transaction that a block stands for. Clients and nodes name keyspaces and times to live in their own ways. */
export function expandBlock<Keyspace, Ttl>(
  block: RowBlock,
  keyspace: Keyspace,
  ttlMs: Ttl,
  ttlByDefault = false,
): {
  readonly checks: readonly BlockCheck<Keyspace>[];
  readonly success: readonly BlockStep<Keyspace, Ttl>[];
  readonly failure: readonly never[];
} {
  const { condition, result } = block;
  const checks: BlockCheck<Keyspace>[] = [];
  const success: BlockStep<Keyspace, Ttl>[] = [];
  const addStep = (kind: BlockStep<Keyspace, Ttl>['kind'], { key, contentType, value }: BlockRow): void => {
    const omitsResult = kind === OpKind.put;
    success.push({
      kind,
      keyspace,
      key,
      contentType,
      value,
      ttlMs,
      omitsResult,
      ...(ttlByDefault && { ttlByDefault }),
    });
  };
  for (const rows = new RowBlockReader(block.rows); rows.next();) {
    const { row, revision } = rows;
    if (condition !== Condition.none)
      checks.push({ keyspace, key: row.key, condition, revision, value: EMPTY_BYTES });
    addStep(rows.isValue ? OpKind.put : OpKind.delete, row);
  }
  if (result !== undefined)
    addStep(StepKind.result, { key: block.key, contentType: EMPTY_BYTES, value: result });
  return { checks, success, failure: [] };
}

/** Within these limits, the transaction of a block is within its own, also with its checks. */
function isWithinLimits(rows: number, keyBytes: number, bytes: number): boolean {
  return (
    rows <= ROW_BLOCK_ROWS_MAX &&
    2 * keyBytes <= TRANSACTION_KEY_BYTES_MAX &&
    2 * bytes <= TRANSACTION_BYTES_MAX
  );
}

/** @throws ProtocolError unless it is a block within the limits */
export function verifyRowBlock({ rows: block, key, condition, result }: RowBlock): void {
  const rows = new StoredRowsReader(block);
  const isCompared = condition === Condition.revisionEquals;
  let keyBytes = 0;
  while (rows.next()) {
    const { valueStart, valueEnd, isValue } = rows;
    if (
      rows.isSameKey ||
      rows.revision > 0 !== isCompared ||
      (isValue ? block[valueStart] !== 0 : !isCompared)
    )
      throw new ProtocolError('malformed', 'row of a block');
    if (isValue && valueEnd - valueStart - VALUE_HEAD_BYTES - block[valueStart + 1] > VALUE_BYTES_MAX)
      throw new ProtocolError('limit', 'value of a block');
    keyBytes += rows.keyBytes;
  }
  const order = compareBytes(rows.key, key);
  if (rows.index < 0 || (result === undefined ? order !== 0 : order > 0))
    throw new ProtocolError('malformed', 'end of a block');
  if (!isWithinLimits(rows.index + 1, keyBytes, block.length))
    throw new ProtocolError('limit', 'size of a block');
}

/** Collects rows in any order. Their keys, content types and values must be within the limits of a put. */
export class RowBlockBuilder {
  readonly #rows: StoredRowsBuilder;
  #keyBytes = 0;

  /** @param capacity expected bytes */
  constructor(capacity: number) {
    this.#rows = new StoredRowsBuilder(capacity);
  }

  get count(): number {
    return this.#rows.count;
  }

  /** False: a node would refuse the block, so its rows have to be sent as steps. */
  get isWithinLimits(): boolean {
    return isWithinLimits(this.count, this.#keyBytes, this.#rows.byteLength);
  }

  /** @param value undefined: a deletion @param revision for the condition `revisionEquals` */
  add(key: Uint8Array, contentType: Uint8Array, value: Uint8Array | undefined, revision = 0): void {
    if (value === undefined) this.#rows.add(key, undefined, revision);
    else this.#rows.addValue(key, contentType, value, revision);
    this.#keyBytes += key.length;
  }

  /** Sorts at least one row. With a `repeatedKey`, the result is not a valid block. */
  finish(): { readonly block: Uint8Array; readonly lastKey: Uint8Array; readonly repeatedKey?: Uint8Array } {
    const { bytes, count } = this.#rows;
    // Row i is at [ends[i], ends[i + 1]).
    const ends = new Uint32Array(count + 1);
    const [keyStarts, keyEnds] = [new Uint32Array(count), new Uint32Array(count)];
    for (const rows = new RowBlockReader(bytes); rows.next();) {
      keyStarts[rows.index] = rows.keyStart;
      keyEnds[rows.index] = rows.valueStart;
      ends[rows.index + 1] = rows.valueEnd;
    }
    const compare = (a: number, b: number): number => {
      let [x, y] = [keyStarts[a], keyStarts[b]];
      for (; x < keyEnds[a] && y < keyEnds[b]; x++, y++)
        if (bytes[x] !== bytes[y]) return bytes[x] - bytes[y];
      return keyEnds[a] - x - (keyEnds[b] - y);
    };
    const getKey = (i: number): Uint8Array => bytes.subarray(keyStarts[i], keyEnds[i]);
    const order = Array.from({ length: count }, (_, i) => i);
    const isAscending = (row: number, i: number): boolean => i === 0 || compare(order[i - 1], row) < 0;
    if (order.every(isAscending)) return { block: bytes, lastKey: getKey(count - 1) };
    order.sort(compare);
    const block = new Uint8Array(bytes.length);
    let at = 0;
    for (const i of order) {
      block.set(bytes.subarray(ends[i], ends[i + 1]), at);
      at += ends[i + 1] - ends[i];
    }
    const repeated = order.find((row, i) => !isAscending(row, i));
    const lastKey = getKey(order[count - 1]);
    return repeated === undefined ? { block, lastKey } : { block, lastKey, repeatedKey: getKey(repeated) };
  }
}
