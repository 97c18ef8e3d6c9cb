import {
  type Collation,
  DefinitionError,
  formatIndexField,
  formatPath,
  type IndexCondition,
  joinSpans,
  parsePath,
} from '@holdfast/index';
import type { Expression } from '../language/ast.ts';
import { ExpressionParser } from '../language/expression-parser.ts';
import { formatExpression } from '../language/format-expression.ts';
import { listConjuncts, listOperands } from '../language/operands.ts';
import { QueryError } from '../language/query-error.ts';
import { compareAsStrings } from '../language/time-comparisons.ts';
import { TokenStream } from '../language/token-stream.ts';
import { CostError } from '../value/cost-error.ts';
import { JsonText, toOrderedBytes } from '../value/value.ts';
import { deriveConstraints, isEmpty } from './constraints.ts';
import { stepsOfExpressions } from './statement-steps.ts';

/** Longest condition of a partial index, in characters. */
const INDEX_CONDITION_CHARS_MAX = 1024;
/** Most intervals of values in a condition, such as the items of `IN`. They are part of the descriptor of each range. */
const SPANS_MAX = 32;
/** Most fields in a condition. */
const PATHS_MAX = 8;
/** Longest constant, in bytes. It is less than what an index keeps of a value, so comparisons with it are exact. */
const CONSTANT_BYTES_MAX = 256;

const RULE =
  'the condition of an index joins tests of single fields by AND: comparisons with constants, IN (…), BETWEEN, IS NULL and IS MISSING, also with NOT and OR';
/** Keywords that a parenthesis can follow. Any other word before one is a function, such as `NOW`. */
const OPERATORS: ReadonlySet<string> = new Set(['AND', 'OR', 'NOT', 'IN', 'BETWEEN']);

/**
 * Converts the condition of a partial index to the values that each of its fields can have. It accepts only conditions for which
 * that is equivalent, and not merely necessary.
 *
 * @param keyspace its name, to reject fields that a statement would read as qualified by it
 * @param collation `binary` for an index from before version 5
 * @throws DefinitionError, PathError
 */
export function parseIndexCondition(
  text: string,
  {
    keyspace,
    collation = 'default',
  }: { readonly keyspace?: string | undefined; readonly collation?: Collation } = {},
): IndexCondition {
  if (text.length > INDEX_CONDITION_CHARS_MAX) {
    throw new DefinitionError(
      `a condition has ${text.length} characters, the limit is ${INDEX_CONDITION_CHARS_MAX}`,
    );
  }
  const condition = parseCondition(text, undefined);
  if (
    keyspace !== undefined &&
    formatExpression(parseCondition(text, keyspace)) !== formatExpression(condition)
  )
    throw new DefinitionError(
      `fields stand without the keyspace; a member of that name is ${formatPath(['_value', keyspace])}`,
    );
  for (const conjunct of listConjuncts(condition)) {
    if (new Set(listTestedPaths(conjunct)).size !== 1) throw refusal(conjunct);
  }
  // The index stores its condition as intervals of values.
  const constraints = deriveConstraints(compareAsStrings(condition, collation));
  if (isEmpty(constraints)) throw new DefinitionError('no row can satisfy the condition');
  const { fields } = constraints;
  const tests = [...new Set(listTestedPaths(condition))].sort().flatMap((name) => {
    const path = parsePath(name);
    const spans = fields.get(formatIndexField({ path, collation }));
    return spans === undefined ? [] : [{ path, spans: joinSpans(spans) }];
  });
  if (tests.length > PATHS_MAX || tests.flatMap(({ spans }) => spans).length > SPANS_MAX) {
    throw new DefinitionError(
      `a condition tests at most ${PATHS_MAX} fields, for at most ${SPANS_MAX} values or intervals`,
    );
  }
  return tests;
}

function parseCondition(text: string, keyspace: string | undefined): Expression {
  try {
    const tokens = new TokenStream(text);
    // The parser would replace calls such as NOW() by their results.
    for (let i = 0; tokens.peek(i).kind !== 'end'; i++) {
      const { kind, text: word } = tokens.peek(i);
      const isCall = kind === 'word' && tokens.isSymbol('(', i + 1) && !OPERATORS.has(word.toUpperCase());
      if (
        isCall ||
        kind === 'parameter' ||
        tokens.isWord('CURRENT_TIMESTAMP', i) ||
        tokens.isWord('SELECT', i) ||
        (tokens.isWord('COLLATE', i) && tokens.isWord('BINARY', i + 1))
      )
        throw new DefinitionError(`${RULE}; it has no functions, parameters or subqueries, and no COLLATE`);
    }
    const parser = new ExpressionParser(tokens, { parameters: [], nowMs: 0 });
    if (keyspace !== undefined) parser.scope.setKeyspace(keyspace, undefined);
    const condition = parser.condition();
    if (tokens.peek().kind !== 'end') tokens.unexpected('the end of the condition');
    parser.finish();
    // This bounds the walks through the expression.
    stepsOfExpressions([condition]);
    return condition;
  } catch (error) {
    if (error instanceof QueryError || error instanceof CostError)
      throw new DefinitionError(`where: ${error.message}`);
    throw error;
  }
}

/** @throws DefinitionError for anything but tests of fields */
function listTestedPaths(condition: Expression): readonly string[] {
  const { kind } = condition;
  if (kind === 'and' || kind === 'or' || kind === 'not')
    return listOperands(condition).flatMap(listTestedPaths);
  if (kind !== 'path' && kind !== 'comparison' && kind !== 'in' && kind !== 'isNull')
    throw refusal(condition);
  const operands = kind === 'path' ? [condition] : listOperands(condition);
  const [field, ...constants] =
    kind === 'comparison' && operands[0].kind === 'literal' ? operands.toReversed() : operands;
  if (field.kind !== 'path' || typeof field.path[0] !== 'string' || (kind === 'in' && constants.length === 0))
    throw refusal(condition);
  for (const constant of constants) {
    if (constant.kind !== 'literal' || constant.value instanceof JsonText) throw refusal(condition);
    if (toOrderedBytes(constant.value, 'binary').length > CONSTANT_BYTES_MAX)
      throw new DefinitionError(
        `a constant in the condition of an index has more than ${CONSTANT_BYTES_MAX} bytes`,
      );
  }
  return [formatPath(field.path)];
}

function refusal(condition: Expression): DefinitionError {
  return new DefinitionError(`${RULE}; ${formatExpression(condition)} is not such a test`);
}
