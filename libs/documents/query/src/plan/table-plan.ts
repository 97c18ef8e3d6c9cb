import {
  type Expression,
  isArray,
  listConjuncts,
  listElements,
  literal,
  type Value,
  WorkBudget,
} from '@holdfast/expression';
import {
  checkFields,
  DefinitionError,
  formatIndexExpression,
  formatIndexField,
  type IndexExpression,
  parseIndexExpression,
  PathError,
} from '@holdfast/index';
import { assert, type KeyInterval } from '@holdfast/io';
import { formatExpression, toWrittenPath } from '../bind/format-expression.ts';
import { QueryError } from '../language/query-error.ts';
import { deriveConstraints, isEmpty } from './constraints.ts';
import { toIndexField } from './indexed-expression.ts';
import { allOf, type JoinPlan, type KeyspaceStep } from './join-plan.ts';
import type { IndexPath, PlanningContext, UsableIndex } from './path-types.ts';
import { planSelect, type SelectPlan } from './select-plan.ts';
import { isSameEntries, singlePaths } from './single-paths.ts';

/** The part of a join that a query is for. */
export interface TableBindings {
  /** The position in FROM. */
  readonly table: number;
  /** For each equality of the table: an array of the values to look up. */
  readonly values: readonly Value[];
  /** The position of an equality: the query finds one row that has a value of the wrong type for it. */
  readonly mismatchOf?: number | undefined;
}

/** The index for a join exists, but is not complete at the revision of the statement. */
export class IndexNotReadyError extends Error {
  override readonly name = 'IndexNotReadyError';
}

/** An index that a statement cannot use at its revision. */
interface LaterIndex extends Omit<UsableIndex, 'statistics'> {
  /** It has been completed since. */
  readonly isReady: boolean;
}

/** The query for the rows of one keyspace of a join. @throws QueryError, CostError */
export function planTable(
  text: string,
  { steps }: JoinPlan,
  { table, values, mismatchOf }: TableBindings,
): SelectPlan {
  const step = steps.at(table);
  const arrays = values.filter(isArray);
  assert(step?.kind === 'keyspace' && arrays.length === step.equalities.length, 'each equality has values');
  const { at, keyspace, where, fields, orderBy, equalities } = step;
  const budget = new WorkBudget('planning the statement');
  const searches = equalities.map(({ searched, mismatched }, i): Expression => {
    if (i === mismatchOf && mismatched !== undefined) return mismatched;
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
    limit: mismatchOf === undefined ? undefined : 1,
    offset: 0,
  });
  return needsIndex(step)
    ? {
        ...plan,
        lookup: {
          searched: equalities.map(({ searched }) => searched),
          where,
          refusal: refuse(text, step).message,
        },
      }
    : plan;
}

/** Whether a keyspace is joined by something else than its key. */
export function needsIndex({ equalities }: KeyspaceStep): boolean {
  const isKey = (searched: Expression): boolean => searched.kind === 'column' && searched.name === '_key';
  return equalities.length > 0 && !equalities.some(({ searched }) => isKey(searched));
}

/**
 * Rejects the query for a joined keyspace unless an index has different entries to read for different values. The result does not
 * depend on the number of rows, so a join that is accepted on test data is also accepted in production.
 *
 * @param keys only rows with these keys exist for the caller; undefined = all
 * @throws QueryError; IndexNotReadyError if one of the `later` indexes will serve the join
 */
export function checkLookup(
  plan: SelectPlan,
  keys: readonly KeyInterval[] | undefined,
  environment: PlanningContext,
  later: readonly LaterIndex[] = [],
): void {
  if (plan.lookup === undefined) return;
  const { searched, where, refusal } = plan.lookup;
  if (isEmpty(deriveConstraints(where))) return;
  // These values are valid as text and as times.
  const [first, second] = ['0001-01-01', '0001-01-02'].map((value) =>
    searched.map((left): Expression => ({
      kind: 'comparison',
      at: 0,
      operator: '=',
      left,
      right: literal(0, value),
    })),
  );
  // A condition on a searched field can exclude these arbitrary values.
  const others = listConjuncts(where).filter((other) =>
    [first, second].every((searches) => !isEmpty(deriveConstraints(allOf([...searches, other])))),
  );
  const listPaths = (
    searches: readonly Expression[],
    indexes: readonly UsableIndex[],
  ): readonly IndexPath[] => {
    const all = allOf([...searches, ...others]);
    const wanted = {
      where: all,
      orderBy: [],
      isInKeyOrder: true,
      rowsMax: undefined,
      fields: undefined,
      keys,
    };
    return singlePaths(wanted, deriveConstraints(all), { ...environment, indexes }).filter(
      (path) => path.kind === 'index',
    );
  };
  const isServedBy = (indexes: readonly UsableIndex[]): boolean => {
    const other = listPaths(second, indexes);
    return listPaths(first, indexes).some((path) => !other.some((same) => readSameEntries(path, same)));
  };
  if (isServedBy(environment.indexes)) return;
  const statistics = { count: 0, sample: [], perValue: [] };
  const awaited = later.find((index) => isServedBy([{ ...index, statistics }]));
  if (awaited === undefined) throw new QueryError('', undefined, refusal);
  const state = awaited.isReady ? 'was completed after the revision that it reads' : 'is being built';
  throw new IndexNotReadyError(
    `this join needs the index ${awaited.name} of ${plan.keyspace}, which ${state}`,
  );
}

function readSameEntries(a: IndexPath, b: IndexPath): boolean {
  return a.index.id === b.index.id && isSameEntries(a.spans, b.spans);
}

function refuse(text: string, { at, keyspace, equalities }: KeyspaceStep): QueryError {
  const searched = equalities.map((equality) => equality.searched);
  const fields: IndexExpression[] = [];
  for (const field of searched.map(toIndexField))
    if (field !== undefined && isValidIndex([...fields, field])) fields.push(field);
  const advice =
    fields.length === 0
      ? `no index can have ${searched.map((one) => formatExpression(one)).join(' or ')}; compare the key, or a field as it is or in LOWER, CASEFOLD, TRIM or TIME_MS; ::text after a time compares its text`
      : `it needs a ready index on ${keyspace} (${fields.map((field) => formatField(field, keyspace)).join(', ')})`;
  return new QueryError(text, at, `this join would read all of ${keyspace} for each row: ${advice}`);
}

function isValidIndex(fields: readonly IndexExpression[]): boolean {
  try {
    checkFields(
      fields.map((field) => ({ ...parseIndexExpression(formatIndexExpression(field)), descending: false })),
    );
    return true;
  } catch (error) {
    if (error instanceof DefinitionError || error instanceof PathError) return false;
    throw error;
  }
}

/** As `CREATE INDEX` takes it, where some names mean something else than a member. */
function formatField(field: IndexExpression, keyspace: string): string {
  return formatIndexField({ ...field, path: toWrittenPath(field.path, keyspace) });
}
