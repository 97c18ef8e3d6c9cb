import { type Clock, LruMap } from '@holdfast/io';
import { Budget } from './budget.ts';
import type { Limits, Principal } from '../grants/principal.ts';
import { Usage } from './usage.ts';

/** Most budgets. The eviction of a budget resets it. */
const BUDGETS_MAX = 20_000;
const DAY_MS = 86_400_000;

/** `2026-11-23`, in UTC. */
export function formatDay(wallMs: number): string {
  return new Date(wallMs).toISOString().slice(0, 10);
}

/** Usage in this gateway: budgets by principal, counts by tenant and day. */
export class Accounts {
  readonly #clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  readonly #defaults: Limits;
  readonly #budgets = new LruMap<string, { readonly limits: string; readonly budget: Budget | undefined }>(
    BUDGETS_MAX,
  );
  /** The tenants of `#day`. */
  #usage = new Map<string, Usage>();
  /** Past days that are not stored yet. */
  #ended: { readonly day: string; readonly usage: Map<string, Usage> }[] = [];
  #day: string;
  #dayEndsAtMs: number;

  constructor(clock: Pick<Clock, 'wallMs' | 'monotonicMs'>, defaults: Limits = {}) {
    this.#clock = clock;
    this.#defaults = defaults;
    const wallMs = clock.wallMs();
    this.#day = formatDay(wallMs);
    this.#dayEndsAtMs = endOfDay(wallMs);
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs();
  }

  /** Call this for each request, because an earlier result may belong to the previous day. */
  getUsage(tenant: string): Usage {
    const wallMs = this.#clock.wallMs();
    if (wallMs >= this.#dayEndsAtMs) this.#turnDay(wallMs);
    let usage = this.#usage.get(tenant);
    if (usage === undefined) this.#usage.set(tenant, (usage = new Usage()));
    return usage;
  }

  /** A principal has one budget for all its tokens. The root key has none. */
  getBudget({ id, limits }: Principal): Budget | undefined {
    const effective = id === 'root' ? limits : { ...this.#defaults, ...limits };
    const text = JSON.stringify(effective);
    const known = this.#budgets.get(id);
    if (known?.limits === text) return known.budget;
    const limited = Object.values(effective).some((limit) => limit !== undefined);
    const budget = limited ? new Budget(effective, this.#clock.monotonicMs()) : undefined;
    this.#budgets.set(id, { limits: text, budget });
    return budget;
  }

  /** All days with unsaved usage, the current one last. */
  days(): readonly { readonly day: string; readonly usage: ReadonlyMap<string, Usage> }[] {
    return [...this.#ended, { day: this.#day, usage: this.#usage }];
  }

  /** Drops a past day after it was stored. */
  forgetDay(day: string): void {
    this.#ended = this.#ended.filter((ended) => ended.day !== day);
  }

  #turnDay(wallMs: number): void {
    this.#ended.push({ day: this.#day, usage: this.#usage });
    this.#usage = new Map();
    this.#day = formatDay(wallMs);
    this.#dayEndsAtMs = endOfDay(wallMs);
  }
}

function endOfDay(wallMs: number): number {
  return (Math.floor(wallMs / DAY_MS) + 1) * DAY_MS;
}
