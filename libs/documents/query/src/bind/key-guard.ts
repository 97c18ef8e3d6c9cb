/** An undeclared field that is compared with keys must be text. The ranges check that for `_key`, but see those of a subquery as constants. */
import { type Expression, JsonText, literal, type Value } from '@holdfast/expression';

/** The least value of each type other than a string. The common order has no least number. */
const LEAST_VALUES: readonly Value[] = [false, 0, new JsonText('[]'), new JsonText('{}')];

/** True for a value other than text and NULL, in a form that an index on the operand can search for. */
export function isNotText(operand: Expression): Expression {
  const { at } = operand;
  return {
    kind: 'or',
    at,
    operands: [
      compare(operand, '<', literal(at, 0)),
      ...LEAST_VALUES.map((value) => compare(operand, '>=', literal(at, value))),
    ],
  };
}

/**
 * Adds an alternative that is never true, but compares any value other than text with the key of its own row, and so fails for it.
 *
 * @param test compares the operand with the values of `column`, which is that of a subquery
 */
export function withKeyGuard(
  test: Expression,
  operand: Expression,
  column: Expression | undefined,
): Expression {
  const isKey = column?.kind === 'column' && column.name === '_key';
  if (!isKey || operand.kind !== 'path' || operand.type !== undefined) return test;
  const { at, table } = operand;
  const type: Expression = { kind: 'call', at, name: 'TYPE', operands: [operand] };
  const harmless = ['string', 'null', 'missing'].map((name) => literal(at, name));
  const operands: Expression[] = [
    { kind: 'not', at, operand: { kind: 'in', at, operand: type, items: harmless } },
    isNotText(operand),
    compare({ kind: 'column', at, name: '_key', ...(table !== undefined && { table }) }, '=', operand),
  ];
  return { kind: 'or', at, operands: [test, { kind: 'and', at, operands }] };
}

function compare(left: Expression, operator: '<' | '=' | '>=', right: Expression): Expression {
  return { kind: 'comparison', at: left.at, operator, left, right };
}
