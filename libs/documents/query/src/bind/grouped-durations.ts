import { type Expression, mapOperands, stepsOfExpressions } from '@holdfast/expression';
import type { JoinStatement, SelectStatement } from '../language/ast.ts';
import type { ExpressionBuilder } from './expression-builder.ts';

/**
 * `PT60M` and `PT1H` are one duration, so a query that groups by durations has them in one spelling. The planner finds a grouped
 * expression by its shape, so every use outside of the aggregates gets that spelling.
 *
 * @throws CostError
 */
export function withGroupedDurations<Select extends SelectStatement | JoinStatement>(
  select: Select,
  build: ExpressionBuilder,
): Select {
  const { items, groupBy, distinct, distinctOn, having, orderBy } = select;
  const results = items?.map(({ expression }) => expression) ?? [];
  const grouped = [...groupBy, ...(distinctOn ?? []), ...(distinct ? results : [])];
  if (!grouped.some(({ type }) => type === 'duration')) return select;
  // This bounds the walks through the expressions.
  stepsOfExpressions([...grouped, ...results, having, ...orderBy.map(({ expression }) => expression)]);
  const respell = (expression: Expression): Expression =>
    expression.type === 'duration'
      ? build.call('DURATION', expression.at, [expression])
      : mapOperands(expression, respell);
  const inItem = <Item extends { readonly expression: Expression }>(item: Item): Item => ({
    ...item,
    expression: respell(item.expression),
  });
  return {
    ...select,
    items: items?.map(inItem),
    groupBy: groupBy.map(respell),
    distinctOn: distinctOn?.map(respell),
    having: having && respell(having),
    orderBy: orderBy.map(inItem),
  };
}
