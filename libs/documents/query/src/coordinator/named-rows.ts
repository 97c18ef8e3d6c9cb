import {
  ANSWER_PROGRAM,
  type Change,
  CHANGE_PROGRAM,
  compileRowQuery,
  MUST_MATCH,
  type Pacing,
  type Row,
  ROW_CHANGES_MAX,
  type RowQuery,
  unlessInvalid,
  TYPED_VERSION,
} from '@holdfast/expression';
import { EMPTY_BYTES, equalBytes, type Revision } from '@holdfast/io';
import type { RequestedStep } from '@holdfast/transport';
import { encodeStatementStep, OpKind, PatchFlag, type SeenAnswer } from '@holdfast/wire';
import { isRelativeStep } from '../change/pending-steps.ts';
import type { PlannedStatement } from '../change/plan-statement.ts';
import {
  listReadItems,
  type PendingUpdate,
  readUpdates,
  traceItems,
  traceQuery,
} from '../change/row-dependencies.ts';
import type { RowWrite } from '../change/row-writes.ts';
import { withoutNamedKeys } from '../plan/named-keys.ts';
import type { RowsPlan } from '../plan/select-plan.ts';
import type { KeyspaceReader, RequestScope } from './keyspace-reader.ts';
import type { TransactionView } from './transaction-view.ts';

/** The updates of one row, compiled, in bytes. Later statements of the transaction carry them. */
const EVALUATED_BYTES_MAX = 64 * 1024;

/** A named key whose value depends on the stored row. */
interface StoredKey {
  readonly key: Uint8Array;
  readonly stored: Row | undefined;
  /** Undefined if it has a pending step of another kind. */
  readonly updates: readonly PendingUpdate[] | undefined;
}

/** The write of a named row. An update has the change that has led to it, and its program. */
export interface NamedWrite extends RowWrite {
  readonly evaluated?: { readonly change: Change; readonly program: Uint8Array } | undefined;
}

type Answering = (row: Row | undefined) => Pick<SeenAnswer, 'digest' | 'program'> | undefined;

/**
 * The rows that a statement inside a transaction names: read once at the snapshot, with the pending steps applied. Each gets a check
 * of what the statement has learned from it, and an update becomes a step that the commit evaluates (ADR 0174).
 */
export class NamedRows {
  /** In key order. */
  readonly rows: readonly Row[];
  readonly revision: Revision;
  readonly #view: TransactionView;
  readonly #pacing: Pacing;
  readonly #keyspace: { readonly name: string; readonly id: number };
  readonly #keys: readonly StoredKey[];

  /** @param named in order, and all visible to the caller @throws HoldfastError */
  static async read(
    { request, pacing }: RequestScope,
    view: TransactionView,
    reader: KeyspaceReader,
    { keyspace: name }: RowsPlan,
    named: readonly Uint8Array[],
  ): Promise<NamedRows> {
    const all = named.map((key) => ({ key, steps: view.listSteps(name, key) }));
    const needed = all.filter(({ steps }) => steps.length === 0 || isRelativeStep(steps[0]));
    const { rows: found, revision } = await reader.getRows(
      needed.map(({ key }) => key),
      request.revision ?? 0,
    );
    const keys = needed.map(({ key, steps }, i) => ({ key, stored: found[i], updates: readUpdates(steps) }));
    const rows: Row[] = [];
    for (const { key, steps } of all) {
      const read = keys.find((one) => one.key === key);
      const row =
        steps.length === 0
          ? read?.stored
          : await view.applySteps(steps, async () =>
              read ? read.stored : view.readChecked(reader, name, key, revision),
            );
      if (row !== undefined) rows.push(row);
    }
    return new NamedRows(view, pacing, { name, id: reader.id }, keys, rows, revision);
  }

  private constructor(
    view: TransactionView,
    pacing: Pacing,
    keyspace: { readonly name: string; readonly id: number },
    keys: readonly StoredKey[],
    rows: readonly Row[],
    revision: Revision,
  ) {
    this.#view = view;
    this.#pacing = pacing;
    this.#keyspace = keyspace;
    this.#keys = keys;
    this.rows = rows;
    this.revision = revision;
  }

  /** For a SELECT. */
  checkResult({ where, items, orderBy }: RowsPlan): void {
    const expressions = [...items, ...orderBy].map(({ expression }) => expression);
    this.#check(this.#keys, { where: withoutNamedKeys(where), items: expressions });
  }

  /** Takes the writes of a change, and checks what its count and the rows of `RETURNING` reveal. */
  buffer(planned: PlannedStatement, writes: readonly NamedWrite[]): void {
    /** A write that takes the place of an evaluation at the commit must not hide what others have changed since the snapshot. */
    const overwritten = new Set<StoredKey>();
    for (const write of writes) {
      const stored = this.#keys.find(({ key }) => equalBytes(key, write.key));
      const isUpdate = write.kind === 'update';
      const step = isUpdate ? stored && toEvaluatedStep(write, stored) : undefined;
      if (stored !== undefined && step === undefined && (isUpdate || stored.updates?.length !== 0))
        overwritten.add(stored);
      this.#view.buffer(this.#keyspace.name, [write], step && [step]);
    }
    this.#check([...overwritten], undefined);
    this.#check(
      this.#keys.filter((key) => !overwritten.has(key)),
      toRowQuery(planned),
    );
  }

  /** @param query of each row after its pending steps; undefined: its revision is checked */
  #check(keys: readonly StoredKey[], query: RowQuery | undefined): void {
    let ofUnchanged: Answering | undefined;
    for (const { key, stored, updates } of keys) {
      const answer =
        updates?.length === 0
          ? (ofUnchanged ??= this.#compile(query, updates))
          : this.#compile(query, updates);
      const seen = answer(stored) ?? { digest: EMPTY_BYTES, program: EMPTY_BYTES };
      this.#view.checkRow(this.#keyspace.name, key, stored, { ...seen, keyspace: this.#keyspace.id });
    }
  }

  #compile(wanted: RowQuery | undefined, updates: StoredKey['updates']): Answering {
    const query = wanted && updates && traceQuery(wanted, updates);
    const program = query && unlessInvalid(() => ANSWER_PROGRAM.encode(query));
    const digest =
      program && unlessInvalid(() => compileRowQuery(ANSWER_PROGRAM.decode(program), TYPED_VERSION));
    if (query === undefined || program === undefined || digest === undefined) return () => undefined;
    return (row) =>
      // Any row that appears would change the answer, which the revision tells.
      row === undefined && query.where === undefined
        ? undefined
        : unlessInvalid(() => ({ program, digest: digest(row, this.#pacing) }));
  }
}

/** The step that evaluates the pending updates of a row and then this one; undefined if replicas cannot. */
function toEvaluatedStep({ key, evaluated }: NamedWrite, { updates }: StoredKey): RequestedStep | undefined {
  if (evaluated === undefined || updates === undefined || updates.length >= ROW_CHANGES_MAX) return undefined;
  const statement =
    updates.length === 0
      ? evaluated.program
      : unlessInvalid(() => CHANGE_PROGRAM.encode([...updates, evaluated.change]));
  if (statement === undefined || statement.length > EVALUATED_BYTES_MAX) return undefined;
  const value = encodeStatementStep({ guard: MUST_MATCH, statement });
  return { kind: OpKind.put, key, value, patchFlags: PatchFlag.statement | PatchFlag.keepsExpiry };
}

/** What the caller of a change learns about a row: whether it has matched, and the columns of `RETURNING`. */
function toRowQuery({ plan, change, insertion, returning }: PlannedStatement): RowQuery {
  const returned = returning?.parts.items.map(({ expression }) => expression) ?? [];
  const isUpdate = change !== undefined && change.kind !== 'delete';
  const items = isUpdate ? traceItems(returned, change) : insertion ? [] : returned;
  // The condition of `ON CONFLICT` can also read the proposed row.
  if (insertion !== undefined)
    return { where: undefined, items: [...items, ...listReadItems(change?.where)] };
  const order = plan.orderBy.map(({ expression }) => expression);
  return { where: withoutNamedKeys(plan.where), items: [...items, ...order] };
}
