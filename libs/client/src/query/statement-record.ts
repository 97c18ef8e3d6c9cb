import { concatBytes, equalBytes, type KeyspaceId, pureKernels, utf8 } from '@holdfast/io';
import { Condition, HoldfastError, type OperationRecord, OpKind } from '@holdfast/wire';
import { execute } from '../api/promise-sink.ts';
import type { Operation } from '../operation.ts';
import { base64Url } from '../rest/base64-url.ts';
import type { Transport } from '../transport.ts';
import type { StatementRequest } from './statement.ts';

// An UPDATE or DELETE is many writes, each with an idempotency key that is derived from that of the statement. The statement
// itself is recorded by two transactions that write nothing: one before its first row, under its own key, and one after its
// last row. Both check a key that consists of this prefix and the digest of the statement, so a range rejects another
// request under the same idempotency key as it does for any write.
const PREFIX = utf8('\0\0statement/');

/** Longest wait for the other ranges, in milliseconds. A statement does not fail because a range that it does not use is down. */
const LOOKUP_MS_MAX = 500;

/** Returns the record of an idempotency key; undefined when there is none. */
type FindRecord = (idempotencyKey: Uint8Array) => Promise<OperationRecord | undefined>;

/**
 * Returns the outcome of the request with an idempotency key. For an UPDATE or DELETE, its `kind` is `OpKind.query`, and
 * `succeeded` says whether its last page has been completed. Until then, any number of its rows can have been changed.
 */
export async function findOperation(
  find: FindRecord,
  idempotencyKey: Uint8Array,
): Promise<OperationRecord | undefined> {
  const record = await find(idempotencyKey);
  if (record === undefined || statementKeyIn(record) === undefined) return record;
  const end = await find(derivedKey('end', [idempotencyKey]));
  return { ...record, kind: OpKind.query, succeeded: end !== undefined, revision: (end ?? record).revision };
}

/** The records of a statement with an idempotency key. */
export class StatementRecord {
  readonly #transport: Transport;
  readonly #request: StatementRequest;
  readonly #idempotencyKey: Uint8Array;
  readonly #keyspace: string | KeyspaceId;
  readonly #leftMs: () => number;
  readonly #statementKey: Uint8Array;

  /** @param leftMs the time until the deadline of the request */
  constructor(
    transport: Transport,
    request: StatementRequest,
    idempotencyKey: Uint8Array,
    keyspace: string | KeyspaceId,
    leftMs: () => number,
  ) {
    this.#transport = transport;
    this.#request = request;
    this.#idempotencyKey = idempotencyKey;
    this.#keyspace = keyspace;
    this.#leftMs = leftMs;
    const digest = pureKernels.sha256(utf8(JSON.stringify([request.text, request.parameters])));
    this.#statementKey = concatBytes([PREFIX, digest]);
  }

  /** The idempotency key for one attempt to change a row. It is different for every statement. */
  rowKey(key: Uint8Array, attempt: number): Uint8Array {
    const { length } = this.#idempotencyKey;
    return derivedKey('row', [this.#statementKey, Uint8Array.of(attempt, length), this.#idempotencyKey, key]);
  }

  /**
   * Call this before rows are changed, for each page.
   *
   * @throws HoldfastError `HF_IDEMPOTENCY_MISMATCH` when the key belongs to another request
   */
  async begin(keyspaceId: number): Promise<void> {
    const { briefRecord = false } = this.#request;
    // Nobody can reuse or look up a key that was generated for one call.
    if (briefRecord === 'long-call') return;
    const earlier = briefRecord ? undefined : await this.#findAnywhere();
    const key = earlier && statementKeyIn(earlier);
    if (earlier !== undefined && (key === undefined || !equalBytes(key, this.#statementKey))) {
      throw new HoldfastError('HF_IDEMPOTENCY_MISMATCH');
    }
    if (earlier?.keys[0]?.keyspace !== keyspaceId) await this.#write(this.#idempotencyKey);
  }

  /** Call this after the last row. A failure is not reported, because the caller needs the counts of the changed rows. */
  async end(): Promise<void> {
    if (this.#request.briefRecord === 'long-call') return;
    await this.#write(derivedKey('end', [this.#idempotencyKey])).catch(ignoreFailure);
  }

  #findAnywhere(): Promise<OperationRecord | undefined> {
    const lookup: Operation = {
      kind: OpKind.lookup,
      keyspace: 0 as KeyspaceId,
      key: this.#idempotencyKey,
      tenant: this.#request.tenant,
      deadlineMs: Math.min(LOOKUP_MS_MAX, Math.ceil(this.#leftMs() / 4)),
    };
    return execute(
      this.#transport,
      lookup,
      (result) => (result.found ? result.record() : undefined),
      undefined,
    ).catch(ignoreFailure);
  }

  async #write(idempotencyKey: Uint8Array): Promise<void> {
    const key = this.#statementKey;
    const { tenant, briefRecord } = this.#request;
    const operation: Operation = {
      kind: OpKind.transaction,
      keyspace: this.#keyspace,
      key,
      transaction: { checks: [{ key, condition: Condition.absent }], success: [], failure: [] },
      idempotencyKey,
      briefRecord,
      tenant,
      deadlineMs: this.#leftMs(),
    };
    await execute(this.#transport, operation, () => undefined, undefined);
  }
}

/** The key that identifies the statement of a record; undefined for the record of any other request. */
function statementKeyIn({ kind, keys }: OperationRecord): Uint8Array | undefined {
  const key = kind === OpKind.transaction && keys.length === 1 ? keys[0]?.key : undefined;
  return key !== undefined && equalBytes(key.subarray(0, PREFIX.length), PREFIX) ? key : undefined;
}

function derivedKey(purpose: 'row' | 'end', parts: readonly Uint8Array[]): Uint8Array {
  return utf8(`query-${purpose}-${base64Url(pureKernels.sha256(concatBytes(parts)))}`);
}

function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof HoldfastError)) throw error;
  return undefined;
}
