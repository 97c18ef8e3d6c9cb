import { CREDENTIAL_SUSPENSION_KEY, SuspendedError } from '@holdfast/catalog';
import { readInterval, type RequestedCheck, type RequestedStep } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { EMPTY_BYTES, keyspaceId, prefixEnd, utf8 } from '@holdfast/io';
import { Condition, Consistency, type ErrorCode, HoldfastError, OpKind } from '@holdfast/wire';

/** Contains the records of the cluster, in the `meta` range. No HTTP route accesses it by name. */
const SYSTEM_KEYSPACE = keyspaceId(0);
const JSON_TYPE = utf8('application/json');
const text = new TextDecoder('utf-8', { fatal: true });

/**
 * Most lookups of keys or tokens that wait at the same time, which bounds the work for guessed ids. A process that has just started
 * looks up all its callers at once. They wait in the queue of the client, which sends those of one turn as one batch with one round
 * of the quorum.
 */
export const LOOKUPS_MAX = 4096;

export interface SystemRecord<Json = unknown> {
  readonly key: string;
  readonly json: Json;
  readonly revision: number;
}

/** The condition for a record: it is absent, or has this revision. */
type Expected = 'absent' | number;

export interface PutOptions {
  readonly expect?: Expected;
  readonly ttlMs?: number;
  readonly deadlineMs?: number;
}

export interface ListOptions {
  /** In descending order. */
  readonly reverse?: boolean;
  readonly deadlineMs?: number;
}

/** Records to change together, with conditions. */
export interface RecordsChange {
  readonly checks: readonly { readonly key: string; readonly expect: Expected }[];
  /** An undefined `json` deletes the record. */
  readonly steps: readonly { readonly key: string; readonly json?: unknown; readonly ttlMs?: number }[];
}

/** Errors of strong reads while a majority of the nodes is away. */
const WITHOUT_QUORUM: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'HF_NO_QUORUM',
  'HF_TIMEOUT',
  'HF_DEADLINE_EXCEEDED',
  'HF_UNAVAILABLE',
]);
/** After such an error, no request waits for a majority for this time, in milliseconds. */
const WITHOUT_QUORUM_MS = 5000;

/** JSON records in the system keyspace, by text keys. */
export class SystemRecords {
  readonly #client: Pick<DirectClient, 'execute'>;
  readonly #needsMajority: boolean;
  #withoutQuorumUntilMs = 0;

  /** @param options.needsMajority {@link recall} and {@link verify} fail without a majority of the nodes */
  constructor(client: Pick<DirectClient, 'execute'>, { needsMajority = false } = {}) {
    this.#client = client;
    this.#needsMajority = needsMajority;
  }

  /** A strong read. @throws HoldfastError. */
  get(key: string, deadlineMs?: number): Promise<SystemRecord | undefined> {
    return this.#read(key, Consistency.strong, deadlineMs);
  }

  /** What any one node has, for records that never change. A new record can be missing. @throws HoldfastError. */
  peek(key: string, deadlineMs?: number): Promise<SystemRecord | undefined> {
    return this.#read(key, Consistency.eventual, deadlineMs);
  }

  /**
   * A strong read, or what one node has while no majority answers. That node lacks every change since it was cut off, however long ago,
   * so this is not for credentials that can be revoked.
   *
   * @throws HoldfastError
   */
  recall(key: string, deadlineMs?: number): Promise<SystemRecord | undefined> {
    return this.#readOr(
      () => this.get(key, deadlineMs),
      () => this.peek(key, deadlineMs),
    );
  }

  /**
   * A strong read of a credential. While no majority answers, one node can only add later changes to what a majority has confirmed.
   *
   * @param verified the result of an earlier call, if it may stay in use without a majority
   * @throws HoldfastError, which can be a {@link SuspendedError}
   */
  verify(key: string, deadlineMs: number, verified?: SystemRecord): Promise<SystemRecord | undefined> {
    const read = async (consistency: Consistency): Promise<SystemRecord | undefined> => {
      const [found, suspension] = await Promise.all(
        [key, CREDENTIAL_SUSPENSION_KEY].map((one) => this.#read(one, consistency, deadlineMs)),
      );
      if ((found ?? verified) !== undefined && suspension !== undefined) throw new SuspendedError();
      return found;
    };
    if (verified === undefined) return read(Consistency.strong);
    return this.#readOr(
      () => read(Consistency.strong),
      async () => {
        const found = await read(Consistency.eventual);
        return found !== undefined && found.revision > verified.revision ? found : verified;
      },
    );
  }

  async #readOr(
    read: () => Promise<SystemRecord | undefined>,
    withoutMajority: () => Promise<SystemRecord | undefined>,
  ): Promise<SystemRecord | undefined> {
    if (this.#needsMajority) return read();
    if (performance.now() >= this.#withoutQuorumUntilMs) {
      try {
        return await read();
      } catch (error) {
        if (error instanceof SuspendedError) throw error;
        if (!(error instanceof HoldfastError) || !WITHOUT_QUORUM.has(error.code)) throw error;
        this.#withoutQuorumUntilMs = performance.now() + WITHOUT_QUORUM_MS;
      }
    }
    return withoutMajority();
  }

  async #read(
    key: string,
    consistency: Consistency,
    deadlineMs: number | undefined,
  ): Promise<SystemRecord | undefined> {
    const { found, value, revision } = await this.#client.execute({
      kind: OpKind.get,
      keyspace: SYSTEM_KEYSPACE,
      key: utf8(key),
      consistency,
      deadlineMs,
    });
    return found ? { key, json: parse(key, value), revision } : undefined;
  }

  /** @returns the revision of the record. @throws HoldfastError, for example HF_PRECONDITION_FAILED. */
  async put(key: string, json: unknown, { expect, ttlMs, deadlineMs }: PutOptions = {}): Promise<number> {
    const { revision } = await this.#client.execute({
      kind: OpKind.put,
      keyspace: SYSTEM_KEYSPACE,
      key: utf8(key),
      value: utf8(JSON.stringify(json)),
      contentType: JSON_TYPE,
      ...(expect === undefined ? {} : toCondition(expect)),
      ttlMs,
      deadlineMs,
    });
    return revision;
  }

  /**
   * Executes all steps atomically if every check holds.
   *
   * @returns the revision of the writes; undefined when a check fails. @throws HoldfastError.
   */
  async change({ checks, steps }: RecordsChange, deadlineMs?: number): Promise<number | undefined> {
    const transaction = {
      checks: checks.map(({ key, expect }): RequestedCheck => ({ key: utf8(key), ...toCondition(expect) })),
      success: steps.map(toStep),
      failure: [],
    };
    const result = await this.#client.execute({
      kind: OpKind.transaction,
      keyspace: SYSTEM_KEYSPACE,
      key: (transaction.checks[0] ?? transaction.success[0])?.key ?? EMPTY_BYTES,
      transaction,
      deadlineMs,
    });
    return result.succeeded ? result.revision : undefined;
  }

  /** At most `limit` records with the prefix `prefix` and keys after `after`, in order. @throws HoldfastError. */
  async list(
    prefix: string,
    after: string | undefined,
    limit: number,
    { reverse = false, deadlineMs }: ListOptions = {},
  ): Promise<SystemRecord[]> {
    const records: SystemRecord[] = [];
    await readInterval(
      {
        start: utf8(after === undefined || reverse ? prefix : `${after}\0`),
        end: after !== undefined && reverse ? utf8(after) : (prefixEnd(utf8(prefix)) ?? EMPTY_BYTES),
        reverse,
        limit,
      },
      (page) =>
        this.#client.execute({
          ...page,
          keyspace: SYSTEM_KEYSPACE,
          consistency: Consistency.strong,
          deadlineMs,
        }),
      (row) => {
        const key = text.decode(row.key);
        records.push({ key, json: parse(key, row.value), revision: row.revision });
      },
    );
    return records;
  }
}

function toCondition(expect: Expected): { readonly condition: Condition; readonly revision?: number } {
  return expect === 'absent'
    ? { condition: Condition.absent }
    : { condition: Condition.revisionEquals, revision: expect };
}

function toStep({ key, json, ttlMs }: RecordsChange['steps'][number]): RequestedStep {
  if (json === undefined) return { kind: OpKind.delete, key: utf8(key) };
  const value = utf8(JSON.stringify(json));
  return { kind: OpKind.put, key: utf8(key), value, contentType: JSON_TYPE, ttlMs };
}

function parse(key: string, bytes: Uint8Array): unknown {
  try {
    return JSON.parse(text.decode(bytes));
  } catch (cause) {
    throw new HoldfastError('HF_CORRUPTION', { detail: `the record ${key} is not JSON`, cause });
  }
}
