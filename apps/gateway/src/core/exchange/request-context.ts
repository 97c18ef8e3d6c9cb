import { type Accounts, type Auditor, type Caller, PER_OPERATION } from '@holdfast/access';
import { assert } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { createParamDecorator } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import type { ResponseWriter } from './response-writer.ts';
import { type HeldBytes, MemoryRefusal, SMALL_BODY_BYTES } from './held-bytes.ts';
import { CallerClient } from '../caller/caller-client.ts';
import type { Services } from '../caller/services.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /** Set before a protected route runs. */
    exchange: RequestContext | undefined;
  }
}

/**
 * Number of ticks in which a reader must accept {@link READER_BYTES_MIN}, or everything that waits; otherwise its
 * connection ends. Kernels accept a megabyte at a time, so a shorter time would not be conclusive.
 */
const READER_TICKS = 20;
const READER_BYTES_MIN = 256 * 1024;

/** Methods without effect. When such a request is aborted, its outcome is "not applied". */
const SAFE_METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD']);

export interface ExchangeParts {
  readonly caller: Caller;
  /** Undefined = no accounting. */
  readonly accounts: Accounts | undefined;
  readonly memory: HeldBytes;
  readonly services: Services;
  readonly auditor?: Auditor | undefined;
}

/**
 * A request and its response in progress. Their bytes are added to the usage of the caller's tenant and taken from the
 * caller's budget: at the end, and every second during a long exchange. A response that is written in pieces is counted
 * per piece.
 */
export class RequestContext {
  readonly caller: Caller;
  /** The cluster, as this caller may use it. */
  readonly client: CallerClient;
  readonly responseWriter: ResponseWriter;
  readonly #accounts: Accounts | undefined;
  readonly #memory: HeldBytes;
  readonly #auditor: Auditor | undefined;
  #held = 0;
  /** Ends the overdraft of this exchange, or the wait for it. */
  #endOverdraft: (() => void) | undefined;
  #isSettled = false;
  #isEnvelope = false;
  /** Frees its slot of the admission queue, if it has one. Call it before a long wait. */
  releaseSlot: (() => void) | undefined;
  /** Length of a response body that bypasses the framework, in bytes; otherwise -1. */
  answerBytes = -1;
  /** Received bytes of the request body, and how many of them are counted. */
  #arrived = 0;
  #arrivedCounted = 0;
  /** Whether the response is written in pieces, which are counted as they are written, and their bytes so far. */
  #inPieces = false;
  #written = 0;
  /** The number of consecutive ticks with unsent data, and the bytes that the reader had accepted before. */
  #waitingTicks = 0;
  #takenBefore = 0;
  #seen = false;
  #ended: HoldfastError | undefined;
  #onEnd: ((error: HoldfastError) => void) | undefined;

  constructor(
    responseWriter: ResponseWriter,
    { caller, accounts, memory, auditor, services }: ExchangeParts,
  ) {
    this.responseWriter = responseWriter;
    this.caller = caller;
    this.#accounts = accounts;
    this.#memory = memory;
    this.#auditor = auditor;
    this.client = new CallerClient(services, this);
  }

  /**
   * Tells the audit log of an error that can be a denial, and that does not become a problem document of the framework.
   *
   * @param isAdministrative other failures of this request are recorded too
   */
  noteRefusal(error: HoldfastError, isAdministrative = false): void {
    if (this.#auditor === undefined) return;
    const described = this.responseWriter.describe();
    if (!this.#auditor.refused(described, this.caller, error) && isAdministrative)
      this.#auditor.failed(described, this.caller, error);
  }

  /** See `Auditor.changed`. */
  noteChange(event: Parameters<Auditor['changed']>[2]): void {
    this.#auditor?.changed(this.responseWriter.describe(), this.caller, event);
  }

  /** Whether the request carries other requests, which are counted in its place. It pays for the bytes that they do not. */
  get isEnvelope(): boolean {
    return this.#isEnvelope;
  }

  /** Refunds the request. Until its body is known to be valid, it is limited and charged like any other. */
  becomeEnvelope(): void {
    this.#isEnvelope = true;
    this.spendOperations(-1);
  }

  /**
   * Reserves memory until the exchange ends. Afterwards nothing: a value that arrives then is dropped, and would never
   * return its memory.
   *
   * @throws HoldfastError HF_OVERLOADED when there is not enough.
   */
  hold(bytes: number): void {
    if (this.#isSettled) return;
    this.#memory.take(this.caller.principal.id, bytes);
    this.#held += bytes;
  }

  /** Reserves memory for a response unless it is small. @throws HoldfastError like {@link hold}. */
  holdLarge(bytes: number): void {
    if (bytes > SMALL_BODY_BYTES) this.hold(bytes);
  }

  /** Releases reserved memory before the end of the exchange. @param bytes more than is reserved: all of it */
  giveBack(bytes: number): void {
    const held = Math.min(bytes, this.#held);
    this.#memory.giveBack(this.caller.principal.id, held);
    this.#held -= held;
  }

  /** Releases all reserved memory, and the overdraft if there is one. */
  giveBackAll(): void {
    if (this.#held > 0) this.giveBack(this.#held);
    this.#endOverdraft?.();
    this.#endOverdraft = undefined;
  }

  /**
   * Runs a read that reserves the memory for its result in parts. If a part is refused, the read returns all its parts,
   * waits for an overdraft, and runs again without the limit. So concurrent reads cannot starve each other.
   *
   * @param read has no effects, and limits the size of its result. It must not reserve anything after it has failed.
   * @param waitMs longest wait for the overdraft, in milliseconds
   * @throws HoldfastError HF_OVERLOADED after that time; the errors of `read`.
   */
  async readInParts<T>(read: (reserve: (bytes: number) => void) => Promise<T>, waitMs: number): Promise<T> {
    const heldBefore = this.#held;
    try {
      return await read((bytes) => this.hold(bytes));
    } catch (error) {
      if (!(error instanceof MemoryRefusal)) throw error;
      this.giveBack(Math.max(0, this.#held - heldBefore));
      if (!(await this.#overdraw(waitMs))) throw error;
    }
    this.throwIfEnded();
    return read(() => undefined);
  }

  /** Resolves with false when the time is over, or the exchange has ended. */
  #overdraw(waitMs: number): Promise<boolean> {
    if (this.#isSettled || this.#endOverdraft !== undefined) return Promise.resolve(!this.#isSettled);
    return new Promise((resolve) => {
      const timer = setTimeout(() => this.giveBackAll(), waitMs);
      const decide = (isGranted: boolean): void => {
        clearTimeout(timer);
        resolve(isGranted);
      };
      const end = this.#memory.requestOverdraft(this.caller.principal.id, () => decide(true));
      this.#endOverdraft = () => {
        decide(false);
        end();
      };
    });
  }

  /**
   * Counts the operations of the request, one of which was already counted.
   * @throws HoldfastError HF_QUOTA_EXCEEDED; nothing is counted then, and no operation may be executed.
   */
  admitOperations(count: number): void {
    if (count > 1) this.caller.budget?.admit(this.#nowMs, count - 1);
  }

  /** Counts operations that end deliveries, and so use the reserve of the caller. @throws HoldfastError HF_QUOTA_EXCEEDED */
  admitUpkeep(count: number): void {
    if (count > 0) this.caller.budget?.admitUpkeep(this.#nowMs, count);
  }

  /** Counts work for the request in operations. Call it while the work is done. */
  spendOperations(count: number): void {
    this.caller.budget?.spendOperations(this.#nowMs, count);
  }

  /** Counts stored rows that nodes have read for the request, returned or not. Call it while they are read. */
  spendReads(count: number): void {
    this.spendOperations(count / PER_OPERATION.read);
  }

  /** Leaves some of the bytes of an envelope to a request that it carries. */
  passOn(bytes: number, request: RequestContext): void {
    this.#arrived = Math.max(this.#arrivedCounted, this.#arrived - bytes);
    request.arrived(bytes);
  }

  /** Counts received bytes of the request body. */
  arrived(bytes: number): void {
    this.#arrived += bytes;
  }

  /**
   * Counts a written piece of the response body.
   * @returns milliseconds until the caller may receive more.
   */
  wrote(bytes: number): number {
    this.#inPieces = true;
    this.#written += bytes;
    if (this.#accounts === undefined) return 0;
    this.#count(this.#accounts, bytes);
    return this.debtMs;
  }

  get #nowMs(): number {
    return this.#accounts?.monotonicMs() ?? 0;
  }

  /** Milliseconds until the caller's debts are paid; 0 = it may receive more. */
  get debtMs(): number {
    return this.caller.budget?.debtMs(this.#nowMs) ?? 0;
  }

  /** Suggested limit for one piece of a response, in bytes, so that a limited caller receives data every second. */
  get pieceBytesMax(): number {
    return this.caller.budget?.bytesPerSecond ?? Number.POSITIVE_INFINITY;
  }

  /** Call this every second. @returns whether the exchange had begun before the previous call. */
  tick(): boolean {
    const lasts = this.#seen;
    this.#seen = true;
    if (!lasts) return false;
    if (this.#accounts !== undefined && !this.#isEnvelope) this.#count(this.#accounts, 0);
    this.#dropSlowReader();
    return true;
  }

  #dropSlowReader(): void {
    const { unsentBytes } = this.responseWriter;
    if (unsentBytes === 0) {
      this.#waitingTicks = 0;
      return;
    }
    const taken = this.#written - unsentBytes;
    if (this.#waitingTicks++ % READER_TICKS !== 0) return;
    if (this.#waitingTicks > 1 && taken - this.#takenBefore < READER_BYTES_MIN) this.responseWriter.cut();
    this.#takenBefore = taken;
  }

  /** Ends the accounting: counts the request and its remaining bytes. */
  settle(): void {
    this.#isSettled = true;
    this.giveBackAll();
    this.releaseSlot?.();
    if (this.#accounts === undefined) return;
    if (this.#isEnvelope) return this.#count(this.#accounts, 0);
    const usage = this.#accounts.getUsage(this.caller.principal.tenant);
    usage.request();
    this.#count(this.#accounts, this.#inPieces ? 0 : this.#wholeAnswerBytes(), usage);
  }

  /** When the exchange must end early, `onEnd` is called instead of closing the connection. */
  onEnd(onEnd: (error: HoldfastError) => void): void {
    this.#onEnd = onEnd;
  }

  /** Aborts the exchange. A second call closes the connection without waiting for the reader. */
  end(error: HoldfastError): void {
    const { responseWriter } = this;
    if (this.#ended !== undefined) {
      responseWriter.cut();
      return;
    }
    this.#ended = error;
    try {
      if (this.#onEnd !== undefined) this.#onEnd(error);
      else if (responseWriter.hasBegun) responseWriter.cut();
      else responseWriter.refuse(SAFE_METHODS.has(responseWriter.method) ? error : unknownOutcome(error));
    } catch {
      // Called by a timer, where an exception would end the process.
      responseWriter.cut();
    }
  }

  /** Call this between the steps of long work. @throws HoldfastError when the work should stop. */
  throwIfEnded(): void {
    if (this.#ended !== undefined) throw this.#ended;
    if (this.responseWriter.isOver) throw new HoldfastError('HF_CANCELLED', { outcome: 'not_applied' });
  }

  #count(
    accounts: Accounts,
    bytesOut: number,
    usage = accounts.getUsage(this.caller.principal.tenant),
  ): void {
    const bytesIn = this.#arrived - this.#arrivedCounted;
    if (bytesIn + bytesOut === 0) return;
    this.#arrivedCounted = this.#arrived;
    usage.bytes(bytesIn, bytesOut);
    this.caller.budget?.spendBytes(accounts.monotonicMs(), bytesIn + bytesOut);
  }

  #wholeAnswerBytes(): number {
    if (this.responseWriter.method === 'HEAD') return 0;
    return this.answerBytes >= 0 ? this.answerBytes : this.responseWriter.declaredBytes;
  }
}

/** The exchange of a protected route. */
export function getRequestContext({ exchange }: Pick<FastifyRequest, 'exchange'>): RequestContext {
  assert(exchange !== undefined, 'the route is behind the gate');
  return exchange;
}

/** The {@link CallerClient} of a route that is not public. */
export function Store(): ParameterDecorator {
  return createParamDecorator((_: unknown, context) => getRequestContext(context.getArgByIndex(0)).client)();
}

function unknownOutcome({ code }: HoldfastError): HoldfastError {
  return new HoldfastError(code, { outcome: 'unknown' });
}
