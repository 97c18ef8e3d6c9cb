import {
  countUpTo,
  EXPRESSION,
  EXPRESSIONS,
  FLAG,
  fromProgramJson,
  listOf,
  literal,
  oneOf,
  optional,
  ORDER,
  type Placeholder,
  ProgramError,
  recordOf,
  TEXT,
  toProgramJson,
  type Value,
  variantOf,
  withDecimalMark,
} from '@holdfast/expression';
import { base64Url, pureKernels, utf8 } from '@holdfast/io';
import { QueryRequestError } from '../bind/bindings.ts';
import type { SelectItem } from '../language/ast.ts';
import type { Aggregate, GroupsPlan, RowsPlan, SelectPlan } from '../plan/select-plan.ts';

/** Every list of a plan is shorter, because the statement limits it. */
const LONGEST_LIST = 2 ** 14;
const ROW_COUNT = countUpTo(Number.MAX_SAFE_INTEGER);
const CONDITION = optional(EXPRESSION);

const COMMON = {
  keyspace: TEXT,
  items: listOf(
    recordOf<SelectItem>({ name: TEXT, expression: EXPRESSION, isAssigned: optional(oneOf(true)) }),
    LONGEST_LIST,
  ),
  where: CONDITION,
  orderBy: ORDER,
  limit: optional(ROW_COUNT),
  offset: ROW_COUNT,
  lookup: optional(recordOf({ searched: EXPRESSIONS, where: CONDITION, refusal: TEXT })),
};

const AGGREGATE = recordOf<Aggregate>({
  name: oneOf('COUNT', 'SUM', 'AVG', 'MIN', 'MAX'),
  distinct: FLAG,
  operand: optional(EXPRESSION),
});

function markSum(aggregate: Aggregate): Aggregate {
  const { name, operand } = aggregate;
  return name === 'SUM' ? { ...aggregate, operand: operand && withDecimalMark(operand) } : aggregate;
}

const PLAN = variantOf<Omit<RowsPlan, 'steps' | 'index'> | Omit<GroupsPlan, 'steps' | 'index'>>({
  rows: COMMON,
  groups: {
    ...COMMON,
    having: CONDITION,
    groupBy: EXPRESSIONS,
    aggregates: listOf<Aggregate>(
      { ...AGGREGATE, encode: (one, encoding) => AGGREGATE.encode(markSum(one), encoding) },
      LONGEST_LIST,
    ),
    distinct: FLAG,
    unnest: optional(recordOf({ array: EXPRESSION, where: CONDITION })),
    first: optional(recordOf({ on: EXPRESSIONS, orderBy: ORDER })),
  },
});

/** The program of a logical plan. A range chooses its own access path for it. @throws CostError */
export function encodePlan(plan: SelectPlan): unknown {
  return toProgramJson(PLAN, plan);
}

/** @throws QueryRequestError, CostError */
export function decodePlan(json: unknown): SelectPlan {
  const { plan, placeholders } = decodeGenericPlan(json);
  if (placeholders.length > 0)
    throw new QueryRequestError('a program with placeholders needs a digest and values');
  return plan;
}

/** @throws QueryRequestError, CostError */
export function decodeGenericPlan(json: unknown): {
  readonly plan: SelectPlan;
  readonly placeholders: readonly Required<Placeholder>[];
} {
  const { body, steps, placeholders } = asRequest(() => fromProgramJson(PLAN, json));
  return { plan: { ...body, steps }, placeholders };
}

/** @param text the JSON of a program */
export function toProgramDigest(text: string): string {
  return base64Url(pureKernels.sha256(utf8(text)));
}

/** The values of placeholders are a program that is a list of literals. */
export function encodeValues(values: readonly Value[]): unknown {
  return toProgramJson(
    EXPRESSIONS,
    values.map((value) => literal(0, value)),
  );
}

/** @throws QueryRequestError, CostError */
export function decodeValues(json: unknown): readonly Value[] {
  return asRequest(() => fromProgramJson(EXPRESSIONS, json)).body.map((one) => {
    if (one.kind === 'literal' && one.placeholder === undefined) return one.value;
    throw new QueryRequestError('the value of a placeholder is a literal');
  });
}

function asRequest<T>(decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw error instanceof ProgramError ? new QueryRequestError(error.message) : error;
  }
}
