import { assert, copyBytes, decodeUtf8, type KeyspaceId, utf8 } from '@holdfast/io';
import { compareAndSet, type CONFLICT } from '@holdfast/transactions';
import {
  asIs,
  type CallOptions,
  execute,
  type Operation,
  type OpResult,
  type Transport,
} from '@holdfast/transport';
import { HoldfastError, OpKind, type TransactionAnswer, wallMsOfRevision } from '@holdfast/wire';
import type { RequestOptions, WriteOptions } from '../coordination.ts';
import type { Draft } from './draft.ts';
import { endOfPrefix, type NameOrId, type Place } from './keys.ts';

/** An internal row, with its parsed JSON. */
export interface Row<T, K extends NameOrId = string> extends Place<K> {
  readonly value: T;
  readonly revision: number;
}

/** The result of a scan, in the order of the keys. */
export interface Rows<T, K extends NameOrId = string> {
  readonly rows: readonly Row<T, K>[];
  /** The revision of the snapshot. */
  readonly revision: number;
  /** The time of that revision in milliseconds since 1970, which is the clock of queues and rate limits. */
  readonly nowMs: number;
  /** No further row has the prefix. */
  readonly isComplete: boolean;
}

/** The bounds of a scan. By default, it reads all rows with its prefix. */
export interface ScanLimits {
  /** Only rows after this key. */
  readonly after?: string | undefined;
  /** Only rows before this key. Default: the end of the keys that continue the prefix with ASCII. */
  readonly before?: string | undefined;
  readonly rowsMax?: number | undefined;
  /** The total size of the values. The last row can exceed it, and no further page is read for less than half of it. */
  readonly bytesMax?: number | undefined;
  /** The revision of the snapshot. Default: the current one. */
  readonly revision?: number | undefined;
  /** The values of the rows are undefined. */
  readonly keysOnly?: boolean | undefined;
}

/** The result of a transaction. `succeeded` is false after a conflict. */
export interface Commit extends TransactionAnswer {
  readonly succeeded: boolean;
  readonly revision: number;
  /** This is the recorded result of an earlier request with the same idempotency key. */
  readonly replayed: boolean;
}

/** The operations of one request. They share its deadline, its signal and its tenant. */
export class Call {
  readonly transport: Transport;
  readonly options: RequestOptions;
  /** On the monotonic clock. */
  readonly endsAtMs: number;

  /** @param transport applies every write once, also after a lost response */
  constructor(transport: Transport, options: RequestOptions) {
    this.transport = transport;
    this.options = options;
    this.endsAtMs = transport.clock.monotonicMs() + (options.deadlineMs ?? transport.deadlineMs);
  }

  /** The options for one more operation. @throws HoldfastError `HF_DEADLINE_EXCEEDED` */
  get remaining(): CallOptions & { readonly deadlineMs: number } {
    const leftMs = this.endsAtMs - this.transport.clock.monotonicMs();
    if (leftMs <= 0) throw new HoldfastError('HF_DEADLINE_EXCEEDED');
    return { deadlineMs: Math.ceil(leftMs), signal: this.options.signal };
  }

  /** A call with a whole deadline, for what follows a wait. */
  restart(changes: RequestOptions = {}): Call {
    return new Call(this.transport, { ...this.options, ...changes });
  }

  /** Repeats a read and a commit that checks it, until the deadline. */
  compareAndSet<R>(attempt: () => Promise<R | typeof CONFLICT>): Promise<R> {
    return compareAndSet(this.transport, this.remaining, attempt);
  }

  async execute(operation: Operation): Promise<OpResult> {
    const { deadlineMs, signal } = this.remaining;
    const { tenant, meter } = this.options;
    return execute(this.transport, { ...operation, deadlineMs, tenant, meter }, asIs, signal);
  }

  /** @param at a revision; default: the current one */
  async read<T, K extends NameOrId = string>(
    { keyspace, key }: Place<K>,
    at?: number,
  ): Promise<Row<T, K> | undefined> {
    const { found, value, revision } = await this.execute({
      kind: OpKind.get,
      keyspace,
      key: utf8(key),
      revision: at,
    });
    return found ? { keyspace, key, value: parseValue<T>(value), revision } : undefined;
  }

  /** The rows whose keys begin with `key`, at one revision. */
  async scan<T, K extends NameOrId = string>(
    { keyspace, key: prefix }: Place<K>,
    limits: ScanLimits = {},
  ): Promise<Rows<T, K>> {
    const {
      after,
      keysOnly,
      rowsMax = Number.POSITIVE_INFINITY,
      bytesMax = Number.POSITIVE_INFINITY,
    } = limits;
    const endKey = utf8(limits.before ?? endOfPrefix(prefix));
    const rows: Row<T, K>[] = [];
    let key = utf8(after === undefined ? prefix : `${after}\0`);
    let bytes = 0;
    let first: OpResult | undefined;
    for (;;) {
      const page: OpResult = await this.execute({
        kind: OpKind.scan,
        keyspace,
        key,
        endKey,
        limit: Number.isFinite(rowsMax) ? rowsMax - rows.length : undefined,
        limitBytes: Number.isFinite(bytesMax) ? bytesMax - bytes : undefined,
        keysOnly,
        ...(first === undefined
          ? { pinned: limits.revision === undefined, revision: limits.revision }
          : { revision: limits.revision ?? first.revision, keyspaceId: first.keyspaceId }),
      });
      first ??= page;
      for (const reader = page.rows(); reader.next(); bytes += reader.value.length)
        rows.push({
          keyspace,
          key: reader.keyText() ?? '',
          value: keysOnly === true ? (undefined as T) : parseValue(reader.value),
          revision: reader.revision,
        });
      const { resumeKey } = page;
      if (resumeKey === undefined || rows.length >= rowsMax || 2 * bytes >= bytesMax) {
        const { revision = first.revision } = limits;
        return { rows, revision, nowMs: wallMsOfRevision(revision), isComplete: resumeKey === undefined };
      }
      key = copyBytes(resumeKey);
    }
  }

  /** The number of rows whose keys begin with `key` and are not below `from`. */
  async count({ keyspace, key: prefix }: Place, from: string, revision: number): Promise<number> {
    const endKey = utf8(endOfPrefix(prefix));
    let count = 0;
    for (let key: Uint8Array | undefined = utf8(from); key !== undefined;) {
      const page: OpResult = await this.execute({
        kind: OpKind.scan,
        keyspace,
        key,
        endKey,
        countOnly: true,
        revision,
      });
      count += page.count;
      key = page.resumeKey && copyBytes(page.resumeKey);
    }
    return count;
  }

  /** @throws HoldfastError the refusal of the check that has failed, if it has one */
  async commit(
    draft: Draft,
    {
      idempotencyKey,
      idempotencyScope,
      fingerprint,
    }: WriteOptions & { readonly fingerprint?: Uint8Array | undefined } = {},
  ): Promise<Commit> {
    const { checks, success, failure } = draft;
    assert(checks.length + success.length > 0, 'a transaction has a check or a step');
    const { keyspace, key } = checks[0] ?? success[0];
    const result = await this.execute({
      kind: OpKind.transaction,
      keyspace: keyspace as string | KeyspaceId,
      key,
      transaction: { checks, success, failure },
      idempotencyKey,
      idempotencyScope,
      fingerprint,
    });
    const { failedCheck, results } = result.transaction();
    const refusal = failedCheck === undefined ? undefined : draft.refusals[failedCheck];
    if (refusal !== undefined) throw refusal();
    const { succeeded, revision, replayed } = result;
    return { succeeded, revision, replayed, failedCheck, results };
  }
}

/** Parses the JSON of a row. Only this library writes internal rows, so their shape is not checked. */
export function parseValue<T>(bytes: Uint8Array): T {
  return JSON.parse(decodeUtf8(bytes) ?? '') as T;
}
