import { FieldReader, type JsonPath } from '@holdfast/index';
import { concatBytes, decodeUtf8, EMPTY_BYTES, keyText, utf8 } from '@holdfast/io';
import { isJsonType } from '@holdfast/wire';
import { type ColumnName, KEY_BYTES, LEASE_ID } from '../program/expression.ts';
import { TYPED_VERSION } from '../program/meaning.ts';
import type { Value } from '../value/value.ts';
import { WorkBudget } from '../value/work-budget.ts';
import { describeArrayPath } from './mismatch-error.ts';

/** A row as the storage engine returns it. */
export interface Row {
  readonly key: Uint8Array;
  readonly revision: number;
  readonly contentType: string;
  /** Milliseconds since 1970; 0 = never. */
  readonly expiresAtMs: number;
  /** The id of its lease, if it has one. */
  readonly lease?: number | undefined;
  /** The value is `bytes[start .. end)`. */
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
  /** While this number stays the same, the bytes around the value are unchanged too. */
  readonly epoch: number;
  /** The value is known to be valid JSON without a repeated member. */
  readonly isPlainJson?: boolean;
}

/** The fields that a statement uses, each with a number. */
export class FieldList {
  readonly paths: JsonPath[] = [];
  /** The number of operators and operands that were compiled with these fields. */
  expressions = 0;
  /** The rows are those of a join, with one member for each keyspace. */
  isJoined = false;
  readonly #numbers = new Map<string, number>();
  /** The version of the commands whose meaning the expressions have. */
  readonly version: number;

  constructor(version = TYPED_VERSION) {
    this.version = version;
  }

  readNumber(path: JsonPath): number {
    const name = JSON.stringify(path);
    const number = this.#numbers.get(name) ?? this.paths.push(path) - 1;
    this.#numbers.set(name, number);
    return number;
  }
}

/** Steps to evaluate one operator or operand, beyond those for the size of its values. */
const EXPRESSION_STEPS = 3;
/** Steps to format a time. */
const DATE_STEPS = 100;
/** Steps to prepare the search for one step of a path. */
const SEARCH_STEPS = 200;

const NO_ROW: Row = {
  key: EMPTY_BYTES,
  revision: 0,
  contentType: '',
  expiresAtMs: 0,
  bytes: EMPTY_BYTES,
  start: 0,
  end: 0,
  epoch: 0,
};

/** The input of expressions: the current row with the positions of its fields, or the values of a group. */
export class RowView {
  readonly #fields: FieldReader;
  readonly #paths: readonly JsonPath[];
  readonly #count: number;
  readonly #expressionSteps: number;
  row: Row = NO_ROW;
  /** The buffer with the fields. */
  json: Uint8Array = EMPTY_BYTES;
  slots: readonly Value[] = [];
  /** The values of the placeholders, by their positions. Each call has an array of its own, which never changes. */
  parameters: readonly Value[] = [];
  /** The result of the instruction `now`. */
  nowMs = 0;
  /** A predicate has met a value of the wrong type. Its condition resets it, and decides whether that matters. */
  hasMismatch = false;
  /** The current elements of `UNNEST` and of quantifiers, by the numbers of their variables. */
  readonly variables: Value[] = [];
  /** Expressions charge it. Whoever moves the view to the next row takes the steps of the last one. */
  readonly budget = new WorkBudget('one row');

  constructor(fields: FieldList) {
    this.#fields = new FieldReader(fields.paths);
    this.#paths = fields.paths;
    this.#count = fields.paths.length;
    this.#expressionSteps = EXPRESSION_STEPS * fields.expressions;
  }

  /** Values that are not JSON have no fields. */
  load(row: Row): void {
    this.row = row;
    this.budget.charge(this.#expressionSteps);
    if (this.#count === 0) return;
    const { bytes, start, end } = row;
    this.json = bytes;
    const length = isJsonType(row.contentType) ? end - start : 0;
    // Each member of the document can be compared with each field of the statement.
    this.budget.charge((length >>> 3) * (4 + this.#count));
    if (row.isPlainJson === true) this.#fields.readPlain(bytes, start, start + length);
    else this.#fields.read(bytes, start, start + length);
  }

  /** Takes the fields from an index instead of the row. @param texts JSON of each field; undefined = missing */
  loadFields(key: Uint8Array, texts: readonly (string | undefined)[]): void {
    this.budget.charge(this.#expressionSteps);
    this.#fields.memberOfArray = undefined;
    const parts = texts.map((text) => utf8(text ?? ''));
    let at = 0;
    for (const [field, part] of parts.entries()) {
      this.#fields.place(field, texts[field] === undefined ? -1 : at, at + part.length);
      at += part.length;
    }
    this.json = concatBytes(parts);
    this.row = { ...NO_ROW, key };
  }

  /** Lets go of the last row, whose bytes can be part of a large buffer. */
  clear(): void {
    this.row = NO_ROW;
    this.json = EMPTY_BYTES;
    this.variables.length = 0;
    this.#fields.clear();
  }

  /** Takes the values of a group. */
  loadSlots(slots: readonly Value[]): void {
    this.slots = slots;
    this.budget.charge(this.#expressionSteps);
  }

  /** Explains a probable mistake that the current row shows: a path that names a member of an array, and so finds nothing. */
  findWarning(): string | undefined {
    const found = this.#fields.memberOfArray;
    return found && describeArrayPath(this.#paths[found.field], found.steps);
  }

  /** Whether any path names a member of an array in the current row. */
  get meetsArray(): boolean {
    return this.#fields.memberOfArray !== undefined;
  }

  /** If a path names a member of an array in the current row: the number of its steps that lead to that array. @throws CostError */
  findArray(path: JsonPath): number | undefined {
    if (!this.meetsArray) return undefined;
    const { bytes, start, end } = this.row;
    this.budget.charge(SEARCH_STEPS * path.length + end - start);
    const reader = new FieldReader([path]);
    reader.read(bytes, start, end);
    return reader.memberOfArray?.steps;
  }

  /** Position of the field in {@link json}; -1 when it is missing. */
  start(field: number): number {
    return this.#fields.start(field);
  }

  end(field: number): number {
    return this.#fields.end(field);
  }

  column(name: ColumnName | typeof KEY_BYTES | typeof LEASE_ID): Value {
    const { key, revision, contentType, expiresAtMs } = this.row;
    this.budget.charge(name === '_expires_at' ? DATE_STEPS : key.length);
    switch (name) {
      case '_key':
        // Keys are bytes. A key that is not valid UTF-8 is NULL.
        return decodeUtf8(key) ?? null;
      case KEY_BYTES:
        return keyText(key);
      case LEASE_ID:
        return this.row.lease ?? null;
      case '_revision':
        return revision;
      case '_content_type':
        return contentType;
      case '_expires_at':
        return expiresAtMs === 0 ? null : new Date(expiresAtMs).toISOString();
    }
  }
}
