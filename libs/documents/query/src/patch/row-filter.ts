import { EMPTY_BYTES, type KeyInterval } from '@holdfast/io';
import { isAmong } from '../change/row-writes.ts';
import { Compiler } from '../evaluate/compiler.ts';
import { FieldList, type Row, RowView } from '../evaluate/row-view.ts';
import { QueryError } from '../language/query-error.ts';
import { TEXT_STEPS, TokenStream } from '../language/token-stream.ts';
import {
  decodeQueryRequest,
  encodeQueryRequest,
  parseBindings,
  QueryRequestError,
  type SentStatement,
} from '../message/query-request.ts';
import { type PlannedStatement, planStatement } from '../plan/plan-statement.ts';
import { CostError } from '../value/cost-error.ts';
import { STEPS_MAX } from '../value/work-budget.ts';
import { refuseRuntimeDependence } from './field-condition.ts';

/** A statement with its parameters as the filter of a check, in bytes. Every check of the statement has a copy. */
const FILTER_BYTES_MAX = 8 * 1024;
/** Steps to decode one byte of a statement or of its parameters. */
const BYTE_STEPS = 4;

/** A statement that every replica has planned alike. */
export interface LoggedStatement {
  readonly planned: PlannedStatement;
  readonly keys: readonly KeyInterval[] | undefined;
  /** The work of planning it. */
  readonly steps: number;
}

/** A statement for an entry of the log. Undefined if it is longer than `bytesMax`, or if replicas could disagree about it. */
export function encodeLoggedStatement(statement: SentStatement, bytesMax: number): Uint8Array | undefined {
  const { text, parameters, nowMs, keys, subqueries, join } = statement;
  const encoded = encodeQueryRequest({ kind: 'plan', text, parameters, nowMs, keys, subqueries, join });
  if (encoded.length > bytesMax) return undefined;
  return unlessInvalid(() => {
    refuseRuntimeDependence(new TokenStream(text));
    return encoded;
  });
}

/** Undefined for any bytes that {@link encodeLoggedStatement} has not returned for a valid statement. */
export function planLoggedStatement(encoded: Uint8Array): LoggedStatement | undefined {
  return unlessInvalid(() => {
    const request = decodeQueryRequest(encoded);
    if (request.kind !== 'plan') return undefined;
    const { text, keys } = request;
    refuseRuntimeDependence(new TokenStream(text));
    const planned = planStatement(text, parseBindings(request));
    const steps = BYTE_STEPS * encoded.length + TEXT_STEPS * text.length + planned.plan.steps;
    return { planned, keys, steps };
  });
}

function unlessInvalid<T>(compute: () => T): T | undefined {
  try {
    return compute();
  } catch (error) {
    if (error instanceof QueryError || error instanceof QueryRequestError || error instanceof CostError)
      return undefined;
    throw error;
  }
}

/** The `filter` of `SeenMatches`. Without one, every row that was read counts, which is safe but causes more conflicts. */
export function encodeRowFilter(statement: SentStatement): Uint8Array {
  return encodeLoggedStatement(statement, FILTER_BYTES_MAX) ?? EMPTY_BYTES;
}

/** Tells which rows can have an effect on the result of a statement. It accepts all rows that it cannot decide about. */
export class RowFilter {
  /** Of the work so far. */
  steps = 0;
  readonly #keys: readonly KeyInterval[] | undefined;
  readonly #where: readonly [test: ReturnType<Compiler['test']>, view: RowView] | undefined;

  /** @param encoded from {@link encodeRowFilter} */
  constructor(encoded: Uint8Array) {
    const isUsable = encoded.length > 0 && encoded.length <= FILTER_BYTES_MAX;
    const statement = isUsable ? planLoggedStatement(encoded) : undefined;
    const where = statement?.planned.plan.where;
    const fields = new FieldList();
    const test = where && unlessInvalid(() => new Compiler(fields).test(where));
    this.steps = statement?.steps ?? 0;
    this.#keys = statement?.keys;
    this.#where = test && [test, new RowView(fields)];
  }

  accepts(row: Row): boolean {
    if (!isAmong(row.key, this.#keys)) return false;
    if (this.#where === undefined) return true;
    const [test, view] = this.#where;
    try {
      view.load(row);
      return test(view) === true;
    } catch (error) {
      if (!(error instanceof CostError)) throw error;
      return true;
    } finally {
      this.steps += Math.min(view.budget.take(), STEPS_MAX);
    }
  }
}
