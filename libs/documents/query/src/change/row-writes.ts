import { buildNewDocument, CostError, FieldError, MismatchError, type Pacing } from '@holdfast/expression';
import { formatKey, keyText, utf8 } from '@holdfast/io';
import { HoldfastError, isJsonType, VALUE_BYTES_MAX } from '@holdfast/wire';
import type { HeldValues } from './held-values.ts';
import type { Insertion } from './insertion.ts';
import type { PlannedStatement } from './plan-statement.ts';
import { type FoundRow, readFoundRow } from './row-change.ts';

const JSON_TYPE = 'application/json';

/** The steps of work to prepare the write of a row and to submit it. */
const ROW_STEPS = 4000;

/** What a statement does to one row. */
export interface RowWrite extends Omit<FoundRow, 'values'> {
  /**
   * An inserted row requires that its key has no value, and the others that it still has `revision`. `document` is the new one,
   * or for a deletion the old one if RETURNING needs it.
   */
  readonly kind: 'insert' | 'update' | 'delete';
  /** Of an inserted row, in milliseconds. Undefined: the default of its keyspace. */
  readonly ttlMs?: number | 'never' | undefined;
}

export interface RowFailure {
  readonly key: Uint8Array;
  readonly error: HoldfastError;
}

export interface RowContext {
  readonly pacing: Pacing;
  readonly permitWrite: PermitWrite;
  readonly checkDeadline: () => void;
  /** The keys that an INSERT has inserted so far, in all its parts. Undefined if none is repeated. */
  readonly insertedKeys?: Set<string> | undefined;
  /** Undefined unless `ON CONFLICT` applies to a unique index. */
  readonly held?: HeldValues | undefined;
}

/** A row, and how its write is computed. That is undefined for a row that ON CONFLICT leaves unchanged. */
type Candidate = readonly [key: Uint8Array, build: () => Promise<RowWrite | undefined>];

/** Parses the results of the query of a change. */
export async function readFoundRows(
  { assignments }: PlannedStatement,
  results: readonly string[],
  pacing: Pacing,
): Promise<readonly FoundRow[]> {
  const rows: FoundRow[] = [];
  for (const text of results) {
    if (pacing.isOver) await pacing.wait();
    pacing.charge(text.length);
    rows.push(readFoundRow(text, assignments.length));
  }
  return rows;
}

/**
 * Computes the writes of a statement one by one, in the order of its rows, without sending them.
 *
 * @param rows those that the query of the statement has found
 * @throws what `checkDeadline` throws
 */
export async function* buildWrites(
  planned: PlannedStatement,
  rows: readonly FoundRow[],
  context: RowContext,
): AsyncGenerator<RowWrite | RowFailure, void, undefined> {
  const { pacing, permitWrite, checkDeadline } = context;
  const candidates =
    planned.insertion === undefined
      ? rows.map((row): Candidate => [row.key, () => change(planned, row, context)])
      : listInserted(planned.insertion, rows, context);
  for (const [key, build] of candidates) {
    if (pacing.isOver) await pacing.wait().then(checkDeadline);
    pacing.charge(ROW_STEPS);
    try {
      if (!permitWrite(key))
        throw new HoldfastError('HF_FORBIDDEN', { detail: 'this token may not write this key' });
      const write = await build();
      if (write === undefined) continue;
      if (write.document.length > VALUE_BYTES_MAX) throw new HoldfastError('HF_VALUE_TOO_LARGE');
      yield write;
    } catch (error) {
      checkDeadline();
      yield { key, error: toRowError(error) };
    }
  }
}

async function change(planned: PlannedStatement, row: FoundRow, context: RowContext): Promise<RowWrite> {
  if (row.failure !== undefined) throw new FieldError(row.failure);
  if (planned.kind === 'delete') return { ...row, kind: 'delete' };
  const document = await buildNewDocument(row, planned, context.pacing, context.checkDeadline);
  return { ...row, kind: 'update', document };
}

function listInserted(
  insertion: Insertion,
  rows: readonly FoundRow[],
  { pacing, checkDeadline, permitWrite, insertedKeys, held }: RowContext,
): readonly Candidate[] {
  const existing = new Map(rows.map((row) => [keyText(row.key), row]));
  const { onConflict } = insertion;
  const handlesKey = onConflict !== 'fail' && insertion.uniqueTarget === undefined;
  const build = async (key: Uint8Array, position: number): Promise<RowWrite | undefined> => {
    const proposed = await insertion.buildProposed(position, pacing, checkDeadline);
    const holders = held?.find(proposed) ?? [];
    const stored = existing.get(keyText(key));
    const isTaken = stored !== undefined || insertedKeys?.has(insertion.keys[position]) === true;
    if (holders.length === 0 && !isTaken) {
      insertedKeys?.add(insertion.keys[position]);
      held?.add(key, proposed);
      const { ttlMs } = insertion.parts.rows[position];
      return {
        kind: 'insert',
        key,
        revision: 0,
        contentType: JSON_TYPE,
        expiresAtMs: 0,
        ttlMs,
        document: proposed,
      };
    }
    if (holders.length === 0 && !handlesKey) {
      const detail = `the key has a value; ON CONFLICT ${onConflict === 'fail' ? '' : '(_key) '}skips or updates such a row`;
      throw new HoldfastError('HF_PRECONDITION_FAILED', { detail });
    }
    if (typeof onConflict === 'string') return undefined;
    if (held !== undefined && holders.length > 1)
      throw held.refuse(holders[1], ': several rows have its values, and DO UPDATE changes one');
    const row = handlesKey ? stored : holders[0].stored;
    if (row === undefined) throw new FieldError(describeSecondChange(holders[0].key));
    const excluded = { key: insertion.keys[position], document: proposed };
    const document = await insertion.buildUpdated(onConflict, row, excluded, pacing, checkDeadline);
    if (document === undefined) return undefined;
    if (!permitWrite(row.key)) {
      const detail = `this token may not write the row ${JSON.stringify(formatKey(row.key))}, which has the value`;
      throw new HoldfastError('HF_FORBIDDEN', { detail });
    }
    held?.update(row, document);
    // `SET _value = …` can replace a value of any type.
    const contentType = isJsonType(row.contentType) ? row.contentType : JSON_TYPE;
    return { ...row, kind: 'update', contentType, document };
  };
  return insertion.keys.map((text, position): Candidate => {
    const key = utf8(text);
    return [key, () => build(key, position)];
  });
}

function describeSecondChange(key: Uint8Array): string {
  return `ON CONFLICT DO UPDATE cannot affect the row ${JSON.stringify(formatKey(key))} a second time: propose each unique value once`;
}

/** Whether the caller may write this row. It reports a denial, so call it only for a row that is to be written. */
export type PermitWrite = (key: Uint8Array) => boolean;

/** An undeclared field beside an interval is read as a time. The reason itself is the outcome of log entries, and so cannot change. */
function withRepair(reason: string): string {
  return reason.replace(
    /(time \+ interval has no result for a string) and a number$/,
    '$1 that is no time; to add to a duration, write DURATION(field::interval + …)',
  );
}

/** The failure of a row in the terms of the API. @throws errors that are not caused by the row */
export function toRowError(error: unknown): HoldfastError {
  if (error instanceof MismatchError) return new HoldfastError('HF_QUERY_INVALID', { detail: error.reason });
  if (error instanceof FieldError)
    return new HoldfastError('HF_QUERY_INVALID', { detail: withRepair(error.message) });
  if (error instanceof CostError) return new HoldfastError('HF_QUERY_TOO_LARGE', { detail: error.message });
  if (error instanceof HoldfastError) return error;
  throw error;
}
