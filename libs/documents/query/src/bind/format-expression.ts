import {
  COLUMNS,
  type Expression,
  findCollation,
  JsonText,
  type Step,
  toJsonText,
  type Value,
} from '@holdfast/expression';
import { formatCollated, formatPath, type JsonPath } from '@holdfast/index';

/** Formats an expression as SQL, for plans. */
export function formatExpression(expression: Expression): string {
  switch (expression.kind) {
    case 'literal':
      if (expression.type === 'interval') return `INTERVAL '${formatLiteral(expression.value)} ms'`;
      return formatCollated(formatLiteral(expression.value), findCollation(expression));
    case 'now':
      return 'NOW_MS()';
    case 'column':
      return expression.name;
    case 'slot':
      return `#${expression.slot + 1}`;
    case 'path':
      return formatPath(toWrittenPath(expression.path));
    case 'variable':
      return expression.name;
    case 'member':
      return inner(expression.operand) + expression.steps.map(formatStep).join('');
    case 'quantifier': {
      const { isEvery, name, array, condition } = expression;
      return `${isEvery ? 'EVERY' : 'ANY'} ${name} IN ${inner(array)} SATISFIES ${formatExpression(condition)} END`;
    }
    case 'case': {
      const { operands } = expression;
      const parts = operands.map((operand, i) => {
        const word = i % 2 === 1 ? 'THEN' : i === operands.length - 1 ? 'ELSE' : 'WHEN';
        return `${word} ${formatExpression(operand)}`;
      });
      return ['CASE', ...parts, 'END'].join(' ');
    }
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
    case 'call': {
      if (expression.name === 'TIMESTAMPTZ') return formatCollated(inner(expression.operands[0]), 'time');
      const operands = expression.operands.map(formatExpression);
      if (expression.name === 'CAST') return `CAST(${operands[0]} AS ${operands[1].slice(1, -1)})`;
      return `${expression.name}(${operands.join(', ')})`;
    }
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
  'member',
  'variable',
  'case',
  'call',
  'aggregate',
]);

function inner(expression: Expression): string {
  const text = formatExpression(expression);
  return ATOMS.has(expression.kind) ? text : `(${text})`;
}

function formatStep(step: Step): string {
  return typeof step === 'string' ? `.${formatPath([step])}` : `[${step ?? '*'}]`;
}

function formatLiteral(value: Value): string {
  if (typeof value === 'string') return `'${value.replaceAll("'", "''")}'`;
  return value instanceof JsonText ? value.text : (toJsonText(value)?.toUpperCase() ?? 'NULL');
}

/** A path as a statement writes it: after `_value` if its first step would mean something else than a member. */
export function toWrittenPath(path: JsonPath, keyspace?: string): JsonPath {
  const [first] = path;
  const isAmbiguous =
    typeof first !== 'string' || first === keyspace || ['_value', ...COLUMNS].includes(first.toLowerCase());
  return isAmbiguous ? ['_value', ...path] : path;
}
