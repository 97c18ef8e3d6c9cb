import { randomBytes } from 'node:crypto';
import {
  readAtomicWrite,
  readSnapshotRead,
  encodeVersionstamp,
  writeAtomicWriteOutput,
  writeSnapshotReadOutput,
  WriteStatus,
} from '@holdfast/deno-kv';
import { toHoldfastError } from '@holdfast/http';
import { Consistency, HoldfastError, OpKind } from '@holdfast/wire';
import { Inject, Injectable } from '@nestjs/common';
import type { RequestContext } from '../core/exchange/request-context.ts';
import { LongWork } from '../core/exchange/long-work.ts';
import { checkRanges } from './limits.ts';
import { LostAnswers } from './lost-answers.ts';
import type { EndpointLevel } from './metadata.ts';
import { findOnlyKey, readKey, readSnapshot } from './snapshot-read.ts';
import { toTransaction } from './to-transaction.ts';

/**
 * Deadline of reads and writes, in milliseconds. Clients have none, and a new leader is there much earlier. Most proxies
 * wait 30 s or longer.
 */
export const DEADLINE_MS = 20_000;

/** A request for a read or an atomic write. */
export interface ConnectCall {
  readonly exchange: RequestContext;
  readonly keyspace: string;
  readonly level: EndpointLevel;
  /** The request target. It names the keyspace and the client. */
  readonly url: string;
  /** The client is Deno, not Node.js. */
  readonly isDeno: boolean;
  readonly body: Uint8Array;
}

/** Reads and atomic writes of KV Connect, from the message of the request to that of the response. */
@Injectable()
export class ConnectOperations {
  readonly #longWork: LongWork;
  readonly #lost = new LostAnswers<Uint8Array | undefined>();
  /** Of the idempotency keys of this gateway. */
  readonly #prefix = `kv-${randomBytes(16).toString('base64url')}-`;
  #writes = 0;

  constructor(@Inject(LongWork) longWork: LongWork) {
    this.#longWork = longWork;
  }

  async read({ exchange, keyspace, level, isDeno, body }: ConnectCall): Promise<Uint8Array> {
    const ranges = readSnapshotRead(body);
    checkRanges(ranges);
    exchange.admitOperations(ranges.length);
    const consistency = level === 'strong' ? Consistency.strong : Consistency.eventual;
    const options = {
      keyspace,
      consistency,
      deadlineMs: DEADLINE_MS,
      isDeno,
      exchange,
      longWork: this.#longWork,
    };
    const key = ranges.length === 1 ? findOnlyKey(ranges[0]) : undefined;
    const entries =
      key === undefined
        ? (await readSnapshot(ranges, options)).ranges
        : [[await readKey(key, options)].filter((entry) => entry !== undefined)];
    return writeSnapshotReadOutput(entries, level === 'strong');
  }

  /** The repetition of a write whose client had left gets the response to the first one. */
  async write(call: ConnectCall): Promise<Uint8Array> {
    return (await this.#lost.take(senderName(call), call.body, performance.now())) ?? this.#write(call);
  }

  /** Call this when a client has left before the response to its write. */
  left(call: ConnectCall, writing: Promise<Uint8Array>): void {
    // `@deno/kv` does not repeat a write after the loss of its connection.
    if (!call.isDeno) return;
    const answer = writing.catch((error: unknown) =>
      toHoldfastError(error).outcome === 'not_applied'
        ? undefined
        : writeAtomicWriteOutput(WriteStatus.unspecified),
    );
    this.#lost.keep(senderName(call), call.body, answer, performance.now());
  }

  async #write({ exchange, keyspace, body }: ConnectCall): Promise<Uint8Array> {
    const transaction = await this.#longWork.begin(toTransaction(readAtomicWrite(body), Date.now()));
    const { checks, success } = transaction;
    exchange.admitOperations(checks.length + success.length);
    const operation = {
      kind: OpKind.transaction,
      keyspace,
      key: (checks[0] ?? success[0]).key,
      transaction,
      // With it, the client library repeats a write until its outcome is known.
      idempotencyKey: Buffer.from(`${this.#prefix}${++this.#writes}`),
      idempotencyScope: 'call',
      deadlineMs: DEADLINE_MS,
    } as const;
    const result = await exchange.client.execute(operation).catch((error: unknown) => {
      if (!(error instanceof HoldfastError) || error.code !== 'HF_VALUE_NOT_INTEGER') throw error;
      const detail = 'sum, min and max need a KvU64, or a number or bigint like the operand';
      throw new HoldfastError('HF_BAD_REQUEST', { detail, cause: error });
    });
    if (result.succeeded)
      return writeAtomicWriteOutput(WriteStatus.success, encodeVersionstamp(result.revision));
    return writeAtomicWriteOutput(WriteStatus.checkFailure, undefined, result.transaction().failedCheck);
  }
}

function senderName({ exchange, url }: ConnectCall): string {
  return `${exchange.caller.principal.id} ${url}`;
}
