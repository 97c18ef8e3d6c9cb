import {
  buildProposedDocument,
  type Change,
  Compiler,
  type Expression,
  FieldList,
  findExpression,
  type Literal,
  literal,
  type Pacing,
  RowUpdater,
  RowView,
  stepsOfExpressions,
  typeName,
  type Update,
  type Value,
} from '@holdfast/expression';
import { utf8 } from '@holdfast/io';
import { KEY_BYTES_MAX } from '@holdfast/wire';
import type { InsertStatement, UniqueTarget } from '../language/ast.ts';
import { QueryError } from '../language/query-error.ts';
import { retypeConstant, testConstants } from '../bind/binding-trace.ts';
import type { Composite } from '../plan/template.ts';
import { listTargetFields } from './conflict-target.ts';
import { type FoundRow, toRow } from './row-change.ts';

interface InsertionParts extends Pick<InsertStatement, 'rows' | 'onConflict' | 'target'> {
  /** Strings, in the order of VALUES. */
  readonly keys: readonly Literal[];
  readonly hasSource: boolean;
  readonly steps: number;
}

/** For {@link Insertion.toUpsert}: an existing row stays as it is. */
export const NO_UPDATE: Update = { where: literal(0, false), assignments: [], removals: [] };

/** The rows of an INSERT, and what becomes of those that conflict with other rows. */
export class Insertion implements Composite<InsertionParts> {
  readonly parts: InsertionParts;
  readonly onConflict: InsertStatement['onConflict'];
  /** Its rows are the results of a query, which only the coordinator has. */
  readonly hasSource: boolean;
  /** The work of compiling its expressions, in the steps of a `WorkBudget`. */
  readonly steps: number;
  readonly #rows: InsertStatement['rows'];
  #keys: readonly string[] | undefined;
  #updater: RowUpdater | undefined;

  /** @throws QueryError for an invalid or repeated key, an aggregate, or a field in VALUES; CostError */
  static plan(text: string, statement: InsertStatement): Insertion {
    const { rows, source, onConflict, target } = statement;
    const given = rows.flatMap(({ key, assignments }) => [key, ...assignments.map(({ value }) => value)]);
    const { where, assignments = [] } = typeof onConflict === 'object' ? onConflict : {};
    const updated = [...assignments.map(({ value }) => value), ...(where === undefined ? [] : [where])];
    const named = typeof target === 'string' ? [] : target.fields.concat(target.where ?? []);
    const steps = stepsOfExpressions([...given, ...updated, ...named]);
    const refuse = (expressions: readonly Expression[], kinds: readonly string[], reason: string): void => {
      for (const expression of expressions) {
        const found = findExpression(expression, ({ kind }) => kinds.includes(kind));
        if (found !== undefined) throw new QueryError(text, found.at, reason);
      }
    };
    refuse([...given, ...updated, ...named], ['aggregate'], 'rows are inserted one by one: no aggregates');
    refuse(given, ['path', 'column'], 'VALUES cannot read fields; a string has single quotes');
    const hasSource = source !== undefined;
    if (typeof target === 'object') listTargetFields(text, target);
    const keys = evaluateKeys(text, rows, hasSource, mayRepeatKeys(statement));
    return new Insertion({ rows, onConflict, target, keys, hasSource, steps });
  }

  private constructor(parts: InsertionParts) {
    this.parts = parts;
    this.#rows = parts.rows;
    this.onConflict = parts.onConflict;
    this.hasSource = parts.hasSource;
    this.steps = parts.steps;
  }

  withParts(parts: InsertionParts): Insertion {
    return new Insertion(parts);
  }

  /** In the order of VALUES. */
  get keys(): readonly string[] {
    return (this.#keys ??= this.parts.keys.map(({ value }) => value as string));
  }

  get hasRepeatedKey(): boolean {
    return this.keys.length > 1 && new Set(this.keys).size < this.keys.length;
  }

  get uniqueTarget(): UniqueTarget | undefined {
    const { target } = this.parts;
    return typeof target === 'object' ? target : undefined;
  }

  /** Whether `ON CONFLICT` applies to the values of unique indexes. */
  get handlesValues(): boolean {
    return this.parts.target !== 'key';
  }

  /** See `ChangePlan.change`. */
  get change(): Change | undefined {
    const { onConflict } = this;
    return typeof onConflict === 'string' || this.hasSource || this.handlesValues
      ? undefined
      : this.toUpsert(onConflict);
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
    proposed: { readonly key: string; readonly document: Uint8Array },
    pacing: Pacing,
    checkDeadline: () => void,
  ): Promise<Uint8Array | undefined> {
    this.#updater ??= new RowUpdater(update);
    return this.#updater.apply(toRow(row), proposed.document, pacing, checkDeadline, proposed.key);
  }
}

/** Whether a row with the key of an earlier one can be skipped, or can update a third row. Otherwise it is sure to fail. */
export function mayRepeatKeys({
  onConflict,
  target,
}: Pick<InsertStatement<unknown>, 'onConflict' | 'target'>): boolean {
  return onConflict === 'skip' || target !== 'key';
}

function evaluateKeys(
  text: string,
  rows: InsertStatement['rows'],
  hasSource: boolean,
  mayRepeat: boolean,
): readonly Literal[] {
  const fields = new FieldList();
  const compiled = rows.map(({ key }) => (key.kind === 'literal' ? key : new Compiler(fields).value(key)));
  const view = new RowView(fields);
  const keys = compiled.map((key) =>
    typeof key === 'function' ? literal(0, key(view)) : retypeConstant(0, key, undefined),
  );
  if (testConstants(keys, (values) => findKeyProblem(values, hasSource, mayRepeat) === undefined))
    return keys;
  const values = keys.map(({ value }) => value);
  const [position, reason] = findKeyProblem(values, hasSource, mayRepeat) as KeyProblem;
  throw new QueryError(text, rows[position].key.at, reason);
}

export function describeRepeatedKey(key: string): string {
  return `SELECT returns the key ${JSON.stringify(key.slice(0, 100))} twice`;
}

type KeyProblem = readonly [position: number, reason: string];

function findKeyProblem(
  keys: readonly Value[],
  hasSource: boolean,
  mayRepeat: boolean,
): KeyProblem | undefined {
  const earlier = new Set<string>();
  for (const [i, key] of keys.entries()) {
    if (typeof key !== 'string') return [i, `a key is a string, and this one has the type ${typeName(key)}`];
    if (key === '' || !key.isWellFormed() || utf8(key).length > KEY_BYTES_MAX)
      return [i, `a key has 1 to ${KEY_BYTES_MAX} bytes of UTF-8`];
    if (earlier.has(key)) return [i, hasSource ? describeRepeatedKey(key) : 'VALUES has this key twice'];
    if (!mayRepeat) earlier.add(key);
  }
  return undefined;
}
