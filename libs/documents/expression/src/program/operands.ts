import type { Expression } from './expression.ts';

/** The direct operands of an expression. */
export function listOperands(expression: Expression): readonly Expression[] {
  switch (expression.kind) {
    case 'literal':
    case 'now':
    case 'column':
    case 'path':
    case 'slot':
    case 'variable':
      return [];
    case 'member':
    case 'negate':
    case 'not':
    case 'isNull':
      return [expression.operand];
    case 'arithmetic':
    case 'comparison':
      return [expression.left, expression.right];
    case 'and':
    case 'or':
    case 'case':
    case 'call':
      return expression.operands;
    case 'quantifier':
      return [expression.array, expression.condition];
    case 'in':
      return [expression.operand, ...expression.items];
    case 'element':
      return [expression.operand, expression.array];
    case 'like':
      return [expression.operand, expression.pattern];
    case 'aggregate':
      return expression.operand === undefined ? [] : [expression.operand];
  }
}

/** The same expression with other direct operands. Aggregates stay as they are. */
export function mapOperands(expression: Expression, change: (operand: Expression) => Expression): Expression {
  switch (expression.kind) {
    case 'member':
    case 'negate':
    case 'not':
    case 'isNull':
      return { ...expression, operand: change(expression.operand) };
    case 'arithmetic':
    case 'comparison':
      return { ...expression, left: change(expression.left), right: change(expression.right) };
    case 'and':
    case 'or':
    case 'case':
    case 'call':
      return { ...expression, operands: expression.operands.map(change) };
    case 'in':
      return { ...expression, operand: change(expression.operand), items: expression.items.map(change) };
    case 'element':
      return { ...expression, operand: change(expression.operand), array: change(expression.array) };
    case 'like':
      return { ...expression, operand: change(expression.operand), pattern: change(expression.pattern) };
    case 'quantifier':
      return { ...expression, array: change(expression.array), condition: change(expression.condition) };
    default:
      return expression;
  }
}

/** The first expression that has a property, among an expression and its operands at any depth. */
export function findExpression(
  expression: Expression,
  isWanted: (part: Expression) => boolean,
): Expression | undefined {
  if (isWanted(expression)) return expression;
  for (const operand of listOperands(expression)) {
    const found = findExpression(operand, isWanted);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** The conditions that must all be true for a condition to be true. */
export function listConjuncts(condition: Expression | undefined): readonly Expression[] {
  if (condition === undefined) return [];
  return condition.kind === 'and' ? condition.operands.flatMap(listConjuncts) : [condition];
}
