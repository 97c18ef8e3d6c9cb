import { compareBytes, concatBytes, decodeUtf8, equalBytes, type Revision, utf8 } from '@holdfast/io';
import type { Committed, SavedResult } from '@holdfast/query';
import type { OpResult, TransactionRequest } from '@holdfast/transport';
import {
  Condition,
  hasCode,
  HoldfastError,
  KEY_BYTES_MAX,
  type OperationRecord,
  OpKind,
  readTransactionAnswer,
} from '@holdfast/wire';
import type { RecordAccess } from './record-access.ts';

/** A larger result is recorded without its rows, in bytes. */
const RESULT_BYTES_MAX = 96 * 1024;

/**
 * The records of a change that 0.1.0 has begun, or that runs before an upgrade is finalized. Format 6 records failures too, and has no
 * place for a result. So each attempt takes the next of a series of idempotency keys, and has its result in the keys that it checks.
 * 0.1.0 uses the same series for the intents of its attempts, so that only one of the two releases can apply a statement.
 */
export class Format6Record {
  readonly #access: RecordAccess;
  #attempt = 0;

  /**
   * Takes the idempotency key of the request, with its key plan or else with a failure.
   *
   * @returns the response if this or an earlier key plan has been applied
   */
  static async begin(
    access: RecordAccess,
    key: Uint8Array,
    keyWrite: TransactionRequest | undefined,
  ): Promise<OpResult | undefined> {
    const checks = [Condition.exists, Condition.absent].map((condition) => ({ key, condition }));
    const transaction = keyWrite?.success.length ? keyWrite : { checks, success: [], failure: [] };
    const response = await access.send(transaction, access.idempotency.idempotencyKey, access.fingerprint);
    return response.succeeded ? response : undefined;
  }

  constructor(access: RecordAccess) {
    this.#access = access;
  }

  /** See `Recorder.commit`. */
  async commit(transaction: TransactionRequest, saved: SavedResult): Promise<Committed | undefined> {
    const access = this.#access;
    const checks = [
      ...transaction.checks,
      ...this.#toKeys(saved).map((key) => ({ key, condition: Condition.absent })),
    ];
    for (;;) {
      const key = await this.#deriveKey(this.#attempt);
      // With its own fingerprint, such a record is not mistaken for one of format 7.
      const response = await access
        .send({ ...transaction, checks }, key, access.fingerprint.toReversed())
        .catch((error: unknown) => {
          if (!hasCode(error, 'HF_IDEMPOTENCY_MISMATCH')) throw error;
        });
      if (response?.succeeded === true && !response.replayed)
        return { saved, revision: response.revision, results: response.transaction().results };
      if (response?.succeeded !== false) return (await this.find()) ?? throwUnknown();
      this.#attempt++;
      if (!response.replayed) return undefined;
    }
  }

  /** See `Recorder.find`. */
  async find(): Promise<Committed | undefined> {
    const access = this.#access;
    for (let attempt = 0; ; attempt++) {
      const record = await access.find(await this.#deriveKey(attempt));
      if (record === undefined) return undefined;
      const isIntent = record.kind !== OpKind.query;
      if (isIntent)
        return this.#read((await access.find(await access.derivePageKey('result'))) ?? throwUnknown());
      if (record.succeeded) return this.#read(record);
    }
  }

  #deriveKey(attempt: number): Promise<Uint8Array> {
    return this.#access.derivePageKey('page', ...(attempt === 0 ? [] : [attempt]));
  }

  /** Each key consists of the key of the statement, a sequence number and a part of the JSON. */
  #toKeys(saved: SavedResult): readonly Uint8Array[] {
    const { statementKey } = this.#access;
    const { changes, cursor, revision } = saved;
    const whole = utf8(JSON.stringify({ rows: [], ...saved }));
    // After the prefix, 0.1.0 cannot parse it as an intent.
    const json = concatBytes([
      PREFIX,
      whole.length <= RESULT_BYTES_MAX ? whole : utf8(JSON.stringify({ changes, cursor, revision })),
    ]);
    const size = KEY_BYTES_MAX - statementKey.length - 1;
    return Array.from({ length: Math.ceil(json.length / size) }, (_, i) =>
      concatBytes([statementKey, Uint8Array.of(i), json.subarray(i * size, (i + 1) * size)]),
    );
  }

  #read({ keys, revision, payload }: OperationRecord): Committed {
    const { statementKey } = this.#access;
    const { length } = statementKey;
    const parts = keys
      .map(({ key }) => key)
      .filter((key) => equalBytes(key.subarray(0, length), statementKey));
    const json =
      decodeUtf8(concatBytes(parts.sort(compareBytes).map((key) => key.subarray(length + 1)))) ?? '';
    const saved = JSON.parse(json.slice(json.indexOf('{'))) as SavedResult;
    if (saved.rows !== undefined)
      return { saved, revision: revision as Revision, results: readTransactionAnswer(payload).results };
    const detail = `the statement was applied at the revision ${saved.revision ?? revision}, but the rows of RETURNING are no longer available`;
    throw new HoldfastError('HF_COMPACTED', { detail, outcome: 'applied' });
  }
}

const PREFIX = utf8('=');

function throwUnknown(): never {
  const detail =
    'a gateway of 0.1.0 has begun this statement, and has not recorded its end: check its rows before you use another idempotency key';
  throw new HoldfastError('HF_CONFLICT', { detail, outcome: 'unknown' });
}
