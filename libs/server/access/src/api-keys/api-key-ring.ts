import { digestToken, sameDigest, type TokenDigest } from '@holdfast/http';
import type { Clock } from '@holdfast/io';
import { type ApiKeyRecord, isUsable, toPrincipal } from './api-key-record.ts';
import type { ApiKeyStore } from './api-key-store.ts';
import type { TokenSource } from '../authenticator.ts';
import { Caller } from '../grants/caller.ts';
import type { Principal } from '../grants/principal.ts';
import { apiKeyId } from './api-key-token.ts';
import { CredentialCache } from '../cluster/credential-cache.ts';
import type { SystemRecord } from '../cluster/system-records.ts';

interface Entry {
  stored: SystemRecord;
  record: ApiKeyRecord;
  /** The current one first. */
  secrets: readonly { readonly digest: TokenDigest; readonly endsAtMs: number }[];
  caller: Caller;
}

/** API keys with a cache: a request with a recently used key needs no lookup. */
export class ApiKeyRing implements TokenSource {
  readonly #clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  readonly #cache: CredentialCache<Entry>;
  /** When keys were last accepted by this process, in milliseconds since 1970, until `ApiKeyStore.saveUses` has stored that. */
  readonly uses = new Map<string, number>();

  constructor(store: Pick<ApiKeyStore, 'verify'>, clock: Pick<Clock, 'wallMs' | 'monotonicMs'>) {
    this.#cache = new CredentialCache('API keys', clock, async (id, deadlineMs, verified) => {
      const stored = await store.verify(id, deadlineMs, verified?.stored);
      const before = this.#cache.peek(id);
      if (stored === undefined || before === undefined) return stored && newEntry(stored);
      // With an unchanged record, the caller keeps its budget and counters.
      if (JSON.stringify(before.stored) === JSON.stringify(stored)) return before;
      // A recovery of the cluster can undo a rotation, which must not bring back the secrets that it has ended.
      const isUndone = stored.revision < before.stored.revision && stored.json.revokedAtMs === undefined;
      return isUndone ? before : newEntry(stored);
    });
    this.#clock = clock;
  }

  find(token: string, digest: TokenDigest): Caller | undefined | Promise<Caller | undefined> {
    const id = apiKeyId(token);
    if (id === undefined) return undefined;
    const entry = this.#cache.get(id);
    if (entry instanceof Promise) return entry.then((found) => this.#admit(found, digest));
    const caller = this.#admit(entry, digest);
    if (caller !== undefined || entry === undefined || !this.#mayBeNew(entry, digest)) return caller;
    return this.#cache.readAgain(id).then(
      (found) => this.#admit(found, digest),
      () => undefined,
    );
  }

  /** The caller of a key by its public id; undefined when the key does not exist or has ended. */
  findCaller(id: string): Caller | undefined | Promise<Caller | undefined> {
    const entry = this.#cache.get(id);
    return entry instanceof Promise ? entry.then((found) => this.#usable(found)) : this.#usable(entry);
  }

  /** Whose key a token was, if {@link find} has just refused it because it was revoked or has expired. */
  findEnded(
    token: string,
  ): { readonly principal: Principal; readonly reason: 'revoked' | 'expired' } | undefined {
    const entry = this.#cache.peek(apiKeyId(token) ?? '');
    if (entry === undefined || this.#usable(entry) !== undefined) return undefined;
    if (findSecret(entry, digestToken(token)) === undefined) return undefined;
    return {
      principal: entry.caller.principal,
      reason: entry.record.revokedAtMs === undefined ? 'expired' : 'revoked',
    };
  }

  /** See `CredentialCache.refresh`. */
  refresh(): void {
    this.#cache.refresh();
  }

  /** This gateway has changed the key: the next request with it reads the record again. */
  forget(id: string): void {
    this.#cache.forget(id);
  }

  /** Whether a secret can be from a rotation at another process, which must work at once. */
  #mayBeNew(entry: Entry, digest: TokenDigest): boolean {
    return (
      findSecret(entry, digest) === undefined &&
      this.#usable(entry) !== undefined &&
      !this.#cache.hasJustFailed(entry.record.id)
    );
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
}

function findSecret({ secrets }: Entry, digest: TokenDigest): Entry['secrets'][number] | undefined {
  return secrets.find((secret) => sameDigest(secret.digest, digest));
}

function newEntry(stored: SystemRecord<ApiKeyRecord>): Entry {
  const record = stored.json;
  return {
    stored,
    record,
    secrets: [{ digest: record.digest, endsAtMs: Number.POSITIVE_INFINITY }, ...(record.replaced ?? [])].map(
      ({ digest, endsAtMs }) => ({ digest: Buffer.from(digest, 'hex'), endsAtMs }),
    ),
    caller: new Caller(toPrincipal(record)),
  };
}
