import { AssertionError } from '@holdfast/io';
import { valueSteps } from '../value/steps.ts';
import { type TypeName, typeName, type Value } from '../value/value.ts';
import { type Expression, type ExpressionType, literal, type Placeholder } from './expression.ts';

export type Literal = Expression & { readonly kind: 'literal' };

/**
 * A literal whose value differs between the calls of a prepared statement. Code that is unaware of placeholders, and reads or copies
 * `value`, calls `read`. So it cannot depend on one call without being noticed.
 */
export function placeholderLiteral(
  at: number,
  placeholder: Placeholder,
  type: ExpressionType | undefined,
  read: () => Value = refuseRead,
): Literal {
  return Object.defineProperties(literal(at, null, type), {
    value: { get: read, enumerable: true },
    placeholder: { value: placeholder },
  });
}

function refuseRead(): never {
  throw new AssertionError('a placeholder is filled before its value is read');
}

/** The JSON type of a literal, without reading its value; undefined for other expressions. */
export function literalType(expression: Expression): TypeName | undefined {
  if (expression.kind !== 'literal') return undefined;
  return expression.placeholder?.typeName ?? typeName(expression.value);
}

export function isNullLiteral(expression: Expression): boolean {
  const type = literalType(expression);
  return type === 'null' || type === 'missing';
}

export function fitsPlaceholder(value: Value, placeholder: Placeholder): boolean {
  return typeName(value) === placeholder.typeName && valueSteps(value) <= placeholder.stepsMax;
}
