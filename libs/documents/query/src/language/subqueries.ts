import type { Collation } from '@holdfast/index';
import { isArray } from '../value/elements.ts';
import type { JsonText, Value } from '../value/value.ts';
import type { Expression, SelectItem, Subquery } from './ast.ts';
import { findCollation, withCollation } from './time-comparisons.ts';
import type { TokenStream } from './token-stream.ts';

/** Most subqueries of a statement, including nested ones. */
export const SUBQUERIES_MAX = 64;

/** A NULL that is no literal: comparing with it is no mistake. It also stands for the result of a subquery that has yet to run. */
export function computedNull(at: number, collation: Collation): Expression {
  return { kind: 'case', at, operands: [withCollation({ kind: 'literal', at, value: null }, collation)] };
}

/** A part of a statement as a statement of its own. Spaces before it keep the positions of errors. */
export function cutOut(text: string, { at, end }: Pick<Subquery, 'at' | 'end'>): string {
  return text.slice(0, at).replaceAll(/[^\n]/gu, ' ') + text.slice(at, end);
}

export interface SubqueryResult {
  /** An array; undefined when the subquery has yet to run. */
  readonly values: JsonText | undefined;
  /** That of its column. */
  readonly collation: Collation;
}

/**
 * The subqueries of a statement. It is parsed twice: first to find them, and after they have run, with their results as
 * constants, so that indexes can be searched for them.
 */
export class Subqueries {
  /** Without results: those that are not part of another one, in the order in which they were parsed. */
  readonly found: Subquery[] = [];
  readonly #tokens: TokenStream;
  readonly #results: readonly Value[] | undefined;
  readonly #parseSelect: () => readonly SelectItem[];
  #count = 0;
  #depth = 0;
  #usedResults = 0;

  /**
   * @param results see `Bindings.subqueries`
   * @param parseSelect parses what follows `SELECT` in a scope of its own, and returns its columns
   */
  constructor(
    tokens: TokenStream,
    results: readonly Value[] | undefined,
    parseSelect: () => readonly SelectItem[],
  ) {
    this.#tokens = tokens;
    this.#results = results;
    this.#parseSelect = parseSelect;
  }

  /** Consumes `(SELECT …)`. */
  take(use: Subquery['use']): SubqueryResult {
    const tokens = this.#tokens;
    tokens.expectSymbol('(');
    const { at } = tokens.peek();
    tokens.expectWord('SELECT');
    if (++this.#count > SUBQUERIES_MAX)
      tokens.fail(at, `a statement has at most ${SUBQUERIES_MAX} subqueries`);
    this.#depth++;
    const columns = tokens.nested(this.#parseSelect);
    this.#depth--;
    if (use !== 'exists' && columns.length !== 1)
      tokens.fail(at, `a subquery has one column, and this one has ${columns.length}`);
    const end = tokens.peek().at;
    tokens.expectSymbol(')');
    return {
      // A nested one runs as a part of the subquery around it.
      values: this.#depth > 0 ? undefined : this.#takeValues({ use, at, end }),
      collation: use === 'exists' ? 'default' : findCollation(columns[0].expression),
    };
  }

  #takeValues(subquery: Subquery): JsonText | undefined {
    if (this.#results === undefined) {
      this.found.push(subquery);
      return undefined;
    }
    const result = this.#results.at(this.#usedResults++);
    return isArray(result)
      ? result
      : this.#tokens.fail(subquery.at, 'the request lacks the result of this subquery');
  }
}
