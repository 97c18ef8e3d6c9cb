import {
  countUpTo,
  EXPRESSION,
  EXPRESSIONS,
  FLAG,
  fromProgramJson,
  listOf,
  oneOf,
  optional,
  ORDER,
  ProgramError,
  recordOf,
  TEXT,
  toProgramJson,
  variantOf,
} from '@holdfast/expression';
import { QueryRequestError } from '../bind/bindings.ts';
import type { SelectItem } from '../language/ast.ts';
import type { GroupsPlan, RowsPlan, SelectPlan } from '../plan/select-plan.ts';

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

const PLAN = variantOf<Omit<RowsPlan, 'steps'> | Omit<GroupsPlan, 'steps'>>({
  rows: COMMON,
  groups: {
    ...COMMON,
    having: CONDITION,
    groupBy: EXPRESSIONS,
    aggregates: listOf(
      recordOf({
        name: oneOf('COUNT', 'SUM', 'AVG', 'MIN', 'MAX'),
        distinct: FLAG,
        operand: optional(EXPRESSION),
      }),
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
  try {
    const { body, steps } = fromProgramJson(PLAN, json);
    return { ...body, steps };
  } catch (error) {
    throw error instanceof ProgramError ? new QueryRequestError(error.message) : error;
  }
}
