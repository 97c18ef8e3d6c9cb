import type { Expression, OrderItem } from '../language/ast.ts';
import { listOperands, mapOperands } from '../language/operands.ts';
import { isBinary, isTime, isWrittenTime } from '../language/time-comparisons.ts';
import { formatFieldName } from './indexed-expression.ts';

/**
 * Marks the comparisons of keyset pagination by a time, as in `(due, key) > ($1, $2) ORDER BY due, key`. They compare instants, but
 * the order is one of text, so a row for which the two differ would be skipped or repeated. The mark makes such a row fail the
 * statement. It never changes which rows match.
 *
 * A position is a time with which a sorted field is compared both strictly and otherwise, in order to break ties. That is so in a
 * comparison of rows, and in `due > $1 OR (due = $1 AND key > $2)`.
 */
export function markPositions(where: Expression, orderBy: readonly OrderItem[]): Expression {
  const sorted = new Set(orderBy.map(({ expression }) => formatFieldName(expression)));
  const toBound = (part: Expression): string | undefined => {
    if (part.kind !== 'comparison') return undefined;
    const [field, time] = part.left.kind === 'literal' ? [part.right, part.left] : [part.left, part.right];
    if (field.kind !== 'path' || isBinary(field) || time.kind !== 'literal' || isTime(time)) return undefined;
    const name = formatFieldName(field);
    return sorted.has(name) && isWrittenTime(time) ? JSON.stringify([name, time.value]) : undefined;
  };
  if (orderBy.length === 0) return where;
  const [strict, others] = [new Set<string>(), new Set<string>()];
  const collect = (part: Expression): void => {
    const bound = toBound(part);
    if (isLogical(part)) for (const operand of listOperands(part)) collect(operand);
    else if (bound !== undefined && part.kind === 'comparison')
      (part.operator === '<' || part.operator === '>' ? strict : others).add(bound);
  };
  const mark = (part: Expression): Expression => {
    if (isLogical(part)) return mapOperands(part, mark);
    if (part.kind !== 'comparison' || part.byInstants !== true) return part;
    const bound = toBound(part);
    return bound !== undefined && strict.has(bound) && others.has(bound)
      ? { ...part, isPosition: true }
      : part;
  };
  collect(where);
  return strict.size === 0 ? where : mark(where);
}

function isLogical({ kind }: Expression): boolean {
  return kind === 'and' || kind === 'or' || kind === 'not';
}
