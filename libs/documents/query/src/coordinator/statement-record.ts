import {
  base64Url,
  compareBytes,
  concatBytes,
  decodeUtf8,
  EMPTY_BYTES,
  equalBytes,
  type KeyspaceId,
  pureKernels,
  type Random,
  utf8,
} from '@holdfast/io';
import {
  execute,
  type Idempotency,
  mayHaveNextAttempt,
  type Operation,
  toAttemptKey,
  type Transport,
} from '@holdfast/transport';
import {
  Condition,
  FINGERPRINT_BYTES,
  hasCode,
  HoldfastError,
  KEY_BYTES_MAX,
  type OperationRecord,
  OpKind,
} from '@holdfast/wire';
import type { PinnedBindings } from '../bind/bindings.ts';
import type { ChangedRows, GrantedRows, StatementPage, StatementRequest } from './statement.ts';

// The record under the idempotency key of a change is that of its `FirstAttempt`. If that has failed, the change can be many writes,
// each with an idempotency key that is derived from that of the statement. Transactions that write nothing then record the intent of
// each attempt, the result of each page, and the end of the statement (ADR 0173). They keep their data in the keys that
// they check, which are the only free-form part of a record. Each of those begins with the key of the statement: this prefix, which
// is above all UTF-8, and the digest of the request.
const PREFIX = concatBytes([new Uint8Array(8).fill(0xff), utf8('statement/')]);

/** Longest wait for the other ranges, in milliseconds. A statement does not fail because a range that it does not use is down. */
const LOOKUP_MS_MAX = 500;

/** The largest recorded result of a page, in bytes. A larger one is recorded without its rows and the descriptions of its failures. */
const RESULT_BYTES_MAX = 16 * 1024;

/** What a repetition of a completed page returns. */
export type PageResult = Pick<StatementPage, 'revision' | 'cursor'> & {
  readonly changes: ChangedRows;
  /** Those of RETURNING; undefined when they were too large for the record. */
  readonly rows?: readonly string[] | undefined;
};

/** An attempt to commit one transaction, which follows from the statement, its cursor and these fields. */
export interface Intent {
  /** The rows are selected at this revision. */
  readonly revision: number;
  readonly pinned: PinnedBindings;
  /** They are selected among the rows of the previous attempt, and not among all. */
  readonly isNarrowed: boolean;
  /** The last key of the interval of the batch, in base64url. Undefined: the statement ends with this transaction. */
  readonly through?: string | undefined;
  /** The ranges evaluate the statement for the rows, if they can (ADR 0130). */
  readonly isEvaluated?: boolean;
  readonly rowCount: number;
  /** The greatest key that the attempt writes, in base64url. Its range records the outcome. */
  readonly lastKey?: string | undefined;
}

/** The attempts to commit one transaction, as all repetitions of a request see them. */
export interface AttemptRecords {
  /** The idempotency key of an attempt. */
  key(attempt: number): Uint8Array;
  /** Its outcome; undefined when it has none so far. */
  find(attempt: number): Promise<OperationRecord | undefined>;
  /** Records its intent, and returns the one that an earlier request has recorded, which then holds instead. */
  propose(attempt: number, intent: Intent): Promise<Intent | undefined>;
}

/** Returns the record of an idempotency key; undefined when there is none. */
type FindRecord = (idempotencyKey: Uint8Array) => Promise<OperationRecord | undefined>;

/**
 * Returns the outcome of the request with an idempotency key. For a statement, its `kind` is `OpKind.query`, and
 * `succeeded` says whether its last page has been completed. Until then, any number of its rows can have been changed. Its
 * `keys` name only the keyspace.
 */
export async function findOperation(
  find: FindRecord,
  idempotencyKey: Uint8Array,
): Promise<OperationRecord | undefined> {
  let record = await find(idempotencyKey);
  for (let attempt = 1; record !== undefined && mayHaveNextAttempt(record); attempt++) {
    const next = await find(toAttemptKey(idempotencyKey, attempt));
    if (next === undefined) break;
    record = next;
  }
  if (record?.kind !== OpKind.query) return record;
  const end = record.succeeded ? record : await find(derivedKey('end', [idempotencyKey]));
  return {
    ...record,
    refusal: undefined,
    succeeded: end !== undefined,
    revision: (end ?? record).revision,
    counter: 0,
    existed: false,
    payload: EMPTY_BYTES,
    keys: [{ ...record.keys[0], key: EMPTY_BYTES }],
  };
}

/** An idempotency key for one request and its repetitions. */
export function generateStatementKey(random: Random): Idempotency {
  const digits = Array.from({ length: 4 }, () => random.nextU32().toString(36));
  return { idempotencyKey: utf8(`query-${digits.join('')}`), idempotencyScope: 'long-call' };
}

/** The records of a statement with an idempotency key. */
export class StatementRecord {
  /** Covers the text, the parameters and the grants. */
  readonly fingerprint: Uint8Array;
  /** The greatest key of the first attempt, whose range has the record of the idempotency key. */
  readonly anchor: Uint8Array;
  readonly #transport: Transport;
  readonly #request: StatementRequest;
  readonly #idempotencyKey: Uint8Array;
  readonly #rows: GrantedRows;
  readonly #leftMs: () => number;
  readonly #statementKey: Uint8Array;

  /**
   * @param granted the rows of the changed keyspace, and then those of its sources
   * @param named the greatest key that the statement names, if it names any
   * @param leftMs the time until the deadline of the request
   */
  constructor(
    transport: Transport,
    request: StatementRequest,
    idempotencyKey: Uint8Array,
    granted: readonly GrantedRows[],
    named: Uint8Array | undefined,
    leftMs: () => number,
  ) {
    const [rows, ...sources] = granted;
    this.#transport = transport;
    this.#request = request;
    this.#idempotencyKey = idempotencyKey;
    this.#rows = rows;
    this.#leftMs = leftMs;
    // With other rights, the same text is another statement: it has other rows, and must not see the results of this one.
    const rights = [rows.keys, rows.writable, ...sources.map(({ keys }) => keys)].map((keys) =>
      keys?.map(({ start, end }) => [base64Url(start), base64Url(end)]),
    );
    const digest = pureKernels.sha256(utf8(JSON.stringify([request.text, request.parameters, rights])));
    this.#statementKey = concatBytes([PREFIX, digest]);
    this.fingerprint = digest.subarray(0, FINGERPRINT_BYTES);
    this.anchor = named ?? this.#statementKey;
  }

  openAttempts(keyspaceId: number): AttemptRecords {
    const key = (attempt: number): Uint8Array => this.#pageKey('attempt', keyspaceId, attempt);
    return {
      key,
      find: (attempt) => this.#find(key(attempt), this.#leftMs()),
      propose: (attempt, intent) => this.#propose(keyspaceId, attempt, intent),
    };
  }

  /**
   * Asks all ranges for the idempotency key of a statement that names no keys. Its own range detects only the requests that it has got.
   *
   * @returns whether it has found that the first attempt has failed in this keyspace
   * @throws HoldfastError `HF_IDEMPOTENCY_MISMATCH` when the key belongs to another request
   */
  async checkKey(keyspaceId: number): Promise<boolean> {
    if (this.#request.idempotencyScope !== undefined || this.anchor !== this.#statementKey) return false;
    const lookupMs = Math.min(LOOKUP_MS_MAX, Math.ceil(this.#leftMs() / 4));
    const earlier = await this.#find(this.#idempotencyKey, lookupMs).catch(ignoreFailure);
    if (earlier === undefined) return false;
    const anchor = earlier.keys.find(({ key }) => equalBytes(key, this.anchor));
    if (anchor === undefined) throw new HoldfastError('HF_IDEMPOTENCY_MISMATCH');
    return anchor.keyspace === keyspaceId && !earlier.succeeded;
  }

  /** Whether a statement with this idempotency key has ended with its first attempt. */
  async hasSucceededAtOnce(): Promise<boolean> {
    const record = await this.#find(this.#idempotencyKey, this.#leftMs());
    return record?.kind === OpKind.query && record.succeeded;
  }

  /**
   * Call this before the rows of a page are changed, and after the first attempt has failed.
   *
   * @returns what earlier requests have recorded: the intent of the first attempt, and the result if they have completed this
   * page. In that case, no row must be changed.
   */
  async begin(
    keyspaceId: number,
    intent: Intent,
  ): Promise<{ readonly intent?: Intent; readonly result?: PageResult }> {
    const earlierIntent = await this.#propose(keyspaceId, 0, intent);
    // A lookup needs all ranges to prove that there is no result, so only a repeated page depends on one.
    if (earlierIntent === undefined) return {};
    const record = await this.#find(this.#pageKey('result', keyspaceId), this.#leftMs());
    if (record === undefined) return { intent: earlierIntent };
    const result = JSON.parse(this.#jsonIn(record)) as PageResult;
    await this.#endAfter(result);
    return { intent: earlierIntent, result };
  }

  async #propose(keyspaceId: number, attempt: number, intent: Intent): Promise<Intent | undefined> {
    const idempotencyKey = this.#pageKey('page', keyspaceId, attempt);
    try {
      const keys = this.#keysFor(utf8(JSON.stringify(intent)));
      return (await this.#write(idempotencyKey, keys)) ? intent : undefined;
    } catch (error) {
      if (!hasCode(error, 'HF_IDEMPOTENCY_MISMATCH')) throw error;
      const earlier = await this.findIntent(keyspaceId, attempt);
      if (earlier === undefined) throw error;
      return earlier;
    }
  }

  /** Undefined if no request has begun this attempt. */
  async findIntent(keyspaceId: number, attempt: number): Promise<Intent | undefined> {
    const record = await this.#find(this.#pageKey('page', keyspaceId, attempt), this.#leftMs());
    return record && (JSON.parse(this.#jsonIn(record)) as Intent);
  }

  /** Call this after the last row of a page. A failure is not reported, because the caller needs the counts. */
  async complete(keyspaceId: number, result: PageResult): Promise<void> {
    try {
      await this.#write(this.#pageKey('result', keyspaceId), this.#keysFor(encodeResult(result)));
      await this.#endAfter(result);
    } catch (error) {
      ignoreFailure(error);
    }
  }

  /** Nobody can reuse or look up a key that was generated for one call, so only the retries of its page need records. */
  get isPublic(): boolean {
    return this.#request.idempotencyScope !== 'long-call';
  }

  async #endAfter({ cursor }: PageResult): Promise<void> {
    if (cursor === undefined && this.isPublic)
      await this.#write(derivedKey('end', [this.#idempotencyKey])).catch(ignoreFailure);
  }

  #pageKey(purpose: 'page' | 'attempt' | 'result', keyspaceId: number, attempt = 0): Uint8Array {
    const page = utf8(
      JSON.stringify([keyspaceId, this.#request.cursor, ...(attempt === 0 ? [] : [attempt])]),
    );
    return derivedKey(purpose, [this.#statementKey, page, this.#idempotencyKey]);
  }

  /** Each key consists of the key of the statement, a sequence number and a part of the JSON. */
  #keysFor(json: Uint8Array): Uint8Array[] {
    const size = KEY_BYTES_MAX - this.#statementKey.length - 1;
    return Array.from({ length: Math.ceil(json.length / size) }, (_, i) =>
      concatBytes([this.#statementKey, Uint8Array.of(i), json.subarray(i * size, (i + 1) * size)]),
    );
  }

  #jsonIn({ keys }: OperationRecord): string {
    const ordered = keys.map(({ key }) => key).sort(compareBytes);
    return decodeUtf8(concatBytes(ordered.map((key) => key.subarray(this.#statementKey.length + 1)))) ?? '';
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
    const { tenant, meter, idempotencyScope } = this.#request;
    const checks = keys.map((key) => ({ key, condition: Condition.absent }));
    const operation: Operation = {
      kind: OpKind.transaction,
      keyspace: this.#rows.keyspace,
      key: keys[0],
      transaction: { checks, success: [], failure: [] },
      idempotencyKey,
      idempotencyScope,
      tenant,
      meter,
      deadlineMs: this.#leftMs(),
    };
    return execute(this.#transport, operation, ({ replayed }) => replayed, undefined);
  }
}

function encodeResult(result: PageResult): Uint8Array {
  const { rows = [], changes } = result;
  const chars = rows.reduce((sum, { length }) => sum + length, 0);
  const json = chars > RESULT_BYTES_MAX ? undefined : utf8(JSON.stringify(result));
  if (json !== undefined && json.length <= RESULT_BYTES_MAX) return json;
  return utf8(
    JSON.stringify({ ...result, rows: chars === 0 ? [] : undefined, changes: { ...changes, failures: [] } }),
  );
}

function derivedKey(
  purpose: 'page' | 'attempt' | 'result' | 'end',
  parts: readonly Uint8Array[],
): Uint8Array {
  return utf8(`query-${purpose}-${base64Url(pureKernels.sha256(concatBytes(parts)))}`);
}

/** @throws anything but a HoldfastError */
function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof HoldfastError)) throw error;
  return undefined;
}
