import type { GatewayReading } from './cluster-reading.ts';

/** A webhook without a failed request for so long is no longer failing, in milliseconds. */
const QUIET_MS = 15 * 60 * 1000;

/** Finds the webhooks whose requests all fail, from the counters of the gateways. Their messages are delayed, and so have no age. */
export class WebhookFailures {
  /** By webhook: when the first and the last failure since its last delivery were noticed. */
  readonly #failures = new Map<string, { readonly firstMs: number; readonly lastMs: number }>();

  /** For each failing webhook, the time from its first to its last failure, in milliseconds. */
  get durationsMs(): ReadonlyMap<string, number> {
    return new Map(Array.from(this.#failures, ([id, { firstMs, lastMs }]) => [id, lastMs - firstMs]));
  }

  /** Adds the requests between two consecutive readings. */
  record(before: readonly GatewayReading[], now: readonly GatewayReading[], atMs: number): void {
    const delivering = new Set<string>();
    for (const { url, webhooks } of now) {
      const known = before.find((gateway) => gateway.url === url)?.webhooks;
      if (known === undefined) continue;
      for (const [id, { delivered, undelivered }] of webhooks ?? []) {
        if (delivered > (known.get(id)?.delivered ?? 0)) delivering.add(id);
        if (undelivered > (known.get(id)?.undelivered ?? 0))
          this.#failures.set(id, { firstMs: this.#failures.get(id)?.firstMs ?? atMs, lastMs: atMs });
      }
    }
    for (const [id, { lastMs }] of this.#failures)
      if (delivering.has(id) || atMs - lastMs > QUIET_MS) this.#failures.delete(id);
  }
}
