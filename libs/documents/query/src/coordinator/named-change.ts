import {
  type Change,
  CHANGE_PROGRAM,
  CostError,
  createDocumentBudget,
  FieldError,
  isAmong,
  PatchError,
  type Row,
  StatementPatcher,
  unlessInvalid,
} from '@holdfast/expression';
import { decodeUtf8, EMPTY_BYTES, equalBytes, utf8 } from '@holdfast/io';
import { encodeStatementStep, TRANSACTION_BYTES_MAX, VALUE_BYTES_MAX } from '@holdfast/wire';
import { NO_UPDATE } from '../change/insertion.ts';
import type { PlannedStatement } from '../change/plan-statement.ts';
import { ROW_CHARS_MAX } from '../execute/result-size.ts';
import { narrowToKey, withoutNamedKeys } from '../plan/named-keys.ts';
import { describeChanges } from './change-result.ts';
import { planKeyRead } from './key-read.ts';
import { checkDeadline, type KeyspaceReader, type RequestScope } from './keyspace-reader.ts';
import { NamedRows, type NamedWrite } from './named-rows.ts';
import type { StatementPage } from './statement.ts';

const JSON_TYPE = 'application/json';
/** The outcome for a row that only the general plan can decide. */
const GENERAL = 'general';

/**
 * The key plan of a change inside a transaction (ADR 0174). It reads the named rows, and evaluates for each the program that the
 * replicas will evaluate at the commit. Whatever is not a plain success is left to the general plan, so both plans have the same errors.
 *
 * @returns undefined if the statement needs the general plan. It has then added no write
 * @throws HoldfastError if a read fails
 */
export async function changeNamedRows(
  scope: RequestScope,
  reader: KeyspaceReader,
  planned: PlannedStatement,
): Promise<StatementPage | undefined> {
  const { transaction, pacing } = scope;
  const { insertion, returning } = planned;
  const { keys: visible, writable = visible } = reader.rows;
  const read = planKeyRead(scope, { plan: planned.plan, keys: visible });
  if (transaction === undefined || read === undefined || insertion?.hasSource === true) return undefined;
  const { plan, named } = read;
  // A limit or an order would choose among the rows.
  if (named.length > 1 && (plan.limit !== undefined || plan.orderBy.length > 0)) return undefined;
  const keys = insertion?.keys.map((key) => utf8(key)) ?? named;
  if (keys.length !== named.length || !keys.every((key) => isAmong(key, writable))) return undefined;
  const found = await NamedRows.read(scope, transaction, reader, plan, named);
  const patcher = new StatementPatcher(createDocumentBudget('the statement'), pacing);
  const [writes, rows]: readonly [NamedWrite[], string[]] = [[], []];
  let [bytes, chars] = [0, 0];
  try {
    for (const [position, key] of keys.entries()) {
      const row = found.rows.find((one) => equalBytes(one.key, key));
      const write = await (row === undefined
        ? insertRow(scope, planned, key, position)
        : changeRow(patcher, planned, row));
      if (write === undefined) continue;
      if (write === GENERAL || (bytes += write.document.length) > TRANSACTION_BYTES_MAX) return undefined;
      writes.push(write);
      if (returning === undefined) continue;
      rows.push(returning.format(write.kind === 'delete' ? write : { ...write, revision: 0 }, pacing));
      if ((chars += rows[rows.length - 1].length) > ROW_CHARS_MAX) return undefined;
    }
  } catch (error) {
    if (error instanceof PatchError || error instanceof FieldError || error instanceof CostError)
      return undefined;
    throw error;
  }
  found.buffer(planned, writes);
  return { revision: found.revision, rows, changes: describeChanges(writes.length, []) };
}

/** For a key without a row. @param position that of the key in `VALUES` */
async function insertRow(
  scope: RequestScope,
  { insertion }: PlannedStatement,
  key: Uint8Array,
  position: number,
): Promise<NamedWrite | typeof GENERAL | undefined> {
  if (insertion === undefined) return undefined;
  const document = await insertion.buildProposed(position, scope.pacing, () => checkDeadline(scope));
  if (document.length > VALUE_BYTES_MAX) return GENERAL;
  return { kind: 'insert', key, revision: 0, contentType: JSON_TYPE, expiresAtMs: 0, document };
}

/** Undefined if the statement leaves the row as it is. */
async function changeRow(
  patcher: StatementPatcher,
  planned: PlannedStatement,
  row: Row,
): Promise<NamedWrite | typeof GENERAL | undefined> {
  const { key, revision, contentType, expiresAtMs, lease } = row;
  const { insertion } = planned;
  const whole = insertion?.onConflict === 'skip' ? insertion.toUpsert(NO_UPDATE) : planned.change;
  const change = whole && narrowChange(whole, decodeUtf8(key));
  const program = change && unlessInvalid(() => CHANGE_PROGRAM.encode([change]));
  if (change === undefined || program === undefined) return GENERAL;
  const step = encodeStatementStep({ guard: EMPTY_BYTES, statement: program });
  const effect = await patcher.apply(step, key, row, VALUE_BYTES_MAX);
  if (effect.kind === 'skip') return undefined;
  const columns = { key, revision, contentType, expiresAtMs, lease };
  if (effect.kind !== 'put')
    return { kind: 'delete', ...columns, document: row.bytes.subarray(row.start, row.end) };
  if (effect.isReplaced) return GENERAL;
  return { kind: 'update', ...columns, document: effect.document, evaluated: { change, program } };
}

/** The change for one of its keys. Rows that get the same values then have the same program. */
function narrowChange(change: Change, key: string | undefined): Change {
  if (change.kind === 'delete') return { ...change, where: withoutNamedKeys(change.where), orderBy: [] };
  const assignments = change.assignments.map(({ path, value }) => ({ path, value: narrowToKey(value, key) }));
  return change.kind === 'upsert'
    ? { ...change, assignments, rows: change.rows.filter((row) => row.key === key) }
    : { ...change, assignments, where: withoutNamedKeys(change.where), orderBy: [] };
}
