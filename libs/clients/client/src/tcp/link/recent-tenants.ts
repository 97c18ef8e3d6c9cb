import { isSameTenant } from '@holdfast/transport';

/** How long a tenant counts as active after its last small operation, in milliseconds. */
const ACTIVE_MS = 1000;

/** Remembers the last tenant with small operations, and when another one was active: enough to find company for each. */
export class RecentTenants {
  #last = 0;
  #lastUntilMs = 0;
  #previousUntilMs = 0;

  /** Counts a tenant as active until {@link sent}, and for a moment afterwards. */
  queued(tenant: number): void {
    if (!isSameTenant(tenant, this.#last)) {
      this.#previousUntilMs = this.#lastUntilMs;
      this.#last = tenant;
    }
    this.#lastUntilMs = Number.POSITIVE_INFINITY;
  }

  /** Call this when the operations of all tenants are sent. */
  sent(nowMs: number): void {
    const untilMs = nowMs + ACTIVE_MS;
    this.#lastUntilMs = Math.min(this.#lastUntilMs, untilMs);
    this.#previousUntilMs = Math.min(this.#previousUntilMs, untilMs);
  }

  /** Whether another tenant than this one is active. */
  hasOther(tenant: number, nowMs: number): boolean {
    return nowMs < (isSameTenant(tenant, this.#last) ? this.#previousUntilMs : this.#lastUntilMs);
  }
}
