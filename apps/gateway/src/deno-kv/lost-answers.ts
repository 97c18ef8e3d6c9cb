import { hash } from 'node:crypto';

/** How long the response to a lost connection is kept, in milliseconds. Deno repeats a request within a second. */
const KEPT_MS = 60_000;
/** Further ones are forgotten at once. */
const KEPT_MAX = 10_000;

interface Lost<T> {
  readonly answer: Promise<T>;
  readonly untilMs: number;
}

/**
 * Responses to writes whose client has lost its connection before. Deno repeats such a write on a new connection, byte for
 * byte. The repetition then gets the response of the first one, instead of being applied too.
 *
 * A response is given to one request only, so two equal writes of a client, one of which is a repetition, are applied twice
 * in total. After a loss of the gateway itself nothing is known of the first one.
 */
export class LostAnswers<T> {
  readonly #lost = new Map<string, Lost<T>>();

  /**
   * @param sender the caller, and the address of the request, which names its keyspace and client
   * @param answer undefined when nothing was applied
   */
  keep(sender: string, body: Uint8Array, answer: Promise<T>, nowMs: number): void {
    // In the order of their age.
    for (const [name, { untilMs }] of this.#lost) {
      if (untilMs > nowMs) break;
      this.#lost.delete(name);
    }
    if (this.#lost.size < KEPT_MAX)
      this.#lost.set(digestName(sender, body), { answer, untilMs: nowMs + KEPT_MS });
  }

  /** The response to an earlier request that was equal. */
  take(sender: string, body: Uint8Array, nowMs: number): Promise<T> | undefined {
    if (this.#lost.size === 0) return undefined;
    const name = digestName(sender, body);
    const lost = this.#lost.get(name);
    this.#lost.delete(name);
    return lost !== undefined && lost.untilMs > nowMs ? lost.answer : undefined;
  }
}

function digestName(sender: string, body: Uint8Array): string {
  return `${sender} ${hash('sha256', body, 'base64')}`;
}
