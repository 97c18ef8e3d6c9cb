import { equalBytes } from '@holdfast/io';
import type { Committed, SavedResult, StatementPage } from '@holdfast/query';
import type { OpResult, TransactionRequest } from '@holdfast/transport';
import { Condition, hasCode, HoldfastError, NEEDS_FORMAT_7, StepKind } from '@holdfast/wire';
import { Format6Record } from './format-6-record.ts';
import type { RecordAccess } from './record-access.ts';
import { deriveKey, encodeSaved, splitResults } from './statement-keys.ts';

/** Longest wait for the other ranges, in milliseconds. A statement does not fail because a range that it does not use is down. */
const LOOKUP_MS_MAX = 500;

export const NO_WRITES: TransactionRequest = { checks: [], success: [], failure: [] };

/** Ends a change once. Its methods throw `HoldfastError`. */
export interface Recorder {
  /**
   * @param saved undefined for a key plan
   * @returns what this or an earlier request has committed; undefined if a check has failed
   */
  commit(transaction: TransactionRequest, saved: SavedResult | undefined): Promise<Committed | undefined>;
  /** Before the rows are read: what an earlier request has committed, if that is found in passing. */
  begin(): Promise<Committed | undefined>;
  /** What an earlier request has committed. */
  find(): Promise<Committed | undefined>;
  end(page: StatementPage): Promise<void>;
}

/** Without an idempotency key, nobody can repeat the request. The transport still applies each transaction once. */
export function withoutRecord(access: RecordAccess): Recorder {
  const nothing = (): Promise<undefined> => Promise.resolve(undefined);
  return {
    async commit(transaction, saved) {
      if (saved?.revision !== undefined) return { saved, revision: saved.revision, results: [] };
      const response = await access.send(transaction);
      return response.succeeded
        ? { saved, revision: response.revision, results: response.transaction().results }
        : undefined;
    },
    begin: nothing,
    find: nothing,
    end: nothing,
  };
}

/**
 * The commit of a change also records its result under its idempotency key, and an attempt that fails records nothing (ADR 0173). The
 * record is in the range of the *anchor*, which follows from the request alone. So all attempts of all repetitions meet there, whatever
 * rows they have selected, and only the first that succeeds is applied.
 */
export class ChangeRecord implements Recorder {
  readonly #access: RecordAccess;
  /** Undefined: each batch has a key of its own. */
  readonly #ownKey: Uint8Array | undefined;
  readonly #anchor: Uint8Array;
  #format6: Format6Record | undefined;

  constructor(access: RecordAccess) {
    const { change, idempotency } = access;
    // These are the keys with which 0.1.0 begins the same request.
    const isPlain =
      change.greatestKey !== undefined || (!change.mustBeAtomic && change.batchRows === undefined);
    this.#access = access;
    this.#ownKey =
      change.request.cursor === undefined && (isPlain || this.#isPublic)
        ? idempotency.idempotencyKey
        : undefined;
    this.#anchor = (this.#ownKey && change.greatestKey) ?? access.statementKey;
  }

  /** Nobody can reuse or look up a key that was generated for one call. */
  get #isPublic(): boolean {
    return this.#access.idempotency.idempotencyScope !== 'long-call';
  }

  async commit(
    transaction: TransactionRequest,
    saved: SavedResult | undefined,
  ): Promise<Committed | undefined> {
    if (this.#format6 === undefined) {
      const response = await this.#send(transaction, saved);
      if (response?.succeeded === true) return this.#read(response);
      // Only format 6 records a failure.
      if (response?.replayed === false) return undefined;
      this.#format6 = new Format6Record(this.#access);
    }
    return saved && this.#format6.commit(transaction, saved);
  }

  #read(response: OpResult): Committed {
    const committed = { revision: response.revision, ...splitResults(response.transaction().results) };
    // Its cursor would make a client continue the batches, although this request must change all rows or none.
    if (committed.saved?.changes?.atomic === false && this.#access.change.batchRows === undefined)
      throw new HoldfastError('HF_IDEMPOTENCY_MISMATCH', {
        detail:
          'this key has begun the statement in batches: set atomic to false (--no-atomic) to continue it',
      });
    return committed;
  }

  /** Undefined if the statement has to continue in format 6. */
  async #send(
    transaction: TransactionRequest,
    saved: SavedResult | undefined,
  ): Promise<OpResult | undefined> {
    const access = this.#access;
    const key = this.#ownKey ?? (await access.derivePageKey('page'));
    const result = { kind: StepKind.result, key: this.#anchor, value: encodeSaved(saved) };
    try {
      return await access.send(
        { ...transaction, success: [...transaction.success, result] },
        key,
        access.fingerprint,
      );
    } catch (error) {
      const isOld = hasCode(error, 'HF_UNSUPPORTED') && error.detail === NEEDS_FORMAT_7;
      if (this.#ownKey === undefined && (isOld || hasCode(error, 'HF_IDEMPOTENCY_MISMATCH')))
        return undefined;
      if (!isOld) throw error;
      return Format6Record.begin(access, this.#anchor, saved === undefined ? transaction : undefined);
    }
  }

  /** The range of the anchor sees only its own records, so a key that the application has chosen is looked up in all. */
  async begin(): Promise<Committed | undefined> {
    const { idempotency, change, leftMs } = this.#access;
    const { cursor } = change.request;
    if (cursor !== undefined && idempotency.idempotencyScope === undefined) await this.#recordStart(cursor);
    if (
      this.#ownKey === undefined ||
      idempotency.idempotencyScope !== undefined ||
      change.greatestKey !== undefined
    )
      return undefined;
    const lookupMs = Math.min(LOOKUP_MS_MAX, Math.ceil(leftMs / 4));
    const earlier = await this.#access.find(this.#ownKey, lookupMs).catch(ignoreFailure);
    if (earlier === undefined) return undefined;
    if (!earlier.keys.some(({ key }) => equalBytes(key, this.#anchor)))
      throw new HoldfastError('HF_IDEMPOTENCY_MISMATCH');
    return earlier.succeeded && earlier.keys[0].keyspace === (await change.findKeyspaceId())
      ? this.commit(NO_WRITES, undefined)
      : undefined;
  }

  /**
   * A statement can continue under a new key, as after a failed row. The first record of that key leads to the cursor, so that a lookup
   * finds the statement, and a repetition without the cursor changes no row again. It has no effect if the key has a record.
   */
  async #recordStart(cursor: string): Promise<void> {
    const { change, idempotency, statementKey, fingerprint } = this.#access;
    const saved = { cursor, changes: { changed: 0, failed: 0, failures: [], atomic: false } };
    const result = {
      kind: StepKind.result,
      key: change.greatestKey ?? statementKey,
      value: encodeSaved(saved),
    };
    await this.#access
      .send({ ...NO_WRITES, success: [result] }, idempotency.idempotencyKey, fingerprint)
      .catch((error: unknown) => {
        // Format 6 has no such step, and other fingerprints.
        if (!hasCode(error, 'HF_UNSUPPORTED', 'HF_IDEMPOTENCY_MISMATCH')) throw error;
      });
  }

  async find(): Promise<Committed | undefined> {
    const access = this.#access;
    const earlier = await access.find(this.#ownKey ?? (await access.derivePageKey('page')));
    if (earlier === undefined) return undefined;
    // Only the range can tell whether the record is that of this request.
    const isHere = earlier.keys.some(({ key }) => equalBytes(key, this.#anchor));
    const committed = isHere && earlier.succeeded ? await this.commit(NO_WRITES, undefined) : undefined;
    return committed ?? new Format6Record(access).find();
  }

  /** Lets a lookup see that a statement of several records has ended. A failure is not reported, because the caller needs the counts. */
  async end({ cursor, changes }: StatementPage): Promise<void> {
    if (
      cursor !== undefined ||
      changes?.failed !== 0 ||
      !this.#isPublic ||
      (this.#ownKey !== undefined && this.#format6 === undefined)
    )
      return;
    const { idempotency, statementKey } = this.#access;
    const checks = [{ key: statementKey, condition: Condition.absent }];
    await this.#access
      .send({ ...NO_WRITES, checks }, deriveKey('end', [idempotency.idempotencyKey as Uint8Array]))
      .catch(ignoreFailure);
  }
}

/** @throws anything but a HoldfastError */
function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof HoldfastError)) throw error;
  return undefined;
}
