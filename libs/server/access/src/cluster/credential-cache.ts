import { type Clock, LruMap } from '@holdfast/io';
import { hasCode, HoldfastError } from '@holdfast/wire';
import { LOOKUPS_MAX } from './system-records.ts';

/** An older entry is read again before it is used, so a revoked credential works at most this long, in milliseconds. */
export const CREDENTIAL_FRESH_MS = 5000;
/** After this it is read again in the background, so that a credential in use never waits. */
const REFRESH_AFTER_MS = 2000;
/** While the store is not reachable, entries of up to this age are used. */
export const CREDENTIAL_STALE_MS = 60_000;
/** Pause after a failed lookup. */
const RETRY_AFTER_MS = 1000;
/** Longest wait for the store. */
const LOOKUP_MS_MAX = 1000;
/** Most cached credentials. */
const KNOWN_MAX = 10_000;
/** Most cached ids without a credential. Separate, so that guessed ids do not displace credentials. */
const UNKNOWN_MAX = 10_000;

interface Entry<T> {
  readonly value: T;
  readonly readAtMs: number;
  retryAtMs: number;
}

/** Resolves to undefined for an unknown id. @throws HoldfastError */
type Read<T> = (id: string, deadlineMs: number) => Promise<T | undefined>;

/** Stored credentials that can be revoked, by their public ids. A request with a recently used one needs no lookup. */
export class CredentialCache<T> {
  readonly #name: string;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #read: Read<T>;
  readonly #known = new LruMap<string, Entry<T>>(KNOWN_MAX);
  /** For each unknown id: how long it counts as unknown. */
  readonly #unknown = new LruMap<string, number>(UNKNOWN_MAX);
  readonly #lookups = new Map<string, Promise<T | undefined>>();

  /** @param name of the credentials in errors, in the plural */
  constructor(name: string, clock: Pick<Clock, 'monotonicMs'>, read: Read<T>) {
    this.#name = name;
    this.#clock = clock;
    this.#read = read;
  }

  /** What was last read, however long ago. */
  peek(id: string): T | undefined {
    return this.#known.get(id)?.value;
  }

  /** @throws HoldfastError, as a rejection, when it cannot be read at the moment */
  get(id: string): T | undefined | Promise<T | undefined> {
    const nowMs = this.#clock.monotonicMs();
    const entry = this.#known.get(id);
    if (entry === undefined) return (this.#unknown.get(id) ?? 0) > nowMs ? undefined : this.#lookup(id);
    const ageMs = nowMs - entry.readAtMs;
    if (ageMs < REFRESH_AFTER_MS) return entry.value;
    const mayAsk = nowMs >= entry.retryAtMs;
    if (ageMs < CREDENTIAL_FRESH_MS) {
      if (mayAsk) this.#lookup(id).catch(() => undefined);
      return entry.value;
    }
    if (ageMs >= CREDENTIAL_STALE_MS) return this.#lookup(id);
    return mayAsk ? this.#lookup(id).catch(() => entry.value) : entry.value;
  }

  /** Whether the store should not be asked for this id at the moment. */
  hasJustFailed(id: string): boolean {
    return this.#clock.monotonicMs() < (this.#known.get(id)?.retryAtMs ?? 0);
  }

  /** A lookup that begins after this call. Any number of concurrent calls share it. */
  async readAgain(id: string): Promise<T | undefined> {
    await this.#lookups.get(id);
    return this.#lookup(id);
  }

  /** This process has changed the record: the next request reads it again. */
  forget(id: string): void {
    this.#known.delete(id);
    this.#unknown.delete(id);
    this.#lookups.delete(id);
  }

  /** At most one lookup per id at a time. */
  #lookup(id: string): Promise<T | undefined> {
    const running = this.#lookups.get(id);
    if (running !== undefined) return running;
    if (this.#lookups.size >= LOOKUPS_MAX && this.#known.get(id) === undefined) {
      return Promise.reject(new HoldfastError('HF_OVERLOADED', { retryAfterMs: RETRY_AFTER_MS }));
    }
    const lookup: Promise<T | undefined> = this.#load(id, () => this.#lookups.get(id) === lookup);
    this.#lookups.set(id, lookup);
    return lookup;
  }

  /** @param current returns false when the record was changed during the lookup, which may have read the old one */
  async #load(id: string, current: () => boolean): Promise<T | undefined> {
    const requestedAtMs = this.#clock.monotonicMs();
    try {
      const value = await this.#read(id, LOOKUP_MS_MAX);
      if (current()) this.#remember(id, value, requestedAtMs);
      return value;
    } catch (cause) {
      const entry = this.#known.get(id);
      if (entry !== undefined) entry.retryAtMs = this.#clock.monotonicMs() + RETRY_AFTER_MS;
      if (hasCode(cause, 'HF_CORRUPTION')) throw cause;
      const detail = `${this.#name} cannot be read at the moment`;
      throw new HoldfastError('HF_UNAVAILABLE', { detail, outcome: 'not_applied', cause });
    } finally {
      if (current()) this.#lookups.delete(id);
    }
  }

  #remember(id: string, value: T | undefined, readAtMs: number): void {
    if (value === undefined) {
      this.#known.delete(id);
      this.#unknown.set(id, readAtMs + CREDENTIAL_FRESH_MS);
      return;
    }
    this.#known.set(id, { value, readAtMs, retryAtMs: 0 });
    this.#unknown.delete(id);
  }
}
