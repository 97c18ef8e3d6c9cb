import { setMaxListeners } from 'node:events';
import { wait } from '@holdfast/coordination';
import { asError } from '@holdfast/io';
import { type PushGroup, type PushWorld, QueuePusher } from './queue-pusher.ts';
import { WEBHOOK_CONCURRENCY_TOTAL_MAX } from './webhook-record.ts';
import type { StoredWebhook } from './webhook-store.ts';

/** How often a gateway checks whether a webhook has changed, in milliseconds. */
export const WEBHOOK_POLL_MS = 1000;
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
  readonly #closing = new AbortController();
  readonly #abandon = new AbortController();
  readonly #group: PushGroup = { abandon: this.#abandon.signal, heldBytes: 0 };
  /** The revision of the last change that the pushers reflect. */
  #revision: number | undefined;
  #wake: (() => void) | undefined;

  constructor(world: PushWorld) {
    this.#world = world;
    setMaxListeners(WEBHOOK_CONCURRENCY_TOTAL_MAX, this.#abandon.signal);
    void this.#run();
  }

  /** The webhooks that this gateway knows. */
  get webhooks(): readonly StoredWebhook[] {
    return Array.from(this.#pushers.values(), ({ webhook }) => webhook);
  }

  /** Checks for changes without waiting for the next poll. */
  wake(): void {
    this.#wake?.();
  }

  /** Resolves when all messages are settled. Those whose requests were cut off keep their attempts. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#apply([]);
    const cancel = this.#world.clock.schedule(DRAIN_MS, () => this.#abandon.abort());
    await Promise.all(this.#running);
    cancel();
  }

  async #run(): Promise<void> {
    const { store, clock, observer } = this.#world;
    const { signal } = this.#closing;
    for (let checkedMs = clock.monotonicMs(); !signal.aborted;) {
      try {
        // A replica that is cut off would never show a deletion.
        const revision = await store.findLastChange(this.#pushers.size > 0 ? 'strong' : 'eventual');
        const webhooks = revision === this.#revision ? undefined : await store.listAll();
        if (signal.aborted) return;
        if (webhooks !== undefined) this.#apply(webhooks);
        [this.#revision, checkedMs] = [revision, clock.monotonicMs()];
      } catch (error) {
        if (this.#pushers.size > 0) observer.failed(asError(error));
        if (clock.monotonicMs() - checkedMs >= WEBHOOK_STALE_MS) {
          this.#apply([]);
          this.#revision = undefined;
        }
      }
      await wait(clock, WEBHOOK_POLL_MS, signal, (wake) => {
        this.#wake = wake;
        return () => (this.#wake = undefined);
      }).catch(() => undefined);
    }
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
