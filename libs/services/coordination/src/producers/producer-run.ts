import { assert } from '@holdfast/io';
import type { AbortSignalLike, NewMessage, Transport } from '@holdfast/transport';
import { checkInteger, MESSAGES_MAX } from '../limits.ts';
import { checkMessage, type Origin } from '../queues/message.ts';
import { QueueKeys } from '../queues/queue-keys.ts';
import { QueueWriter } from '../queues/queue-writer.ts';
import type { Queues } from '../queues/queues.ts';
import { Call } from '../rows/call.ts';
import { Draft } from '../rows/draft.ts';
import { draftPause, findKeyEnd, refuseSuspendedKey } from './owner-key.ts';
import { type ProducerId, type ProducerRecord, type ProgressRow, toEntry, toRows } from './producer-rows.ts';

/** A continuous run reads the API key of its owner at most so often, in milliseconds. */
const OWNER_CHECK_MS = 1000;

/** What makes the messages of the producers of one kind. */
export interface ProducerSource<Definition = never, Checkpoint = never> {
  /** The name of the kind. */
  readonly kind: string;
  /**
   * A continuous source runs until its signal is aborted. Any other one does what is due and returns, and only a few of those run at
   * the same time.
   */
  readonly isContinuous: boolean;
  /**
   * Continues from the checkpoint. Another runner can be doing the same, so it must have no effect but through
   * {@link ProducerRun.commit}. After an error it is called again, with a back-off and the stored checkpoint.
   *
   * @returns the milliseconds until it is to be called again; infinite: after the next change of the definition. It can be called
   *   earlier. A negative number means at once, and is how far the producer is behind.
   */
  run(run: ProducerRun<Definition, Checkpoint>): Promise<number>;
}

/** The definition or the checkpoint is no longer the one that a run has read. */
export class Superseded extends Error {}

/** The messages that a producer commits together with one checkpoint. */
export interface Batch {
  /** The name of a queue in the keyspace of the producer. */
  readonly queue: string;
  /** At most 100, with 256 KiB together, and without deduplication ids. */
  readonly messages: readonly (NewMessage & { readonly origin?: Origin })[];
}

/** What a runner provides to one run. */
export interface RunContext {
  readonly transport: Transport;
  readonly queues: Pick<Queues, 'committed'>;
  readonly signal: AbortSignalLike;
}

/** One call of a source for one producer. */
export class ProducerRun<Definition, Checkpoint> {
  readonly id: ProducerId;
  /** The producer as it was when the run began. */
  readonly record: ProducerRecord<Definition, Checkpoint>;
  /** The time of the cluster when the run began, in milliseconds since 1970. */
  readonly nowMs: number;
  readonly transport: Transport;
  /** Aborted when the producer is changed or deleted, when the runner stops, and when the run has ended. */
  readonly signal: AbortSignalLike;
  /** A continuous source keeps this up to date for the metrics: how far it is behind, in milliseconds. */
  lagMs = 0;
  readonly #queues: RunContext['queues'];
  #checkpoint: Checkpoint;
  #progressRevision: number;
  readonly #beganMs: number;
  /** On the monotonic clock, like `#beganMs`. */
  #nextOwnerCheckMs = Number.NEGATIVE_INFINITY;

  constructor(
    id: ProducerId,
    record: ProducerRecord<Definition, Checkpoint>,
    nowMs: number,
    context: RunContext,
  ) {
    this.id = id;
    this.record = record;
    this.nowMs = nowMs;
    this.transport = context.transport;
    this.signal = context.signal;
    this.#queues = context.queues;
    this.#beganMs = context.transport.clock.monotonicMs();
    this.#checkpoint = record.checkpoint;
    this.#progressRevision = record.progressRevision;
  }

  get hasCommitted(): boolean {
    return this.#progressRevision !== this.record.progressRevision;
  }

  /** Operations with a new deadline and the signal of this run. */
  call(): Call {
    return new Call(this.transport, { signal: this.signal });
  }

  /**
   * Enqueues the messages and stores the checkpoint atomically, on condition that nobody else has changed the producer. Commits of
   * one run must not overlap, and a source must not continue after one has failed.
   *
   * @param draft further checks and steps, such as the rows of a destination that is not a queue
   * @returns the revision of the transaction
   * @throws Superseded
   */
  commit(checkpoint: Checkpoint, batch?: Batch, draft = new Draft()): Promise<number> {
    return this.#commit({ checkpoint }, batch, draft);
  }

  /**
   * Pauses the producer if the API key of its owner has ended. Call it before each commit.
   * @throws Superseded in that case
   * @throws SuspendedError
   */
  async checkOwner(): Promise<void> {
    const monotonicMs = this.transport.clock.monotonicMs();
    if (monotonicMs < this.#nextOwnerCheckMs) return;
    const { atMs, reason } = await findKeyEnd(this.record.owner, this.call());
    const endsAtMs = this.#beganMs + atMs - this.nowMs;
    if (monotonicMs >= endsAtMs) {
      await this.call().commit(draftPause(this.id, this.record, reason));
      throw new Superseded();
    }
    await refuseSuspendedKey(this.record.owner, this.call());
    this.#nextOwnerCheckMs = Math.min(monotonicMs + OWNER_CHECK_MS, endsAtMs);
  }

  /** Stops the producer at its last checkpoint, until a request gives it a new one. The source then returns. @throws Superseded */
  async fail(reason: string, draft = new Draft()): Promise<void> {
    await this.#commit({ checkpoint: this.#checkpoint, failure: reason }, undefined, draft);
  }

  async #commit(progress: ProgressRow<Checkpoint>, batch: Batch | undefined, draft: Draft): Promise<number> {
    const rows = toRows(this.id);
    draft.check(rows.definition, this.record.revision).check(rows.progress, this.#progressRevision);
    draft.put(rows.progress, progress);
    // Runners learn of a failure as of a new definition.
    if (progress.failure !== undefined) draft.put(toEntry(this.id), this.record.owner ?? null);
    const { queue = '', messages = [] } = batch ?? {};
    checkInteger('the number of messages', messages.length, 0, MESSAGES_MAX);
    const keys = new QueueKeys(this.id.companion, queue);
    const writer = new QueueWriter(draft, keys);
    for (const [index, message] of messages.entries())
      writer.enqueue(message, index, checkMessage(message), message.origin);
    const { succeeded, revision } = await this.call().commit(writer.finish());
    if (!succeeded) throw new Superseded();
    assert(revision > this.#progressRevision, 'the commits of a run do not overlap');
    [this.#checkpoint, this.#progressRevision] = [progress.checkpoint, revision];
    this.#queues.committed(keys, writer);
    return revision;
  }
}
