import {
  type DeadLetterSelection,
  type Enqueued,
  type ListedMessage,
  MESSAGE_BYTES_MAX,
  type MessageChange,
  type MessagePage,
  MESSAGES_MAX,
  type MessageState,
  type QueueStats,
  type ReceiveRequest,
  type Replaced,
} from '@holdfast/coordination';
import { utf8 } from '@holdfast/io';
import type {
  CallOptions,
  Idempotency,
  MessageStep,
  Named,
  NewMessage,
  Transport,
} from '@holdfast/transport';
import { badRequest, HoldfastError } from '@holdfast/wire';
import { finalError } from '../../base/error-classification.ts';
import { FLOW_OPERATION_BYTES } from '../../base/limits.ts';
import { QUEUE } from '../arguments/generated/signatures.ts';
import { checkMethods } from '../arguments/signature.ts';
import { BatchError } from '../batch-error.ts';
import { type BulkInput, BulkReader } from '../bulk-reader.ts';
import { controlRequest } from '../controlled-calls.ts';
import type { Codec } from '../codec.ts';
import { idempotencyKeyBytes } from '../idempotency-key.ts';
import type { WriteCallOptions } from '../options.ts';
import { defineDecoded, toJsonText } from './json-text.ts';
import type { ListedBody } from './feeds.ts';
import { Message, type StoredMessage } from './message.ts';
import { POLL_MS, type Session } from './session.ts';
import { type MessageHandler, Worker, type WorkOptions } from './worker.ts';
import { AcknowledgementBatcher } from './acknowledgement-batcher.ts';
import type { PreparedMessage } from '../query/transact.ts';

/**
 * A gateway can have sent messages when it learns that their poll is cancelled, and they would lose an attempt. So a worker that
 * closes waits for the end of its poll, which is therefore short.
 */
const GATEWAY_POLL = { waitMs: 1000, signal: undefined };

export type MessageOptions = Omit<NewMessage, 'body'>;
export type MessageStepOptions = Pick<MessageStep, 'ifWaiting'>;
export type EnqueueOptions = MessageOptions & CallOptions & Pick<WriteCallOptions, 'idempotencyKey'>;
export type ReplaceOptions = MessageOptions & CallOptions & { readonly deduplicationId: string };
export type ReceiveOptions = CallOptions & Omit<ReceiveRequest, keyof Named>;
export type DeadLetterOptions = CallOptions &
  Omit<DeadLetterSelection, keyof Named | 'ids'> & {
    /** 1 to 100 ids. Unknown ones are skipped. */
    readonly ids?: readonly string[];
  };

/**
 * A queue of JSON messages of the type `T`. It needs no creation. Each message is delivered at least once, and its effects inside
 * the cluster happen exactly once if they are committed together with its acknowledgement.
 *
 * ```ts
 * const mails = db.queue<{ to: string }>('mails');
 * await mails.enqueue({ to: 'ada@example.com' });
 * await using worker = mails.work(({ body }) => send(body), { concurrency: 8 });
 * ```
 */
export class Queue<T> {
  static {
    checkMethods<Omit<Queue<unknown>, 'toStep' | 'nameFor'>>(this.prototype, QUEUE);
  }

  readonly keyspace: string;
  readonly name: string;
  readonly #session: Session;
  readonly #transport: Transport;
  readonly #codec: Codec<T>;

  /** @internal */
  constructor(
    session: Session,
    transport: Transport,
    { keyspace, name }: Pick<Queue<T>, 'keyspace' | 'name'>,
    codec: Codec<T>,
  ) {
    this.keyspace = keyspace;
    this.name = name;
    this.#session = session;
    this.#transport = transport;
    this.#codec = codec;
  }

  /** Adds a message of at most 256 KiB. When the promise resolves, it is on the disks of a majority. */
  async enqueue(body: T, options: EnqueueOptions = {}): Promise<Enqueued> {
    const { deadlineMs, signal, idempotencyKey, ...settings } = options;
    const call = { deadlineMs, signal, idempotencyKey: idempotencyKeyBytes(idempotencyKey) };
    return (await this.#enqueue([toJsonText(this.#codec, body)], call, settings))[0];
  }

  /**
   * Adds any number of messages, in order. They are divided into batches of up to 100 messages and 256 KiB, each of which is added
   * completely or not at all. The call stops at the first batch that fails. With an `idempotencyKey`, repeating the call with the same
   * messages adds only the missing batches. An explicit `deadlineMs` applies to the whole call.
   *
   * @throws BatchError if the messages were divided and a batch has failed. It has the result or the error of every message. Of an
   *   iterator, it has those of the messages that were read.
   */
  async enqueueMany(
    bodies: BulkInput<T>,
    options: Omit<EnqueueOptions, 'deduplicationId' | 'deduplicationMs'> = {},
  ): Promise<readonly Enqueued[]> {
    const { deadlineMs, signal, idempotencyKey, ...settings } = options;
    const reader = new BulkReader(bodies, (body) => toJsonText(this.#codec, body), countBytes, {
      transport: this.#transport,
      deadlineMs,
      signal,
    });
    const results: Enqueued[] = [];
    let texts: readonly string[] = [];
    try {
      for (let batch = 0; !reader.isDone; batch++) {
        const read = reader.read(MESSAGE_BYTES_MAX, MESSAGES_MAX);
        texts = Array.isArray(read) ? read : await read;
        if (texts.length === 0) break;
        const key =
          idempotencyKey === undefined || batch === 0 ? idempotencyKey : `${idempotencyKey}#${batch}`;
        const call = reader.claim.withRemainingDeadline(
          { deadlineMs, signal, idempotencyKey: idempotencyKeyBytes(key) },
          reader.checkTime(),
        );
        results.push(...(await this.#enqueue(texts, call, settings)));
        texts = [];
      }
      return results;
    } catch (error) {
      if (results.length === 0 && (reader.isDone || texts.length === 0)) throw error;
      const failure =
        error instanceof HoldfastError
          ? error
          : new HoldfastError('HF_INTERNAL', { outcome: 'unknown', cause: error });
      throw new BatchError(reader.withUnsent([...results, ...texts.map(() => failure)], error), () => true);
    } finally {
      reader.close();
    }
  }

  /** Takes ready messages, and hides them from others for their visibility timeout. Returns none if the wait ends without any. */
  receive(options: ReceiveOptions = {}): Promise<Message<T>[]> {
    return this.#session.during({ kind: 'wait', hasEnd: true }, () => this.#receive(options));
  }

  /** Processes messages until the worker is closed. It extends their timeouts, retries failures and survives outages. */
  work(handler: MessageHandler<T>, options: WorkOptions<T> = {}): Worker<T> {
    const hasGateway = this.#transport.topology === undefined;
    const poll = hasGateway ? GATEWAY_POLL : { waitMs: POLL_MS };
    const batcher = hasGateway ? new AcknowledgementBatcher(this.#transport) : undefined;
    return new Worker(
      this.#session,
      { receive: (demand) => this.#receive({ ...demand, ...poll }), batcher },
      handler,
      { ...options },
    );
  }

  stats(options: CallOptions = {}): Promise<QueueStats> {
    return this.#session.coordination.queueStats(this.#named, options);
  }

  /**
   * Adds a message in place of the last one with this `deduplicationId`, if that is still waiting. With a delay, this debounces: of
   * a burst of calls, only the last one is delivered.
   */
  async replace(body: T, { deadlineMs, signal, ...settings }: ReplaceOptions): Promise<Replaced> {
    const message = { ...settings, body: toJsonText(this.#codec, body) };
    return controlRequest(
      this.#transport,
      { deadlineMs, signal },
      {
        bytes: FLOW_OPERATION_BYTES + message.body.length,
        send: (left) => this.#session.coordination.replaceMessage(this.#named, message, left),
      },
    );
  }

  /** Removes a message that is ready, delayed or blocked. Otherwise `isChanged` is false, and `state` says why. */
  cancel(id: string, options: CallOptions = {}): Promise<MessageChange> {
    return controlRequest(this.#transport, options, {
      send: (left) => this.#session.coordination.cancelMessage({ ...this.#named, id }, left),
    });
  }

  /** Makes a message due in `delayMs` milliseconds, if {@link cancel} could remove it. It keeps its id. */
  reschedule(id: string, delayMs: number, options: CallOptions = {}): Promise<MessageChange> {
    return controlRequest(this.#transport, options, {
      send: (left) => this.#session.coordination.reschedule({ ...this.#named, id }, delayMs, left),
    });
  }

  /** Removes all messages, including those in flight, and returns their number. It is not atomic, and the deadline applies to each part. */
  purge(options: CallOptions = {}): Promise<number> {
    return this.#purge(false, options);
  }

  /** Like {@link purge}, and also forgets the queue and its deduplication ids. The next message creates it again. */
  delete(options: CallOptions = {}): Promise<number> {
    return this.#purge(true, options);
  }

  /** The messages in one state, without receiving them. The deadline applies to each page. */
  async *messages(
    state: MessageState,
    options: CallOptions = {},
  ): AsyncGenerator<StoredMessage<ListedBody<T>> & Pick<ListedMessage, 'dueAtMs'>, void, undefined> {
    let cursor: string | undefined;
    do {
      const page: MessagePage = await this.#session.coordination.listMessages(
        { ...this.#named, state, cursor },
        options,
      );
      for (const { body, ...message } of page.messages) {
        defineDecoded(message, 'body', this.#codec, body);
        yield message as typeof message & { readonly body: ListedBody<T> };
      }
      ({ cursor } = page);
    } while (cursor !== undefined);
  }

  /**
   * Returns up to 100 dead letters to the queue, with all their attempts, and returns their ids. Large ones are moved in smaller
   * numbers, also if `ids` names them, so repeat the call until its result is empty.
   */
  async redrive({ deadlineMs, signal, ...selection }: DeadLetterOptions = {}): Promise<readonly string[]> {
    return (
      await this.#session.coordination.redrive(
        { ...this.#named, ...selection, ids: selection.ids?.slice() },
        { deadlineMs, signal },
      )
    ).ids;
  }

  /** Deletes up to 100 dead letters, and returns their ids. Repeat it like {@link redrive}. */
  async discard({ deadlineMs, signal, ...selection }: DeadLetterOptions = {}): Promise<readonly string[]> {
    return (
      await this.#session.coordination.discard(
        { ...this.#named, ...selection, ids: selection.ids?.slice() },
        { deadlineMs, signal },
      )
    ).ids;
  }

  /**
   * @throws HoldfastError `HF_BAD_REQUEST` for the transport of another client, which can have another cluster or other rights
   * @internal
   */
  nameFor(transport: Transport): Named {
    if (transport !== this.#transport) throw badRequest(`the queue ${this.name} belongs to another client`);
    return this.#named;
  }

  /** Throws as {@link nameFor} does. @internal */
  toStep(transport: Transport, body: T, options: MessageOptions): Named & NewMessage {
    return { ...options, ...this.nameFor(transport), body: toJsonText(this.#codec, body) };
  }

  /** Prepares a message for the option `enqueue` of {@link Client.transact}. Nothing is sent. */
  message(body: T, options: MessageOptions = {}): PreparedMessage {
    return { ...options, ...this.#named, body: toJsonText(this.#codec, body) };
  }

  get #named(): Named {
    return { keyspace: this.keyspace, name: this.name };
  }

  async #purge(deletesQueue: boolean, options: CallOptions): Promise<number> {
    for (let total = 0; ;) {
      const { purged, isComplete } = await this.#session.coordination
        .purge({ ...this.#named, deletesQueue }, options)
        .catch((error: unknown) => {
          // The outcome of the error is that of one request, and earlier ones may have deleted messages.
          const tried = { isWrite: true, idempotent: false, maybeApplied: total > 0 };
          throw error instanceof HoldfastError ? finalError(tried, error, false) : error;
        });
      total += purged;
      if (isComplete) return total;
    }
  }

  async #receive({ deadlineMs, signal, ...demand }: ReceiveOptions): Promise<Message<T>[]> {
    const sentMs = this.#session.clock.monotonicMs();
    const received = await this.#session.coordination.receive(
      { ...this.#named, ...demand },
      { deadlineMs, signal },
    );
    return received.map((message) => new Message(this.#session, this, message, sentMs, this.#codec));
  }

  #enqueue(
    texts: readonly string[],
    options: CallOptions & Idempotency,
    settings: MessageOptions,
  ): Promise<readonly Enqueued[]> {
    const messages = texts.map((body) => ({ ...settings, body }));
    return controlRequest(this.#transport, options, {
      bytes: texts.reduce((sum, text) => sum + FLOW_OPERATION_BYTES + text.length, 0),
      send: (left) => this.#session.coordination.enqueue(this.#named, messages, left),
      resend: 'refusal',
    });
  }
}

/** The length of a text in UTF-8. */
function countBytes(text: string): number {
  return utf8(text).length;
}
