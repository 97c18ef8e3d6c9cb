import { type AuditEntry, formatTime } from './record.ts';

/** The time for which a process counts denials or data accesses before it writes their summaries, in milliseconds. */
export const WINDOW_MS = 60_000;
/** Denials, or data accesses, of one actor that get a record of their own, per process and minute. */
export const ACTOR_EVENTS_MAX = 20;
/** Denials, or data accesses, of all actors that get a record of their own, per process and minute. */
export const EVENTS_MAX = 500;
/** Summaries of one actor that keep all members of their events except the request id, per process and minute. */
export const ACTOR_SUMMARIES_MAX = 10;
/** Summaries of all actors, per process and minute. Beyond it, there is one for each action and outcome, which names no actor. */
export const SUMMARIES_MAX = 500;

interface Summary {
  readonly entry: AuditEntry;
  readonly firstMs: number;
  lastMs: number;
  count: number;
}

/**
 * Turns any number of events into a bounded number of entries, in bounded memory. Every event is counted in exactly one entry.
 *
 * Each actor has a share of its own, so that one cannot hide the events of another. All unauthenticated callers share one, because
 * they can invent ids and addresses.
 */
export class EventSummarizer {
  #entries: AuditEntry[] = [];
  readonly #shares = new Map<string, { events: number; summaries: number }>();
  readonly #summaries = new Map<string, Summary>();
  #events = 0;
  /** Undefined until the first event of a window. */
  #windowStartMs: number | undefined;

  /** @param nowMs milliseconds since 1970 */
  add(entry: AuditEntry, nowMs: number): void {
    this.#windowStartMs ??= nowMs;
    const { actor, action, outcome, process } = entry;
    const owner = actor.type === 'unauthenticated' ? { type: actor.type } : actor;
    const name = `${owner.type} ${'id' in owner ? owner.id : ''}`;
    const share = this.#shares.get(name) ?? { events: 0, summaries: 0 };
    if (share.events < ACTOR_EVENTS_MAX && this.#events < EVENTS_MAX) {
      this.#shares.set(name, share);
      share.events++;
      this.#events++;
      this.#entries.push({ ...entry, time: formatTime(nowMs) });
      return;
    }
    const hasRoom = this.#summaries.size < SUMMARIES_MAX;
    const size = this.#summaries.size;
    if (
      this.#count(
        { ...entry, request_id: undefined },
        hasRoom && share.summaries < ACTOR_SUMMARIES_MAX,
        nowMs,
      )
    ) {
      if (this.#summaries.size === size) return;
      this.#shares.set(name, share);
      share.summaries++;
    } else if (!this.#count({ actor: owner, action, outcome, process }, hasRoom, nowMs)) {
      this.#count({ actor: { type: actor.type }, action, outcome, process }, true, nowMs);
    }
  }

  /**
   * Removes the entries that are ready: those of single events, and the summaries if the window has ended. A window lasts until
   * this is called, so the limits also hold while the caller cannot write.
   *
   * @param endsWindow ends it early, before a shutdown
   */
  take(nowMs: number, endsWindow = false): AuditEntry[] {
    const entries = this.#entries;
    this.#entries = [];
    // The wall clock can also jump backwards.
    if (!endsWindow && Math.abs(nowMs - (this.#windowStartMs ?? nowMs)) < WINDOW_MS) return entries;
    for (const { entry, firstMs, lastMs, count } of this.#summaries.values())
      entries.push({ ...entry, time: formatTime(firstMs), last_time: formatTime(lastMs), count });
    this.#summaries.clear();
    this.#shares.clear();
    this.#events = 0;
    this.#windowStartMs = undefined;
    return entries;
  }

  /** Counts an event in the summary for `entry`. Returns false if there is none, and none may be created. */
  #count(entry: AuditEntry, mayCreate: boolean, nowMs: number): boolean {
    const key = JSON.stringify(entry);
    const summary = this.#summaries.get(key);
    if (summary !== undefined) {
      summary.count++;
      summary.lastMs = nowMs;
    } else if (mayCreate) {
      this.#summaries.set(key, { entry, firstMs: nowMs, lastMs: nowMs, count: 1 });
    }
    return summary !== undefined || mayCreate;
  }
}
