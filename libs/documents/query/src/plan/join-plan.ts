import {
  type Expression,
  findCollation,
  findExpression,
  listConjuncts,
  listOperands,
  mapOperands,
  type OrderItem,
  stepsOfExpressions,
  UnnestVariable,
} from '@holdfast/expression';
import { formatPath } from '@holdfast/index';
import { isConstant } from '../bind/expression-builder.ts';
import { formatExpression } from '../bind/format-expression.ts';
import { castToTime, withType } from '../bind/types.ts';
import type { JoinedKeyspace, JoinedTable, JoinStatement } from '../language/ast.ts';
import { QueryError } from '../language/query-error.ts';
import { type CheckedSide, toCheckedSide, toMismatchCondition } from './join-mismatch.ts';
import { planSelect, type SelectPlan } from './select-plan.ts';

// A join is an index nested-loop join in the order of FROM. The ranges return the fields that the statement uses of each keyspace,
// and the coordinator combines them into one document per joined row: `{"o": {"_key": …, "total": …}, "c": {"name": …}}`.

/** `inner = outer`, by which the rows of a keyspace are found. */
interface JoinEquality {
  /** Over the rows of the keyspace, as its ranges evaluate it. */
  readonly searched: Expression;
  /** The same over joined rows. */
  readonly inner: Expression;
  /** Over the joined rows of the earlier tables. */
  readonly outer: Expression;
  /** The sides that can have values of the wrong type, over joined rows. */
  readonly checkedInner: CheckedSide | undefined;
  readonly checkedOuter: CheckedSide | undefined;
  /** The condition of the rows of the keyspace whose inner side has such a value. */
  readonly mismatched: Expression | undefined;
}

export interface KeyspaceStep extends JoinedKeyspace {
  /** What the ranges test, return and sort by, apart from the equalities. */
  readonly where: Expression | undefined;
  readonly fields: ReadonlyMap<string, Expression>;
  readonly orderBy: readonly OrderItem[];
  /** None for the first table, at least one for the others. */
  readonly equalities: readonly JoinEquality[];
}

/** A table of a join. Its `on` and `array` are over joined rows, and `on` has only what the ranges do not test. */
export type JoinStep =
  | KeyspaceStep
  | (JoinedTable & { readonly kind: 'unnest'; readonly on: Expression | undefined });

export interface JoinPlan {
  /** None without FROM: then there is one row without fields. */
  readonly steps: readonly JoinStep[];
  /** The rest of the statement, over joined rows. It has no ORDER BY if the first table is read in that order. */
  readonly result: SelectPlan;
}

type Field = Expression & { readonly kind: 'path' | 'column' };

/** @throws QueryError, also for a join without an equality @throws CostError */
export function planJoin(text: string, statement: JoinStatement): JoinPlan {
  return new JoinPlanner(text, statement).plan();
}

/** The same join, whose rows have the keys of all its keyspaces. */
export function withKeys(plan: JoinPlan): JoinPlan {
  const key: Expression = { kind: 'column', at: 0, name: '_key' };
  const steps = plan.steps.map((step) =>
    step.kind === 'keyspace' ? { ...step, fields: new Map(step.fields).set('_key', key) } : step,
  );
  return { ...plan, steps };
}

export function allOf(operands: readonly Expression[]): Expression | undefined {
  return operands.length > 1 ? { kind: 'and', at: operands[0].at, operands } : operands.at(0);
}

class JoinPlanner {
  readonly #text: string;
  readonly #statement: JoinStatement;
  readonly #tables: readonly JoinedTable[];
  /** Those of each table that joined rows contain, by their names there. */
  readonly #fields: readonly Map<string, Expression>[];
  /** The parts of WHERE, and of the conditions of inner joins, which have the same effect. */
  #required: readonly Expression[] = [];

  constructor(text: string, statement: JoinStatement) {
    this.#text = text;
    this.#statement = statement;
    this.#tables = statement.tables;
    this.#fields = statement.tables.map(() => new Map());
  }

  plan(): JoinPlan {
    const { tables, items, where, groupBy, having, distinctOn, orderBy, ...clauses } = this.#statement;
    const from = tables.map((table) => (table.kind === 'unnest' ? table.array : table.on));
    const outputs = [...items, ...orderBy].map(({ expression }) => expression);
    // This comes first, because it bounds every other walk through the expressions.
    const steps = stepsOfExpressions([...from, where, having, ...outputs, ...groupBy, ...(distinctOn ?? [])]);
    for (const expression of [...from, where]) {
      const aggregate = expression && findExpression(expression, isAggregate);
      if (aggregate !== undefined)
        this.#fail(aggregate.at, 'an aggregate cannot stand in FROM or WHERE: use HAVING');
    }
    const inner = tables.flatMap((table) =>
      table.kind === 'keyspace' && !table.isOptional ? [table.on] : [],
    );
    this.#required = [...inner, where].flatMap(listConjuncts);
    // Each part is tested as soon as its tables are known.
    const pending = new Set(this.#required);
    const take = (table: number): readonly Expression[] =>
      [...pending].filter((part) => Math.max(0, ...this.#tablesOf(part)) === table && pending.delete(part));
    const order = orderBy.map((item) => ({ ...item, expression: this.#withColumns(item.expression) }));
    const isGrouped =
      clauses.distinct ||
      [distinctOn, having, ...groupBy].some((part) => part !== undefined) ||
      outputs.some((output) => findExpression(output, isAggregate));
    const isPresorted =
      tables.length > 0 && !isGrouped && order.every(({ expression }) => this.#isOnlyOf(0, expression));
    const joinSteps = tables.map((table, i): JoinStep => {
      if (table.kind === 'unnest') {
        // Directly after the first keyspace, there is no other one whose field it could be.
        const array = this.#joined(table.array, i === 1 ? 0 : undefined);
        return { ...table, array, on: allOf(take(i).map((part) => this.#joined(part))) };
      }
      const conditions = table.isOptional ? listConjuncts(table.on) : take(i);
      return this.#keyspaceStep(table, i, conditions, i === 0 && isPresorted ? order : []);
    });
    const result = planSelect(this.#text, {
      ...clauses,
      kind: 'select',
      // No page needs a cursor to find out that there is no second row.
      limit: tables.length === 0 ? Math.min(clauses.limit ?? 1, 1) : clauses.limit,
      keyspace: tables.map(({ name }) => name).join(', '),
      items: items.map(({ name, expression }) => ({ name, expression: this.#joined(expression) })),
      where: allOf([...pending].map((part) => this.#joined(part))),
      groupBy: groupBy.map((expression) => this.#joined(expression)),
      distinctOn: distinctOn?.map((expression) => this.#joined(expression)),
      having: having && this.#joined(this.#withColumns(having)),
      orderBy: isPresorted
        ? []
        : order.map((item) => ({ ...item, expression: this.#joined(item.expression) })),
    });
    return { steps: joinSteps, result: { ...result, steps: steps + result.steps } };
  }

  #keyspaceStep(
    table: JoinedKeyspace,
    i: number,
    conditions: readonly Expression[],
    order: readonly OrderItem[],
  ): KeyspaceStep {
    const own: Expression[] = [];
    const others: Expression[] = [];
    const equalities: JoinEquality[] = [];
    for (const condition of conditions) {
      const equality = this.#equality(i, condition);
      if (equality !== undefined) equalities.push(equality);
      else if (this.#isOnlyOf(i, condition)) own.push(withoutTables(condition));
      else others.push(this.#joined(condition));
    }
    // FALSE has replaced the conditions beside it, and nothing is read then.
    const isEmpty = [...own, ...this.#required].some((condition) => isConstant(condition, false));
    if (i > 0 && equalities.length === 0 && !isEmpty) {
      const key = formatPath([table.name, '_key']);
      const reason = `this join would read all of ${table.keyspace} for each row: it needs a condition such as ${key} = …, which compares the key or an indexed field with the rows before it`;
      this.#fail(table.at, reason);
    }
    const orderBy = order.map((item) => ({ ...item, expression: withoutTables(item.expression) }));
    return { ...table, on: allOf(others), where: allOf(own), fields: this.#fields[i], orderBy, equalities };
  }

  #equality(table: number, condition: Expression): JoinEquality | undefined {
    if (condition.kind !== 'comparison' || condition.operator !== '=') return undefined;
    const { left, right } = condition;
    const sides = this.#tablesOf(left).includes(table) ? [left, right] : [right, left];
    // The cast gives all spellings of an instant the same text.
    const [inner, outer] = findCollation(left, right) === 'time' ? sides.map(castToTime) : sides;
    const [own, earlier] = [this.#tablesOf(inner), this.#tablesOf(outer)];
    if (own.length !== 1 || own[0] !== table || earlier.length === 0 || earlier.includes(table))
      return undefined;
    const checked = [toCheckedSide(sides[0], sides[1]), toCheckedSide(sides[1], sides[0])];
    const [checkedInner, checkedOuter] = checked.map(
      (side) => side && { ...side, operand: this.#joined(side.operand) },
    );
    return {
      searched: withoutTables(inner),
      inner: this.#joined(inner),
      outer: this.#joined(outer),
      checkedInner: checkedInner && {
        ...checkedInner,
        searchedKey: formatPath([this.#tables[earlier[0]].name, '_key']),
      },
      checkedOuter,
      mismatched: checked[0] && withoutTables(toMismatchCondition(checked[0])),
    };
  }

  #isOnlyOf(table: number, expression: Expression): boolean {
    return this.#tablesOf(expression).every((one) => one === table);
  }

  /** The positions in FROM of the tables that an expression uses. */
  #tablesOf(expression: Expression): readonly number[] {
    if (isField(expression)) return [expression.table ?? this.#refuse(expression)];
    if (isElement(expression)) return [this.#tables.findIndex(({ kind }) => kind === 'unnest')];
    return [...new Set(listOperands(expression).flatMap((operand) => this.#tablesOf(operand)))];
  }

  /** The expression over joined rows. @param implied the table of fields that name none */
  #joined(expression: Expression, implied?: number): Expression {
    const { at } = expression;
    if (isElement(expression))
      return withType({ kind: 'path', at, path: [expression.name] }, expression.type);
    if (!isField(expression)) return mapAll(expression, (operand) => this.#joined(operand, implied));
    const table = expression.table ?? implied ?? this.#refuse(expression);
    const name = formatFieldName(expression);
    this.#fields[table].set(name, withoutTables(expression));
    return withType({ kind: 'path', at, path: [this.#tables[table].name, name] }, expression.type);
  }

  /** In HAVING and ORDER BY, a name without a table is that of a column of the result. */
  #withColumns(expression: Expression): Expression {
    if (expression.kind !== 'path') return mapOperands(expression, (operand) => this.#withColumns(operand));
    const { table, path } = expression;
    const isName = table === undefined && path.length === 1;
    return this.#statement.items.find(({ name }) => isName && name === path[0])?.expression ?? expression;
  }

  /** Documents have no schema, so nothing else can tell which keyspace has a field. */
  #refuse(field: Field): never {
    const name = formatFieldName(field);
    const first = this.#tables.at(0);
    if (first === undefined) return this.#fail(field.at, `${name} is a field, and the statement has no FROM`);
    return this.#fail(
      field.at,
      `in a join, a field begins with its keyspace, as in ${formatPath([first.name])}.${name}`,
    );
  }

  #fail(at: number, reason: string): never {
    throw new QueryError(this.#text, at, reason);
  }
}

function isField(expression: Expression): expression is Field {
  return expression.kind === 'path' || expression.kind === 'column';
}

function isElement(expression: Expression): expression is Expression & { readonly kind: 'variable' } {
  return expression.kind === 'variable' && expression.variable === UnnestVariable.element;
}

function isAggregate({ kind }: Expression): boolean {
  return kind === 'aggregate';
}

/** A field as a statement writes it. Different fields have different names. */
function formatFieldName(field: Field): string {
  return formatExpression(field).toWellFormed();
}

function withoutTables(expression: Expression): Expression {
  if (!isField(expression)) return mapAll(expression, withoutTables);
  const { table: _, ...field } = expression;
  return field;
}

/** As `mapOperands`, and also inside of aggregates. */
function mapAll(expression: Expression, change: (operand: Expression) => Expression): Expression {
  if (expression.kind !== 'aggregate') return mapOperands(expression, change);
  return { ...expression, operand: expression.operand && change(expression.operand) };
}
