import { formatPath } from '@holdfast/index';
import type { Expression } from '../program/expression.ts';
import { listOperands } from '../program/operands.ts';
import { Compiler, toWrite, type Write } from './compiler.ts';
import { MismatchError } from './mismatch-error.ts';
import type { FieldList, RowView } from './row-view.ts';

/** Longest name of a field in the reason of a failure, in characters. */
const NAME_CHARS_MAX = 100;

/**
 * Compiles the right side of an assignment. In a query, an expression without a value is NULL, but writing that would erase
 * data. So the result is JSON in one of two forms: an array with the new value, or a string that says why there is none.
 */
export function compileAssignment(expression: Expression, fields: FieldList): Write {
  const compiler = new Compiler(fields, { isStrict: true, checks: 'change' });
  const write =
    expression.kind === 'path' ? compiler.json(expression) : toWrite(compiler.assigned(expression));
  const operands = fieldsIn(expression).map((field) => ({ field, evaluate: compiler.value(field) }));
  const whyNull = (view: RowView): string => {
    for (const { field, evaluate } of operands) {
      const value = evaluate(view);
      if (value !== undefined && value !== null) continue;
      const name = (formatPath(field.path) || '_value').slice(0, NAME_CHARS_MAX);
      if (value === null) return `${name} is null; COALESCE gives it a default`;
      return `the row has no field ${name}; COALESCE gives it a default, and a string has single quotes`;
    }
    return expression.kind === 'case'
      ? 'the result of CASE is NULL, or no WHEN is true and there is no ELSE'
      : 'the expression is NULL';
  };
  return (view) => {
    try {
      const json = write(view);
      return json === undefined ? JSON.stringify(whyNull(view)) : `[${json}]`;
    } catch (error) {
      if (error instanceof MismatchError) return JSON.stringify(error.reason);
      throw error;
    }
  };
}

function fieldsIn(expression: Expression): readonly (Expression & { readonly kind: 'path' })[] {
  return expression.kind === 'path' ? [expression] : listOperands(expression).flatMap(fieldsIn);
}
