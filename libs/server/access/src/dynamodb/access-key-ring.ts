import { randomBytes } from 'node:crypto';
import { digestToken, sameDigest, type TokenDigest } from '@holdfast/http';
import type { Clock } from '@holdfast/io';
import type { ApiKeyRing } from '../api-keys/api-key-ring.ts';
import type { RootKey, TokenSource } from '../authenticator.ts';
import { CredentialCache } from '../cluster/credential-cache.ts';
import { EndedTokens } from '../cluster/ended-tokens.ts';
import type { SystemRecord, SystemRecords } from '../cluster/system-records.ts';
import type { Caller } from '../grants/caller.ts';
import type { WrappingKeys } from '../secrets/wrapping-keys.ts';
import {
  type CredentialRecord,
  isAccessKeyId,
  parseRecord,
  type Secrets,
  toContext,
  toRecordKey,
} from './credential-record.ts';

const INTERNAL_TOKEN = /^hfd_(HF[0-9A-F]{38})_/;

export interface AccessKeyRingParts {
  readonly records: Pick<SystemRecords, 'verify'>;
  readonly wrappingKeys: WrappingKeys;
  readonly apiKeys: Pick<ApiKeyRing, 'findCaller' | 'uses'>;
  readonly rootKey: Pick<RootKey, 'find'>;
  readonly jwts?: TokenSource | undefined;
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
}

/** What an access key id stands for. */
export interface AccessKey {
  readonly secretAccessKey: string;
  /** A bearer token that takes the place of a verified signature. It is valid in this process only, and must never leave it. */
  readonly token: string;
}

interface Entry {
  readonly stored: SystemRecord;
  readonly record: CredentialRecord;
  readonly secrets: Secrets;
  readonly token: string;
  readonly digest: TokenDigest;
}

type Found = ReturnType<TokenSource['find']>;

/** Authenticates DynamoDB credentials. They have no rights of their own: every request acts as the issuer, if that is still valid. */
export class AccessKeyRing implements TokenSource {
  readonly #parts: AccessKeyRingParts;
  readonly #cache: CredentialCache<Entry>;
  readonly #revoked = new EndedTokens<true>();
  readonly #processSecret = randomBytes(32).toString('hex');

  constructor(parts: AccessKeyRingParts) {
    this.#parts = parts;
    this.#cache = new CredentialCache('DynamoDB credentials', parts.clock, (...request) =>
      this.#read(...request),
    );
  }

  /** Undefined for an id that is unknown, revoked or unreadable. @throws HoldfastError when it cannot be read at the moment */
  async open(id: string): Promise<AccessKey | undefined> {
    const entry = isAccessKeyId(id) ? await this.#cache.get(id) : undefined;
    return entry && { secretAccessKey: entry.secrets.secretAccessKey, token: entry.token };
  }

  find(token: string, digest: TokenDigest): Found {
    const id = INTERNAL_TOKEN.exec(token)?.[1];
    return id === undefined ? undefined : this.#admit(id, digest);
  }

  /** The caller as which a credential acts. An API key is found by its id, which outlasts its rotation. */
  findIssuer({ owner }: CredentialRecord, { issuerDigest, jwt }: Secrets): Found {
    const { rootKey, apiKeys, jwts } = this.#parts;
    const digest = Buffer.from(issuerDigest, 'hex');
    if (jwt !== undefined) return jwts?.find(jwt, digest);
    return owner.id === 'root' ? rootKey.find('', digest) : apiKeys.findCaller(owner.id);
  }

  unwrap(record: CredentialRecord): Secrets | undefined {
    const json = this.#parts.wrappingKeys.unwrap(record.wrapped ?? '', toContext(record));
    return json === undefined ? undefined : (JSON.parse(json) as Secrets);
  }

  /** See `CredentialCache.refresh`. */
  refresh(): void {
    this.#cache.refresh();
  }

  /** This process has revoked the credential. */
  noteRevocation(id: string): void {
    this.#revoked.set(id, true);
    this.#cache.forget(id);
  }

  async #admit(id: string, digest: TokenDigest): Promise<Caller | undefined> {
    const { apiKeys, clock } = this.#parts;
    const entry = await this.#cache.get(id);
    if (entry === undefined || !sameDigest(entry.digest, digest)) return undefined;
    const caller = await this.findIssuer(entry.record, entry.secrets);
    const isOfApiKey = entry.secrets.jwt === undefined && entry.record.owner.id !== 'root';
    if (caller !== undefined && isOfApiKey) apiKeys.uses.set(caller.principal.id, clock.wallMs());
    return caller;
  }

  async #read(id: string, deadlineMs: number, verified: Entry | undefined): Promise<Entry | undefined> {
    if (this.#revoked.get(id) === true) return undefined;
    const stored = await this.#parts.records.verify(toRecordKey(id), deadlineMs, verified?.stored);
    if (stored === undefined) return undefined;
    const record = parseRecord(stored.json);
    const isReplaced = record.id !== id;
    if (isReplaced ? this.#cache.peek(id) !== undefined : record.revokedAtMs !== undefined)
      this.#revoked.set(id, true);
    const secrets = isReplaced ? undefined : this.unwrap(record);
    const token = `hfd_${id}_${this.#processSecret}`;
    return secrets && { stored, record, secrets, token, digest: digestToken(token) };
  }
}

/** The access key id in an `Authorization` field with a signature, or with the token that has replaced it. */
export function findAccessKeyId(authorization: string | undefined): string | undefined {
  return /^(?:AWS4-HMAC-SHA256 Credential=|Bearer hfd_)(HF[0-9A-F]{38})[/_]/.exec(authorization ?? '')?.[1];
}
