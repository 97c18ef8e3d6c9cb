import {
  compareBytes,
  concatBytes,
  decodeUtf8,
  EMPTY_BYTES,
  equalBytes,
  type KeyspaceId,
  pureKernels,
  utf8,
  base64Url,
} from '@holdfast/io';
import { execute, type Operation, type Transport } from '@holdfast/transport';
import { Condition, HoldfastError, KEY_BYTES_MAX, type OperationRecord, OpKind } from '@holdfast/wire';
import type { ChangedRows, GrantedRows, StatementPage, StatementRequest } from './statement.ts';

// An UPDATE or DELETE is many writes, each with an idempotency key that is derived from that of the statement. The statement
// itself is recorded by two transactions that write nothing: one before its first row, under its own key, and one after its
// last row. Both check a key that consists of this prefix and the digest of the statement, so a range rejects another
// request under the same idempotency key as it does for any write. Each page has two more such transactions: one marks its
// beginning, and the other keeps its result in the keys that it checks, which are the only free-form part of a record.
const PREFIX = utf8('\0\0statement/');

/** Longest wait for the other ranges, in milliseconds. A statement does not fail because a range that it does not use is down. */
const LOOKUP_MS_MAX = 500;

/** The largest recorded result of a page, in bytes. A larger one is recorded without the descriptions of its failures. */
const RESULT_BYTES_MAX = 16 * 1024;

/** What a repetition of a completed page returns. */
type PageResult = Pick<StatementPage, 'revision' | 'cursor'> & { readonly changes: ChangedRows };

/** Returns the record of an idempotency key; undefined when there is none. */
type FindRecord = (idempotencyKey: Uint8Array) => Promise<OperationRecord | undefined>;

/**
 * Returns the outcome of the request with an idempotency key. For an UPDATE or DELETE, its `kind` is `OpKind.query`, and
 * `succeeded` says whether its last page has been completed. Until then, any number of its rows can have been changed. Its
 * `keys` name only the keyspace.
 */
export async function findOperation(
  find: FindRecord,
  idempotencyKey: Uint8Array,
): Promise<OperationRecord | undefined> {
  const record = await find(idempotencyKey);
  if (record === undefined || statementKeyIn(record) === undefined) return record;
  const end = await find(derivedKey('end', [idempotencyKey]));
  return {
    ...record,
    kind: OpKind.query,
    succeeded: end !== undefined,
    revision: (end ?? record).revision,
    payload: EMPTY_BYTES,
    keys: record.keys.map((touched) => ({ ...touched, key: EMPTY_BYTES })),
  };
}

/** The records of a statement with an idempotency key. */
export class StatementRecord {
  readonly #transport: Transport;
  readonly #request: StatementRequest;
  readonly #idempotencyKey: Uint8Array;
  readonly #rows: GrantedRows;
  readonly #leftMs: () => number;
  readonly #statementKey: Uint8Array;

  /** @param leftMs the time until the deadline of the request */
  constructor(
    transport: Transport,
    request: StatementRequest,
    idempotencyKey: Uint8Array,
    rows: GrantedRows,
    leftMs: () => number,
  ) {
    this.#transport = transport;
    this.#request = request;
    this.#idempotencyKey = idempotencyKey;
    this.#rows = rows;
    this.#leftMs = leftMs;
    // With other rights, the same text is another statement: it has other rows, and must not see the results of this one.
    const granted = [rows.keys, rows.writable].map((keys) =>
      keys?.map(({ start, end }) => [base64Url(start), base64Url(end)]),
    );
    const digest = pureKernels.sha256(utf8(JSON.stringify([request.text, request.parameters, granted])));
    this.#statementKey = concatBytes([PREFIX, digest]);
  }

  /** The idempotency key for one attempt to change a row. It is different for every statement. */
  rowKey(key: Uint8Array, attempt: number): Uint8Array {
    const { length } = this.#idempotencyKey;
    return derivedKey('row', [this.#statementKey, Uint8Array.of(attempt, length), this.#idempotencyKey, key]);
  }

  /**
   * Call this before the rows of a page are changed.
   *
   * @returns the result of an earlier request that has completed this page. In that case, no row must be changed.
   * @throws HoldfastError `HF_IDEMPOTENCY_MISMATCH` when the key belongs to another request
   */
  async begin(keyspaceId: number): Promise<PageResult | undefined> {
    const { briefRecord = false } = this.#request;
    const lookupMs = Math.min(LOOKUP_MS_MAX, Math.ceil(this.#leftMs() / 4));
    const earlier = briefRecord
      ? undefined
      : await this.#find(this.#idempotencyKey, lookupMs).catch(ignoreFailure);
    const key = earlier && statementKeyIn(earlier);
    if (earlier !== undefined && (key === undefined || !equalBytes(key, this.#statementKey))) {
      throw new HoldfastError('HF_IDEMPOTENCY_MISMATCH');
    }
    if (this.#isPublic && earlier?.keys[0]?.keyspace !== keyspaceId) await this.#write(this.#idempotencyKey);
    // A lookup needs all ranges to prove that there is no result, so only a repeated page depends on one.
    const isRepeated = await this.#write(this.#pageKey('page', keyspaceId));
    const record = isRepeated
      ? await this.#find(this.#pageKey('result', keyspaceId), this.#leftMs())
      : undefined;
    if (record === undefined) return undefined;
    const result = this.#resultIn(record);
    await this.#endAfter(result);
    return result;
  }

  /** Call this after the last row of a page. A failure is not reported, because the caller needs the counts. */
  async complete(keyspaceId: number, result: PageResult): Promise<void> {
    try {
      await this.#write(this.#pageKey('result', keyspaceId), this.#keysFor(result));
      await this.#endAfter(result);
    } catch (error) {
      ignoreFailure(error);
    }
  }

  /** Nobody can reuse or look up a key that was generated for one call, so only the retries of its page need records. */
  get #isPublic(): boolean {
    return this.#request.briefRecord !== 'long-call';
  }

  async #endAfter({ cursor }: PageResult): Promise<void> {
    if (cursor === undefined && this.#isPublic)
      await this.#write(derivedKey('end', [this.#idempotencyKey])).catch(ignoreFailure);
  }

  #pageKey(purpose: 'page' | 'result', keyspaceId: number): Uint8Array {
    const page = utf8(JSON.stringify([keyspaceId, this.#request.cursor]));
    return derivedKey(purpose, [this.#statementKey, page, this.#idempotencyKey]);
  }

  /** Each key consists of the key of the statement, a sequence number and a part of the result as JSON. */
  #keysFor(result: PageResult): Uint8Array[] {
    let json = utf8(JSON.stringify(result));
    if (json.length > RESULT_BYTES_MAX)
      json = utf8(JSON.stringify({ ...result, changes: { ...result.changes, failures: [] } }));
    const size = KEY_BYTES_MAX - this.#statementKey.length - 1;
    return Array.from({ length: Math.ceil(json.length / size) }, (_, i) =>
      concatBytes([this.#statementKey, Uint8Array.of(i), json.subarray(i * size, (i + 1) * size)]),
    );
  }

  #resultIn({ keys }: OperationRecord): PageResult {
    const ordered = keys.map(({ key }) => key).sort(compareBytes);
    const json = concatBytes(ordered.map((key) => key.subarray(this.#statementKey.length + 1)));
    return JSON.parse(decodeUtf8(json) ?? '') as PageResult;
  }

  #find(idempotencyKey: Uint8Array, deadlineMs: number): Promise<OperationRecord | undefined> {
    const lookup: Operation = {
      kind: OpKind.lookup,
      keyspace: 0 as KeyspaceId,
      key: idempotencyKey,
      tenant: this.#request.tenant,
      deadlineMs,
    };
    return execute(
      this.#transport,
      lookup,
      (result) => (result.found ? result.record() : undefined),
      undefined,
    );
  }

  /** @returns whether the record existed already */
  #write(idempotencyKey: Uint8Array, keys = [this.#statementKey]): Promise<boolean> {
    const { tenant, briefRecord } = this.#request;
    const checks = keys.map((key) => ({ key, condition: Condition.absent }));
    const operation: Operation = {
      kind: OpKind.transaction,
      keyspace: this.#rows.keyspace,
      key: keys[0],
      transaction: { checks, success: [], failure: [] },
      idempotencyKey,
      briefRecord,
      tenant,
      deadlineMs: this.#leftMs(),
    };
    return execute(this.#transport, operation, ({ replayed }) => replayed, undefined);
  }
}

/** The key that identifies the statement of a record; undefined for the record of any other request. */
function statementKeyIn({ kind, keys }: OperationRecord): Uint8Array | undefined {
  const key = kind === OpKind.transaction && keys.length === 1 ? keys[0]?.key : undefined;
  return key !== undefined && equalBytes(key.subarray(0, PREFIX.length), PREFIX) ? key : undefined;
}

function derivedKey(purpose: 'row' | 'page' | 'result' | 'end', parts: readonly Uint8Array[]): Uint8Array {
  return utf8(`query-${purpose}-${base64Url(pureKernels.sha256(concatBytes(parts)))}`);
}

function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof HoldfastError)) throw error;
  return undefined;
}
