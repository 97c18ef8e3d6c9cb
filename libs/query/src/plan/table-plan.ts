import { equalBytes, type KeyInterval } from '@holdfast/io';
import type { Expression } from '../language/ast.ts';
import { formatExpression } from '../language/format-expression.ts';
import { listConjuncts } from '../language/operands.ts';
import { QueryError } from '../language/query-error.ts';
import { isArray, listElements } from '../value/elements.ts';
import type { Value } from '../value/value.ts';
import { WorkBudget } from '../value/work-budget.ts';
import { deriveConstraints, isEmpty } from './constraints.ts';
import { allOf, type JoinPlan, type KeyspaceStep } from './join-plan.ts';
import type { IndexPath, PlanningContext } from './path-types.ts';
import { planSelect, type SelectPlan } from './select-plan.ts';
import { singlePaths } from './single-paths.ts';

/** The part of a join that a request to the ranges is for. */
export interface TableBindings {
  /** The position in FROM. */
  readonly table: number;
  /** For each equality of the table: an array of the values to look up. */
  readonly values: readonly Value[];
}

/** The query for the rows of one keyspace of a join. @throws QueryError, CostError */
export function planTable(text: string, { steps }: JoinPlan, { table, values }: TableBindings): SelectPlan {
  const step = steps.at(table);
  const arrays = values.filter(isArray);
  if (step?.kind !== 'keyspace' || arrays.length !== step.equalities.length)
    throw new QueryError(text, 0, 'the request does not fit the joins of the statement');
  const { at, keyspace, where, fields, orderBy, equalities } = step;
  const budget = new WorkBudget('planning the statement');
  const searches = equalities.map(({ searched }, i): Expression => {
    const items = listElements(arrays[i], budget).map((value): Expression => ({
      kind: 'literal',
      at,
      value,
    }));
    return { kind: 'in', at, operand: searched, items };
  });
  const plan = planSelect(text, {
    kind: 'select',
    keyspace,
    distinct: false,
    items: Array.from(fields, ([name, expression]) => ({ name, expression })),
    where: allOf(where === undefined ? searches : [...searches, where]),
    groupBy: [],
    having: undefined,
    orderBy,
    limit: undefined,
    offset: 0,
  });
  return needsIndex(step)
    ? {
        ...plan,
        lookup: {
          searched: equalities.map(({ searched }) => searched),
          where,
          refusal: () => refuse(text, step),
        },
      }
    : plan;
}

/** Whether a keyspace is joined by something else than its key. */
export function needsIndex({ equalities }: KeyspaceStep): boolean {
  const isKey = (searched: Expression): boolean => searched.kind === 'column' && searched.name === 'key';
  return equalities.length > 0 && !equalities.some(({ searched }) => isKey(searched));
}

/**
 * Rejects the query for a joined keyspace unless an index has different entries to read for different values. The result does not
 * depend on the number of rows, so a join that is accepted on test data is also accepted in production.
 *
 * @param keys only rows with these keys exist for the caller; undefined = all
 * @throws QueryError
 */
export function checkLookup(
  plan: SelectPlan,
  keys: readonly KeyInterval[] | undefined,
  environment: PlanningContext,
): void {
  if (plan.lookup === undefined) return;
  const { searched, where, refusal } = plan.lookup;
  if (isEmpty(deriveConstraints(where))) return;
  const [first, second] = ['?', '!'].map((value) => {
    const right: Expression = { kind: 'literal', at: 0, value };
    return searched.map((left): Expression => ({ kind: 'comparison', at: 0, operator: '=', left, right }));
  });
  // A condition on a searched field can exclude these arbitrary values.
  const others = listConjuncts(where).filter((other) =>
    [first, second].every((searches) => !isEmpty(deriveConstraints(allOf([...searches, other])))),
  );
  const [some, other] = [first, second].map((searches) => {
    const all = allOf([...searches, ...others]);
    const wanted = {
      where: all,
      orderBy: [],
      isInKeyOrder: true,
      rowsMax: undefined,
      fields: undefined,
      keys,
    };
    return singlePaths(wanted, deriveConstraints(all), environment).filter((path) => path.kind === 'index');
  });
  if (some.every((path) => other.some((same) => readSameEntries(path, same)))) throw refusal();
}

function readSameEntries(a: IndexPath, b: IndexPath): boolean {
  return (
    a.index.id === b.index.id &&
    a.spans.length === b.spans.length &&
    a.spans.every(
      ({ start, end }, i) => equalBytes(start, b.spans[i].start) && equalBytes(end, b.spans[i].end),
    )
  );
}

function refuse(text: string, { at, keyspace, equalities }: KeyspaceStep): QueryError {
  const fields = equalities.map(({ searched }) => formatExpression(searched)).join(', ');
  const reason = `this join would read all of ${keyspace} for each row: it needs a ready index on ${keyspace} (${fields})`;
  return new QueryError(text, at, reason);
}
