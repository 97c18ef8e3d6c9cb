import { digestToken, sameDigest, type TokenDigest } from '@holdfast/http';
import type { Clock } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { type ApiKeyRecord, isUsable, toPrincipal } from './api-key-record.ts';
import type { ApiKeyStore } from './api-key-store.ts';
import type { TokenSource } from '../authenticator.ts';
import { Caller } from '../grants/caller.ts';
import type { Principal } from '../grants/principal.ts';
import { apiKeyId } from './api-key-token.ts';
import { LOOKUPS_MAX } from '../cluster/system-records.ts';

/** An older entry is read again before it is used, so a revoked key works at most this long, in milliseconds. */
export const API_KEY_FRESH_MS = 5000;
/** After this it is read again in the background, so that a key in use never waits. */
const REFRESH_AFTER_MS = 2000;
/** While the store is not reachable, entries of up to this age are used. */
export const API_KEY_STALE_MS = 60_000;
/** Pause after a failed lookup. */
const RETRY_AFTER_MS = 1000;
/** Longest wait for the store. */
const LOOKUP_MS_MAX = 1000;
/** Most cached keys. The oldest is dropped first. */
const KNOWN_MAX = 10_000;
/** Most cached ids without a key. Separate, so that guessed ids do not displace keys. */
const UNKNOWN_MAX = 10_000;

interface Entry {
  record: ApiKeyRecord;
  /** The current one first. */
  secrets: readonly { readonly digest: TokenDigest; readonly endsAtMs: number }[];
  caller: Caller;
  readAtMs: number;
  retryAtMs: number;
}

/** API keys with a cache: a request with a recently used key needs no lookup. */
export class ApiKeyRing implements TokenSource {
  readonly #store: Pick<ApiKeyStore, 'find'>;
  readonly #clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  readonly #known = new Map<string, Entry>();
  /** For each unknown id: how long it counts as unknown. */
  readonly #unknown = new Map<string, number>();
  readonly #lookups = new Map<string, Promise<Entry | undefined>>();
  /** When keys were last accepted by this process, in milliseconds since 1970, until `ApiKeyStore.saveUses` has stored that. */
  readonly uses = new Map<string, number>();

  constructor(store: Pick<ApiKeyStore, 'find'>, clock: Pick<Clock, 'wallMs' | 'monotonicMs'>) {
    this.#store = store;
    this.#clock = clock;
  }

  find(token: string, digest: TokenDigest): Caller | undefined | Promise<Caller | undefined> {
    const id = apiKeyId(token);
    if (id === undefined) return undefined;
    const entry = this.#loadEntry(id);
    if (entry instanceof Promise) return entry.then((found) => this.#admit(found, digest));
    const caller = this.#admit(entry, digest);
    if (caller !== undefined || entry === undefined || !this.#mayBeNew(entry, digest)) return caller;
    return this.#readAgain(id).then(
      (found) => this.#admit(found, digest),
      () => undefined,
    );
  }

  /** The caller of a key by its public id; undefined when the key does not exist or has ended. */
  findCaller(id: string): Caller | undefined | Promise<Caller | undefined> {
    const entry = this.#loadEntry(id);
    return entry instanceof Promise ? entry.then((found) => this.#usable(found)) : this.#usable(entry);
  }

  /** Whose key a token was, if {@link find} has just refused it because it was revoked or has expired. */
  findEnded(
    token: string,
  ): { readonly principal: Principal; readonly reason: 'revoked' | 'expired' } | undefined {
    const entry = this.#known.get(apiKeyId(token) ?? '');
    if (entry === undefined || this.#usable(entry) !== undefined) return undefined;
    if (findSecret(entry, digestToken(token)) === undefined) return undefined;
    return {
      principal: entry.caller.principal,
      reason: entry.record.revokedAtMs === undefined ? 'expired' : 'revoked',
    };
  }

  #loadEntry(id: string): Entry | undefined | Promise<Entry | undefined> {
    const nowMs = this.#clock.monotonicMs();
    const entry = this.#known.get(id);
    if (entry === undefined) {
      if ((this.#unknown.get(id) ?? 0) > nowMs) return undefined;
      return this.#lookup(id);
    }
    const ageMs = nowMs - entry.readAtMs;
    if (ageMs < REFRESH_AFTER_MS) return entry;
    const mayAsk = nowMs >= entry.retryAtMs;
    if (ageMs < API_KEY_FRESH_MS) {
      if (mayAsk) this.#lookup(id).catch(() => undefined);
      return entry;
    }
    const stale = ageMs < API_KEY_STALE_MS ? entry : undefined;
    if (!mayAsk && stale !== undefined) return stale;
    return this.#lookup(id).catch((error: unknown) => {
      if (stale === undefined) throw error;
      return stale;
    });
  }

  /** This gateway has changed the key: the next request with it reads the record again. */
  forget(id: string): void {
    this.#known.delete(id);
    this.#unknown.delete(id);
    this.#lookups.delete(id);
  }

  /** Whether a secret can be from a rotation at another process, which must work at once. */
  #mayBeNew(entry: Entry, digest: TokenDigest): boolean {
    return (
      findSecret(entry, digest) === undefined &&
      this.#usable(entry) !== undefined &&
      this.#clock.monotonicMs() >= entry.retryAtMs
    );
  }

  /** A lookup that begins after this call. Any number of wrong secrets share it. */
  async #readAgain(id: string): Promise<Entry | undefined> {
    await this.#lookups.get(id);
    return this.#lookup(id);
  }

  #admit(entry: Entry | undefined, digest: TokenDigest): Caller | undefined {
    const nowMs = this.#clock.wallMs();
    if (entry === undefined || nowMs >= (findSecret(entry, digest)?.endsAtMs ?? nowMs)) return undefined;
    if (!isUsable(entry.record, nowMs)) return undefined;
    this.uses.set(entry.record.id, nowMs);
    return entry.caller;
  }

  #usable(entry: Entry | undefined): Caller | undefined {
    return entry !== undefined && isUsable(entry.record, this.#clock.wallMs()) ? entry.caller : undefined;
  }

  /** At most one lookup per id at a time. */
  #lookup(id: string): Promise<Entry | undefined> {
    const running = this.#lookups.get(id);
    if (running !== undefined) return running;
    if (this.#lookups.size >= LOOKUPS_MAX && !this.#known.has(id)) {
      return Promise.reject(new HoldfastError('HF_OVERLOADED', { retryAfterMs: RETRY_AFTER_MS }));
    }
    const lookup: Promise<Entry | undefined> = this.#read(id, () => this.#lookups.get(id) === lookup);
    this.#lookups.set(id, lookup);
    return lookup;
  }

  /** @param current returns false when the key was changed during the lookup, which may have read the old record */
  async #read(id: string, current: () => boolean): Promise<Entry | undefined> {
    const requestedAtMs = this.#clock.monotonicMs();
    try {
      const record = await this.#store.find(id, LOOKUP_MS_MAX);
      if (!current()) return record === undefined ? undefined : newEntry(record, requestedAtMs);
      return record === undefined
        ? this.#rememberUnknown(id, requestedAtMs)
        : this.#remember(record, requestedAtMs);
    } catch (cause) {
      const entry = this.#known.get(id);
      if (entry !== undefined) entry.retryAtMs = this.#clock.monotonicMs() + RETRY_AFTER_MS;
      if (cause instanceof HoldfastError && cause.code === 'HF_CORRUPTION') throw cause;
      const detail = 'API keys cannot be read at the moment';
      throw new HoldfastError('HF_UNAVAILABLE', { detail, outcome: 'not_applied', cause });
    } finally {
      if (current()) this.#lookups.delete(id);
    }
  }

  #remember(record: ApiKeyRecord, readAtMs: number): Entry {
    const before = this.#known.get(record.id);
    const entry = newEntry(record, readAtMs);
    // The record is unchanged, so the caller keeps its budget and counters.
    if (before !== undefined && JSON.stringify(before.record) === JSON.stringify(record))
      entry.caller = before.caller;
    if (before === undefined) makeRoom(this.#known, KNOWN_MAX);
    this.#known.set(record.id, entry);
    this.#unknown.delete(record.id);
    return entry;
  }

  #rememberUnknown(id: string, readAtMs: number): undefined {
    this.#known.delete(id);
    makeRoom(this.#unknown, UNKNOWN_MAX);
    this.#unknown.set(id, readAtMs + API_KEY_FRESH_MS);
    return undefined;
  }
}

function findSecret({ secrets }: Entry, digest: TokenDigest): Entry['secrets'][number] | undefined {
  return secrets.find((secret) => sameDigest(secret.digest, digest));
}

function newEntry(record: ApiKeyRecord, readAtMs: number): Entry {
  return {
    record,
    secrets: [{ digest: record.digest, endsAtMs: Number.POSITIVE_INFINITY }, ...(record.replaced ?? [])].map(
      ({ digest, endsAtMs }) => ({ digest: Buffer.from(digest, 'hex'), endsAtMs }),
    ),
    caller: new Caller(toPrincipal(record)),
    readAtMs,
    retryAtMs: 0,
  };
}

function makeRoom(map: Map<string, unknown>, max: number): void {
  if (map.size < max) return;
  const [oldest] = map.keys();
  if (oldest !== undefined) map.delete(oldest);
}
