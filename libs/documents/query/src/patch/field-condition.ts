import { decodeUtf8, utf8 } from '@holdfast/io';
import { type Collation, formatPath } from '@holdfast/index';
import { HoldfastError } from '@holdfast/wire';
import { Compiler } from '../evaluate/compiler.ts';
import { FieldList, type Row, RowView } from '../evaluate/row-view.ts';
import { type Expression, LEASE_ID } from '../language/ast.ts';
import { ExpressionParser } from '../language/expression-parser.ts';
import { findExpression } from '../language/operands.ts';
import { QueryError } from '../language/query-error.ts';
import { TEXT_STEPS, TokenStream } from '../language/token-stream.ts';
import { PARAMETERS_MAX, parseBindings, QueryRequestError } from '../message/query-request.ts';
import { stepsOfExpressions } from '../plan/statement-steps.ts';
import { CostError } from '../value/cost-error.ts';
import type { WorkBudget } from '../value/work-budget.ts';

/** A condition on fields together with its parameters, in bytes. */
export const FIELD_CONDITION_BYTES_MAX = 64 * 1024;
/** Steps to decode one byte of a condition or of its parameters. */
const BYTE_STEPS = 4;

/** A condition of a write, in the language of `WHERE`. */
export interface FieldCondition {
  readonly text: string;
  /** The JSON texts of `$1`, `$2` … */
  readonly parameters: readonly string[];
}

/**
 * Their results depend on the time zone database or on the version of Unicode, which are those of the runtime. Replicas with
 * different versions of Node.js could disagree about them.
 */
const RUNTIME_FUNCTIONS = ['DATE', 'DATE_TRUNC', 'UPPER'];

/**
 * Validates a condition, and returns it as the value of a check: a JSON array of its text and the texts of its parameters.
 *
 * @param keyspace the name of the keyspace of the write
 * @throws HoldfastError `HF_QUERY_INVALID`, `HF_QUERY_TOO_LARGE`
 */
export function encodeFieldCondition({ text, parameters }: FieldCondition, keyspace: string): Uint8Array {
  const encoded = utf8(JSON.stringify([text, ...parameters]));
  try {
    stepsOfExpressions([parse(encoded, 0)]);
    refuseQualifier(new TokenStream(text), keyspace);
  } catch (error) {
    if (!(error instanceof QueryError || error instanceof CostError)) throw error;
    const code = error instanceof CostError ? 'HF_QUERY_TOO_LARGE' : 'HF_QUERY_INVALID';
    throw new HoldfastError(code, { detail: `the condition: ${error.message}` });
  }
  return encoded;
}

/** In a statement, `users.name` is a field of the keyspace `users`. Replicas know no names, and would look for a member `users`. */
function refuseQualifier(tokens: TokenStream, keyspace: string): void {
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
  if (!Array.isArray(list) || list.length === 0 || !list.every((item) => typeof item === 'string'))
    throw new QueryError('', 0, 'it is not a text with parameters');
  const [text, ...parameters] = list;
  return { text, parameters };
}

/**
 * Whether a condition is true for a row. It is not for a key without a value.
 *
 * @param nowMs the time of `NOW()`, in milliseconds since 1970
 * @param collation `binary` for a command from before version 5
 * @throws QueryError, CostError
 */
export function matchesCondition(
  encoded: Uint8Array,
  row: Row | undefined,
  nowMs: number,
  budget: WorkBudget,
  collation: Collation = 'default',
): boolean {
  budget.charge(BYTE_STEPS * encoded.length);
  const condition = parse(encoded, nowMs, budget);
  budget.charge(stepsOfExpressions([condition]));
  if (row === undefined) return false;
  const fields = new FieldList();
  const test = new Compiler(fields, { isBinary: collation === 'binary' }).test(condition);
  const view = new RowView(fields);
  try {
    view.load(row);
    return test(view) === true;
  } finally {
    budget.charge(view.budget.take());
  }
}

/** Whether a valid condition reads the expiry or the lease of its row. */
export function readsExpiryOrLease(encoded: Uint8Array): boolean {
  const names: readonly string[] = ['_expires_at', LEASE_ID];
  return (
    findExpression(parse(encoded, 0), (part) => part.kind === 'column' && names.includes(part.name)) !==
    undefined
  );
}

/**
 * @param refused further words that must not follow an opening parenthesis
 * @throws QueryError for the first word about which replicas with different versions of Node.js could disagree
 */
export function refuseRuntimeDependence(tokens: TokenStream, refused: readonly string[] = []): void {
  for (let ahead = 0; tokens.peek(ahead).kind !== 'end'; ahead++) {
    const { kind, text: word, at } = tokens.peek(ahead);
    if (kind !== 'word') continue;
    // Which characters are letters depends on the version of Unicode, too.
    if (!/^\w+$/.test(word))
      tokens.fail(at, 'in the condition of a write, a name beyond ASCII needs double quotes');
    const name = word.toUpperCase();
    if (
      (refused.includes(name) && ahead > 0 && tokens.isSymbol('(', ahead - 1)) ||
      (RUNTIME_FUNCTIONS.includes(name) && tokens.isSymbol('(', ahead + 1))
    )
      tokens.fail(at, `the condition of a write cannot use ${name}`);
  }
}

function parse(encoded: Uint8Array, nowMs: number, budget?: WorkBudget): Expression {
  const { text, parameters } = decodeFieldCondition(encoded);
  if (parameters.length > PARAMETERS_MAX)
    throw new QueryError('', 0, `it has more than ${PARAMETERS_MAX} parameters`);
  budget?.charge(TEXT_STEPS * text.length);
  const tokens = new TokenStream(text);
  // Before the parser calls functions of constants.
  refuseRuntimeDependence(tokens, ['SELECT']);
  const parser = new ExpressionParser(tokens, bind(parameters, nowMs));
  const condition = parser.condition();
  if (tokens.peek().kind !== 'end') tokens.unexpected('the end of the condition');
  const unused = parser.finish();
  if (unused !== undefined) tokens.fail(0, `the parameter $${unused} is not used`);
  const aggregate = findExpression(condition, ({ kind }) => kind === 'aggregate');
  if (aggregate !== undefined)
    tokens.fail(aggregate.at, 'the condition of a write is about one row, and has no aggregates');
  return condition;
}

function bind(parameters: readonly string[], nowMs: number): ReturnType<typeof parseBindings> {
  try {
    return parseBindings({ parameters, nowMs });
  } catch (error) {
    throw error instanceof QueryRequestError ? new QueryError('', 0, error.message) : error;
  }
}
