import {
  CONDITION_PROGRAM,
  CostError,
  type Expression,
  findCollation,
  findElementCollation,
  findExpression,
  listOperands,
  ProgramError,
  stepsOfExpressions,
} from '@holdfast/expression';
import { formatPath } from '@holdfast/index';
import { decodeUtf8, utf8 } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { parseCondition } from '../language/parse-query.ts';
import { QueryError } from '../language/query-error.ts';
import { TokenStream } from '../language/token-stream.ts';
import type { BoundStatement } from './bind-statement.ts';
import {
  type Bindings,
  type FieldTypes,
  findUnusedParameter,
  PARAMETER_TYPES,
  type Parameters,
  PARAMETERS_MAX,
  parseParameters,
  QueryRequestError,
} from './bindings.ts';
import { ExpressionBinder } from './expression-binder.ts';
import { findFieldError } from './given-values.ts';
import { type KeyspaceSchema, toFieldTypes } from './schema-catalog.ts';

/** A condition on fields together with its parameters, in bytes. */
export const FIELD_CONDITION_BYTES_MAX = 64 * 1024;

/** A condition of a write, in the language of `WHERE`. */
export interface FieldCondition extends Parameters {
  readonly text: string;
}

/**
 * Validates a condition as far as that is possible without the schema, and returns its source: a JSON array of its text, the
 * texts of its parameters, and the array of their types if they have any. Operations carry that until a client of the nodes compiles it.
 *
 * @param keyspace the name of the keyspace of the write
 * @throws HoldfastError `HF_QUERY_INVALID`, `HF_QUERY_TOO_LARGE`
 */
export function encodeFieldCondition(
  { text, parameters, parameterTypes }: FieldCondition,
  keyspace: string,
): Uint8Array {
  const encoded = utf8(JSON.stringify([text, ...parameters, ...(parameterTypes ? [parameterTypes] : [])]));
  try {
    compileCondition(decodeFieldCondition(encoded), keyspace, undefined);
    refuseQualifier(new TokenStream(text), keyspace);
  } catch (error) {
    throw toConditionError(error);
  }
  return encoded;
}

/** Converts the errors of this file to those of the API. @throws any other error */
export function toConditionError(error: unknown): HoldfastError {
  if (![QueryError, QueryRequestError, ProgramError, CostError].some((kind) => error instanceof kind))
    throw error;
  const code = error instanceof CostError ? 'HF_QUERY_TOO_LARGE' : 'HF_QUERY_INVALID';
  return new HoldfastError(code, { detail: `the condition: ${(error as Error).message}` });
}

type BindArguments = readonly [condition: FieldCondition, keyspace: string, types: FieldTypes | undefined];

export interface BoundCondition extends Pick<BoundStatement, 'fields'> {
  readonly expression: Expression;
  readonly parameters: Bindings['parameters'];
}

/** `NOW()` stays the time at which it is evaluated. @throws QueryError, QueryRequestError, CostError */
export function bindCondition(
  condition: FieldCondition,
  keyspace: string,
  types: FieldTypes | undefined,
): BoundCondition {
  const { text, parameters } = condition;
  if (parameters.length > PARAMETERS_MAX)
    throw new QueryError('', 0, `it has more than ${PARAMETERS_MAX} parameters`);
  const parsed = parseCondition(text);
  const values = parseParameters(condition);
  const binder = new ExpressionBinder(text, { parameters: values, nowMs: undefined, types }, keyspace);
  const expression = binder.condition(parsed.condition);
  binder.build.finish();
  const unused = findUnusedParameter(parsed, parameters.length);
  if (unused !== undefined) binder.fail(0, `the parameter $${unused} is not used`);
  // This bounds the walks through the expression.
  stepsOfExpressions([expression]);
  const aggregate = findExpression(expression, ({ kind }) => kind === 'aggregate');
  if (aggregate !== undefined)
    binder.fail(aggregate.at, 'this condition is about one row, and has no aggregates');
  return { expression, fields: binder.fields.fields, parameters: values };
}

/** @returns also its `CONDITION_PROGRAM` @throws the errors that {@link toConditionError} converts */
export function compileCondition(
  ...source: BindArguments
): BoundCondition & { readonly program: Uint8Array } {
  const bound = bindCondition(...source);
  return { ...bound, program: CONDITION_PROGRAM.encode(bound.expression) };
}

/** As {@link compileCondition}, and refuses a field that the schema does not allow. */
export function compileWithSchema(
  condition: FieldCondition,
  keyspace: string,
  schema: KeyspaceSchema,
): ReturnType<typeof compileCondition> {
  const compiled = compileCondition(
    condition,
    keyspace,
    toFieldTypes(() => schema),
  );
  const error = findFieldError(condition.text, compiled.fields, () => schema, compiled.parameters);
  if (error !== undefined) throw error;
  return compiled;
}

/** Whether a compiled condition would mean something else, or be invalid, if its text were bound with these types. */
export function isRetyped(program: Uint8Array, ...source: BindArguments): boolean {
  try {
    return (
      describeTypes(CONDITION_PROGRAM.decode(program).body) !==
      describeTypes(bindCondition(...source).expression)
    );
  } catch (error) {
    if (error instanceof QueryError) return true;
    throw error;
  }
}

/** Names each operation that works on times. The declaration of a field that is compared with a time anyway makes no difference. */
function describeTypes(expression: Expression): string {
  const operands = listOperands(expression);
  const { kind } = expression;
  const collations =
    kind === 'element'
      ? [findElementCollation(expression)]
      : kind === 'comparison' || kind === 'in'
        ? operands.slice(1).map((other) => findCollation(operands[0], other))
        : [];
  return `${kind} ${collations.join()}(${operands.map(describeTypes).join()})`;
}

/** In a statement, `users.name` is a field of the keyspace `users`. A condition names no keyspace, and would look for a member `users`. */
export function refuseQualifier(tokens: TokenStream, keyspace: string): void {
  for (let ahead = 0; tokens.peek(ahead).kind !== 'end'; ahead++) {
    const { kind, text, at } = tokens.peek(ahead);
    const isFirst = (kind === 'word' || kind === 'name') && (ahead === 0 || !tokens.isSymbol('.', ahead - 1));
    if (
      isFirst &&
      text !== '_value' &&
      text.toLowerCase() === keyspace.toLowerCase() &&
      tokens.isSymbol('.', ahead + 1)
    )
      tokens.fail(
        at,
        `write a field without its keyspace; for a member named ${text}: ${formatPath(['_value', text])}`,
      );
  }
}

/** @throws QueryError when the bytes are not an encoded condition */
export function decodeFieldCondition(encoded: Uint8Array): FieldCondition {
  if (encoded.length > FIELD_CONDITION_BYTES_MAX)
    throw new QueryError('', 0, `it has more than ${FIELD_CONDITION_BYTES_MAX} bytes with its parameters`);
  let list: unknown;
  try {
    list = JSON.parse(decodeUtf8(encoded) ?? '');
  } catch {
    list = undefined;
  }
  const parameterTypes =
    Array.isArray(list) && Array.isArray(list.at(-1))
      ? (list.pop() as FieldCondition['parameterTypes'])
      : undefined;
  const hasTypes = parameterTypes?.every((type) => PARAMETER_TYPES.includes(type)) ?? true;
  if (
    !Array.isArray(list) ||
    list.length === 0 ||
    !list.every((item) => typeof item === 'string') ||
    !hasTypes
  )
    throw new QueryError('', 0, 'it is not a text with parameters');
  const [text, ...parameters] = list;
  return { text, parameters, ...(parameterTypes && { parameterTypes }) };
}
