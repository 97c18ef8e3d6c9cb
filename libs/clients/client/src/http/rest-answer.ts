import { EMPTY_BYTES, type Revision, fromBase64, keyBytes } from '@holdfast/io';
import { JsonReader } from '@holdfast/json';
import type { Operation, OpResult, ReplicaRole } from '@holdfast/transport';
import {
  Consistency,
  findReturned,
  HoldfastError,
  isWrite,
  type OperationRecord,
  OpKind,
  type Outcome,
  ScanRowsBuilder,
  ScanRowsReader,
  type TransactionAnswer,
} from '@holdfast/wire';
import type { HttpAnswer } from './http-exchange.ts';
import { readOperationRecord } from './rest-lookup.ts';
import { errorOfAnswer, parseJson, strangerError } from './rest-problem.ts';
import { type RangeAnswer, readRangeAnswer } from './rest-range.ts';
import { isRange } from './rest-request.ts';
import { readShownValue, type ShownValue } from './rest-value.ts';
import { counterBytes, readTransaction, type TransactionResult } from './rest-transaction.ts';

/** The staleness that nodes return when it was not measured. */
const STALENESS_UNKNOWN_MS = 0xffff_ffff;

/** The parsed body of a successful response, unless it is a value. */
interface Told {
  readonly range?: RangeAnswer;
  readonly transaction?: TransactionResult;
  readonly record?: OperationRecord;
  /** The document that a patch has returned. */
  readonly returned?: ShownValue;
}

/** A successful response of a gateway as the result of an operation. */
class RestResult implements OpResult {
  readonly outcome: Outcome;
  readonly found: boolean;
  readonly revision: Revision;
  readonly contentType: Uint8Array;
  readonly value: Uint8Array;
  readonly replayed: boolean;
  readonly servedLevel: Consistency;
  readonly stalenessMs: number;
  readonly role: ReplicaRole;
  readonly expiresAtMs: number;
  readonly lease: number | undefined;
  readonly context: Uint8Array;
  readonly count: number;
  readonly succeeded: boolean;
  readonly rowCount: number;
  readonly resumeKey: Uint8Array | undefined;
  readonly keyspaceId: number | undefined;
  readonly #rows: ScanRowsBuilder | undefined;
  readonly #transaction: TransactionAnswer | undefined;
  readonly #record: OperationRecord | undefined;

  constructor(operation: Operation, answer: HttpAnswer, found: boolean, told: Told = {}) {
    const { kind } = operation;
    const { range, transaction, record, returned } = told;
    this.context = fromBase64(answer.header('holdfast-context') ?? '');
    this.count = range?.count ?? 0;
    this.rowCount = range?.rows.count ?? 0;
    this.resumeKey = range?.resumeKey;
    this.keyspaceId = range?.keyspaceId;
    this.#rows = range?.rows;
    this.succeeded = transaction?.succeeded ?? false;
    this.#transaction = transaction?.answer;
    this.#record = record;
    const write = isWrite(kind);
    const hasValue = found && !write && record === undefined;
    this.outcome = write ? 'applied' : 'not_applied';
    this.found = found && (!write || answer.header('holdfast-existed') === 'true');
    this.revision = (found ? readRevision(answer) : 0) as Revision;
    this.contentType = hasValue
      ? keyBytes(answer.header('content-type') ?? '')
      : (returned?.contentType ?? EMPTY_BYTES);
    this.value = hasValue ? answer.body : (returned?.value ?? EMPTY_BYTES);
    if (kind === OpKind.increment) this.value = counterBytes(Number(parseJson(answer.body)?.['value']));
    this.expiresAtMs = hasValue
      ? Date.parse(answer.header('holdfast-expires-at') ?? '') || 0
      : (returned?.expiresAtMs ?? 0);
    this.lease = hasValue ? Number(answer.header('holdfast-lease')) || undefined : returned?.lease;
    this.replayed = answer.header('idempotent-replayed') === 'true';
    const served = servedAt(answer.header('holdfast-consistency') ?? '');
    this.servedLevel = served.level;
    this.stalenessMs = served.stalenessMs;
    this.role = served.role;
  }

  transaction(): TransactionAnswer {
    if (this.#transaction === undefined) throw new HoldfastError('HF_PROTOCOL');
    return this.#transaction;
  }

  record(): OperationRecord {
    if (this.#record === undefined) throw new HoldfastError('HF_PROTOCOL');
    return this.#record;
  }

  rows(): ScanRowsReader {
    return new ScanRowsReader(this.#rows?.bytes ?? EMPTY_BYTES, this.rowCount);
  }
}

const WITHOUT_RESULTS = { succeeded: true, answer: { failedCheck: undefined, results: [] } };

/** The result or the error of an operation, with its outcome. */
export function readRestAnswer(operation: Operation, answer: HttpAnswer): OpResult | HoldfastError {
  const { status } = answer;
  const { kind } = operation;
  const writes = isWrite(kind);
  if (status === 200) {
    if (isRange(operation)) return readRange(operation, answer);
    if (kind === OpKind.lookup) return readLookup(operation, answer);
    if (readRevision(answer) === 0) return strangerError(answer, writes);
    if (kind === OpKind.transaction) return readCommit(operation, answer);
    if (kind === OpKind.putRows)
      return new RestResult(operation, answer, true, { transaction: WITHOUT_RESULTS });
    if (findReturned(operation) !== undefined) return readPatched(operation, answer);
    return new RestResult(operation, answer, true);
  }
  if (status === 300 && kind === OpKind.get) return readConcurrent(operation, answer);
  const error = errorOfAnswer(answer, writes);
  if (writes) return error;
  // The response to HEAD has no body that distinguishes an absent key from an absent keyspace; a served read has its
  // level.
  const absent =
    error.code === (kind === OpKind.lookup ? 'HF_NOT_FOUND' : 'HF_KEY_NOT_FOUND') ||
    (status === 404 && answer.body.length === 0 && answer.header('holdfast-consistency') !== undefined);
  return absent ? new RestResult(operation, answer, false) : error;
}

/** Several values of a key. */
function readConcurrent(operation: Operation, answer: HttpAnswer): OpResult | HoldfastError {
  const rows = new ScanRowsBuilder();
  try {
    const reader = new JsonReader(answer.body);
    reader.object((name) => {
      if (name !== 'values') return;
      reader.array(() => {
        const { value, revision, contentType, expiresAtMs } = readShownValue(reader);
        rows.add(operation.key, value, revision, contentType, expiresAtMs);
      });
    });
    reader.end();
  } catch (cause) {
    return new HoldfastError('HF_PROTOCOL', { detail: 'the response is not a list of values', cause });
  }
  const range = { rows, count: rows.count, resumeKey: undefined };
  return rows.count > 1 ? new RestResult(operation, answer, true, { range }) : strangerError(answer, false);
}

function readLookup(operation: Operation, answer: HttpAnswer): OpResult | HoldfastError {
  const record = readOperationRecord(parseJson(answer.body));
  return record === undefined
    ? strangerError(answer, false)
    : new RestResult(operation, answer, true, { record });
}

function readCommit(operation: Operation, answer: HttpAnswer): OpResult | HoldfastError {
  const transaction = readTransaction(operation, answer.body);
  if (transaction !== undefined) return new RestResult(operation, answer, true, { transaction });
  // The response has a revision, but is incomplete or not from a gateway: the outcome is unknown.
  return new HoldfastError('HF_PROTOCOL', {
    outcome: 'unknown',
    detail: 'the response is not the result of a transaction',
  });
}

function readPatched(operation: Operation, answer: HttpAnswer): OpResult | HoldfastError {
  try {
    return new RestResult(operation, answer, true, { returned: readShownValue(new JsonReader(answer.body)) });
  } catch (cause) {
    const detail = 'the response is not the result of a patch';
    return new HoldfastError('HF_PROTOCOL', { outcome: 'unknown', detail, cause });
  }
}

function readRange(operation: Operation, answer: HttpAnswer): OpResult | HoldfastError {
  let range: RangeAnswer | undefined;
  try {
    range = readRangeAnswer(operation, answer.body);
  } catch (cause) {
    if (cause instanceof HoldfastError) return cause;
    // Not JSON, or more rows than a page can have: not the response of a gateway. The outcome of a deletion is unknown.
    const outcome = isWrite(operation.kind) ? 'unknown' : 'not_applied';
    return new HoldfastError('HF_PROTOCOL', { outcome, detail: 'the response is not a listing', cause });
  }
  if (range === undefined) return strangerError(answer, isWrite(operation.kind));
  return new RestResult(operation, answer, true, { range });
}

function readRevision(answer: HttpAnswer): number {
  const revision = Number(answer.header('holdfast-revision') ?? 0);
  return Number.isSafeInteger(revision) && revision > 0 ? revision : 0;
}

/** `requested=eventual, served=eventual, staleness-ms=12, role=follower`. Missing parts default to the weakest value. */
function servedAt(header: string): {
  readonly level: Consistency;
  readonly stalenessMs: number;
  readonly role: ReplicaRole;
} {
  const served = /\bserved=(strong|bounded|eventual|one|quorum|all)\b/.exec(header)?.[1] as
    | keyof typeof Consistency
    | undefined;
  const staleness = /\bstaleness-ms=(\d{1,10})\b/.exec(header)?.[1];
  return {
    level: served === undefined ? Consistency.eventual : Consistency[served],
    stalenessMs: staleness === undefined ? STALENESS_UNKNOWN_MS : Number(staleness),
    role: /\brole=leader\b/.test(header) ? 'leader' : 'follower',
  };
}
