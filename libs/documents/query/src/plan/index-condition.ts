import {
  CostError,
  type Expression,
  findCollation,
  JsonText,
  listConjuncts,
  listOperands,
  mapOperands,
  toOrderedBytes,
  withoutTimeCast,
} from '@holdfast/expression';
import {
  type Collation,
  CONDITION_PATHS_MAX,
  CONDITION_SPANS_MAX,
  DefinitionError,
  formatCollated,
  formatPath,
  type IndexCondition,
  joinSpans,
  parseIndexField,
} from '@holdfast/index';
import type { FieldTypes, NamedField } from '../bind/bindings.ts';
import { bindCondition, type BoundCondition, refuseQualifier } from '../bind/field-condition.ts';
import { formatExpression } from '../bind/format-expression.ts';
import { castToTime } from '../bind/types.ts';
import { QueryError } from '../language/query-error.ts';
import { TokenStream } from '../language/token-stream.ts';
import { deriveConstraints, isEmpty } from './constraints.ts';

/** Longest condition of a partial index, in characters. */
const INDEX_CONDITION_CHARS_MAX = 1024;
/**
 * Longest constant in the condition of a partial index, in bytes.
 *
 * It is less than what an index keeps of a value, so comparisons with it are exact.
 */
const CONSTANT_BYTES_MAX = 256;

const RULE =
  'the condition of an index joins tests of single fields by AND: comparisons with constants, IN (…), BETWEEN, IS NULL and IS MISSING, also with NOT and OR';

/**
 * Converts the condition of a partial index to the values that each of its fields can have. It accepts only conditions for which
 * that is equivalent, and not merely necessary.
 *
 * @param keyspace its name, to reject fields that a statement would read as qualified by it
 * @returns also the fields that it names
 * @throws DefinitionError, PathError
 */
export function compileIndexCondition(
  text: string,
  keyspace: string,
  types: FieldTypes,
): { readonly where: IndexCondition; readonly fields: readonly NamedField[] } {
  if (text.length > INDEX_CONDITION_CHARS_MAX) {
    throw new DefinitionError(
      `a condition has ${text.length} characters, the limit is ${INDEX_CONDITION_CHARS_MAX}`,
    );
  }
  const { expression, fields } = bind(text, keyspace, types);
  const condition = withTimeCasts(expression);
  const byName = Map.groupBy(listConjuncts(condition), findTestedField);
  if (isEmpty(deriveConstraints(condition))) throw new DefinitionError('no row can satisfy the condition');
  // The index stores its condition as intervals of values.
  const tests = [...byName.keys()].sort().flatMap((name) => {
    const spans = deriveConstraints({ kind: 'and', at: 0, operands: byName.get(name) ?? [] }).fields.get(
      name,
    );
    return spans === undefined ? [] : [{ ...parseIndexField(name), spans: joinSpans(spans) }];
  });
  if (
    tests.length > CONDITION_PATHS_MAX ||
    tests.flatMap(({ spans }) => spans).length > CONDITION_SPANS_MAX
  ) {
    throw new DefinitionError(
      `a condition tests at most ${CONDITION_PATHS_MAX} fields, for at most ${CONDITION_SPANS_MAX} values or intervals`,
    );
  }
  return { where: tests, fields };
}

/** No row can make an index fail, so one that is compared with a time and has another value is simply left out. */
export function withTimeCasts(condition: Expression): Expression {
  const isCompared = condition.kind === 'comparison' || condition.kind === 'in';
  const hasTime = isCompared && listOperands(condition).some(({ type }) => type === 'time');
  return mapOperands(condition, (operand) =>
    hasTime && operand.kind === 'path' ? castToTime(operand) : withTimeCasts(operand),
  );
}

function bind(text: string, keyspace: string, types: FieldTypes): BoundCondition {
  try {
    refuseQualifier(new TokenStream(text), keyspace);
    return bindCondition({ text, parameters: [] }, keyspace, types);
  } catch (error) {
    if (error instanceof QueryError || error instanceof CostError)
      throw new DefinitionError(`where: ${error.message}`);
    throw error;
  }
}

/** The only field that a condition tests, with the collation in which its intervals are exact. @throws DefinitionError */
function findTestedField(condition: Expression): string {
  const tests = listTests(condition);
  const paths = new Set(tests.map(({ path }) => path));
  const collations = new Set(tests.flatMap(({ collation }) => collation ?? []));
  if (paths.size !== 1 || collations.size > 1) throw refusal(condition);
  return formatCollated(tests[0].path, [...collations].at(0));
}

/** `IS NULL` of a field is exact in both collations, and has none. @throws DefinitionError for anything but tests of fields */
function listTests(
  condition: Expression,
): readonly { readonly path: string; readonly collation?: Collation }[] {
  const { kind } = condition;
  if (kind === 'and' || kind === 'or' || kind === 'not') return listOperands(condition).flatMap(listTests);
  if (kind !== 'path' && kind !== 'comparison' && kind !== 'in' && kind !== 'isNull')
    throw refusal(condition);
  const operands = kind === 'path' ? [condition] : listOperands(condition);
  const [written, ...constants] =
    kind === 'comparison' && operands[0].kind === 'literal' ? operands.toReversed() : operands;
  const field = withoutTimeCast(written);
  if (field.type === 'interval') {
    const name = formatExpression(listOperands(field).at(0) ?? field);
    throw new DefinitionError(`the condition of an index cannot compare durations, such as ${name}`);
  }
  if (field.kind !== 'path' || typeof field.path[0] !== 'string' || (kind === 'in' && constants.length === 0))
    throw refusal(condition);
  for (const constant of constants) {
    if (constant.kind !== 'literal' || constant.value instanceof JsonText) throw refusal(condition);
    if (toOrderedBytes(constant.value, 'binary').length > CONSTANT_BYTES_MAX)
      throw new DefinitionError(
        `a constant in the condition of an index has more than ${CONSTANT_BYTES_MAX} bytes`,
      );
  }
  const path = formatPath(field.path);
  if (constants.length > 0) return [{ path, collation: findCollation(written, constants[0]) }];
  if (kind === 'isNull' && !condition.missing)
    return [field === written ? { path } : { path, collation: 'time' }];
  if (field !== written) throw refusal(condition);
  return [{ path, collation: 'binary' }];
}

function refusal(condition: Expression): DefinitionError {
  return new DefinitionError(`${RULE}; ${formatExpression(condition)} is not such a test`);
}
