import { asError } from '@holdfast/io';
import { hasCode, type HoldfastError } from '@holdfast/wire';
import { MESSAGES_MAX } from '../limits.ts';
import type { Call } from '../rows/call.ts';
import { Draft } from '../rows/draft.ts';
import { cancelled } from '../rows/wait.ts';
import { type MessageId, receiptStale } from './message.ts';
import type { QueueKeys } from './queue-keys.ts';
import { QueueWriter, SEGMENT_CHARS_MAX } from './queue-writer.ts';

/** Transactions of one queue that are under way at the same time. Further changes wait, and share the next one. */
const COMMITS_MAX = 2;

/** An enqueue or an acknowledgement. */
export interface QueueChange {
  /** Its messages, and the size of their bodies in bytes. */
  readonly messages: number;
  readonly bytes: number;
  /** The receipt of an acknowledgement. */
  readonly receipt?: string | undefined;
  /**
   * @param index that of its first message
   * @param refusal for its check
   */
  write(writer: QueueWriter, index: number, refusal: () => HoldfastError): void;
}

interface Pending extends QueueChange {
  readonly call: Call;
  readonly settle: (result: MessageId | Error) => void;
  isSent: boolean;
}

/** Combines the concurrent enqueues and acknowledgements of one queue into transactions. They have the same tenant and deadline. */
export class GroupCommit {
  readonly #keys: QueueKeys;
  readonly #committed: (writer: QueueWriter) => void;
  readonly #idle: () => void;
  /** The changes that have not been sent, in the order of their arrival. */
  #pending: Pending[] = [];
  #commits = 0;

  constructor(keys: QueueKeys, committed: (writer: QueueWriter) => void, idle: () => void) {
    this.#keys = keys;
    this.#committed = committed;
    this.#idle = idle;
  }

  /** Returns the id of the first message of the change. */
  add(change: QueueChange, call: Call): Promise<MessageId> {
    const { signal } = call.options;
    return new Promise((resolve, reject) => {
      const abort = (): void => {
        this.#pending = this.#pending.filter((other) => other !== pending);
        pending.settle(cancelled(signal, pending.isSent ? 'unknown' : 'not_applied'));
      };
      const settle: Pending['settle'] = (result) => {
        signal?.removeEventListener('abort', abort);
        if (result instanceof Error) reject(result);
        else resolve(result);
      };
      const pending: Pending = { ...change, call, settle, isSent: false };
      this.#pending.push(pending);
      if (signal?.aborted === true) abort();
      else signal?.addEventListener('abort', abort);
      if (this.#commits === COMMITS_MAX || (this.#pending.length > 1 && this.#commits > 0)) return;
      this.#commits++;
      call.transport.clock.defer(() => void this.#run());
    });
  }

  async #run(): Promise<void> {
    while (this.#pending.length > 0) await this.#commit(this.#takeBatch());
    if (--this.#commits === 0) this.#idle();
  }

  /** The first change, and those after it that fit. A receipt can be checked once in a transaction. */
  #takeBatch(): Pending[] {
    const receipts = new Set<string | undefined>();
    let [count, messages, bytes] = [0, 0, 0];
    for (const change of this.#pending) {
      messages += Math.max(1, change.messages);
      bytes += change.bytes;
      const isRepeated = change.receipt !== undefined && receipts.has(change.receipt);
      if (count > 0 && (messages > MESSAGES_MAX || bytes > SEGMENT_CHARS_MAX || isRepeated)) break;
      receipts.add(change.receipt);
      count++;
    }
    return this.#pending.splice(0, count);
  }

  async #commit(batch: readonly Pending[]): Promise<void> {
    const writer = new QueueWriter(new Draft(), this.#keys);
    let stale: Pending | undefined;
    try {
      let index = 0;
      const firstIndexes = batch.map((change) => {
        change.isSent = true;
        change.write(writer, index, () => ((stale = change), receiptStale()));
        index += change.messages;
        return index - change.messages;
      });
      // The oldest change has the earliest deadline.
      const { call } = batch[0];
      const { revision } = await call
        .restart({ ...call.remaining, signal: undefined })
        .commit(writer.finish());
      for (const [i, change] of batch.entries()) change.settle({ revision, index: firstIndexes[i] });
      this.#committed(writer);
    } catch (error) {
      // The queue of a feed and a full keyspace refuse only the enqueues.
      const refused = hasCode(error, 'HF_FORBIDDEN', 'HF_KEYSPACE_FULL')
        ? batch.filter(({ messages }) => messages > 0)
        : [];
      const failed = stale === undefined ? (refused.length > 0 ? refused : batch) : [stale];
      for (const change of failed) change.settle(asError(error));
      this.#pending.unshift(...batch.filter((change) => !failed.includes(change)));
    }
  }
}
