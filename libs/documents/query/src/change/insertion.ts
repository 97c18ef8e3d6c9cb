import {
  buildProposedDocument,
  type Change,
  Compiler,
  type Expression,
  FieldList,
  findExpression,
  type Pacing,
  RowUpdater,
  RowView,
  stepsOfExpressions,
  typeName,
  type Update,
} from '@holdfast/expression';
import { utf8 } from '@holdfast/io';
import { KEY_BYTES_MAX } from '@holdfast/wire';
import type { InsertStatement } from '../language/ast.ts';
import { QueryError } from '../language/query-error.ts';
import { type FoundRow, toRow } from './row-change.ts';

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
  #updater: RowUpdater | undefined;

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
    this.onConflict = onConflict;
  }

  /** See `ChangePlan.change`. */
  get change(): Change | undefined {
    return typeof this.onConflict === 'string' || this.hasSource ? undefined : this.toUpsert(this.onConflict);
  }

  /** The program that inserts the rows of VALUES, and applies this update to those that exist. */
  toUpsert(update: Update): Change {
    const rows = this.#rows.map(({ assignments }, i) => ({ key: this.keys[i], assignments }));
    return { kind: 'upsert', ...update, rows };
  }

  /** The document of a row of VALUES, by its position. @throws FieldError, CostError */
  buildProposed(position: number, pacing: Pacing, checkDeadline: () => void): Promise<Uint8Array> {
    return buildProposedDocument(this.#rows[position].assignments, pacing, checkDeadline);
  }

  /** The document of an existing row after DO UPDATE; undefined when its WHERE is not true. @throws FieldError, CostError */
  buildUpdated(
    update: Update,
    row: FoundRow,
    proposed: Uint8Array,
    pacing: Pacing,
    checkDeadline: () => void,
  ): Promise<Uint8Array | undefined> {
    this.#updater ??= new RowUpdater(update);
    return this.#updater.apply(toRow(row), proposed, pacing, checkDeadline);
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
