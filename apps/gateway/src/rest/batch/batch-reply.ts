import { getCaller } from '@holdfast/access';
import type { Operation, OpResult, OpSink, ReplicaRole } from '@holdfast/client';
import { freeMemory } from '@holdfast/io-node';
import { toProblem, retryAfterSeconds } from '@holdfast/http';
import { Consistency, findReturned, HoldfastError, OpKind, type Outcome } from '@holdfast/wire';
import type { FastifyReply } from 'fastify';
import { servedText } from '../keys/key-reply.ts';
import { readableBy, ReplySink } from '../../core/reply-sink.ts';
import { weakerConsistency } from '../../core/request-options.ts';
import { replyWhole } from '../../core/whole-reply.ts';
import { detailedText, detailMembers, failureText, resultText } from './result-text.ts';

/** Limit of the response to one batch, in characters; a result that does not fit is replaced by an error. */
export const ANSWER_CHARS_MAX = 16 * 1024 * 1024;

/** A response up to this size, in characters, is built in one step. */
const SMALL_ANSWER_CHARS = 64 * 1024;

/** Memory for a response is reserved in steps of this size. */
const HELD_BYTES_STEP = 64 * 1024;

/** Receives the results of a batch, and keeps no reference to them. */
export interface BatchSink extends OpSink {
  /** Set when the response accepts no further value: it is full, there is no memory for it, or its reader has left. */
  readonly refusal: HoldfastError | undefined;
}

/** Responds to a batch when every operation has ended: 200 if all succeeded, else 207. */
export class BatchReply extends ReplySink implements BatchSink {
  readonly #operations: readonly Operation[];
  readonly #requestedLevel: Consistency | undefined;
  readonly #hasDetails: boolean;
  readonly #texts: string[];
  #left: number;
  #chars = 0;
  /** Characters for which memory is reserved. */
  #reservedBytes = 0;
  #failed = false;
  #refusal: HoldfastError | undefined;
  /** The weakest level at which an operation was served. */
  #servedLevel: Consistency = Consistency.strong;
  #stalenessMs = 0;
  #role: ReplicaRole = 'leader';

  /**
   * @param requestedLevel level of the reads in the batch
   * @param hasDetails the request has `details`
   * @throws HoldfastError HF_OVERLOADED when the gateway has no memory for another response.
   */
  constructor(
    reply: FastifyReply,
    operations: readonly Operation[],
    requestedLevel: Consistency | undefined,
    hasDetails: boolean,
  ) {
    super(reply);
    this.#requestedLevel = requestedLevel;
    this.#hasDetails = hasDetails;
    this.#operations = operations;
    this.#texts = new Array<string>(operations.length).fill('');
    this.#left = operations.length;
    this.#makeRoom(0);
  }

  /** Every operation has ended. */
  get isOver(): boolean {
    return this.#left === 0;
  }

  get refusal(): HoldfastError | undefined {
    if (this.#refusal === undefined && this.reply.request.exchange?.responseWriter.isOver === true) {
      this.#refusal = new HoldfastError('HF_CANCELLED', { outcome: 'not_applied' });
    }
    return this.#refusal;
  }

  protected answer(result: OpResult, tag: number): void {
    const operation = this.#operations[tag];
    const { kind } = operation;
    this.#serve(result);
    if (kind === OpKind.get && !result.found) {
      const details = this.#hasDetails ? detailMembers(operation, result) : '';
      this.#fail(new HoldfastError('HF_KEY_NOT_FOUND', { revision: result.revision }), details, tag);
      return;
    }
    if (kind === OpKind.get && result.rowCount > 1) {
      const detail = 'request the key by itself to get all of its values';
      this.refuse(new HoldfastError('HF_CONCURRENT_VALUES', { detail }), tag);
      return;
    }
    if (kind === OpKind.get || findReturned(operation) !== undefined) this.#makeRoom(result.value.length);
    const text = this.#hasDetails ? detailedText(operation, result) : resultText(operation, result);
    if (this.#chars + text.length > ANSWER_CHARS_MAX) {
      const detail = 'the responses together are too large: request fewer values';
      this.#refusal ??= new HoldfastError('HF_BATCH_TOO_LARGE', { detail, outcome: 'not_applied' });
      this.refuse(new HoldfastError('HF_BATCH_TOO_LARGE', { detail, outcome: result.outcome }), tag);
      return;
    }
    this.#ended(text, tag);
  }

  protected override refuse(error: HoldfastError, tag: number): void {
    const seconds = this.#hasDetails ? retryAfterSeconds(error) : undefined;
    this.#fail(error, seconds === undefined ? '' : `,"retry_after":${seconds}`, tag);
  }

  /** @param details further members of the result, each after a comma */
  #fail(error: HoldfastError, details: string, tag: number): void {
    const { request, raw } = this.reply;
    this.#failed = true;
    const text = raw.destroyed
      ? ''
      : failureText(toProblem(error, request.id, readableBy(getCaller(request))), details);
    this.#ended(text, tag);
  }

  /** Fails one operation only, while others are in progress. */
  protected override onException(thrown: unknown, outcome: Outcome, tag: number): void {
    if (this.#left === 0) {
      super.onException(thrown, outcome, tag);
      return;
    }
    const { server, request } = this.reply;
    server.faults.note('answer', thrown, request.id);
    this.refuse(new HoldfastError('HF_INTERNAL', { outcome }), tag);
  }

  #makeRoom(bytes: number): void {
    const missing = this.#chars + bytes - this.#reservedBytes;
    if (missing <= 0 && this.#reservedBytes > 0) return;
    const step = Math.max(HELD_BYTES_STEP, missing);
    try {
      this.reply.request.exchange?.hold(step);
    } catch (error) {
      if (error instanceof HoldfastError) this.#refusal ??= error;
      throw error;
    }
    this.#reservedBytes += step;
  }

  #serve({ servedLevel, stalenessMs, role }: OpResult): void {
    this.#servedLevel = weakerConsistency(servedLevel, this.#servedLevel);
    this.#stalenessMs = Math.max(this.#stalenessMs, stalenessMs);
    if (role === 'follower') this.#role = 'follower';
  }

  #ended(text: string, tag: number): void {
    const { value } = this.#operations[tag];
    if (value !== undefined) freeMemory(value);
    this.#texts[tag] = text;
    this.#chars += text.length;
    this.#left--;
    if (this.#left > 0) return;
    const served = servedText(this.#requestedLevel, {
      servedLevel: this.#servedLevel,
      stalenessMs: this.#stalenessMs,
      role: this.#role,
    });
    const fields = ['Content-Type', 'application/json', 'Holdfast-Consistency', served];
    const status = this.#failed ? 207 : 200;
    if (this.#chars <= SMALL_ANSWER_CHARS) {
      const body = Buffer.from(`{"results":[${this.#texts.join(',')}]}`);
      replyWhole(this.reply, fields, body, status);
      return;
    }
    this.reply.server.longWork
      .run(this.#bodyInSteps())
      .then((body) => {
        this.reply.raw.once('finish', () => freeMemory(body));
        replyWhole(this.reply, fields, body, status);
      })
      .catch((error: unknown) => super.onException(error, 'unknown', tag));
  }

  *#bodyInSteps(): Generator<undefined, Buffer, undefined> {
    const [head, tail] = ['{"results":[', ']}'];
    let bytes = head.length + this.#texts.length - 1 + tail.length;
    for (const text of this.#texts) {
      bytes += Buffer.byteLength(text);
      yield;
    }
    const body = Buffer.allocUnsafe(bytes);
    let at = body.write(head);
    for (const [i, text] of this.#texts.entries()) {
      if (i > 0) at += body.write(',', at);
      at += body.write(text, at);
      this.#texts[i] = '';
      yield;
    }
    body.write(tail, at);
    return body;
  }
}
