import { Compiler, type FieldList, literal } from '@holdfast/expression';
import type { SelectItem } from '../language/ast.ts';
import type { SelectPlan } from './select-plan.ts';

/** Marks the query of an `INSERT … SELECT`. As a column, it needs no place in the program, and a node of 0.1.0 accepts it. */
export const INSERT_MARK = { name: '\0insert', expression: literal(0, null) } as const;

/**
 * The compiler for the values that a query returns. If they are inserted, an operation without a result is an error, because its NULL
 * would lose the value.
 */
export function createResultCompiler(items: readonly SelectItem[], fields: FieldList): Compiler {
  return new Compiler(fields, { isStrict: isInsertQuery(items) });
}

export function isInsertQuery(items: readonly Pick<SelectItem, 'name'>[] = []): boolean {
  return items.some(({ name }) => name === INSERT_MARK.name);
}

/** Marks the plan of a subquery by the name of its only column, which nothing refers to after planning. */
export function markSubquery(plan: SelectPlan): SelectPlan {
  return { ...plan, items: [{ ...plan.items[0], name: INSERT_MARK.name }] };
}
