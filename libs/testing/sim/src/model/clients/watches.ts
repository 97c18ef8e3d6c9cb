import type { WatchEvent } from '../history.ts';
import type { Interval } from '../schema.ts';
import type { Session } from './session.ts';

/** How long a watcher waits before it resumes after an error. */
const RESUME_MS = 100;

/** A watch that resumes after errors, as an application would, and keeps all its events. */
export class Watcher {
  readonly events: WatchEvent[] = [];
  /** Resolves after {@link stop}. Rejects when the watch ends with an error that no fault explains. */
  readonly ended: Promise<void>;
  readonly #session: Session;
  readonly #interval: Interval;
  readonly #from: number | undefined;
  readonly #startMs: number;
  readonly #stopped = new AbortController();
  /** The revision of the last progress mark. */
  progress = 0;

  /** @param key watches this key instead of the interval, which must contain no other */
  constructor(session: Session, interval: Interval, from: number | undefined, key?: string) {
    this.#session = session;
    this.#interval = interval;
    this.#from = from;
    this.#startMs = session.clock.nowMs();
    this.ended = this.#follow(key);
  }

  /** Ends the watch and adds it to the history. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.ended;
    if (this.events.length === 0) return;
    const observation = {
      type: 'watch',
      interval: this.#interval,
      from: this.#from,
      events: this.events,
    } as const;
    this.#session.record('watch', this.#startMs, observation);
  }

  async #follow(only: string | undefined): Promise<void> {
    const { clock } = this.#session;
    const { signal } = this.#stopped;
    const { keyspace, ...bounds } = this.#interval;
    const keys = only === undefined ? bounds : { key: only };
    let from = this.#from;
    while (!signal.aborted) {
      try {
        for await (const event of this.#session
          .keyspace(keyspace)
          .watch({ ...keys, from, progress: true, signal })) {
          const { revision } = event;
          from = event.resume;
          if (event.type === 'progress') {
            this.progress = revision;
            this.events.push({ type: 'progress', revision, atMs: clock.nowMs() });
            continue;
          }
          const content = event.type === 'put' && { value: event.value, contentType: event.contentType };
          this.events.push({
            type: event.type,
            keyspace,
            key: event.key ?? '',
            revision,
            ...content,
            atMs: clock.nowMs(),
          });
        }
      } catch (error) {
        this.#session.explain(error);
        // A watch that resumes inside a transaction gets all changes of that transaction again.
        while ((this.events.at(-1)?.revision ?? 0) > (from ?? 0)) this.events.pop();
        await clock.sleep(RESUME_MS);
      }
    }
  }
}
