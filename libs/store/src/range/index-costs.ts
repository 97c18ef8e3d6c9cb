import { BytesMap, copyBriefly, EMPTY_BYTES, equalBytes } from '@holdfast/io';
import {
  computingSteps,
  EntryMaker,
  type IndexDefinition,
  type IndexedDocument,
  IndexedPaths,
  ORDERED_BYTES_MAX,
} from '@holdfast/index';
import { Char } from '@holdfast/json';
import type { Tree } from '@holdfast/lsm';
import {
  CostError,
  createDocumentBudget,
  type Pacing,
  PatchError,
  type Row,
  StatementPatcher,
} from '@holdfast/expression';
import {
  changesKey,
  type CheckStep,
  Condition,
  isStatementStep,
  OpKind,
  RowBlockReader,
  type Transaction,
  type TransactionStep,
  VALUE_BYTES_MAX,
} from '@holdfast/wire';
import { patchDocument, toRow } from './state/writes/document-work.ts';
import type { PlannedWrite } from './state/writes/planned-write.ts';
import { isMarkedPlainJson, readLease } from '../base/stored-value.ts';
import {
  briefDataKey,
  DATA_KEY_PREFIX_BYTES,
  dataKey,
  isDataKey,
  decodeKeyspaceId,
  decodeUserKey,
} from '../base/tree-keys.ts';
import {
  awaited,
  ELEMENT_STEPS,
  entrySteps,
  finish,
  rowSteps,
  type Work,
} from './state/indexes/paced-work.ts';
import { isMaintained, type RangeIndex } from './state/indexes/range-index.ts';
import { readDocument } from './state/indexes/row-entries.ts';

/** Most steps of work in the indexes of one range for a transaction that writes more than one row: one to two seconds. */
export const TRANSACTION_INDEX_STEPS_MAX = 2 ** 28;

/** A unique index computes the values of a row when the write is proposed, checked and applied. */
const UNIQUE_PASSES = 3;

const SHORT_STATEMENT_BYTES = 512;

interface CostedIndex {
  readonly maker: EntryMaker;
  readonly index: IndexDefinition;
  readonly passes: number;
}

interface CostedKeyspace {
  readonly paths: IndexedPaths;
  readonly indexes: readonly CostedIndex[];
}

/** A row that is written. `value` is its new document; undefined: it is deleted. */
export interface RowWrite {
  /** Tree key. */
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  /** With these `PatchFlag`s, `value` is a patch. */
  readonly patchFlags?: number | undefined;
  /** A deletion does nothing unless the row has this lease. */
  readonly lease?: number | undefined;
}

/**
 * Estimates the work that writes cause in the indexes of a range, in the steps of a `WorkBudget`. The size of a request says
 * little about it: a deletion of a few bytes removes all entries of its row. So the estimate reads the rows that are replaced.
 *
 * Only the leader estimates, and nothing that is replicated depends on the result. It pauses like the work itself.
 */
export class IndexCosts {
  readonly #tree: Pick<Tree, 'get'>;
  readonly #pacing: Pacing;
  readonly #indexes: ReadonlyMap<number, readonly RangeIndex[]>;
  /** Compiled at the first write to a keyspace, so that a change of one index does not cost as much as all of the range. */
  readonly #compiled = new Map<number, CostedKeyspace>();

  /** @param indexes those that are not maintained cost nothing */
  constructor(tree: Pick<Tree, 'get'>, pacing: Pacing, indexes: readonly RangeIndex[]) {
    this.#tree = tree;
    this.#pacing = pacing;
    this.#indexes = Map.groupBy(indexes.filter(isMaintained), (index) => index.keyspace);
  }

  get isEmpty(): boolean {
    return this.#indexes.size === 0;
  }

  /** Whether writes to the keyspace cost anything. */
  has(keyspace: number): boolean {
    return this.#indexes.has(keyspace);
  }

  /** As {@link has}, for any tree key. */
  concerns(key: Uint8Array): boolean {
    return isDataKey(key) && this.has(decodeKeyspaceId(key));
  }

  /** The steps to add or to remove the entries of a stored row. The arguments can be views of a cursor. */
  ofStored(key: Uint8Array, stored: Uint8Array): number | Promise<number> {
    const document = readDocument(stored);
    const isPlain = isMarkedPlainJson(stored);
    const maintained = this.#compile(decodeKeyspaceId(key));
    // Without a pause between indexes, the views stay valid. A build asks this for each of its rows.
    if (isPlain && maintained?.indexes.length === 1 && !this.#pacing.isOver)
      return this.#ofIndex(maintained.indexes[0], key, maintained.paths.open(document, true), true);
    return finish(this.#ofVersion(key.slice(), copyBriefly(document), isPlain));
  }

  /** The steps for the new versions of rows and for those that they replace. It stops counting above `stepsMax`. */
  ofWrites(writes: readonly RowWrite[], stepsMax = Number.POSITIVE_INFINITY): number | Promise<number> {
    return finish(this.#ofWrites(writes, stepsMax));
  }

  /** As {@link ofWrites}, for writes with stored values. */
  ofPlanned(writes: readonly PlannedWrite[]): number | Promise<number> {
    return this.ofWrites(writes.map(({ key, value }) => ({ key, value: value && readDocument(value) })));
  }

  /**
   * The steps for the more expensive list of steps of a transaction. They exceed {@link TRANSACTION_INDEX_STEPS_MAX} if and
   * only if it has to be refused.
   *
   * @param isOwn whether a step is in this range
   */
  ofTransaction(
    transaction: Transaction,
    isOwn: (step: TransactionStep) => boolean = () => true,
  ): number | Promise<number> {
    return finish(this.#ofTransaction(transaction, isOwn));
  }

  /** As {@link ofTransaction}, for a block of rows. @param areNew it is written only if it replaces no row */
  ofBlock(keyspace: number, block: Uint8Array, areNew: boolean): number | Promise<number> {
    return finish(this.#ofBlock(keyspace, block, areNew));
  }

  *#ofBlock(keyspace: number, block: Uint8Array, areNew: boolean): Work<number> {
    let steps = 0;
    const rows = new RowBlockReader(block);
    while (rows.next()) {
      if (rows.index > 0 && steps > TRANSACTION_INDEX_STEPS_MAX) return steps;
      const key = briefDataKey(keyspace, rows.key);
      const old = areNew ? undefined : yield* awaited(this.#tree.get(key));
      if (old !== undefined) steps += yield* awaited(this.ofStored(key, old.value));
      if (rows.isValue)
        steps += yield* this.#ofVersion(key, block.subarray(rows.contentStart, rows.valueEnd));
    }
    return rows.index > 0 ? steps : Math.min(steps, TRANSACTION_INDEX_STEPS_MAX);
  }

  *#ofTransaction(
    { checks, success, failure }: Transaction,
    isOwn: (step: TransactionStep) => boolean,
  ): Work<number> {
    let most = 0;
    // As in an import, whose steps are performed only if there is no row to replace.
    const areNew = failure.length === 0 && success.every((step, i) => requiresAbsence(checks.at(i), step));
    for (const list of [success, failure]) {
      const writes = list
        .filter((step) => changesKey(step.kind) && this.has(step.keyspace) && isOwn(step))
        .map(toRowWrite);
      const steps = yield* this.#ofWrites(writes, TRANSACTION_INDEX_STEPS_MAX, areNew);
      // What a put may write, a transaction may write too.
      most = Math.max(most, writes.length > 1 ? steps : Math.min(steps, TRANSACTION_INDEX_STEPS_MAX));
    }
    return most;
  }

  *#ofWrites(writes: readonly RowWrite[], stepsMax: number, areNew = false): Work<number> {
    let steps = 0;
    /** The documents of earlier writes, which later patches change. */
    const written =
      writes.length > 1 && writes.some(({ patchFlags }) => patchFlags !== undefined)
        ? new BytesMap<Pick<RowWrite, 'value'>>()
        : undefined;
    const budget = createDocumentBudget('patching', writes.length);
    let statements: StatementPatcher | undefined;
    for (const { key, value: given, patchFlags, lease } of writes) {
      if (!this.concerns(key)) continue;
      const found = areNew ? undefined : this.#tree.get(key);
      const row = found instanceof Promise ? yield* awaited(found) : found;
      const stays = given === undefined && lease !== undefined && lease !== (row && readLease(row.value));
      // What the tree returns can be a view that is not valid after a turn.
      const old =
        row === undefined || stays
          ? undefined
          : toRow(key, { revision: row.revision, value: copyBriefly(row.value) });
      let value = given;
      if (given !== undefined && isStatementStep({ patchFlags })) {
        value = old?.bytes;
        // One row is never refused, and a short statement seldom changes its cost much.
        if (old === undefined || writes.length > 1 || given.length > SHORT_STATEMENT_BYTES) {
          statements ??= new StatementPatcher(budget, this.#pacing);
          yield evaluateStatement(statements, given, key, old).then((document) => void (value = document));
        }
      } else if (given !== undefined && patchFlags !== undefined) {
        const before = (written?.get(key) ?? { value: old?.bytes }).value;
        const patched = yield* patchDocument(
          before,
          given,
          patchFlags,
          VALUE_BYTES_MAX,
          budget,
          this.#pacing,
          () => 'operands',
        );
        // The document can change until the patch is applied.
        value = 'verdict' in patched ? before : patched;
      }
      // A deletion with a lease may leave the document to later steps.
      if (given !== undefined || lease === undefined) written?.set(key, { value });
      if (old?.bytes !== undefined) steps += yield* this.#ofVersion(key, old.bytes);
      if (value !== undefined) steps += yield* this.#ofVersion(key, value);
      if (steps > stepsMax) break;
    }
    return steps;
  }

  #compile(keyspace: number): CostedKeyspace | undefined {
    const known = this.#compiled.get(keyspace);
    const own = this.#indexes.get(keyspace);
    if (known !== undefined || own === undefined) return known;
    const paths = new IndexedPaths(own);
    const indexes = own.map((index) => ({
      maker: new EntryMaker(index, paths),
      index,
      passes: index.claims === undefined ? 1 : UNIQUE_PASSES,
    }));
    this.#compiled.set(keyspace, { paths, indexes });
    return { paths, indexes };
  }

  *#ofVersion(key: Uint8Array, document: Uint8Array, isPlain = false): Work<number> {
    // Without an array, a row has at most one entry in each index, and nothing has to be parsed.
    const mayHaveArray = isPlain || document.includes(Char.openArray);
    this.#pacing.charge(rowSteps(EMPTY_BYTES) + (document.length >>> 2));
    const maintained = this.#compile(decodeKeyspaceId(key));
    if (maintained === undefined) return 0;
    const opened = maintained.paths.open(document, isPlain);
    let steps = 0;
    for (const index of maintained.indexes) {
      if (this.#pacing.isOver) yield this.#pacing.wait();
      steps += this.#ofIndex(index, key, opened, mayHaveArray);
    }
    return steps;
  }

  #ofIndex(
    { maker, index, passes }: CostedIndex,
    key: Uint8Array,
    document: IndexedDocument,
    mayHaveArray: boolean,
  ): number {
    const { bytes } = document;
    const parsed = rowSteps(bytes) + computingSteps(index, bytes.length);
    let own = parsed;
    if (mayHaveArray) this.#pacing.charge(parsed);
    if (mayHaveArray && maker.hasArray(document)) {
      for (const entry of maker.buildEntries(decodeUserKey(key), document, false))
        own += entrySteps(entry.key.length);
      this.#pacing.charge(own - parsed + ELEMENT_STEPS * maker.elementsEncoded);
    } else {
      own += entrySteps(
        key.length - DATA_KEY_PREFIX_BYTES + Math.min(bytes.length, index.fields.length * ORDERED_BYTES_MAX),
      );
    }
    return passes * own;
  }
}

function requiresAbsence(check: CheckStep | undefined, { keyspace, key }: TransactionStep): boolean {
  return check?.condition === Condition.absent && check.keyspace === keyspace && equalBytes(check.key, key);
}

/** The document of a row after a statement. If that fails, the row can still change until the step is applied. */
async function evaluateStatement(
  statements: StatementPatcher,
  step: Uint8Array,
  key: Uint8Array,
  row: Row | undefined,
): Promise<Uint8Array | undefined> {
  try {
    const effect = await statements.apply(step, decodeUserKey(key), row, VALUE_BYTES_MAX);
    if (effect.kind === 'put') return effect.document;
    return effect.kind === 'skip' ? row?.bytes : undefined;
  } catch (error) {
    if (!(error instanceof PatchError || error instanceof CostError)) throw error;
    return row?.bytes;
  }
}

/** A value that is not JSON counts as if it were. */
export function toRowWrite({
  kind,
  keyspace,
  key,
  value,
  patchFlags,
  lease,
}: Pick<TransactionStep, 'keyspace' | 'key' | 'value' | 'patchFlags' | 'lease'> & {
  readonly kind: number;
}): RowWrite {
  return {
    key: dataKey(keyspace, key),
    value: kind === OpKind.delete ? undefined : value,
    patchFlags,
    lease,
  };
}

/** The message for a transaction beyond {@link TRANSACTION_INDEX_STEPS_MAX}. */
export const TRANSACTION_INDEX_RULE = `the rows that a transaction writes, replaces and deletes in one range need at most ${TRANSACTION_INDEX_STEPS_MAX} steps of work in indexes`;
