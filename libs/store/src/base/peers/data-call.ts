import type { Kernels, NodeId } from '@holdfast/io';
import {
  type Consistency,
  DataRequestReader,
  type DataResponseBuilder,
  DEADLINE_MS_DEFAULT,
  encodeError,
  type ErrorCode,
  HoldfastError,
  isWrite,
  type Outcome,
  type RefusalOptions,
  AnswerFlag,
} from '@holdfast/wire';
import type { StoredValue } from '../stored-value.ts';
import type { AnsweredCall, AnswerStep } from '../observer.ts';
import type { Share, Work } from './work-shares.ts';

/** The connection for the responses of a call. */
export interface ReplyPort {
  /** False when the connection has ended. Responses are then dropped. */
  readonly open: boolean;
  /** Bytes of responses that the client has not accepted yet. */
  readonly bytesQueued: number;
  /** @param isLastUse see `Connection.write` */
  reply(frame: Uint8Array, isLastUse?: boolean): void;
}

/** Maximum size of the queued responses of one connection, in bytes. Beyond it, reads are rejected. */
const ANSWER_BYTES_MAX = 32 * 1024 * 1024;

/** Approximate memory of a call in addition to its payload, in bytes. */
const CALL_BYTES = 1024;

/** What a pending operation waits for, so that the error after its deadline names the cause. */
export const OpWait = {
  /** A majority of the range: reads for its confirmation, writes for their entry in the log. */
  quorum: 0,
  /** The writes that the majority has committed before the read. */
  applied: 2,
  /** This node, which reads from its disk or has other reads before this one. */
  node: 3,
  /** The end of a transaction that has locked its keys. Writes have no effect until then. */
  transaction: 4,
  /** The client, which must accept earlier responses first. */
  client: 5,
  /** The index work of earlier writes of its tenant. It has no effect until then. */
  indexes: 6,
} as const;
export type OpWait = (typeof OpWait)[keyof typeof OpWait];

/** The state of an operation with a response. */
const ANSWERED = 1;

const UNREAD = 'the client does not read its responses';

/** The errors of operations whose deadline has passed before they had any effect. */
const LATE: Readonly<Record<Exclude<OpWait, 0>, { readonly code: ErrorCode; readonly detail: string }>> = {
  [OpWait.applied]: { code: 'HF_TIMEOUT', detail: 'the node has not applied all earlier writes in time' },
  [OpWait.node]: { code: 'HF_TIMEOUT', detail: 'the node has not finished the read in time' },
  [OpWait.transaction]: { code: 'HF_TIMEOUT', detail: 'a transaction has locked the keys for too long' },
  [OpWait.client]: { code: 'HF_OVERLOADED', detail: UNREAD },
  [OpWait.indexes]: {
    code: 'HF_OVERLOADED',
    detail: 'the deadline passed while earlier writes of this tenant were being indexed',
  },
};

/** A read with a shorter deadline, in milliseconds, can miss it in a healthy cluster: that does not show a lack of a quorum. */
const QUORUM_MS_MIN = 250;

/**
 * The outcome of a proposed write is awaited for at least this many milliseconds. Its client has reported the timeout by itself, but
 * charges what the write has stored, which a short deadline must not avoid.
 */
const OUTCOME_MS_MIN = 2000;

/** The interface between a call and its node. */
export interface CallHost {
  readonly kernels: Kernels;
  /** The high-water mark of the node's clock, which responses contain. */
  clockMark(): number;
  /** The call has responses to send: `flush` must be called at the end of this turn. */
  answered(call: DataCall): void;
  /** All operations of the call have a response. */
  finished(call: DataCall): void;
  /** See `written_bytes` of a response. @param answer of a transaction */
  measureWrite?(reader: DataRequestReader, op: number, answer?: Uint8Array): number;
  /** An operation was served. */
  executed?(reader: DataRequestReader, op: number): void;
  /** An operation was rejected. */
  refused(code: ErrorCode): void;
  /** Returns an empty builder, which is returned to the node when its frame was sent. */
  takeAnswers(): DataResponseBuilder;
  giveBackAnswers(answers: DataResponseBuilder): void;
  /** An exception has ended a request, or one of its operations. */
  answerFailed(step: AnswerStep, thrown: unknown): void;
}

/**
 * One batch of operations from its frame to its last response. Every operation gets exactly one response. All responses
 * of a turn are sent in one frame, so a slow range does not delay the others.
 */
export class DataCall implements Work, AnsweredCall {
  readonly reader: DataRequestReader;
  /** Approximate memory of the call until it is finished, in bytes. */
  readonly bytes: number;
  /** Monotonic time of arrival in milliseconds. Deadlines are relative to it. */
  sinceMs = 0;
  /** When it began, if the node has an observer for that. */
  begunMs = 0;
  /** When a majority had confirmed the leader for its last strong reads; 0 = never. */
  readableMs = 0;
  /** The operation with the newest response. */
  #last = 0;
  /** Served operations that were not counted yet. */
  readonly answered = { reads: 0, writes: 0 };
  /** Bytes of sent responses. */
  #sentBytes = 0;
  #rewrittenBytes = 0;
  share: Share | undefined;
  cost = 0;
  begun = false;
  readonly #host: CallHost;
  readonly port: ReplyPort;
  readonly requestId: number;
  /** The protocol version of its connection. */
  readonly version: number;
  /** Unsent responses. Undefined while there are none, so that a waiting call needs no builder. */
  #answers: DataResponseBuilder | undefined;
  /** Of each operation: {@link ANSWERED}, or what it waits for. */
  readonly #states: Uint8Array;
  /** By operation: see {@link hintLeader}. */
  #leaders: Map<number, NodeId> | undefined;
  #remaining: number;
  #flushOwed = false;

  /** @throws ProtocolError when the payload is not a correct batch. */
  constructor(
    host: CallHost,
    port: ReplyPort,
    frame: { readonly requestId: number; readonly version: number; readonly payload: Uint8Array },
  ) {
    this.reader = DataRequestReader.read(frame.payload);
    this.bytes = frame.payload.length + CALL_BYTES;
    this.#host = host;
    this.port = port;
    this.requestId = frame.requestId;
    this.version = frame.version;
    this.#states = new Uint8Array(this.reader.count);
    this.#remaining = this.reader.count;
  }

  get answerBytes(): number {
    return this.#sentBytes + this.#rewrittenBytes + (this.#answers?.byteLength ?? 0);
  }

  /** A small write has rewritten a state of this size. It counts for the share of the tenant like a response. */
  rewrote(bytes: number): void {
    this.#rewrittenBytes += bytes;
  }

  get operations(): number {
    return this.reader.count;
  }

  get last(): AnsweredCall['last'] {
    return { kind: this.reader.kind(this.#last), range: this.reader.rangeId(this.#last) };
  }

  /** The tenant that a gateway has named. Any other connection is a tenant of its own. */
  get tenant(): unknown {
    return this.reader.tenant === 0 ? this.port : this.reader.tenant;
  }

  /** The connection of the call has ended. */
  get abandoned(): boolean {
    return !this.port.open;
  }

  get finished(): boolean {
    return this.#remaining === 0;
  }

  written(op: number, revision: number, flags: number, served?: Consistency, context?: Uint8Array): void {
    if (this.#states[op] === ANSWERED) return;
    this.#open().written(op, revision, flags, served, context);
    this.#committed(op, flags);
  }

  incremented(op: number, revision: number, counter: number, flags: number, served?: Consistency): void {
    if (this.#states[op] === ANSWERED) return;
    this.#open().incremented(op, revision, counter, flags, served);
    this.#committed(op, flags);
  }

  /** @param answer the result of the transaction's log entry */
  transacted(op: number, revision: number, answer: Uint8Array, flags: number): void {
    if (this.#states[op] === ANSWERED) return;
    this.#makeRoom(answer.length);
    this.#open().transacted(op, revision, answer, flags);
    this.#committed(op, flags, answer);
  }

  counted(op: number, ...answer: DropFirst<Parameters<DataResponseBuilder['counted']>>): void {
    if (this.#states[op] === ANSWERED) return;
    this.#makeRoom(answer[1].resumeKey.length);
    this.#open().counted(op, ...answer);
    this.#answered(op);
  }

  /**
   * False when the operation was rejected because the client does not accept its responses. A small request can have a
   * large response, and a client that does not read must not fill the memory.
   */
  takesAnswer(op: number): boolean {
    if (this.#states[op] === ANSWERED) return false;
    if (this.port.bytesQueued + (this.#answers?.byteLength ?? 0) <= ANSWER_BYTES_MAX) return true;
    this.refuse(op, 'HF_OVERLOADED', { detail: UNREAD });
    return false;
  }

  /** @param flags {@link AnswerFlag}s */
  found(
    op: number,
    revision: number,
    stored: StoredValue,
    served: Consistency,
    stalenessMs: number,
    flags: number,
    context?: Uint8Array,
  ): void {
    if (this.#states[op] === ANSWERED) return;
    this.#makeRoom(stored.value.length + stored.contentType.length);
    const { value, contentType, expiresAtMs, lease } = stored;
    this.#open().value(
      op,
      revision,
      value,
      contentType,
      served,
      stalenessMs,
      flags,
      expiresAtMs,
      context,
      lease,
    );
    this.#answered(op);
  }

  absent(op: number, served: Consistency, stalenessMs: number, flags: number, context?: Uint8Array): void {
    if (this.#states[op] === ANSWERED) return;
    this.#open().absent(op, 0, served, stalenessMs, flags, context);
    this.#answered(op);
  }

  rows(op: number, ...answer: DropFirst<Parameters<DataResponseBuilder['rows']>>): void {
    if (this.#states[op] === ANSWERED) return;
    this.#makeRoom(answer[0].byteLength + answer[1].resumeKey.length);
    this.#open().rows(op, ...answer);
    this.#answered(op);
  }

  /** A follower serves this read. Its response will name the leader, to which the client sends its next operations. */
  hintLeader(op: number, leader: NodeId): void {
    (this.#leaders ??= new Map()).set(op, leader);
  }

  refuse(op: number, code: ErrorCode, options?: RefusalOptions): void {
    if (this.#states[op] === ANSWERED) return;
    this.#open().refused(op, code, options);
    this.#host.refused(code);
    // Only a write that certainly has no effect is free.
    if (options?.outcome === 'unknown') this.#measure(op);
    // A failed condition is the result of its operation.
    this.#answered(op, code === 'HF_PRECONDITION_FAILED');
  }

  refuseAll(code: ErrorCode, options?: RefusalOptions): void {
    for (let op = 0; op < this.reader.count; op++) this.refuse(op, code, options);
  }

  /**
   * Ends one operation after an exception in its response.
   *
   * @param outcome the effect of the operation so far
   */
  onException(op: number, step: AnswerStep, thrown: unknown, outcome: Outcome): void {
    this.#host.answerFailed(step, thrown);
    this.refuse(op, 'HF_INTERNAL', { outcome });
  }

  /** Ends all operations without a response after an exception. Their outcome is unknown. */
  abort(step: AnswerStep, thrown: unknown): void {
    this.#host.answerFailed(step, thrown);
    this.#answers = undefined;
    this.#states.fill(ANSWERED);
    this.#flushOwed = false;
    if (this.#remaining > 0) {
      this.#remaining = 0;
      this.#host.finished(this);
    }
    if (!this.port.open) return;
    const error = new HoldfastError('HF_INTERNAL');
    this.port.reply(encodeError(this.#host.kernels, this.version, this.requestId, error));
  }

  /** Copies the payload of a waiting call if it would otherwise keep a much larger buffer in memory. */
  retain(): void {
    this.reader.retain();
  }

  /** Whether the operation has a response, for example because its deadline passed in the queue. */
  isAnswered(op: number): boolean {
    return this.#states[op] === ANSWERED;
  }

  /** Whether the operation has no response yet and its connection is open. */
  waitsFor(op: number): boolean {
    return this.#states[op] !== ANSWERED && this.port.open;
  }

  /** The operation continues when `awaited` has happened. Call it for waits that can reach the deadline. */
  awaits(op: number, awaited: OpWait): void {
    if (this.#states[op] !== ANSWERED) this.#states[op] = awaited;
  }

  /** The time until the deadline of an operation, in milliseconds. */
  remainingMs(op: number, nowMs: number): number {
    return this.sinceMs + readDeadline(this.reader, op) - nowMs;
  }

  /**
   * Whether the operation should still be executed: it has no response yet, its deadline has not passed, and its
   * connection is open. Otherwise it is abandoned.
   */
  stillWants(op: number, nowMs: number): boolean {
    if (this.#states[op] === ANSWERED) return false;
    if (this.port.open && nowMs - this.sinceMs < readDeadline(this.reader, op)) return true;
    this.#giveUp(op);
    return false;
  }

  /**
   * Ends the operations whose deadline has passed. Reads have no effect. Writes that are in the log may still be
   * applied, so their outcome is unknown (ADR 0007).
   *
   * @param elapsedMs since the call arrived
   * @returns the next deadline, in milliseconds since the call arrived; infinite when no operation is pending
   */
  expire(elapsedMs: number): number {
    const { reader } = this;
    let next = Number.POSITIVE_INFINITY;
    for (let op = 0; op < reader.count; op++) {
      if (this.#states[op] === ANSWERED) continue;
      const deadlineMs = readDeadline(reader, op);
      const isProposed = this.begun && this.#states[op] === OpWait.quorum && isWrite(reader.kind(op));
      if (deadlineMs > elapsedMs) next = Math.min(next, deadlineMs);
      else if (isProposed && elapsedMs < OUTCOME_MS_MIN) next = Math.min(next, OUTCOME_MS_MIN);
      else this.#giveUp(op);
    }
    return next;
  }

  /** Sends the responses of this turn. */
  flush(): void {
    this.#flushOwed = false;
    const answers = this.#answers;
    if (answers === undefined) return;
    // Before any exception, so that the builder is not used twice.
    this.#answers = undefined;
    if (this.port.open && answers.count > 0) {
      const { kernels } = this.#host;
      const more = this.#remaining > 0;
      const frame = answers.toFrame(kernels, this.requestId, this.version, this.#host.clockMark(), more);
      this.#sentBytes += frame.length;
      this.port.reply(frame, true);
    }
    answers.reset();
    this.#host.giveBackAnswers(answers);
  }

  #open(): DataResponseBuilder {
    return (this.#answers ??= this.#host.takeAnswers());
  }

  #giveUp(op: number): void {
    if (this.share !== undefined && !this.begun) {
      // The operation has not started, so it had no effect.
      this.refuse(op, 'HF_OVERLOADED', { detail: 'the deadline passed while the request was queued' });
      return;
    }
    const awaited = this.#states[op] as OpWait;
    if (awaited !== OpWait.quorum) {
      const { code, detail } = LATE[awaited];
      this.refuse(op, code, { outcome: 'not_applied', detail });
    } else if (isWrite(this.reader.kind(op))) this.refuse(op, 'HF_TIMEOUT', { outcome: 'unknown' });
    else if (readDeadline(this.reader, op) >= QUORUM_MS_MIN)
      this.refuse(op, 'HF_NO_QUORUM', { outcome: 'not_applied' });
    else
      this.refuse(op, 'HF_TIMEOUT', {
        outcome: 'not_applied',
        detail: 'the deadline was too short for the read',
      });
  }

  #committed(op: number, flags: number, answer?: Uint8Array): void {
    if ((flags & AnswerFlag.replayed) === 0) this.#measure(op, answer);
    this.#answered(op);
  }

  #measure(op: number, answer?: Uint8Array): void {
    this.#open().setWrittenBytes(this.#host.measureWrite?.(this.reader, op, answer) ?? 0);
  }

  /** Must follow the response: if writing that fails, the operation is still pending and can be rejected. */
  #answered(op: number, isServed = true): void {
    const leader = this.#leaders?.get(op);
    if (leader !== undefined) this.#answers?.hintLeader(leader);
    this.#states[op] = ANSWERED;
    this.#last = op;
    this.#remaining--;
    if (isServed) {
      if (isWrite(this.reader.kind(op))) this.answered.writes++;
      else this.answered.reads++;
      this.#host.executed?.(this.reader, op);
    }
    if (!this.#flushOwed) {
      this.#flushOwed = true;
      this.#host.answered(this);
    }
    if (this.#remaining === 0) this.#host.finished(this);
  }

  /** Responses that do not fit into one frame are sent in two. */
  #makeRoom(bytes: number): void {
    if (this.#answers?.fits(bytes) !== false) return;
    this.flush();
    // The call had responses, so it is already in the host's list.
    this.#flushOwed = true;
  }
}

/** Milliseconds since the arrival. */
function readDeadline(reader: DataRequestReader, op: number): number {
  const deadlineMs = reader.opDeadlineMs(op);
  return deadlineMs === 0 ? DEADLINE_MS_DEFAULT : deadlineMs;
}

type DropFirst<T extends readonly unknown[]> = T extends readonly [unknown, ...infer Rest] ? Rest : never;
