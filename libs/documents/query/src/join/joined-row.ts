import { Compiler, FieldList, MismatchError, type Pacing, RowView } from '@holdfast/expression';
import { formatPath } from '@holdfast/index';
import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { invalidCursor } from '@holdfast/wire';

/** A row of the first table of a join. */
export interface Origin {
  /** The number of rows before it. */
  readonly number: number;
  /** The order key after which the first table continues with this row; empty at its beginning. */
  readonly after: Uint8Array;
}

/** The rows of the tables of a join, up to one of them. */
export interface JoinedRow {
  readonly origin: Origin;
  /** The members of its document, as JSON without the braces. A keyspace without a match in `LEFT JOIN` has none. */
  readonly members: string;
}

/** A position among joined rows: after the first `rows` of those that stem from one row of the first table. */
export interface JoinPosition extends Origin {
  readonly rows: number;
}

const POSITION_BYTES = 16;

/** `u64 number | u64 rows | after`, big-endian, so that positions are ordered like their bytes. */
export function encodePosition({ number, rows, after }: JoinPosition): Uint8Array {
  const bytes = new Uint8Array(POSITION_BYTES + after.length);
  storeCount(bytes, POSITION_BYTES / 2, number);
  storeCount(bytes, POSITION_BYTES, rows);
  bytes.set(after, POSITION_BYTES);
  return bytes;
}

/** Writes a u64 that ends at `end` into zeroed memory. A `DataView` would move that memory out of the heap, for each row. */
function storeCount(bytes: Uint8Array, end: number, count: number): void {
  for (
    let at = end - 1, rest = count;
    rest > 0 && at >= end - POSITION_BYTES / 2;
    at--, rest = Math.floor(rest / 256)
  )
    bytes[at] = rest % 256;
}

/** @param bytes undefined = the beginning @throws HoldfastError `HF_CURSOR_INVALID` */
export function decodePosition(bytes: Uint8Array | undefined): JoinPosition {
  if (bytes === undefined) return { number: 0, rows: 0, after: EMPTY_BYTES };
  if (bytes.length < POSITION_BYTES) throw invalidCursor('it is cut off');
  const counts = new DataView(bytes.buffer, bytes.byteOffset, POSITION_BYTES);
  return {
    number: Number(counts.getBigUint64(0)),
    rows: Number(counts.getBigUint64(POSITION_BYTES / 2)),
    after: bytes.subarray(POSITION_BYTES),
  };
}

/** @param json the value of the new member */
export function extendRow({ origin, members }: JoinedRow, name: string, json: string): JoinedRow {
  return { origin, members: `${members}${members === '' ? '' : ','}${JSON.stringify(name)}:${json}` };
}

/** Steps to make a joined row and to pass it on, besides those for its characters. */
const ROW_STEPS = 300;

/** Evaluates expressions over joined rows, each within the budget of one row. */
export class JoinedView<Compiled> {
  readonly compiled: Compiled;
  readonly view: RowView;
  readonly #pacing: Pacing;

  constructor(pacing: Pacing, compile: (compiler: Compiler, fields: FieldList) => Compiled) {
    const fields = new FieldList();
    fields.isJoined = true;
    this.compiled = compile(new Compiler(fields), fields);
    this.view = new RowView(fields);
    this.#pacing = pacing;
  }

  /** @param key breaks ties in an order @throws CostError */
  evaluate<T>({ members }: JoinedRow, use: (view: RowView) => T, key: Uint8Array = EMPTY_BYTES): T {
    const bytes = utf8(`{${members}}`);

    try {
      this.view.load({
        key,
        revision: 0,
        expiresAtMs: 0,
        epoch: 0,
        contentType: 'application/json',
        bytes,
        start: 0,
        end: bytes.length,
      });
      return use(this.view);
    } catch (error) {
      throw error instanceof MismatchError ? locate(error, members) : error;
    } finally {
      this.#pacing.charge(ROW_STEPS + (bytes.length >>> 1) + this.view.budget.take());
    }
  }
}

/** Names the field as the statement does, and the key of its row if the joined row has that. */
function locate(error: MismatchError, members: string): MismatchError {
  const [table = 'the value', field] = error.path ?? [];
  const rows = JSON.parse(`{${members}}`) as Partial<Record<string, { readonly _key?: unknown } | null>>;
  const key = field === undefined ? undefined : rows[table]?._key;
  const name = field === undefined ? String(table) : `${formatPath([table])}.${field}`;
  return error.locate(typeof key === 'string' ? utf8(key) : EMPTY_BYTES, name, String(table));
}
