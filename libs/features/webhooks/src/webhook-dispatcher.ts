import { setMaxListeners } from 'node:events';
import { PeriodicTask } from '@holdfast/io';
import { type PushGroup, type PushWorld, QueuePusher } from './queue-pusher.ts';
import { WEBHOOK_CONCURRENCY_TOTAL_MAX } from './webhook-record.ts';
import type { StoredWebhook } from './webhook-store.ts';

/** How often a gateway checks whether a webhook has changed, in milliseconds. */
const WEBHOOK_POLL_MS = 1000;
/** A gateway that could not check for so long stops sending, because a webhook may have been deleted, in milliseconds. */
export const WEBHOOK_STALE_MS = 30_000;
/** How long requests in progress may continue when the gateway stops, in milliseconds. */
const DRAIN_MS = 3000;

/** Keeps one {@link QueuePusher} running for each webhook of the cluster. While there is none, it costs one local read per poll. */
export class WebhookDispatcher {
  readonly #world: PushWorld;
  readonly #pushers = new Map<string, QueuePusher>();
  /** Including those that have been replaced, and still settle their messages. */
  readonly #running = new Set<Promise<void>>();
  readonly #polls: PeriodicTask;
  readonly #abandon = new AbortController();
  readonly #group: PushGroup = { abandon: this.#abandon.signal, heldBytes: 0 };
  /** The revision of the last change that the pushers reflect. */
  #revision: number | undefined;
  /** When the last poll succeeded, on the monotonic clock. */
  #checkedMs: number;

  constructor(world: PushWorld) {
    this.#world = world;
    setMaxListeners(WEBHOOK_CONCURRENCY_TOTAL_MAX, this.#abandon.signal);
    this.#checkedMs = world.clock.monotonicMs();
    this.#polls = new PeriodicTask({
      clock: world.clock,
      intervalMs: WEBHOOK_POLL_MS,
      run: () => this.#poll(),
      failed: (error) => this.#pollFailed(error),
    });
    this.#polls.startNow();
  }

  /** The webhooks that this gateway knows. */
  get webhooks(): readonly StoredWebhook[] {
    return Array.from(this.#pushers.values(), ({ webhook }) => webhook);
  }

  /** The number of webhooks that wait for another owner. */
  get withoutOwnerCount(): number {
    return [...this.#pushers.values()].filter(({ isWithoutOwner }) => isWithoutOwner).length;
  }

  /** Checks for changes without waiting for the next poll. */
  wake(): void {
    this.#polls.wake();
  }

  /** Resolves when all messages are settled. Those whose requests were cut off keep their attempts. */
  async close(): Promise<void> {
    this.#polls.close();
    this.#apply([]);
    const cancel = this.#world.clock.schedule(DRAIN_MS, () => this.#abandon.abort());
    await Promise.all(this.#running);
    cancel();
  }

  async #poll(): Promise<void> {
    const { store, clock } = this.#world;
    // A replica that is cut off would never show a deletion.
    const revision = await store.findLastChange(this.#pushers.size > 0 ? 'strong' : 'eventual');
    const webhooks = revision === this.#revision ? undefined : await store.listAll();
    if (this.#polls.isClosed) return;
    if (webhooks !== undefined) this.#apply(webhooks);
    [this.#revision, this.#checkedMs] = [revision, clock.monotonicMs()];
  }

  #pollFailed(error: Error): void {
    const { clock, observer } = this.#world;
    if (this.#pushers.size > 0) observer.failed(error);
    if (clock.monotonicMs() - this.#checkedMs < WEBHOOK_STALE_MS) return;
    this.#apply([]);
    this.#revision = undefined;
  }

  #apply(webhooks: readonly StoredWebhook[]): void {
    const previous = new Map(this.#pushers);
    this.#pushers.clear();
    for (const webhook of webhooks) {
      const known = previous.get(webhook.key);
      const isCurrent = known?.webhook.revision === webhook.revision;
      if (isCurrent) previous.delete(webhook.key);
      this.#pushers.set(webhook.key, isCurrent ? known : this.#start(webhook, known));
    }
    for (const pusher of previous.values()) pusher.stop();
  }

  #start(webhook: StoredWebhook, predecessor: QueuePusher | undefined): QueuePusher {
    const pusher = new QueuePusher(this.#world, webhook, this.#group, predecessor?.done);
    this.#running.add(pusher.done);
    void pusher.done.then(() => this.#running.delete(pusher.done));
    return pusher;
  }
}
