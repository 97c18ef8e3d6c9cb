import { type Expression, UnnestVariable, type ValueType } from '@holdfast/expression';
import { EVERYTHING, type SelectItem, type SelectStatement, type Statement } from '../language/ast.ts';
import { toElementType, typeOf, withType } from './types.ts';

/** To callers, an interval is a duration whose value is a number of milliseconds. */
type ResultType = Exclude<ValueType, 'interval'>;

/** A column of a result. */
export interface ResultColumn {
  /** That of its member in the rows. A row lacks the member if the value is missing. */
  readonly name: string;
  /** `unknown` for a field that no schema declares. A duration is a number of milliseconds, or a string of ISO 8601. */
  readonly type: ResultType | `${ResultType}[]` | 'unknown';
}

export function listEverything({ unnest }: SelectStatement): readonly SelectItem[] {
  if (unnest === undefined) return EVERYTHING;
  const { name, array } = unnest;
  const element: Expression = { kind: 'variable', at: 0, variable: UnnestVariable.element, name };
  return [...EVERYTHING, { name, expression: withType(element, toElementType(array.type)) }];
}

/** In their order. Undefined for a change without RETURNING. */
export function listResultColumns(statement: Statement): readonly ResultColumn[] | undefined {
  const items =
    statement.kind === 'select'
      ? (statement.items ?? listEverything(statement))
      : statement.kind === 'join'
        ? statement.items
        : statement.returning;
  return items?.map(({ name, expression }) => ({
    name,
    type: (typeOf(expression)?.replace('interval', 'duration') ?? 'unknown') as ResultColumn['type'],
  }));
}
