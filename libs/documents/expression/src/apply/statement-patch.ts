import { decodeUtf8, EMPTY_BYTES, equalBytes, pureKernels } from '@holdfast/io';
import { isJsonType, isStatementStep, readStatementStep, type TransactionStep } from '@holdfast/wire';
import { Compiler, type Test } from '../evaluate/compiler.ts';
import { RowOrder } from '../evaluate/row-order.ts';
import { FieldList, type Row, RowView } from '../evaluate/row-view.ts';
import { PatchError } from '../patch/patch-error.ts';
import { STORED_BYTE_STEPS } from '../patch/patch.ts';
import { FieldError } from '../value/field-error.ts';
import { listOf, optional, recordOf, TEXT, variantOf } from '../program/codec.ts';
import { stepsOfExpressions } from '../program/expression-steps.ts';
import type { Assignment, Expression, OrderItem } from '../program/expression.ts';
import { EXPRESSION, ORDER, PATH } from '../program/instructions.ts';
import { TYPED_VERSION } from '../program/meaning.ts';
import { compileOnce, ReplicatedProgram, unlessInvalid } from '../program/program.ts';
import type { Pacing } from '../value/pacer.ts';
import type { WorkBudget } from '../value/work-budget.ts';
import { buildProposedDocument, RowUpdater, type Update } from './row-update.ts';

/** Most keys of a change that the ranges evaluate without a read before it. */
export const KEY_WRITE_ROWS_MAX = 500;

/** Most fields that a statement sets or removes. */
export const FIELDS_MAX = 64;

/** A compiled statement that the ranges evaluate, in bytes. The coordinator evaluates a larger one itself. */
const PATCHING_STATEMENT_BYTES_MAX = 256 * 1024;

interface Selected {
  readonly where: Expression | undefined;
  /** For the guards of a statement with `LIMIT`. */
  readonly orderBy: readonly OrderItem[];
}

/** What an `UPDATE`, a `DELETE` or an `INSERT` does to one row. */
export type Change =
  | ({ readonly kind: 'delete' } & Selected)
  | ({ readonly kind: 'update' } & Selected & Update)
  | ({
      readonly kind: 'upsert';
      readonly rows: readonly { readonly key: string; readonly assignments: readonly Assignment[] }[];
    } & Update);

const ASSIGNMENTS = listOf(recordOf<Assignment>({ path: PATH, value: EXPRESSION }), FIELDS_MAX);
const UPDATE = { where: optional(EXPRESSION), assignments: ASSIGNMENTS, removals: listOf(PATH, FIELDS_MAX) };

/** Most changes of one row that a step has. Each later read of their transaction evaluates all of them. */
export const ROW_CHANGES_MAX = 8;

const CHANGE = variantOf<Change>({
  delete: { where: optional(EXPRESSION), orderBy: ORDER },
  update: { ...UPDATE, orderBy: ORDER },
  upsert: { ...UPDATE, rows: listOf(recordOf({ key: TEXT, assignments: ASSIGNMENTS }), KEY_WRITE_ROWS_MAX) },
});

/** The `statement` of a `StatementStep`: changes that are applied one after the other. If one of them skips the row, all do. */
export const CHANGE_PROGRAM: ReplicatedProgram<readonly Change[]> = new ReplicatedProgram(
  listOf(CHANGE, ROW_CHANGES_MAX, 1),
  PATCHING_STATEMENT_BYTES_MAX,
);

/** The guard of a step whose row must still match, wherever it is in the order. */
export const MUST_MATCH = Uint8Array.of(1);
const GUARD_BYTES = 16;

/** The guard of a step whose row must still match, and have this order key. */
export function toGuard(order: Uint8Array): Uint8Array {
  return pureKernels.sha256(order).subarray(0, GUARD_BYTES);
}

/** What a statement does to a row. With `isReplaced`, the old value was not JSON, or there was none. */
export type StatementEffect =
  | { readonly kind: 'skip' | 'delete' }
  | { readonly kind: 'put'; readonly document: Uint8Array; readonly isReplaced: boolean };

/**
 * Evaluates the steps of a transaction that are statements, on the versions that their rows have at its position in the log. Such a
 * step cannot conflict with other writes (ADR 0130).
 */
export class StatementPatcher {
  readonly #pacing: Pacing;
  readonly #version: number;
  #statement: readonly CompiledChange[] | undefined;

  /** @param budget of all patches of the transaction @param version of the commands */
  constructor(budget: WorkBudget, pacing: Pacing, version = TYPED_VERSION) {
    this.#version = version;
    this.#pacing = new BudgetedPacing(pacing, budget);
  }

  /**
   * @param value that of the step: a `StatementStep`
   * @param row undefined if the key has no value. Its bytes must stay valid
   * @param bytesMax the limit of the new document
   * @throws PatchError, CostError. Nothing else is thrown for any bytes
   */
  async apply(
    value: Uint8Array,
    key: Uint8Array,
    row: Row | undefined,
    bytesMax: number,
  ): Promise<StatementEffect> {
    const { guard, statement } = readStatementStep(value);
    if (statement.length > 0) this.#statement = this.#compile(statement);
    if (this.#statement === undefined) throw new PatchError('malformed', 'the step has no valid statement');
    if (this.#pacing.isOver) await this.#pacing.wait();
    const effect = await this.#applyAll(this.#statement, key, row, guard).catch((error: unknown) => {
      throw error instanceof FieldError ? new PatchError('inapplicable', error.message) : error;
    });
    if (effect.kind === 'skip' && guard.length > 0)
      throw new PatchError('test-failed', 'another write has changed which rows the statement selects');
    if (effect.kind !== 'put') return effect;
    const { length } = effect.document;
    if (length > bytesMax)
      throw new PatchError('too-large', `the value would have ${length} bytes, the limit is ${bytesMax}`);
    this.#pacing.charge(STORED_BYTE_STEPS * length);
    return effect;
  }

  async #applyAll(
    [first, ...others]: readonly CompiledChange[],
    key: Uint8Array,
    row: Row | undefined,
    guard: Uint8Array,
  ): Promise<StatementEffect> {
    let effect = await first.apply(key, row, guard, this.#pacing);
    for (const change of others) {
      if (effect.kind !== 'put') break;
      const { document: bytes, isReplaced } = effect;
      const contentType = isReplaced || row === undefined ? 'application/json' : row.contentType;
      // As for the statements of its transaction, the row has no revision yet.
      const pending = { expiresAtMs: 0, ...row, key, revision: 0, contentType };
      const next = await change.apply(
        key,
        { ...pending, bytes, start: 0, end: bytes.length, epoch: 0, isPlainJson: false },
        guard,
        this.#pacing,
      );
      effect = next.kind === 'put' ? { ...next, isReplaced } : next;
    }
    return effect;
  }

  #compile(encoded: Uint8Array): readonly CompiledChange[] | undefined {
    const decoded = unlessInvalid(() => CHANGE_PROGRAM.decode(encoded));
    if (decoded === undefined) return undefined;
    this.#pacing.charge(decoded.steps);
    return compileChanges(decoded, this.#version);
  }
}

/** Charges a budget too. */
class BudgetedPacing implements Pacing {
  readonly #pacing: Pacing;
  readonly #budget: WorkBudget;

  constructor(pacing: Pacing, budget: WorkBudget) {
    this.#pacing = pacing;
    this.#budget = budget;
  }

  get isOver(): boolean {
    return this.#pacing.isOver;
  }

  charge(steps: number): void {
    this.#pacing.charge(steps);
    this.#budget.charge(steps);
  }

  wait(): Promise<void> {
    return this.#pacing.wait();
  }
}

const SKIP: StatementEffect = { kind: 'skip' };

const compileChanges = compileOnce((changes: readonly Change[], version) =>
  changes.map((change) => new CompiledChange(change, version)),
);

class CompiledChange {
  readonly #where: Test | undefined;
  readonly #order: RowOrder;
  readonly #view: RowView;
  /** Undefined for a deletion. */
  readonly #updater: RowUpdater | undefined;
  /** For an upsert: its rows by their keys. */
  readonly #proposals: ReadonlyMap<string | undefined, readonly Assignment[]> | undefined;
  readonly #version: number;

  constructor(change: Change, version: number) {
    this.#version = version;
    const fields = new FieldList(version);
    const compiler = new Compiler(fields, { checks: 'change' });
    const { where, orderBy = [] }: Partial<Selected> = change.kind === 'upsert' ? {} : change;
    this.#where = where && compiler.test(where);
    this.#order = new RowOrder(compiler, orderBy);
    this.#view = new RowView(fields);
    if (change.kind === 'update') this.#updater = new RowUpdater({ ...change, where: undefined }, version);
    if (change.kind !== 'upsert') return;
    this.#updater = new RowUpdater(change, version);
    this.#proposals = new Map(change.rows.map(({ key, assignments }) => [key, assignments]));
  }

  async apply(
    key: Uint8Array,
    row: Row | undefined,
    guard: Uint8Array,
    pacing: Pacing,
  ): Promise<StatementEffect> {
    const proposed =
      this.#proposals && (await propose(this.#proposals.get(decodeUtf8(key)), pacing, this.#version));
    if (row === undefined) return proposed ? { kind: 'put', document: proposed, isReplaced: true } : SKIP;
    if (!this.#isSelected(row, guard, pacing)) return SKIP;
    if (this.#updater === undefined) return { kind: 'delete' };
    const document = await this.#updater.apply(row, proposed, pacing);
    return document ? { kind: 'put', document, isReplaced: !isJsonType(row.contentType) } : SKIP;
  }

  #isSelected(row: Row, guard: Uint8Array, pacing: Pacing): boolean {
    const view = this.#view;
    try {
      view.load(row);
      if (this.#where !== undefined && this.#where(view) !== true) return false;
      return guard.length !== GUARD_BYTES || equalBytes(guard, toGuard(this.#order.of(view)));
    } finally {
      view.clear();
      pacing.charge(view.budget.take());
    }
  }
}

function propose(
  assignments: readonly Assignment[] | undefined,
  pacing: Pacing,
  version: number,
): Promise<Uint8Array> {
  if (assignments === undefined) throw new PatchError('malformed', 'the statement is no upsert of this key');
  // Several steps can have the same key, and each compiles the row again.
  pacing.charge(stepsOfExpressions(assignments.map(({ value }) => value)));
  return buildProposedDocument(assignments, pacing, undefined, version);
}

/** The steps that are not those of a `DELETE` statement. Accepts any bytes. */
export function withoutDeleteStatements(steps: readonly TransactionStep[]): readonly TransactionStep[] {
  let [program, isDelete]: readonly [Uint8Array, boolean] = [EMPTY_BYTES, false];
  return steps.filter((step) => {
    if (!isStatementStep(step)) return true;
    // The further steps of a statement omit it or repeat it.
    const own = readStatementStep(step.value).statement;
    if (own.length > 0 && !equalBytes(own, program))
      [program, isDelete] = [own, unlessInvalid(() => CHANGE_PROGRAM.decode(own))?.body[0].kind === 'delete'];
    return !isDelete;
  });
}
