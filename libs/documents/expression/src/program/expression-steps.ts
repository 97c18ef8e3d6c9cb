import { PATTERN_CHAR_STEPS } from '../value/like.ts';
import { stepsOfScan, valueSteps } from '../value/steps.ts';
import { WorkBudget } from '../value/work-budget.ts';
import { type Expression, findCollation } from './expression.ts';
import { listOperands } from './operands.ts';

/** Steps to plan and compile one operator or operand. */
export const EXPRESSION_STEPS = 400;
/** From this number of constants in IN, a hash lookup is faster than a comparison with each of them. */
const LOOKED_UP_ITEMS_MIN = 8;

/** Whether IN with these items evaluates its operand once, and not once per item. */
export function isLookedUp(items: readonly Expression[]): boolean {
  return (
    items.length >= LOOKED_UP_ITEMS_MIN &&
    items.every((item) => item.kind === 'literal' && findCollation(item) === findCollation(items[0]))
  );
}

/** Whether the planner can need the ordered form of an operand, if it is a constant. */
function isCompared({ kind }: Expression, operand: number): boolean {
  return kind === 'comparison' || kind === 'in' || (kind === 'element' && operand === 0);
}

function measureConstant(expression: Expression, measure: typeof valueSteps): number {
  if (expression.kind !== 'literal') return 0;
  return expression.placeholder?.stepsMax ?? measure(expression.value);
}

/**
 * The steps to plan and compile expressions. BETWEEN, IN and the names of columns repeat an expression, so nesting them makes
 * a short text stand for exponentially many operators. Every repetition is charged.
 *
 * @throws CostError
 */
export function stepsOfExpressions(expressions: readonly (Expression | undefined)[]): number {
  const budget = new WorkBudget('planning the statement');
  const visit = (expression: Expression, times: number, stepsOfConstant = stepsOfScan): void => {
    budget.charge(times * (EXPRESSION_STEPS + measureConstant(expression, stepsOfConstant)));
    if (expression.kind === 'member') budget.charge(times * EXPRESSION_STEPS * expression.steps.length);
    if (expression.kind === 'like')
      budget.charge(times * PATTERN_CHAR_STEPS * measureConstant(expression.pattern, stepsOfScan));
    const repeats = expression.kind === 'in' && !isLookedUp(expression.items) ? expression.items.length : 1;
    for (const [i, operand] of listOperands(expression).entries())
      visit(operand, i === 0 ? times * repeats : times, isCompared(expression, i) ? valueSteps : stepsOfScan);
  };
  for (const expression of expressions) if (expression !== undefined) visit(expression, 1);
  return budget.take();
}
