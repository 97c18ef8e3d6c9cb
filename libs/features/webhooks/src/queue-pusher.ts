import { setMaxListeners } from 'node:events';
import type { Named } from '@holdfast/client';
import { type Coordination, type ReceivedMessage, wait, WAIT_MS_MAX } from '@holdfast/coordination';
import { asError, type Clock, equalJitterMs, type Random } from '@holdfast/io';
import { hasCode, HoldfastError } from '@holdfast/wire';
import { decideSettlement, type Settlement } from './settlement.ts';
import { buildRequest, type WebhookRequest } from './webhook-request.ts';
import type { WebhookRecord } from './webhook-record.ts';
import type { SendResult } from './webhook-sender.ts';
import type { StoredWebhook, WebhookStore } from './webhook-store.ts';

/** A visibility timeout exceeds the time limit of the request by this, to receive and to acknowledge, in milliseconds. */
const VISIBILITY_MARGIN_MS = 20_000;
/** The pause after a failure of the cluster, in milliseconds. */
const RETRY_MS = { base: 100, cap: 5000 };
/** How often a paused webhook checks whether its keyspace still exists, in milliseconds. */
const PAUSED_CHECK_MS = 60_000;
/** The bodies of all requests in progress, in bytes. Beyond it, each webhook sends one request at a time. */
export const WEBHOOK_HELD_BYTES_MAX: number = 32 * 1024 * 1024;
const UNREADABLE = 'HOLDFAST_WRAPPING_KEY lacks the key of its secret; add that key, or rotate the secret';
const WAIT_FOR_MEMORY = { outcome: 'deferred', delayMs: 1000 } as const;
const RETURN_UNSENT: Settlement = { outcome: 'deferred', delayMs: 0 };

export interface PushObserver {
  /** A request has ended. @param queue with the id of its keyspace */
  attempted(webhook: WebhookRecord, queue: Named, outcome: Settlement['outcome']): void;
  /** A request to the cluster has failed, and will be repeated. */
  failed(error: Error, webhook?: WebhookRecord): void;
}

export interface PushWorld {
  readonly coordination: Pick<Coordination, 'receive' | 'acknowledge' | 'retry'>;
  readonly store: Pick<WebhookStore, 'findKeyspaceId' | 'findLastChange' | 'listAll' | 'unwrapSecrets'>;
  readonly clock: Clock;
  readonly random: Random;
  /** Never rejects, and ends within the time limit of the request or when the signal is aborted. */
  readonly send: (request: WebhookRequest, signal: AbortSignal) => Promise<SendResult>;
  readonly observer: PushObserver;
  /** Whether the API key of an owner has ended. It is called before each request, so it must have a cache. */
  readonly isOwnerEnded: (owner: WebhookRecord['owner']) => Promise<boolean>;
}

/** What the pushers of a gateway share. */
export interface PushGroup {
  /** Ends the requests in progress, whose messages then keep their attempts. */
  readonly abandon: AbortSignal;
  /** See {@link WEBHOOK_HELD_BYTES_MAX}. */
  heldBytes: number;
}

/**
 * Sends the messages of one queue to one version of its webhook. It is an ordinary receiver, so the queue provides retries, dead
 * letters and the order of groups, with any number of gateways. Its slots are its own: a slow destination holds up no other.
 */
export class QueuePusher {
  readonly webhook: StoredWebhook;
  /** Resolves after {@link stop}, when all its messages are settled. It never rejects. */
  readonly done: Promise<void>;
  /** The API key of its owner has ended, so the messages wait in the queue. */
  isWithoutOwner = false;
  readonly #world: PushWorld;
  readonly #stopping = new AbortController();
  readonly #group: PushGroup;
  #requests = 0;

  /** @param after the end of the pusher for the previous version, so that the two do not exceed the concurrency together */
  constructor(world: PushWorld, webhook: StoredWebhook, group: PushGroup, after = Promise.resolve()) {
    this.#world = world;
    this.webhook = webhook;
    this.#group = group;
    this.done = after.then(() => this.#run());
  }

  /** Receives no further messages. */
  stop(): void {
    this.#stopping.abort();
  }

  async #run(): Promise<void> {
    const { store, clock, random, observer } = this.#world;
    const { record } = this.webhook;
    const { signal } = this.#stopping;
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        // By its id, because the name could pass to another keyspace.
        const keyspace = await store.findKeyspaceId(this.webhook);
        if (keyspace !== undefined && !record.paused && (await this.#hasOwner()))
          await this.#push({ keyspace, name: record.queue });
      } catch (error) {
        if (!signal.aborted) observer.failed(asError(error), record);
      }
      const pauseMs = record.paused ? PAUSED_CHECK_MS : equalJitterMs(RETRY_MS, failures, random);
      await wait(clock, pauseMs, signal).catch(() => undefined);
    }
  }

  async #hasOwner(): Promise<boolean> {
    this.isWithoutOwner = await this.#world.isOwnerEnded(this.webhook.record.owner);
    return !this.isWithoutOwner;
  }

  /** Ends when the pusher stops, its owner has ended, or the keyspace has lost this id. The receives of all slots share their transactions. */
  async #push(queue: Named): Promise<void> {
    const { coordination, store, clock, random, observer } = this.#world;
    const { record } = this.webhook;
    const gone = new AbortController();
    const signal = AbortSignal.any([this.#stopping.signal, gone.signal]);
    setMaxListeners(record.concurrency, signal);
    const demand = { ...queue, waitMs: WAIT_MS_MAX, visibilityMs: record.timeoutMs + VISIBILITY_MARGIN_MS };
    const runSlot = async (): Promise<void> => {
      for (let failures = 0; !signal.aborted;) {
        try {
          // Messages that cannot be signed stay in the queue, and keep their attempts.
          if (store.unwrapSecrets(record).length === 0) throw new Error(UNREADABLE);
          if (!(await this.#hasOwner())) return gone.abort();
          const askedMs = clock.monotonicMs();
          for (const message of await coordination.receive(demand, { signal }))
            await this.#deliver(queue, message, askedMs + message.validForMs);
          failures = 0;
        } catch (error) {
          if (hasCode(error, 'HF_KEYSPACE_NOT_FOUND')) gone.abort();
          if (signal.aborted) return;
          observer.failed(asError(error), record);
          await wait(clock, equalJitterMs(RETRY_MS, failures++, random), signal).catch(() => undefined);
        }
      }
    };
    await Promise.all(Array.from({ length: record.concurrency }, runSlot));
  }

  /** @param endsAtMs when the visibility timeout can end, by the monotonic clock */
  async #deliver(queue: Named, message: ReceivedMessage, endsAtMs: number): Promise<void> {
    const { store, clock, send, observer } = this.#world;
    const { record } = this.webhook;
    // The receive can have waited since before a revocation.
    const hasOwner = await this.#hasOwner().catch(() => false);
    // A request that outlasts its delivery could arrive after the next message of its group.
    if (!hasOwner || this.#stopping.signal.aborted || clock.monotonicMs() + record.timeoutMs > endsAtMs)
      return this.#settle(queue, message, RETURN_UNSENT, endsAtMs);
    const secrets = store.unwrapSecrets(record);
    if (secrets.length === 0) return this.#settle(queue, message, RETURN_UNSENT, endsAtMs);
    const group = this.#group;
    const request = buildRequest(record, secrets, message, clock.wallMs());
    if (this.#requests > 0 && group.heldBytes + request.body.length > WEBHOOK_HELD_BYTES_MAX) {
      await this.#settle(queue, message, WAIT_FOR_MEMORY, endsAtMs);
      // Otherwise this slot would receive and return the whole backlog, again and again.
      return wait(clock, WAIT_FOR_MEMORY.delayMs, this.#stopping.signal);
    }
    this.#requests++;
    group.heldBytes += request.body.length;
    const result = await send(request, group.abandon).finally(() => {
      this.#requests--;
      group.heldBytes -= request.body.length;
    });
    if (result.status === undefined && group.abandon.aborted)
      return this.#settle(queue, message, RETURN_UNSENT, endsAtMs);
    const settlement = decideSettlement(result, clock.wallMs());
    observer.attempted(record, queue, settlement.outcome);
    return this.#settle(queue, message, settlement, endsAtMs);
  }

  /** Repeats its request while the delivery lasts, so that a short outage does not make a message be sent twice. */
  async #settle(
    queue: Named,
    { receipt }: ReceivedMessage,
    settlement: Settlement,
    endsAtMs: number,
  ): Promise<void> {
    const { coordination, clock, random } = this.#world;
    const { outcome, ...failure } = settlement;
    const delivery = { ...queue, receipt };
    for (let failures = 0; ; failures++) {
      try {
        if (outcome === 'delivered') await coordination.acknowledge(delivery);
        else await coordination.retry({ ...delivery, ...failure, keepsAttempt: outcome === 'deferred' });
        return;
      } catch (error) {
        // An earlier repetition has been applied, or the queue was purged.
        if (hasCode(error, 'HF_RECEIPT_STALE')) return;
        const isTransient =
          error instanceof HoldfastError && (error.retryable || error.outcome === 'unknown');
        if (!isTransient || clock.monotonicMs() >= endsAtMs) throw error;
        await wait(clock, equalJitterMs(RETRY_MS, failures, random), this.#group.abandon);
      }
    }
  }
}
