import type { Expression } from './ast.ts';

/** The direct operands of an expression. */
export function listOperands(expression: Expression): readonly Expression[] {
  switch (expression.kind) {
    case 'literal':
    case 'column':
    case 'path':
    case 'slot':
      return [];
    case 'negate':
    case 'not':
    case 'isNull':
      return [expression.operand];
    case 'arithmetic':
    case 'comparison':
      return [expression.left, expression.right];
    case 'and':
    case 'or':
    case 'call':
      return expression.operands;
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
