import {
  type AggregateName,
  type Expression,
  findCollation,
  findExpression,
  KEY_BYTES,
  listConjuncts,
  listOperands,
  mapOperands,
  type OrderItem,
  stepsOfExpressions,
  UNNEST_VARIABLES,
  UnnestVariable,
  WorkBudget,
} from '@holdfast/expression';
import { formatPath, type JsonPath } from '@holdfast/index';
import { listEverything } from '../bind/result-columns.ts';
import { withType } from '../bind/types.ts';
import { type SelectItem, type SelectStatement } from '../language/ast.ts';
import { QueryError } from '../language/query-error.ts';
import { formatCollatedName } from './indexed-expression.ts';

export interface Aggregate {
  readonly name: AggregateName;
  readonly distinct: boolean;
  readonly operand: Expression | undefined;
}

/** What `checkLookup` needs to know about the query for a joined keyspace. */
interface Lookup {
  /** The expressions whose values are looked up. */
  readonly searched: readonly Expression[];
  /** The rest of the condition. */
  readonly where: Expression | undefined;
  /** The message if no index serves it. */
  readonly refusal: string;
}

interface SelectPlanParts {
  readonly keyspace: string;
  readonly where: Expression | undefined;
  readonly orderBy: readonly OrderItem[];
  readonly limit: number | undefined;
  readonly offset: number;
  /** The work of compiling the statement, in the steps of a `WorkBudget`. */
  readonly steps: number;
  /** Set for the query that finds the rows of a joined keyspace by an index. */
  readonly lookup?: Lookup | undefined;
  /** See `Wanted.index`. It is no part of the program, so a node of an earlier release ignores it. */
  readonly index?: string | undefined;
}

/** Each matching row is one row of the result. */
export interface RowsPlan extends SelectPlanParts {
  readonly kind: 'rows';
  readonly items: readonly SelectItem[];
}

/** Rows are grouped. `items`, `having` and `orderBy` are computed from the slots of a group. */
export interface GroupsPlan extends SelectPlanParts {
  readonly kind: 'groups';
  readonly items: readonly SelectItem[];
  readonly having: Expression | undefined;
  /** The expressions of GROUP BY: the first slots. */
  readonly groupBy: readonly Expression[];
  /** The slots after them. */
  readonly aggregates: readonly Aggregate[];
  /** Groups with equal columns are returned once. */
  readonly distinct: boolean;
  /** Each row counts once for each element of an array that satisfies the part of WHERE that is about elements. */
  readonly unnest: { readonly array: Expression; readonly where: Expression | undefined } | undefined;
  /** Rows form groups by `on` instead, and `groupBy` is computed for the first row of each, in this order. */
  readonly first: { readonly on: readonly Expression[]; readonly orderBy: readonly OrderItem[] } | undefined;
}

export type SelectPlan = RowsPlan | GroupsPlan;

/**
 * The logical plan of a statement, without the way to find its rows.
 *
 * @param text the statement, for the position of errors
 * @throws QueryError for an aggregate in the wrong clause, or a column that is neither grouped nor aggregated
 * @throws CostError
 */
export function planSelect(text: string, statement: SelectStatement): SelectPlan {
  const { keyspace, orderBy, limit, offset, distinct, distinctOn, having, unnest } = statement;
  const items = statement.items ?? listEverything(statement);
  const outputs = [...items, ...orderBy].map(({ expression }) => expression);
  const grouping = [...statement.groupBy, ...(distinctOn ?? [])];
  // This comes first, because it bounds every other walk through the expressions.
  const steps = stepsOfExpressions([statement.where, unnest?.array, having, ...outputs, ...grouping]);
  const refuseAggregates = (expressions: readonly (Expression | undefined)[], reason: string): void => {
    const found = expressions.map((expression) => expression && findAggregate(expression)).find(Boolean);
    if (found !== undefined) throw new QueryError(text, found.at, reason);
  };
  refuseAggregates([statement.where], 'an aggregate cannot stand in WHERE: use HAVING');
  refuseAggregates([unnest?.array], 'an aggregate cannot stand in FROM');
  refuseAggregates(grouping, 'rows cannot be grouped by what is computed of their group');
  const isGrouped =
    statement.groupBy.length > 0 || having !== undefined || outputs.some((one) => findAggregate(one));
  if (!isGrouped && !distinct && distinctOn === undefined && unnest === undefined) {
    const { where } = statement;
    return {
      kind: 'rows',
      keyspace,
      where,
      limit,
      offset,
      steps,
      orderBy: withoutImpliedKey(withoutFixedItems(orderBy, where)),
      items,
    };
  }
  if (statement.items === undefined && (isGrouped || distinct))
    throw new QueryError(text, 0, 'SELECT * has the key, which is different in every row: name the columns');
  if (isGrouped && distinctOn !== undefined)
    throw new QueryError(
      text,
      distinctOn[0].at,
      'DISTINCT ON selects rows, and cannot be combined with groups',
    );
  const first =
    isGrouped || distinct
      ? undefined
      : { on: distinctOn ?? ROW_AND_POSITION, orderBy: distinctOn ? orderBy : [] };
  const groupBy = isGrouped ? statement.groupBy : first ? outputs : items.map(({ expression }) => expression);
  const columns = new Map(items.map(({ name, expression }) => [name, expression]));
  const slots = new SlotMaker(text, groupBy, !isGrouped);
  const plan: GroupsPlan = {
    kind: 'groups',
    keyspace,
    ...splitWhere(statement),
    limit,
    offset,
    steps,
    distinct: distinct && isGrouped,
    first,
    groupBy,
    items: items.map(({ name, expression }) => ({ name, expression: slots.replace(expression) })),
    having: having === undefined ? undefined : slots.replace(having, columns),
    orderBy: orderBy.map((item) => ({ ...item, expression: slots.replace(item.expression, columns) })),
    aggregates: slots.aggregates,
  };
  const results = [...plan.items, ...plan.orderBy].map(({ expression }) => expression);
  const total = stepsOfExpressions([plan.where, plan.having, ...results, ...listRowExpressions(plan)]);
  if (plan.distinct) {
    // Otherwise the order of a row would depend on which of the equal ones is kept.
    const ofColumns = new SlotMaker(text, results.slice(0, items.length), true);
    for (const expression of results.slice(items.length)) ofColumns.replace(expression);
  }
  return { ...plan, steps: total };
}

/** The rows of `UNNEST` without groups are all different. */
const ROW_AND_POSITION: readonly Expression[] = [
  { kind: 'column', at: 0, name: KEY_BYTES },
  { kind: 'variable', at: 0, variable: UnnestVariable.position, name: 'position' },
];

/** A field that the condition compares with one value does not change the order, but it would hide that an index has it. */
function withoutFixedItems(
  orderBy: readonly OrderItem[],
  where: Expression | undefined,
): readonly OrderItem[] {
  if (orderBy.length === 0) return orderBy;
  const fixed = new Set(
    listConjuncts(where).map((one) => {
      if (one.kind !== 'comparison' || one.operator !== '=') return undefined;
      const [field, constant] = one.left.kind === 'literal' ? [one.right, one.left] : [one.left, one.right];
      return constant.kind === 'literal'
        ? formatCollatedName(field, findCollation(field, constant))
        : undefined;
    }),
  );
  fixed.delete(undefined);
  const items = orderBy.filter(({ expression }) => !fixed.has(formatCollatedName(expression)));
  const last = orderBy[orderBy.length - 1];
  if (items.at(-1) === last) return items;
  // The last item also gives the direction of the keys.
  const { descending } = last;
  return [
    ...items,
    { expression: { kind: 'column', at: 0, name: '_key' }, descending, nullsFirst: !descending },
  ];
}

/** Rows with equal values are sorted by key in the direction of the last item anyway, and so are the entries of an index. */
function withoutImpliedKey(orderBy: readonly OrderItem[]): readonly OrderItem[] {
  const at = orderBy.findIndex(
    ({ expression }) => expression.kind === 'column' && expression.name === '_key',
  );
  return at > 0 && orderBy[at].descending === orderBy[at - 1].descending ? orderBy.slice(0, at) : orderBy;
}

/** Conditions that are not about the element of `UNNEST` are tested once for each row, and can use indexes. */
function splitWhere({ where, unnest }: SelectStatement): Pick<GroupsPlan, 'where' | 'unnest'> {
  if (unnest === undefined) return { where, unnest };
  const isElement = (part: Expression): boolean =>
    part.kind === 'variable' && part.variable < UNNEST_VARIABLES;
  const select = (hasElement: boolean): Expression | undefined => {
    const operands = listConjuncts(where).filter(
      (one) => (findExpression(one, isElement) !== undefined) === hasElement,
    );
    return operands.length > 1 ? { kind: 'and', at: operands[0].at, operands } : operands.at(0);
  };
  return { where: select(false), unnest: { array: unnest.array, where: select(true) } };
}

/** What is computed for the rows that satisfy `plan.where`. */
export function listRowExpressions({
  unnest,
  first,
  groupBy,
  aggregates,
}: GroupsPlan): readonly Expression[] {
  const ranking =
    first === undefined ? [] : [...first.on, ...first.orderBy.map(({ expression }) => expression)];
  const all = [
    unnest?.array,
    unnest?.where,
    ...ranking,
    ...groupBy,
    ...aggregates.map(({ operand }) => operand),
  ];
  return all.filter((expression) => expression !== undefined);
}

function findAggregate(expression: Expression): Expression | undefined {
  return findExpression(expression, ({ kind }) => kind === 'aggregate');
}

type Columns = ReadonlyMap<string, Expression>;

/** Longest text that is copied into the shape of an expression, in characters. */
const SHORT_CHARS_MAX = 64;

/** Replaces aggregates and grouped expressions by slots. */
class SlotMaker {
  readonly aggregates: Aggregate[] = [];
  readonly #text: string;
  readonly #distinct: boolean;
  readonly #groupBy: readonly string[];
  readonly #known: string[] = [];
  readonly #longTexts = new Map<string, number>();
  readonly #budget = new WorkBudget('planning the statement');

  constructor(text: string, groupBy: readonly Expression[], distinct: boolean) {
    this.#text = text;
    this.#distinct = distinct;
    this.#groupBy = groupBy.map((expression) => this.#describeShape(expression));
  }

  /** @param columns result columns that the expression may use by name */
  replace(expression: Expression, columns?: Columns): Expression {
    const { at } = expression;
    const shape = this.#describeShape(expression);
    this.#budget.charge(shape.length);
    const grouped = this.#groupBy.indexOf(shape);

    const toSlot = (slot: number): Expression => withType({ kind: 'slot', at, slot }, expression.type);
    if (grouped !== -1) return toSlot(grouped);

    switch (expression.kind) {
      case 'aggregate': {
        if (expression.operand !== undefined && findAggregate(expression.operand) !== undefined) {
          throw new QueryError(this.#text, at, 'an aggregate cannot stand inside another one');
        }
        if (!this.#known.includes(shape)) {
          this.#known.push(shape);
          this.aggregates.push(expression);
        }
        return toSlot(this.#groupBy.length + this.#known.indexOf(shape));
      }
      case 'variable':
        return expression.variable < UNNEST_VARIABLES ? this.#refuse(at, expression.name) : expression;
      case 'slot':
        return this.#refuse(at, 'this');
      case 'column':
        return this.#refuse(at, expression.name);
      case 'path': {
        const name = formatPath(expression.path);
        const column = columns?.get(name);
        if (column === undefined) return this.#refuse(at, name || '_value');
        return this.replace(column);
      }
      default:
        return mapOperands(expression, (operand) => this.replace(operand, columns));
    }
  }

  #refuse(at: number, name: string): never {
    const reason = this.#distinct
      ? `ORDER BY takes columns of the result after DISTINCT: ${name} is none`
      : `${name} differs inside of a group: put it into GROUP BY or into an aggregate`;
    throw new QueryError(this.#text, at, reason);
  }

  /** Expressions with the same shape have the same value. A long text is replaced by its number, so that it is not copied. */
  #describeShape(expression: Expression): string {
    return JSON.stringify(expression, (name, value: unknown) => {
      // Any other type follows from the operands.
      if (name === 'at' || (name === 'type' && value !== 'time')) return undefined;
      // The name of a column has the type of that column, even where it turns out to be a grouped field.
      if ((value as Expression | undefined)?.kind === 'path')
        return { ...(value as Expression), type: undefined };
      if (typeof value === 'bigint') return `${value}n`;
      if (typeof value !== 'string' || value.length <= SHORT_CHARS_MAX) return value;
      if (!this.#longTexts.has(value)) this.#longTexts.set(value, this.#longTexts.size);
      return { longText: this.#longTexts.get(value) };
    });
  }
}

/** The fields of the expressions as text; undefined when one needs more of a row than its key and fields. */
export function fieldsUsed(expressions: readonly Expression[]): ReadonlySet<string> | undefined {
  const fields = new Set<string>();
  const visit = (expression: Expression): boolean => {
    if (expression.kind === 'path') {
      if (expression.path.length === 0) return false;
      fields.add(formatPath(expression.path satisfies JsonPath));
    }
    if (expression.kind === 'column' && expression.name !== '_key') return false;
    return listOperands(expression).every(visit);
  };
  return expressions.every(visit) ? fields : undefined;
}
