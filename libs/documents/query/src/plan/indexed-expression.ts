import {
  ALL_ELEMENTS,
  type Expression,
  findCollation,
  type Step,
  withoutTimeCast,
} from '@holdfast/expression';
import {
  type Collation,
  formatCollated,
  formatIndexExpression,
  formatIndexField,
  formatPath,
  type IndexExpression,
  type IndexFields,
  isTextFunction,
  splitSteps,
} from '@holdfast/index';

/** By the number of a variable, the path with `[*]` that leads to all values which it takes, if there is one. */
export type Variables = ReadonlyMap<number, readonly Step[] | undefined>;

/** The form that an expression has as a field of an index; undefined when no index can have it. */
export function toIndexExpression(expression: Expression): IndexExpression | undefined {
  if (expression.kind === 'call') {
    const { name, operands } = expression;
    if (!isTextFunction(name)) return undefined;
    const operand = toIndexExpression(operands[0]);
    if (operand === undefined || operand.steps !== undefined) return undefined;
    return { ...operand, functions: [...(operand.functions ?? []), name] };
  }
  const [root, steps] = splitMember(expression);
  if (root.kind !== 'path' || root.path.length === 0 || steps.some(isFromEnd)) return undefined;
  return splitSteps([...root.path, ...steps]);
}

/** Equal for expressions that have the same values in the same order; undefined when no index can have the expression. */
export function formatCollatedName(
  expression: Expression,
  collation: Collation = findCollation(expression),
): string | undefined {
  const field = toIndexField(expression);
  return field && formatIndexField({ ...field, collation });
}

/** As {@link toIndexExpression}, with the collation of the expression. */
export function toIndexField(expression: Expression): Omit<IndexFields[number], 'descending'> | undefined {
  const field = toIndexExpression(withoutTimeCast(expression));
  return field && { ...field, collation: findCollation(expression) };
}

/** The text by which constraints know the elements of a field of an index: `tags[*]` or `items[*].sku`. */
export function formatElementsName(field: IndexFields[number]): string {
  const elements = field.steps === undefined ? formatPath([ALL_ELEMENTS]) : '';
  return formatCollated(formatIndexExpression(field) + elements, field.collation);
}

/** A path from the root of the document that leads to all elements of an array, and possibly to more values. */
export function toElements(array: Expression, variables: Variables): readonly Step[] | undefined {
  const [root, steps] = splitMember(array);
  const start =
    root.kind === 'path' ? root.path : root.kind === 'variable' ? variables.get(root.variable) : undefined;
  if (start === undefined || start.length === 0) return undefined;
  return steps.includes(ALL_ELEMENTS) ? [...start, ...steps] : [...start, ...steps, ALL_ELEMENTS];
}

/** For a variable, or a path without `[*]` in it: a path from the root of the document that leads to all its values. */
export function toElementPath(expression: Expression, variables: Variables): readonly Step[] | undefined {
  const [root, steps] = splitMember(expression);
  const start = root.kind === 'variable' ? variables.get(root.variable) : undefined;
  return start === undefined || steps.includes(ALL_ELEMENTS) ? undefined : [...start, ...steps];
}

function splitMember(expression: Expression): readonly [root: Expression, steps: readonly Step[]] {
  return expression.kind === 'member' ? [expression.operand, expression.steps] : [expression, []];
}

function isFromEnd(step: Step): boolean {
  return typeof step === 'number' && step < 0;
}
