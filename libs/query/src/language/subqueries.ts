import { isArray } from '../value/elements.ts';
import type { JsonText, Value } from '../value/value.ts';
import type { Expression, Subquery } from './ast.ts';
import type { TokenStream } from './token-stream.ts';

/** Most subqueries of a statement, including nested ones. */
export const SUBQUERIES_MAX = 64;

/** A NULL that is no literal: comparing with it is no mistake. It also stands for the result of a subquery that has yet to run. */
export function computedNull(at: number): Expression {
  return { kind: 'case', at, operands: [] };
}

/** A part of a statement as a statement of its own. Spaces before it keep the positions of errors. */
export function cutOut(text: string, { at, end }: Pick<Subquery, 'at' | 'end'>): string {
  return text.slice(0, at).replaceAll(/[^\n]/gu, ' ') + text.slice(at, end);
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
  readonly #parseSelect: () => number;
  #count = 0;

  /**
   * @param results see `Bindings.subqueries`
   * @param parseSelect parses what follows `SELECT` in a scope of its own, and returns the number of its columns
   */
  constructor(tokens: TokenStream, results: readonly Value[] | undefined, parseSelect: () => number) {
    this.#tokens = tokens;
    this.#results = results;
    this.#parseSelect = parseSelect;
  }

  /** Consumes `(SELECT …)`. @returns the array of its values; undefined when it has yet to run */
  take(use: Subquery['use']): JsonText | undefined {
    const tokens = this.#tokens;
    tokens.expectSymbol('(');
    const { at } = tokens.peek();
    tokens.expectWord('SELECT');
    if (++this.#count > SUBQUERIES_MAX)
      tokens.fail(at, `a statement has at most ${SUBQUERIES_MAX} subqueries`);
    if (this.#results !== undefined) {
      this.#skip();
      const result = this.#results.at(this.#count - 1);
      return isArray(result) ? result : tokens.fail(at, 'the request lacks the result of this subquery');
    }
    const before = this.found.length;
    const columns = tokens.nested(this.#parseSelect);
    if (use !== 'exists' && columns !== 1)
      tokens.fail(at, `a subquery has one column, and this one has ${columns}`);
    this.found.splice(before, Number.POSITIVE_INFINITY, { use, at, end: tokens.peek().at });
    tokens.expectSymbol(')');
    return undefined;
  }

  #skip(): void {
    const tokens = this.#tokens;
    for (let depth = 1; depth > 0; tokens.take()) {
      if (tokens.peek().kind === 'end') tokens.unexpected('")"');
      depth += Number(tokens.isSymbol('(')) - Number(tokens.isSymbol(')'));
    }
  }
}
