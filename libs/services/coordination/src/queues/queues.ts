import type { Random } from '@holdfast/io';
import { CONFLICT } from '@holdfast/transactions';
import type { Delivery, Named, NewMessage, Transport } from '@holdfast/transport';
import { badRequest } from '@holdfast/wire';
import type {
  DeadLetterSelection,
  Replaced,
  PurgeRequest,
  Purged,
  MessageReference,
  MessagePage,
  MessageChange,
  ListQueuesRequest,
  ListMessagesRequest,
  Enqueued,
  QueueStats,
  ReceivedMessage,
  ReceiveRequest,
  RetryRequest,
  WriteOptions,
} from '../coordination.ts';
import {
  checkInteger,
  checkName,
  DELAY_MS_MAX,
  MESSAGE_BYTES_MAX,
  MESSAGE_STATES,
  MESSAGES_MAX,
  VISIBILITY_MS_DEFAULT,
  VISIBILITY_MS_MAX,
  WAIT_MS_MAX,
} from '../limits.ts';
import { type Call, parseValue, type Row } from '../rows/call.ts';
import type { Directory } from '../rows/directory.ts';
import { Draft } from '../rows/draft.ts';
import { checkFeedReader } from './feed-claim.ts';
import { GroupCommit, type QueueChange } from './group-commit.ts';
import {
  checkMessage,
  checkSource,
  computeBackoffMs,
  formatMessageId,
  type Message,
  type MessageId,
  parseMessageId,
  parseReceipt,
  receiptStale,
} from './message.ts';
import { type Accepted, type Parked, QueueKeys, toAcceptedId } from './queue-keys.ts';
import { QueueReceiver } from './queue-receiver.ts';
import { DEDUPLICATION_MS_DEFAULT, QueueWriter } from './queue-writer.ts';
import { listMessages, readStats } from './inspection.ts';
import { changeWaiting, findMessage, purge } from './removal.ts';
import { listNames, type NamesPage } from '../list-names.ts';

/** The stored part of the error of an attempt, in UTF-16 code units. */
const ERROR_CHARS_MAX = 1000;

/** The requests for queues. A queue is nothing but its rows, so it needs no creation: see `Lane`. */
export class Queues {
  readonly #transport: Transport;
  readonly #directory: Directory;
  readonly #random: Random;
  readonly #receivers = new Map<string, QueueReceiver>();
  readonly #commits = new Map<string, GroupCommit>();

  constructor(transport: Transport, directory: Directory, random: Random) {
    this.#transport = transport;
    this.#directory = directory;
    this.#random = random;
  }

  async find({ keyspace, name }: Named, call: Call): Promise<QueueKeys> {
    checkName('the name', name);
    return new QueueKeys(await this.#directory.companion(keyspace, call), name);
  }

  /** As {@link find}, for an acknowledgement, which does not read its message. @throws HoldfastError as `checkSource` */
  async findDelivery(delivery: Delivery, call: Call): Promise<QueueKeys> {
    const keys = await this.find(delivery, call);
    const { text, group } = parseReceipt(delivery.receipt);
    // Every event has a group.
    if (group !== undefined && call.options.mayReadPrefix?.('') === false)
      checkSource((await call.read<Parked>(keys.in('parked', text)))?.value.message ?? {}, call.options);
    return keys;
  }

  async enqueue(
    queue: Named,
    messages: readonly NewMessage[],
    call: Call,
    options: WriteOptions,
  ): Promise<readonly Enqueued[]> {
    checkInteger('the number of messages', messages.length, 1, MESSAGES_MAX);
    const sizes = messages.map(checkMessage);
    const isDeduplicated = messages.some(({ deduplicationId }) => deduplicationId !== undefined);
    if (isDeduplicated && messages.length > 1)
      throw badRequest('a message with a deduplication id must be enqueued alone');
    const keys = await this.find(queue, call);
    const change: QueueChange = {
      messages: messages.length,
      bytes: sizes.reduce((sum, bytes) => sum + bytes),
      write(writer, index) {
        for (const [i, message] of messages.entries()) writer.enqueue(message, index + i, sizes[i]);
      },
    };
    if (isDeduplicated)
      return [await this.#enqueueOnce(keys, messages[0].deduplicationId ?? '', change, call, options)];
    const { revision, index } = await this.#commit(keys, change, call, options);
    return messages.map((_, i) => ({
      id: formatMessageId({ revision, index: index + i }),
      isDuplicate: false,
    }));
  }

  async receive(request: ReceiveRequest, call: Call): Promise<readonly ReceivedMessage[]> {
    const { maxMessages = 1, waitMs = 0, visibilityMs = VISIBILITY_MS_DEFAULT } = request;
    checkInteger('the number of messages', maxMessages, 1, MESSAGES_MAX);
    checkInteger('the wait', waitMs, 0, WAIT_MS_MAX);
    checkVisibility(visibilityMs);
    const keys = await this.#findReadable(request, call);
    return this.#receiver(keys).receive({ maxMessages, waitMs, visibilityMs }, call.options);
  }

  async acknowledge(delivery: Delivery, call: Call, options: WriteOptions): Promise<void> {
    const receipt = parseReceipt(delivery.receipt);
    const write: QueueChange['write'] = (writer, _, refusal) => writer.acknowledge(receipt, refusal);
    const { replayed } = await this.#commit(
      await this.findDelivery(delivery, call),
      { messages: 0, bytes: 0, receipt: receipt.text, write },
      call,
      options,
    );
    if (replayed !== true) call.options.deliveryMeter?.refundDeliveries(1);
  }

  async extend(delivery: Delivery, visibilityMs: number, call: Call): Promise<void> {
    checkVisibility(visibilityMs);
    await this.#changeDelivery(delivery, call, (writer, parked, nowMs) =>
      writer.park(delivery.receipt, { ...parked, dueMs: nowMs + 1 + visibilityMs }),
    );
  }

  async retry(request: RetryRequest, call: Call): Promise<boolean> {
    const { delayMs, dead = false, keepsAttempt = false } = request;
    if (dead && keepsAttempt) throw badRequest('a dead letter keeps no attempt');
    if (delayMs !== undefined) checkInteger('the delay', delayMs, 0, DELAY_MS_MAX);
    if (dead && delayMs !== undefined) throw badRequest('a dead letter has no delay');
    const error = request.error?.slice(0, ERROR_CHARS_MAX).toWellFormed();
    const isDead = await this.#changeDelivery(request, call, (writer, { message }, nowMs) => {
      const waitMs = delayMs ?? computeBackoffMs(message);
      const { attempts = 1 } = message;
      const returned = keepsAttempt
        ? { ...message, attempts: attempts - 1, error: error ?? message.error }
        : { ...message, error, timeouts: undefined };
      return writer.fail(returned, dead ? undefined : nowMs + waitMs + Math.sign(waitMs), nowMs);
    });
    call.options.deliveryMeter?.refundDeliveries(1);
    return isDead;
  }

  /** Returns the ids of the dead letters that it has removed. */
  async removeDeadLetters(
    selection: DeadLetterSelection,
    how: 'redrive' | 'discard',
    call: Call,
  ): Promise<readonly string[]> {
    const { ids, limit = MESSAGES_MAX } = selection;
    if (ids !== undefined && selection.limit !== undefined)
      throw badRequest('ids and a limit exclude each other');
    checkInteger(
      ids === undefined ? 'the limit' : 'the number of ids',
      ids?.length ?? limit,
      1,
      MESSAGES_MAX,
    );
    const named = ids && [...new Set(ids)].map(parseMessageId);
    const keys = await this.#findReadable(selection, call);
    return call.compareAndSet(async () => {
      const found: readonly (Row<Message> | undefined)[] =
        named === undefined
          ? (await call.scan<Message>(keys.in('dead'), { rowsMax: limit, bytesMax: MESSAGE_BYTES_MAX })).rows
          : await Promise.all(named.map((id) => call.read<Message>(keys.dead(id))));
      const writer = new QueueWriter(new Draft(), keys);
      const removed: string[] = [];
      let chars = 0;
      for (const row of found.filter((each) => each !== undefined)) {
        checkSource(row.value, call.options);
        // Redriven messages share one row of the inbox.
        if (how === 'redrive') chars += row.value.body.length;
        if (removed.length > 0 && chars > MESSAGE_BYTES_MAX / 4) break;
        writer.draft.check(row, row.revision);
        writer[how](row.value);
        removed.push(formatMessageId(row.value));
      }
      if (removed.length === 0) return removed;
      if (!(await call.commit(writer.finish())).succeeded) return CONFLICT;
      this.committed(keys, writer);
      return removed;
    });
  }

  async stats(queue: Named, call: Call): Promise<QueueStats> {
    return readStats(await this.#findReadable(queue, call), call);
  }

  async listMessages(request: ListMessagesRequest, call: Call): Promise<MessagePage> {
    const { state, cursor, limit = MESSAGES_MAX } = request;
    checkInteger('the limit', limit, 1, MESSAGES_MAX);
    if (!MESSAGE_STATES.includes(state))
      throw badRequest(`the state must be one of ${MESSAGE_STATES.join(', ')}`);
    return listMessages(await this.#findReadable(request, call), state, cursor, limit, call);
  }

  async list(
    { keyspace, prefix = '', after, limit = MESSAGES_MAX }: ListQueuesRequest,
    call: Call,
  ): Promise<NamesPage> {
    checkInteger('the limit', limit, 1, MESSAGES_MAX);
    if (prefix !== '') checkName('the prefix', prefix);
    if (after !== undefined) checkName('the last name', after);
    const companion = await this.#directory.companion(keyspace, call);
    return listNames((scan) => call.execute(scan), { companion, kind: 'queues', prefix, after, limit });
  }

  /** Cancels a message, or reschedules it if there is a delay. */
  async change(request: MessageReference, delayMs: number | undefined, call: Call): Promise<MessageChange> {
    if (delayMs !== undefined) checkInteger('the delay', delayMs, 0, DELAY_MS_MAX);
    const id = parseMessageId(request.id);
    const keys = await this.find(request, call);
    return call.compareAndSet(async () => {
      const found = await findMessage(keys, id, call);
      if (found?.row === undefined) return { isChanged: false, state: found?.state };
      const writer = new QueueWriter(new Draft(), keys);
      changeWaiting(writer, found, delayMs);
      if (!(await call.commit(writer.finish())).succeeded) return CONFLICT;
      this.committed(keys, writer);
      return { isChanged: true, state: found.state };
    });
  }

  async replace(queue: Named, message: NewMessage, call: Call): Promise<Replaced> {
    const bytes = checkMessage(message);
    const { deduplicationId, delayMs = 0 } = message;
    if (deduplicationId === undefined) throw badRequest('a replacement needs a deduplication id');
    const keys = await this.find(queue, call);
    const marker = keys.in('accepted', deduplicationId);
    return call.compareAndSet(async () => {
      const accepted = await call.read<Accepted>(marker);
      const found = accepted && (await findMessage(keys, toAcceptedId(accepted), call));
      const writer = new QueueWriter(new Draft().check(marker, accepted?.revision ?? false), keys);
      if (found?.row !== undefined) changeWaiting(writer, found, undefined);
      writer.enqueue({ ...message, deduplicationId: undefined }, 0, bytes);
      // The id must outlast the delay, or the next replacement would not find this message.
      writer.draft.put(marker, 0, message.deduplicationMs ?? delayMs + DEDUPLICATION_MS_DEFAULT);
      const { succeeded, revision } = await call.commit(writer.finish());
      if (!succeeded) return CONFLICT;
      this.committed(keys, writer);
      const replacedId = found?.row === undefined ? undefined : formatMessageId(found.message);
      return { id: formatMessageId({ revision, index: 0 }), replacedId };
    });
  }

  async purge(request: PurgeRequest, call: Call): Promise<Purged> {
    return purge(await this.#findReadable(request, call), request.deletesQueue === true, call);
  }

  /** Drains the inbox without waiting for a receiver, so that none finds a backlog there. */
  committed(keys: QueueKeys, writer: QueueWriter): void {
    if (writer.usesInbox) this.#receiver(keys).wake();
  }

  close(error: Error): void {
    for (const receiver of this.#receivers.values()) receiver.close(error);
  }

  async #findReadable(queue: Named, call: Call): Promise<QueueKeys> {
    const keys = await this.find(queue, call);
    await checkFeedReader(keys, call);
    return keys;
  }

  async #enqueueOnce(
    keys: QueueKeys,
    deduplicationId: string,
    change: QueueChange,
    call: Call,
    options: WriteOptions,
  ): Promise<Enqueued> {
    const writer = new QueueWriter(new Draft().otherwiseGet(keys.in('accepted', deduplicationId)), keys);
    change.write(writer, 0, receiptStale);
    // Here a duplicate is a result, and not an error.
    writer.draft.refusals.fill(undefined, -1);
    const { succeeded, revision, results } = await call.commit(writer.finish(), options);
    if (succeeded) this.committed(keys, writer);
    const id = succeeded
      ? { revision, index: 0 }
      : toAcceptedId({ revision: results[0].revision, value: parseValue<Accepted>(results[0].value) });
    return { id: formatMessageId(id), isDuplicate: !succeeded };
  }

  /** A request with an idempotency key needs a transaction of its own. */
  async #commit(
    keys: QueueKeys,
    change: QueueChange,
    call: Call,
    options: WriteOptions,
  ): Promise<MessageId & { readonly replayed?: boolean }> {
    if (options.idempotencyKey === undefined) {
      const name = `${options.tenant} ${options.deadlineMs} ${keys.id}`;
      const commits =
        this.#commits.get(name) ??
        new GroupCommit(
          keys,
          (writer) => this.committed(keys, writer),
          () => this.#commits.delete(name),
        );
      this.#commits.set(name, commits);
      return commits.add(change, call);
    }
    const writer = new QueueWriter(new Draft(), keys);
    change.write(writer, 0, receiptStale);
    const { revision, replayed } = await call.commit(writer.finish(), options);
    this.committed(keys, writer);
    return { revision, index: 0, replayed };
  }

  /** Takes a message out of its delivery, and lets `place` put it somewhere. */
  async #changeDelivery<R>(
    delivery: Delivery,
    call: Call,
    place: (writer: QueueWriter, parked: Parked, nowMs: number) => R,
  ): Promise<R> {
    const { text } = parseReceipt(delivery.receipt);
    const keys = await this.find(delivery, call);
    const row = keys.in('parked', text);
    // A scan, because it also returns the time.
    const { rows, nowMs } = await call.scan<Parked>(row, { rowsMax: 1 });
    if (rows[0]?.key !== row.key) throw receiptStale();
    checkSource(rows[0].value.message, call.options);
    const writer = new QueueWriter(new Draft().check(row, true, receiptStale), keys);
    writer.unpark(text, rows[0].value.dueMs);
    const result = place(writer, rows[0].value, nowMs);
    await call.commit(writer.finish());
    this.committed(keys, writer);
    return result;
  }

  #receiver(keys: QueueKeys): QueueReceiver {
    const { id } = keys;
    const receiver =
      this.#receivers.get(id) ??
      new QueueReceiver(this.#transport, keys, this.#random, () => this.#receivers.delete(id));
    this.#receivers.set(id, receiver);
    return receiver;
  }
}

function checkVisibility(visibilityMs: number): void {
  checkInteger('the visibility timeout', visibilityMs, 1, VISIBILITY_MS_MAX);
}
