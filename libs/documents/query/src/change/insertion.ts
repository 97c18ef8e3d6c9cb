import { decodeUtf8, utf8 } from '@holdfast/io';
import { KEY_BYTES_MAX } from '@holdfast/wire';
import { compileAssignment } from '../evaluate/assignment.ts';
import { Compiler, type Test, type Write } from '../evaluate/compiler.ts';
import { FieldList, RowView } from '../evaluate/row-view.ts';
import type { Pacing } from '../execute/pacer.ts';
import {
  COLUMNS,
  type ConflictUpdate,
  type Expression,
  type InsertStatement,
  UnnestVariable,
} from '../language/ast.ts';
import { findExpression, mapOperands } from '../language/operands.ts';
import { QueryError } from '../language/query-error.ts';
import { stepsOfExpressions } from '../plan/statement-steps.ts';
import { typeName, valueOfJson } from '../value/value.ts';
import { buildNewDocument, type FoundRow, toRow } from './row-change.ts';

const EMPTY_OBJECT = utf8('{}');

/** The rows of an INSERT, and what becomes of those whose keys have values. */
export class Insertion {
  /** In the order of VALUES, all different. */
  readonly keys: readonly string[];
  readonly onConflict: InsertStatement['onConflict'];
  /** Its rows are the results of a query, which only the coordinator has. */
  readonly hasSource: boolean;
  /** The work of compiling its expressions, in the steps of a `WorkBudget`. */
  readonly steps: number;
  readonly #rows: InsertStatement['rows'];
  #compiled: { readonly where: Test; readonly values: readonly Write[]; readonly view: RowView } | undefined;

  /** @throws QueryError for an invalid or repeated key, an aggregate, or a field in VALUES; CostError */
  constructor(text: string, { rows, source, onConflict }: InsertStatement) {
    const given = rows.flatMap(({ key, assignments }) => [key, ...assignments.map(({ value }) => value)]);
    const { where, assignments = [] } = typeof onConflict === 'object' ? onConflict : {};
    const updated = [...assignments.map(({ value }) => value), ...(where === undefined ? [] : [where])];
    this.steps = stepsOfExpressions([...given, ...updated]);
    const refuse = (expressions: readonly Expression[], kinds: readonly string[], reason: string): void => {
      for (const expression of expressions) {
        const found = findExpression(expression, ({ kind }) => kinds.includes(kind));
        if (found !== undefined) throw new QueryError(text, found.at, reason);
      }
    };
    refuse([...given, ...updated], ['aggregate'], 'rows are inserted one by one: no aggregates');
    refuse(given, ['path', 'column'], 'VALUES cannot read fields; a string has single quotes');
    this.#rows = rows;
    this.hasSource = source !== undefined;
    this.keys = evaluateKeys(text, rows, this.hasSource);
    this.onConflict =
      typeof onConflict === 'string'
        ? onConflict
        : {
            ...onConflict,
            where: where && resolveExcluded(text, where),
            assignments: assignments.map(({ path, value }) => ({
              path,
              value: resolveExcluded(text, value),
            })),
          };
  }

  /** The document of a row of VALUES, by its position. @throws FieldError, CostError */
  buildProposed(position: number, pacing: Pacing, checkDeadline: () => void): Promise<Uint8Array> {
    const { assignments } = this.#rows[position];
    const fields = new FieldList();
    const writes = assignments.map(({ value }) => compileAssignment(value, fields));
    const view = new RowView(fields);
    const values = writes.map((write) => write(view) ?? '');
    pacing.charge(view.budget.take());
    const changes = { assignments: assignments.map(({ path }) => path), removals: [] };
    return buildNewDocument({ document: EMPTY_OBJECT, values }, changes, pacing, checkDeadline);
  }

  /** The document of an existing row after DO UPDATE; undefined when its WHERE is not true. @throws FieldError, CostError */
  async buildUpdated(
    { where, assignments, removals }: ConflictUpdate,
    row: FoundRow,
    proposed: Uint8Array,
    pacing: Pacing,
    checkDeadline: () => void,
  ): Promise<Uint8Array | undefined> {
    if (this.#compiled === undefined) {
      const fields = new FieldList();
      this.#compiled = {
        where: where === undefined ? () => true : new Compiler(fields).test(where),
        values: assignments.map(({ value }) => compileAssignment(value, fields)),
        view: new RowView(fields),
      };
    }
    const { view } = this.#compiled;
    let values: readonly string[];
    try {
      view.load(toRow(row));
      view.variables[UnnestVariable.element] = valueOfJson(decodeUtf8(proposed) ?? 'null');
      if (this.#compiled.where(view) !== true) return undefined;
      values = this.#compiled.values.map((write) => write(view) ?? '');
    } finally {
      pacing.charge(view.budget.take() + proposed.length);
    }
    const changes = { assignments: assignments.map(({ path }) => path), removals };
    return buildNewDocument({ document: row.document, values }, changes, pacing, checkDeadline);
  }
}

function evaluateKeys(text: string, rows: InsertStatement['rows'], hasSource: boolean): readonly string[] {
  const fields = new FieldList();
  const evaluators = rows.map(({ key }) => new Compiler(fields).value(key));
  const view = new RowView(fields);
  const keys = new Set<string>();
  for (const [i, evaluate] of evaluators.entries()) {
    const key = evaluate(view);
    const { at } = rows[i].key;
    if (typeof key !== 'string')
      throw new QueryError(text, at, `a key is a string, and this one has the type ${typeName(key)}`);
    if (key === '' || !key.isWellFormed() || utf8(key).length > KEY_BYTES_MAX)
      throw new QueryError(text, at, `a key has 1 to ${KEY_BYTES_MAX} bytes of UTF-8`);
    if (keys.has(key))
      throw new QueryError(
        text,
        at,
        hasSource
          ? `SELECT returns the key ${JSON.stringify(key.slice(0, 100))} twice`
          : 'VALUES has this key twice',
      );
    keys.add(key);
  }
  return [...keys];
}

/** The variable is the proposed document, but `excluded` is a row, whose columns are `_key` and `_value`. */
function resolveExcluded(text: string, expression: Expression): Expression {
  const isExcluded = (part: Expression): boolean =>
    part.kind === 'variable' && part.variable === UnnestVariable.element;
  if (expression.kind !== 'member' || !isExcluded(expression.operand))
    return mapOperands(expression, (operand) => resolveExcluded(text, operand));
  const { at, operand, steps } = expression;
  const [first, ...rest] = steps;
  const column = String(first).toLowerCase();
  if (first !== column && ['_value', ...COLUMNS].includes(column)) {
    const reason = `names are case-sensitive: write excluded.${column}, or excluded._value.${String(first)} for the field of that name`;
    throw new QueryError(text, at, reason);
  }
  if (first === '_value') return rest.length === 0 ? operand : { ...expression, steps: rest };
  if (rest.length > 0 || !COLUMNS.some((name) => name === first)) return expression;
  if (first === '_key') return { kind: 'column', at, name: '_key' };
  throw new QueryError(
    text,
    at,
    `excluded has no ${first}; a member of that name is excluded._value.${first}`,
  );
}
