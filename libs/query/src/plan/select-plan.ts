import { formatPath, type JsonPath } from '@holdfast/index';
import type { AggregateName, Expression, OrderItem, SelectItem, SelectStatement } from '../language/ast.ts';
import { listOperands } from '../language/operands.ts';
import { QueryError } from '../language/query-error.ts';
import { WorkBudget } from '../value/work-budget.ts';
import { stepsOfExpressions } from './statement-steps.ts';

export interface Aggregate {
  readonly name: AggregateName;
  readonly distinct: boolean;
  readonly operand: Expression | undefined;
}

interface SelectPlanParts {
  readonly keyspace: string;
  readonly where: Expression | undefined;
  readonly orderBy: readonly OrderItem[];
  readonly limit: number | undefined;
  readonly offset: number;
  /** The work of compiling the statement, in the steps of a `WorkBudget`. */
  readonly steps: number;
}

/** Each matching row is one row of the result. */
export interface RowsPlan extends SelectPlanParts {
  readonly kind: 'rows';
  readonly items: readonly SelectItem[];
}

/** `SELECT *`. */
const EVERYTHING: readonly SelectItem[] = [
  { name: 'key', expression: { kind: 'column', at: 0, name: 'key' } },
  { name: 'value', expression: { kind: 'path', at: 0, path: [] } },
];

/** Rows are grouped. `items`, `having` and `orderBy` are computed from the slots of a group. */
export interface GroupsPlan extends SelectPlanParts {
  readonly kind: 'groups';
  readonly items: readonly SelectItem[];
  readonly having: Expression | undefined;
  /** The expressions of GROUP BY: the first slots. */
  readonly groupBy: readonly Expression[];
  /** The slots after them. */
  readonly aggregates: readonly Aggregate[];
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
  const { keyspace, where, orderBy, limit, offset, distinct, items, having } = statement;
  const outputs = [...(items ?? []), ...orderBy].map(({ expression }) => expression);
  // This comes first, because it bounds every other walk through the expressions.
  const steps = stepsOfExpressions([where, having, ...outputs, ...statement.groupBy]);
  const parts = { keyspace, where, limit, offset, steps };
  const misplaced = where === undefined ? undefined : findAggregate(where);
  if (misplaced !== undefined)
    throw new QueryError(text, misplaced.at, 'an aggregate cannot stand in WHERE: use HAVING');
  const isGrouped =
    statement.groupBy.length > 0 || having !== undefined || outputs.some((one) => findAggregate(one));
  if (!isGrouped && !distinct) return { kind: 'rows', ...parts, orderBy, items: items ?? EVERYTHING };
  if (items === undefined)
    throw new QueryError(text, 0, 'SELECT * has the key, which is different in every row: name the columns');
  if (isGrouped && distinct) throw new QueryError(text, 0, 'groups are distinct already: leave DISTINCT out');
  const columns = new Map(items.map(({ name, expression }) => [name, expression]));
  const groupBy = distinct
    ? items.map(({ expression }) => expression)
    : statement.groupBy.map((expression) => columnNamed(expression, columns) ?? expression);
  // The names of columns have been replaced by their expressions.
  stepsOfExpressions(groupBy);
  const aggregate = groupBy.find(findAggregate);
  if (aggregate !== undefined) {
    throw new QueryError(text, aggregate.at, 'rows cannot be grouped by what is computed of their group');
  }
  const slots = new SlotMaker(text, groupBy, distinct);
  const plan: GroupsPlan = {
    kind: 'groups',
    ...parts,
    groupBy,
    items: items.map(({ name, expression }) => ({ name, expression: slots.replace(expression) })),
    having: having === undefined ? undefined : slots.replace(having, columns),
    orderBy: orderBy.map((item) => ({ ...item, expression: slots.replace(item.expression, columns) })),
    aggregates: slots.aggregates,
  };
  const results = [...plan.items, ...plan.orderBy].map(({ expression }) => expression);
  const operands = plan.aggregates.map(({ operand }) => operand);
  return { ...plan, steps: stepsOfExpressions([where, plan.having, ...results, ...groupBy, ...operands]) };
}

function findAggregate(expression: Expression): Expression | undefined {
  if (expression.kind === 'aggregate') return expression;
  for (const operand of listOperands(expression)) {
    const found = findAggregate(operand);
    if (found !== undefined) return found;
  }
  return undefined;
}

type Columns = ReadonlyMap<string, Expression>;

/** The result column with this name, if rows can be grouped by it. */
function columnNamed(expression: Expression, columns: Columns): Expression | undefined {
  if (expression.kind !== 'path' || expression.path.length !== 1) return undefined;
  const column = columns.get(String(expression.path[0]));
  return column === undefined || findAggregate(column) !== undefined ? undefined : column;
}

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
    if (grouped !== -1) return { kind: 'slot', at, slot: grouped };
    switch (expression.kind) {
      case 'aggregate': {
        if (expression.operand !== undefined && findAggregate(expression.operand) !== undefined) {
          throw new QueryError(this.#text, at, 'an aggregate cannot stand inside another one');
        }
        if (!this.#known.includes(shape)) {
          this.#known.push(shape);
          this.aggregates.push(expression);
        }
        return { kind: 'slot', at, slot: this.#groupBy.length + this.#known.indexOf(shape) };
      }
      case 'path':
      case 'column': {
        const name = expression.kind === 'column' ? expression.name : formatPath(expression.path);
        const column = expression.kind === 'path' ? columns?.get(name) : undefined;
        if (column !== undefined) return this.replace(column);
        const reason = this.#distinct
          ? `ORDER BY takes columns of the result after DISTINCT: ${name} is none`
          : `${name} differs inside of a group: put it into GROUP BY or into an aggregate`;
        throw new QueryError(this.#text, at, reason);
      }
      default:
        return mapOperands(expression, (operand) => this.replace(operand, columns));
    }
  }

  /** Expressions with the same shape have the same value. A long text is replaced by its number, so that it is not copied. */
  #describeShape(expression: Expression): string {
    return JSON.stringify(expression, (name, value: unknown) => {
      if (name === 'at') return undefined;
      if (typeof value === 'bigint') return `${value}n`;
      if (typeof value !== 'string' || value.length <= SHORT_CHARS_MAX) return value;
      if (!this.#longTexts.has(value)) this.#longTexts.set(value, this.#longTexts.size);
      return { longText: this.#longTexts.get(value) };
    });
  }
}

function mapOperands(expression: Expression, change: (operand: Expression) => Expression): Expression {
  switch (expression.kind) {
    case 'negate':
    case 'not':
    case 'isNull':
      return { ...expression, operand: change(expression.operand) };
    case 'arithmetic':
    case 'comparison':
      return { ...expression, left: change(expression.left), right: change(expression.right) };
    case 'and':
    case 'or':
    case 'call':
      return { ...expression, operands: expression.operands.map(change) };
    case 'in':
      return { ...expression, operand: change(expression.operand), items: expression.items.map(change) };
    case 'element':
      return { ...expression, operand: change(expression.operand), array: change(expression.array) };
    case 'like':
      return { ...expression, operand: change(expression.operand), pattern: change(expression.pattern) };
    default:
      return expression;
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
    if (expression.kind === 'column' && expression.name !== 'key') return false;
    return listOperands(expression).every(visit);
  };
  return expressions.every(visit) ? fields : undefined;
}
