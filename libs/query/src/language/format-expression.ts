import { formatPath } from '@holdfast/index';
import { toJsonText, type Value } from '../value/value.ts';
import type { Expression } from './ast.ts';

/** Formats an expression as SQL, for plans. */
export function formatExpression(expression: Expression): string {
  switch (expression.kind) {
    case 'literal':
      return formatLiteral(expression.value);
    case 'column':
      return expression.name;
    case 'slot':
      return `#${expression.slot + 1}`;
    case 'path':
      return expression.path.length === 0 ? 'value' : formatPath(expression.path);
    case 'negate':
      return `-${inner(expression.operand)}`;
    case 'arithmetic':
    case 'comparison':
      return `${inner(expression.left)} ${expression.operator} ${inner(expression.right)}`;
    case 'and':
    case 'or':
      return expression.operands.map(inner).join(` ${expression.kind.toUpperCase()} `);
    case 'not':
      return `NOT ${inner(expression.operand)}`;
    case 'isNull':
      return `${inner(expression.operand)} IS ${expression.missing ? 'MISSING' : 'NULL'}`;
    case 'in':
      return `${inner(expression.operand)} IN (${expression.items.map(formatExpression).join(', ')})`;
    case 'element':
      return `${inner(expression.operand)} IN ${inner(expression.array)}`;
    case 'like':
      return `${inner(expression.operand)} LIKE ${inner(expression.pattern)}`;
    case 'call':
      return `${expression.name}(${expression.operands.map(formatExpression).join(', ')})`;
    case 'aggregate': {
      const operand = expression.operand === undefined ? '*' : formatExpression(expression.operand);
      return `${expression.name}(${expression.distinct ? 'DISTINCT ' : ''}${operand})`;
    }
  }
}

const ATOMS: ReadonlySet<Expression['kind']> = new Set([
  'literal',
  'column',
  'slot',
  'path',
  'call',
  'aggregate',
]);

function inner(expression: Expression): string {
  const text = formatExpression(expression);
  return ATOMS.has(expression.kind) ? text : `(${text})`;
}

function formatLiteral(value: Value): string {
  if (typeof value === 'string') return `'${value.replaceAll("'", "''")}'`;
  return toJsonText(value)?.toUpperCase() ?? 'NULL';
}
