import type { JsonPath } from '@holdfast/index';
import { assert } from '@holdfast/io';
import { ARITHMETIC_OPERATORS } from '../value/arithmetic.ts';
import { CostError } from '../value/cost-error.ts';
import { FUNCTIONS } from '../value/functions.ts';
import { JsonText, toJsonText, typeName } from '../value/value.ts';
import { STEPS_MAX, type WorkBudget } from '../value/work-budget.ts';
import {
  type Codec,
  countUpTo,
  type Decoding,
  type Encoding,
  FLAG,
  listOf,
  malformed,
  oneOf,
  ProgramError,
  recordOf,
  scalarOf,
  TEXT,
  variantOf,
} from './codec.ts';
import { EXPRESSION_STEPS } from './expression-steps.ts';
import {
  ALL_ELEMENTS,
  COLUMNS,
  type Expression,
  KEY_BYTES,
  LEASE_ID,
  literal,
  type OrderItem,
  type Placeholder,
  type Step,
} from './expression.ts';
import { withDecimalMark } from './meaning.ts';
import { mapOperands } from './operands.ts';
import { placeholderLiteral } from './placeholder.ts';

/**
 * Maximum number of steps of a path in a statement.
 *
 * An assignment takes time quadratic in them.
 */
export const FIELD_STEPS_MAX = 64;
/** Greatest nesting of the operators of a program. It keeps the recursion of every replica within its stack. */
const NESTING_MAX = 640;
/** Lists of expressions, variables and slots are limited by the work of compiling them, which ends before this number. */
const MANY = 2 ** 14;
/** A longer string is stored once among the constants of its program, because a statement can use a parameter many times. */
const INLINE_CHARS = 64;

/** An expression: a scalar for a short literal, `[type, expression]` for one with a type, and otherwise `[instruction, …operands]`. */
export const EXPRESSION: Codec<Expression> = {
  encode(expression, encoding) {
    descend(encoding);
    const json = encodeUntyped(expression, encoding);
    encoding.depth--;
    const { type } = expression;
    return type === 'time' ? [type, json] : type === 'time[]' ? ['times', json] : json;
  },
  decode(json, decoding) {
    descend(decoding);
    decoding.budget.charge(EXPRESSION_STEPS);
    const [type, untyped]: readonly unknown[] = Array.isArray(json) ? json : [];
    const expression: Expression =
      type === 'time' || type === 'times'
        ? Object.assign(decodeUntyped(untyped, decoding), {
            type: type === 'time' ? type : 'time[]',
          } as const)
        : decodeUntyped(json, decoding);
    if (--decoding.depth === 0) decoding.roots.push(expression);
    return expression;
  },
};

export const EXPRESSIONS: Codec<readonly Expression[]> = listOf(EXPRESSION, MANY);

export const PATH: Codec<JsonPath> = listOf(
  scalarOf('a step', (json) => typeof json === 'string' || (Number.isSafeInteger(json) && Number(json) >= 0)),
  FIELD_STEPS_MAX,
);

export const ORDER: Codec<readonly OrderItem[]> = listOf(
  recordOf({ expression: EXPRESSION, descending: FLAG, nullsFirst: FLAG }),
  MANY,
);

type Without<T, Name extends string> = T extends unknown ? Omit<T, Name> : never;

type Instruction =
  | Without<Exclude<Expression, { kind: 'literal' | 'aggregate' }>, 'at' | 'type' | 'table'>
  /** A `verbatim` number is written into a document as it is spelled. */
  | { readonly kind: 'constant' | 'verbatim'; readonly position: number }
  | ({ readonly kind: 'placeholder' } & Required<Placeholder>);

const NUMBER = countUpTo(MANY);
const STEP = scalarOf<Step>(
  'a step',
  (json) => json === ALL_ELEMENTS || typeof json === 'string' || Number.isSafeInteger(json),
);

/** The instructions and their operands. Logs contain them, so an entry here never changes, and a new one needs a new version. */
const OPERANDS = {
  constant: { position: NUMBER },
  verbatim: { position: NUMBER },
  now: {},
  column: { name: oneOf(...COLUMNS, KEY_BYTES, LEASE_ID) },
  path: { path: PATH },
  member: { operand: EXPRESSION, steps: listOf(STEP, FIELD_STEPS_MAX, 1) },
  variable: { variable: NUMBER, name: TEXT },
  quantifier: { isEvery: FLAG, variable: NUMBER, name: TEXT, array: EXPRESSION, condition: EXPRESSION },
  case: { operands: EXPRESSIONS },
  negate: { operand: EXPRESSION },
  arithmetic: { operator: oneOf(...ARITHMETIC_OPERATORS), left: EXPRESSION, right: EXPRESSION },
  comparison: { operator: oneOf('=', '<>', '<', '<=', '>', '>='), left: EXPRESSION, right: EXPRESSION },
  and: { operands: listOf(EXPRESSION, MANY, 1) },
  or: { operands: listOf(EXPRESSION, MANY, 1) },
  not: { operand: EXPRESSION },
  isNull: { operand: EXPRESSION, missing: FLAG },
  in: { operand: EXPRESSION, items: EXPRESSIONS },
  element: { operand: EXPRESSION, array: EXPRESSION },
  like: { operand: EXPRESSION, pattern: EXPRESSION, escape: TEXT },
  call: { name: oneOf(...Object.keys(FUNCTIONS)), operands: EXPRESSIONS },
  slot: { slot: NUMBER },
  placeholder: {
    position: NUMBER,
    typeName: oneOf('number', 'string', 'array', 'object'),
    stepsMax: countUpTo(STEPS_MAX),
  },
};
const INSTRUCTION = variantOf<Instruction>(OPERANDS);

/** The names of the instructions that an entry of a log can have. */
export const REPLICATED_INSTRUCTIONS: readonly string[] = Object.keys(OPERANDS).filter(
  (kind) => kind !== 'slot' && kind !== 'placeholder',
);

function descend(state: { depth: number }): void {
  if (++state.depth > NESTING_MAX)
    throw new CostError(`operators are nested at most ${NESTING_MAX} levels deep`);
}

function encodeUntyped(expression: Expression, encoding: Encoding): unknown {
  assert(expression.kind !== 'aggregate', 'the planner has replaced aggregates by slots');
  if (encoding.isReplicated) checkReplicable(expression);
  if (expression.kind === 'call')
    encoding.version = Math.max(encoding.version, FUNCTIONS[expression.name].since ?? 0);
  if (expression.kind !== 'literal') {
    const usesDecimals =
      expression.kind === 'call' ? FUNCTIONS[expression.name].usesDecimals : expression.kind === 'arithmetic';
    const marked = usesDecimals === true ? mapOperands(expression, withDecimalMark) : expression;
    return INSTRUCTION.encode(marked as typeof expression, encoding);
  }
  if (expression.placeholder !== undefined)
    return INSTRUCTION.encode(
      { kind: 'placeholder', ...(expression.placeholder as Required<Placeholder>) },
      encoding,
    );
  const { value = null } = expression;
  if (
    value === null ||
    (typeof value === 'string' ? value.length <= INLINE_CHARS : typeof value !== 'object')
  )
    return value;
  const text = toJsonText(value) as string;
  const position = encoding.constants.get(text) ?? encoding.constants.size;
  encoding.constants.set(text, position);
  const kind = value instanceof JsonText && typeName(value) === 'number' ? 'verbatim' : 'constant';
  return INSTRUCTION.encode({ kind, position }, encoding);
}

function decodeUntyped(json: unknown, decoding: Decoding): Expression {
  if (json === null || typeof json === 'boolean' || typeof json === 'string') return literal(0, json);
  // The sum turns -0 into 0.
  if (Number.isSafeInteger(json)) return literal(0, Number(json) + 0);
  const instruction = INSTRUCTION.decode(json, decoding);
  if (instruction.kind === 'placeholder') {
    const placeholder = placeholderLiteral(0, instruction, undefined);
    if (decoding.isReplicated) checkReplicable(placeholder);
    decoding.placeholders.push(instruction);
    return placeholder;
  }
  if ('position' in instruction) {
    const { text, value } = decoding.constants.at(instruction.position) ?? malformed('a constant');
    if (instruction.kind === 'constant') return literal(0, value);
    return typeName(value) === 'number' ? literal(0, new JsonText(text.trim())) : malformed('a number');
  }
  const expression = Object.assign(instruction, { at: 0 });
  if (decoding.isReplicated) checkReplicable(expression);
  if (expression.kind === 'call' && (FUNCTIONS[expression.name].since ?? 0) > decoding.version)
    malformed('a function of its version');
  const problem = expression.kind === 'call' ? findCallProblem(expression, decoding.budget) : undefined;
  if (problem !== undefined) throw new ProgramError(problem.reason);
  return expression;
}

function checkReplicable(expression: Expression): void {
  if (expression.kind === 'slot') malformed('an instruction about one row');
  if (expression.kind === 'literal' && expression.placeholder !== undefined) malformed('a constant');
  if (expression.kind !== 'call') return;
  const {
    runtimeDependentFrom = Infinity,
    operands: [least],
  } = FUNCTIONS[expression.name];
  if (expression.operands.length >= runtimeDependentFrom)
    throw new ProgramError(
      `the condition of a write cannot use ${expression.name}${runtimeDependentFrom > least ? ' with a time zone' : ''}`,
    );
}

/** What is wrong with the operands of a call of one of {@link FUNCTIONS}, if anything. @throws CostError */
export function findCallProblem(
  { at, name, operands }: Expression & { readonly kind: 'call' },
  budget: WorkBudget,
): { readonly at: number; readonly reason: string } | undefined {
  const {
    operands: [least, most],
    usage,
    constants,
    isOperator,
  } = FUNCTIONS[name];
  const { length } = operands;
  if (length < least || length > most || (name === 'JSON_OBJECT' && length % 2 === 1))
    return { at, reason: `${name} has ${length} operands: ${usage}` };
  for (const [i, operand] of operands.entries()) {
    const check = constants?.[i];
    if (check === undefined) continue;
    const reason =
      operand.kind === 'literal' && operand.placeholder?.position === undefined
        ? check(operand.value, budget)
        : `${isOperator === true ? `"${usage}"` : name} takes a literal or a parameter here`;
    if (reason !== undefined) return { at: operand.at, reason };
  }
  return undefined;
}
