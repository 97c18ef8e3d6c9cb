import { decodeUtf8, equalBytes, pureKernels } from '@holdfast/io';
import { isJsonType, readStatementStep } from '@holdfast/wire';
import type { Insertion } from '../change/insertion.ts';
import { buildNewDocument, type FoundRow, readFoundRow } from '../change/row-change.ts';
import { FieldError } from '../change/set-field.ts';
import { Compiler, type Test } from '../evaluate/compiler.ts';
import { FieldList, type Row, RowView } from '../evaluate/row-view.ts';
import { OrderKeys } from '../execute/order-keys.ts';
import type { Pacing } from '../execute/pacer.ts';
import { compileColumns, objectText } from '../execute/page.ts';
import type { PlannedStatement } from '../plan/plan-statement.ts';
import type { WorkBudget } from '../value/work-budget.ts';
import { PatchError } from './patch-error.ts';
import { planLoggedStatement } from './row-filter.ts';
import { STORED_BYTE_STEPS } from './patch.ts';

/** A statement with its parameters that the ranges evaluate after a conflict, in bytes. Others are only retried. */
export const PATCHING_STATEMENT_BYTES_MAX = 256 * 1024;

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
  #statement: CompiledChange | undefined;

  /** @param budget of all patches of the transaction */
  constructor(budget: WorkBudget, pacing: Pacing) {
    this.#pacing = {
      charge(steps) {
        pacing.charge(steps);
        budget.charge(steps);
      },
      get isOver() {
        return pacing.isOver;
      },
      wait: () => pacing.wait(),
    };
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
    const effect = await this.#statement.apply(key, row, guard).catch((error: unknown) => {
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

  #compile(encoded: Uint8Array): CompiledChange | undefined {
    const logged = encoded.length > PATCHING_STATEMENT_BYTES_MAX ? undefined : planLoggedStatement(encoded);
    if (logged === undefined || logged.planned.kind === 'select') return undefined;
    this.#pacing.charge(logged.steps);
    return new CompiledChange(logged.planned, this.#pacing);
  }
}

/** Does for one row what the query of a change and `buildWrites` do together. */
class CompiledChange {
  readonly #planned: PlannedStatement;
  readonly #pacing: Pacing;
  readonly #where: Test;
  readonly #orderKeys: OrderKeys;
  readonly #columns: ReturnType<typeof compileColumns>;
  readonly #view: RowView;
  readonly #positions: ReadonlyMap<string, number>;

  constructor(planned: PlannedStatement, pacing: Pacing) {
    const { where, orderBy, items } = planned.plan;
    const fields = new FieldList();
    const compiler = new Compiler(fields);
    this.#planned = planned;
    this.#pacing = pacing;
    this.#where = where === undefined ? () => true : compiler.test(where);
    this.#orderKeys = new OrderKeys(compiler, orderBy);
    this.#columns = compileColumns(items, fields);
    this.#view = new RowView(fields);
    this.#positions = new Map(planned.insertion?.keys.map((key, position) => [key, position]));
  }

  async apply(key: Uint8Array, row: Row | undefined, guard: Uint8Array): Promise<StatementEffect> {
    const { kind, insertion } = this.#planned;
    const found = row && this.#select(row, guard);
    if (insertion !== undefined) return this.#upsert(insertion, key, found);
    if (found === undefined) return { kind: 'skip' };
    if (kind === 'delete') return { kind: 'delete' };
    return {
      kind: 'put',
      document: await buildNewDocument(found, this.#planned, this.#pacing),
      isReplaced: false,
    };
  }

  #select(row: Row, guard: Uint8Array): FoundRow | undefined {
    const view = this.#view;
    let text: string;
    try {
      view.load(row);
      if (this.#where(view) !== true) return undefined;
      if (guard.length === GUARD_BYTES && !equalBytes(guard, toGuard(this.#orderKeys.of(view))))
        return undefined;
      text = objectText(this.#columns, view);
    } finally {
      this.#pacing.charge(view.budget.take());
    }
    this.#pacing.charge(text.length);
    return readFoundRow(text, this.#planned.assignments.length);
  }

  async #upsert(insertion: Insertion, key: Uint8Array, row: FoundRow | undefined): Promise<StatementEffect> {
    const { onConflict } = insertion;
    const position = this.#positions.get(decodeUtf8(key) ?? '');
    if (position === undefined || typeof onConflict === 'string')
      throw new PatchError('malformed', 'the statement is no upsert of this key');
    const proposed = await insertion.buildProposed(position, this.#pacing, noDeadline);
    if (row === undefined) return { kind: 'put', document: proposed, isReplaced: true };
    const document = await insertion.buildUpdated(onConflict, row, proposed, this.#pacing, noDeadline);
    return document ? { kind: 'put', document, isReplaced: !isJsonType(row.contentType) } : { kind: 'skip' };
  }
}

function noDeadline(): void {
  // Only the budget limits what a replica applies.
}
