import { assert } from '@holdfast/io';
import { invalid } from '../errors.ts';
import { ITEM_DEPTH_MAX } from '../limits.ts';
import {
  createItem,
  depthOf,
  isSetType,
  type Item,
  tooDeep,
  typeOf,
  type Value,
} from '../values/attribute-value.ts';
import { addNumbers } from '../values/number.ts';
import { type Action, type EvaluationBudget, type Operand, type Path, resolvePath } from './expression.ts';

/** The new value at a path; undefined removes it. */
interface Edit {
  readonly path: Path;
  readonly value: Value | undefined;
}

/**
 * Applies the actions at once: all their operands and positions in lists refer to the old item.
 *
 * @throws DynamoDbError
 */
export function applyUpdate(actions: readonly Action[], item: Item, budget: EvaluationBudget): Item {
  const edits = actions.map((action) => {
    const value = computeValue(action, item, budget);
    if (value !== undefined && action.path.length - 1 + depthOf(value) > ITEM_DEPTH_MAX) throw tooDeep();
    return { path: action.path, value };
  });
  return edits.length === 0 ? item : (edit({ M: item }, edits, 0)?.M as Item);
}

function computeValue(action: Action, item: Item, budget: EvaluationBudget): Value | undefined {
  if (action.name === 'REMOVE') return undefined;
  if (action.name === 'SET') return evaluate(action.operand, item, budget);
  const { name, path, value } = action;
  const old = resolvePath(item, path);
  budget.read(value);
  if (old === undefined) return name === 'ADD' ? value : undefined;
  const type = typeOf(value);
  if (type !== typeOf(old)) throw wrongType();
  if (type === 'N') return { N: addNumbers(old.N as string, value.N as string) };
  // Only the legacy `AttributeUpdates` can add to a list.
  if (!isSetType(type)) return { L: (old.L ?? []).concat(value.L ?? []) };
  const elements = new Set(old[type]);
  for (const element of value[type] ?? []) elements[name === 'ADD' ? 'add' : 'delete'](element);
  return elements.size === 0 ? undefined : { [type]: [...elements] };
}

function evaluate(operand: Operand, item: Item, budget: EvaluationBudget): Value {
  if (!('operands' in operand)) {
    const value = operand.kind === 'value' ? operand.value : resolvePath(item, operand.path);
    if (value === undefined)
      throw invalid('The provided expression refers to an attribute that does not exist in the item');
    budget.read(value);
    return value;
  }
  const [first, second] = operand.operands;
  if (operand.kind === 'if_not_exists') {
    const isMissing = first.kind === 'path' && resolvePath(item, first.path) === undefined;
    return evaluate(isMissing ? second : first, item, budget);
  }
  const [left, right] = [evaluate(first, item, budget), evaluate(second, item, budget)];
  if (operand.kind === 'list_append') {
    if (left.L === undefined || right.L === undefined) throw wrongType();
    const list = { L: left.L.concat(right.L) };
    budget.read(list);
    return list;
  }
  if (left.N === undefined || right.N === undefined) throw wrongType();
  return { N: addNumbers(left.N, right.N, operand.kind === '+' ? 1 : -1) };
}

/** Copies each list or map on the paths once. @param edits those whose first `depth` steps lead to `value` */
function edit(value: Value | undefined, edits: readonly Edit[], depth: number): Value | undefined {
  assert(edits.length === 1 || edits[0].path.length > depth, 'no path of an update is a prefix of another');
  if (edits[0].path.length === depth) return edits[0].value;
  const groups = Map.groupBy(edits, ({ path }) => path[depth]);
  const isList = typeof edits[0].path[depth] === 'number';
  if (!isList && value?.M !== undefined) {
    const M = createItem(value.M);
    for (const [name, group] of groups) {
      const child = edit(M[name], group, depth + 1);
      if (child === undefined) delete M[name];
      else M[name] = child;
    }
    return { M };
  }
  if (!isList || value?.L === undefined)
    throw invalid('The document path provided in the update expression is invalid for update');
  const old = value.L;
  const list: (Value | undefined)[] = [...old];
  // Positions beyond the end append, in their order.
  for (const [position, group] of [...(groups as Map<number, Edit[]>)].sort(([a], [b]) => a - b))
    list[position < old.length ? position : list.length] = edit(old[position], group, depth + 1);
  return { L: list.filter((element) => element !== undefined) };
}

function wrongType(): Error {
  return invalid('An operand in the update expression has an incorrect data type');
}
