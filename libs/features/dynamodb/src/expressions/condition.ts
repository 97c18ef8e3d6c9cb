import {
  compareValues,
  isEqual,
  isSetType,
  type Item,
  sizeOfValue,
  toBytes,
  typeOf,
  type Value,
} from '../values/attribute-value.ts';
import { type Condition, EvaluationBudget, type Operand, resolvePath, type Test } from './expression.ts';

/**
 * Evaluates a condition for an item. The logic has two values: a test of a missing attribute, or of values of different types,
 * is false. So `<>` is true for them.
 *
 * @param item undefined counts as an item without attributes
 * @throws DynamoDbError beyond the budget
 */
export function holds(
  condition: Condition,
  item: Item | undefined,
  budget = new EvaluationBudget(),
): boolean {
  switch (condition.kind) {
    case 'and':
      return condition.operands.every((operand) => holds(operand, item, budget));
    case 'or':
      return condition.operands.some((operand) => holds(operand, item, budget));
    case 'not':
      return !holds(condition.operand, item, budget);
    case 'test':
      return passes(condition, item, budget);
  }
}

function passes({ name, operands }: Test, item: Item | undefined, budget: EvaluationBudget): boolean {
  const [left, ...others] = operands.map((operand) => evaluate(operand, item, budget));
  const [right] = others;
  if (name === 'attribute_exists' || name === 'attribute_not_exists')
    return (left !== undefined) === (name === 'attribute_exists');
  if (left === undefined) return name === '<>';
  const compare = (other: Value | undefined): number => (other && compareValues(left, other)) ?? Number.NaN;
  switch (name) {
    case '=':
    case 'IN':
      return others.some((other) => other !== undefined && isEqual(other, left));
    case '<>':
      return !isEqual(left, right);
    case '<':
      return compare(right) < 0;
    case '<=':
      return compare(right) <= 0;
    case '>':
      return compare(right) > 0;
    case '>=':
      return compare(right) >= 0;
    case 'BETWEEN':
      return compare(right) >= 0 && compare(others[1]) <= 0;
    case 'attribute_type':
      return typeOf(left) === right?.S;
    case 'begins_with':
      return right !== undefined && beginsWith(left, right);
    case 'contains':
      return right !== undefined && contains(left, right);
  }
}

function evaluate(operand: Operand, item: Item | undefined, budget: EvaluationBudget): Value | undefined {
  const value =
    'path' in operand ? resolvePath(item, operand.path) : 'value' in operand ? operand.value : undefined;
  if (value === undefined) return undefined;
  budget.read(value);
  if (operand.kind !== 'size') return value;
  const { S, B, M, L, SS, NS, BS } = value;
  const size =
    B === undefined ? (S ?? L ?? SS ?? NS ?? BS ?? (M && Object.keys(M)))?.length : sizeOfValue(value);
  return size === undefined ? undefined : { N: String(size) };
}

function beginsWith(value: Value, prefix: Value): boolean {
  if (value.S !== undefined) return prefix.S !== undefined && value.S.startsWith(prefix.S);
  if (value.B === undefined || prefix.B === undefined) return false;
  const bytes = toBytes(prefix);
  return toBytes(value).subarray(0, bytes.length).equals(bytes);
}

function contains(value: Value, part: Value): boolean {
  const type = typeOf(value);
  if (isSetType(type)) return value[type]?.includes(part[type[0] as 'S'] as string) === true;
  if (value.L !== undefined) return value.L.some((element) => isEqual(element, part));
  if (value.S !== undefined) return part.S !== undefined && value.S.includes(part.S);
  return value.B !== undefined && part.B !== undefined && toBytes(value).includes(toBytes(part));
}
