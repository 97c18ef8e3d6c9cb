import { SuspendedError } from '@holdfast/catalog';
import { type Clock, LruMap } from '@holdfast/io';
import { hasCode, HoldfastError } from '@holdfast/wire';
import { LOOKUPS_MAX } from './system-records.ts';

/** An older entry is read again before it is used, so a revoked credential works at most this long, in milliseconds. */
export const CREDENTIAL_FRESH_MS = 5000;
/** After this it is read again in the background, so that a credential in use never waits. */
export const CREDENTIAL_REFRESH_MS = 2000;
/** While the store is not reachable, entries of up to this age are used. */
export const CREDENTIAL_STALE_MS = 60_000;
/** A credential is in use for this long after each request, in milliseconds. */
export const CREDENTIAL_IN_USE_MS = 60_000;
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
  usedAtMs: number;
  isSuspended?: boolean;
}

/**
 * Resolves to undefined for an unknown id.
 *
 * @param verified see `SystemRecords.verify`
 * @throws HoldfastError
 */
type Read<T> = (id: string, deadlineMs: number, verified: T | undefined) => Promise<T | undefined>;

/**
 * Stored credentials that can be revoked, by their public ids. A request with a recently used one needs no lookup.
 *
 * A credential in use is read again every few seconds, so this process has seen every revocation up to the moment at which it loses
 * the majority. It cannot know that of any other credential, which therefore needs a majority.
 */
export class CredentialCache<T> {
  readonly #name: string;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #read: Read<T>;
  readonly #known = new LruMap<string, Entry<T>>(KNOWN_MAX);
  /** For each unknown id: how long it counts as unknown. */
  readonly #unknown = new LruMap<string, number>(UNKNOWN_MAX);
  readonly #lookups = new Map<string, Promise<T | undefined>>();
  /** The ids that have been in use ever since a majority confirmed their records. */
  readonly #inUse = new Set<string>();
  readonly #staleMs: number;

  /**
   * @param name of the credentials in errors, in the plural
   * @param staleMs replaces {@link CREDENTIAL_STALE_MS} while lookups fail
   */
  constructor(name: string, clock: Pick<Clock, 'monotonicMs'>, read: Read<T>, staleMs = CREDENTIAL_STALE_MS) {
    this.#staleMs = staleMs;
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
    if (nowMs - entry.usedAtMs >= CREDENTIAL_IN_USE_MS) this.#inUse.delete(id);
    entry.usedAtMs = nowMs;
    if (entry.isSuspended) return this.#lookup(id);
    const ageMs = nowMs - entry.readAtMs;
    if (ageMs < CREDENTIAL_REFRESH_MS) return entry.value;
    const mayAsk = nowMs >= entry.retryAtMs;
    if (ageMs < CREDENTIAL_FRESH_MS) {
      if (mayAsk) this.#lookup(id).catch(() => undefined);
      return entry.value;
    }
    if (ageMs >= this.#staleMs || !this.#inUse.has(id)) return this.#lookup(id);
    if (!mayAsk) return entry.value;
    return this.#lookup(id).catch((error: unknown) => {
      if (error instanceof SuspendedError) throw error;
      return entry.value;
    });
  }

  /** Reads the credentials in use again, between their requests. Call this every {@link CREDENTIAL_REFRESH_MS}. */
  refresh(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const id of this.#inUse) {
      const entry = this.#known.get(id);
      if (entry === undefined || nowMs - entry.usedAtMs >= CREDENTIAL_IN_USE_MS) this.#inUse.delete(id);
      else if (nowMs - entry.readAtMs >= CREDENTIAL_REFRESH_MS) this.#lookup(id).catch(() => undefined);
    }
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
    const before = this.#inUse.has(id) ? this.#known.get(id) : undefined;
    const isVerified = before !== undefined && requestedAtMs - before.readAtMs < CREDENTIAL_STALE_MS;
    try {
      const value = await this.#read(id, LOOKUP_MS_MAX, isVerified ? before.value : undefined);
      if (current()) this.#remember(id, value, requestedAtMs);
      return value;
    } catch (cause) {
      const entry = this.#known.get(id);
      if (entry !== undefined) entry.retryAtMs = this.#clock.monotonicMs() + RETRY_AFTER_MS;
      if (cause instanceof SuspendedError && entry !== undefined) {
        entry.isSuspended = true;
        this.#inUse.delete(id);
      }
      if (cause instanceof SuspendedError || hasCode(cause, 'HF_CORRUPTION')) throw cause;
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
    this.#known.set(id, {
      value,
      readAtMs,
      retryAtMs: 0,
      usedAtMs: this.#known.get(id)?.usedAtMs ?? readAtMs,
    });
    this.#inUse.add(id);
    this.#unknown.delete(id);
  }
}
