import type {
  GetOperation,
  OpResult,
  RequestedCheck,
  RequestedStep,
  TransactionOperation,
} from '@holdfast/transport';
import { decodeUtf8, type KeyspaceId, utf8 } from '@holdfast/io';
import type { StatementPage } from '@holdfast/query';
import { Condition, Consistency, HoldfastError, nameFailedRow, OpKind } from '@holdfast/wire';

const JSON_TYPE = utf8('application/json');

/** The checks and the writes of a statement that has run inside a transaction. */
export type Effects = Pick<NonNullable<StatementPage['transaction']>, 'checks' | 'writes'>;

interface Executor {
  execute(operation: GetOperation | TransactionOperation): Promise<OpResult>;
}

const NO_EFFECTS: Effects = { checks: [], writes: [] };

/**
 * A row that says how far some work has come. It is written in the same transaction as that work, and only if it is unchanged
 * since it was read. So no crash, lost response or second worker can make a piece of the work happen twice (ADR 0159).
 */
export class Checkpoint<T> {
  readonly #client: Executor;
  readonly #place: { readonly keyspace: string | KeyspaceId; readonly key: Uint8Array };
  readonly #ttlMs: number | 'never';
  /** The revision of the last read or write; 0 = there was no row. */
  #revision = 0;

  /** @param ttlMs how long the row outlasts its last write */
  constructor(
    client: Executor,
    keyspace: string | KeyspaceId,
    key: string,
    ttlMs: number | 'never' = 'never',
  ) {
    this.#client = client;
    this.#place = { keyspace, key: utf8(key) };
    this.#ttlMs = ttlMs;
  }

  /** The revision of the row, at the last read or write. */
  get revision(): number {
    return this.#revision;
  }

  /** Reads the row, and remembers its revision. Undefined when there is no row. @throws HoldfastError */
  async read(): Promise<T | undefined> {
    const result = await this.#client.execute({
      kind: OpKind.get,
      ...this.#place,
      consistency: Consistency.strong,
    });
    this.#revision = result.found ? result.revision : 0;
    return result.found ? (JSON.parse(decodeUtf8(result.value) ?? '') as T) : undefined;
  }

  /**
   * Replaces the row, together with the effects of a statement.
   *
   * @returns false when the row, or what the statement has read, has changed. Nothing is written then.
   * @throws HoldfastError. Whatever its outcome is, {@link read} shows where to continue.
   */
  async write(next: T, { checks, writes }: Effects = NO_EFFECTS): Promise<boolean> {
    const isUnchanged = isUnchangedSince(this.#revision);
    const put = putJson(next, this.#ttlMs);
    const result = await this.#client
      .execute({
        kind: OpKind.transaction,
        ...this.#place,
        transaction: {
          checks: [{ ...this.#place, ...isUnchanged }, ...checks],
          success: [{ ...this.#place, ...put }, ...writes].map((step) => ({ ...step, omitsResult: true })),
          failure: [],
        },
      })
      .catch((error: unknown) => {
        if (!(error instanceof HoldfastError)) throw error;
        // A check of an interval cannot be evaluated once its range has been split.
        if (error.code === 'HF_PRECONDITION_FAILED' && error.outcome === 'not_applied') return undefined;
        throw nameFailedRow(error, [undefined, ...writes]);
      });
    if (result?.succeeded !== true) return false;
    this.#revision = result.revision;
    return true;
  }

  /**
   * Like {@link write} without effects, but finds out what has become of a write whose response was lost.
   *
   * @returns false when another process has changed the row
   */
  async save(next: T): Promise<boolean> {
    const revision = this.#revision;
    const isWritten = await this.write(next).catch((error: unknown) => {
      if (!(error instanceof HoldfastError) || error.outcome === 'not_applied') throw error;
      return false;
    });
    if (isWritten || JSON.stringify(await this.read()) === JSON.stringify(next)) return true;
    // If the first write is still under way, either it or this one fails.
    return this.#revision === revision && this.write(next);
  }
}

export function joinEffects(parts: readonly Effects[]): Effects {
  return { checks: parts.flatMap(({ checks }) => checks), writes: parts.flatMap(({ writes }) => writes) };
}

/** The condition that a row still has this revision; 0: that there is still no row. */
export function isUnchangedSince(revision: number): Pick<RequestedCheck, 'condition' | 'revision'> {
  return revision === 0 ? { condition: Condition.absent } : { condition: Condition.revisionEquals, revision };
}

/** The step of a transaction that stores a row, without its place. */
export function putJson(row: unknown, ttlMs: number | 'never'): Omit<RequestedStep, 'keyspace' | 'key'> {
  return { kind: OpKind.put, value: utf8(JSON.stringify(row)), contentType: JSON_TYPE, ttlMs };
}
