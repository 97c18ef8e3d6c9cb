import { randomBytes } from 'node:crypto';
import { SuspendedError } from '@holdfast/catalog';
import { digestToken } from '@holdfast/http';
import { hasCode, HoldfastError, TTL_MS_MAX } from '@holdfast/wire';
import type { PutOptions, SystemRecords } from '../cluster/system-records.ts';
import { AccessDenied } from '../grants/access-denied.ts';
import type { Caller } from '../grants/caller.ts';
import type { Rewrapped, SecretHolder } from '../secrets/wrapped-secrets.ts';
import { CreationRates } from '../usage/creation-rates.ts';
import { AccessKeyRing, type AccessKeyRingParts } from './access-key-ring.ts';
import {
  type CredentialRecord,
  DYNAMODB_CREDENTIALS_MAX,
  isAccessKeyId,
  listSlots,
  newAccessKeyId,
  parseRecord,
  type Secrets,
  toContext,
  toIdPrefix,
  toRecordKey,
} from './credential-record.ts';

const SECRET_BYTES = 32;
/** How long a revoked credential stays in the list unless its slot is needed, in milliseconds: 90 days. */
const REVOKED_KEPT_MS = 90 * 86_400_000;
/** Records that are rewrapped at the same time. */
const REWRAP_PAGE = 32;

/** `ended`: the token that has issued it is no longer valid. `unreadable`: the gateway lacks its wrapping key. */
export const CREDENTIAL_STATES = ['active', 'revoked', 'ended', 'unreadable'] as const;

export interface DynamoDbCredential extends CredentialRecord {
  readonly state: (typeof CREDENTIAL_STATES)[number];
  /** Only from `issue`. */
  readonly secretAccessKey?: string;
}

/** The credentials that one caller can manage: its own, or all for an administrator of the cluster. */
export interface CallerCredentials {
  /**
   * A credential with the rights and limits of the caller. The same token and name get the same one until it is revoked, so an
   * application can ask at each start, and a request can be repeated.
   *
   * @param token the bearer token with which the caller has been authenticated
   * @throws HoldfastError `HF_FORBIDDEN` for a temporary token or a session; `HF_BAD_REQUEST` beyond the limit
   */
  issue(token: string, name: string): Promise<DynamoDbCredential>;
  /** In the order of their ids. */
  list(after: string | undefined, limit: number): Promise<DynamoDbCredential[]>;
  /** One that is revoked already stays unchanged. @throws HoldfastError `HF_NOT_FOUND` */
  revoke(id: string): Promise<DynamoDbCredential>;
}

interface Parts extends AccessKeyRingParts {
  readonly records: Pick<SystemRecords, 'verify' | 'get' | 'put' | 'list'>;
}

interface Stored {
  readonly record: CredentialRecord;
  readonly revision: number;
}

/** The credentials for the API of DynamoDB, as system records (ADR 0147). Every change is a conditional write of one record. */
export class DynamoDbCredentials implements SecretHolder {
  readonly ring: AccessKeyRing;
  readonly #parts: Parts;
  readonly #rates = new CreationRates('DynamoDB credentials');

  constructor(parts: Parts) {
    this.#parts = parts;
    this.ring = new AccessKeyRing(parts);
  }

  /** @throws HoldfastError `HF_FORBIDDEN` for a temporary token, which has the id of its creator but not its rights */
  of(caller: Caller): CallerCredentials {
    if (caller.principal.isTemporary === true) caller.permitCluster('admin');
    const visible = caller.mayCluster('admin') ? '' : toIdPrefix(caller.principal);
    return {
      issue: (token, name) => this.#issue(caller, token, name),
      list: async (after, limit) => {
        const page = await this.#list(
          visible,
          after?.startsWith(visible) === true ? after : undefined,
          limit,
        );
        return Promise.all(page.map(({ record }) => this.#describe(record)));
      },
      revoke: async (id) => {
        if (!id.startsWith(visible)) throw new AccessDenied('HF_NOT_FOUND', {});
        return this.#describe(await this.#revoke(id));
      },
    };
  }

  async rewrap(result: Rewrapped): Promise<void> {
    const { wrappingKeys, clock } = this.#parts;
    const rewrap = async (stored: Stored | undefined): Promise<void> => {
      if (stored?.record.wrapped === undefined) return;
      const { record, revision } = stored;
      if (this.ring.unwrap(record) === undefined) result.unreadable.push(`DynamoDB credential ${record.id}`);
      const wrapped = wrappingKeys.rewrap(stored.record.wrapped, toContext(record));
      if (wrapped === record.wrapped) return;
      if (await this.#put({ ...record, wrapped, rewrappedAtMs: clock.wallMs() }, revision))
        result.rewrapped++;
      else await rewrap(await this.#find(record.id));
    };
    let after: string | undefined;
    do {
      const page = await this.#list('', after, REWRAP_PAGE);
      await Promise.all(page.map(rewrap));
      after = page.at(REWRAP_PAGE - 1)?.record.id;
    } while (after !== undefined);
  }

  async #issue({ principal }: Caller, token: string, name: string): Promise<DynamoDbCredential> {
    const { wrappingKeys, clock } = this.#parts;
    if (principal.isTemporary === true)
      throw new HoldfastError('HF_FORBIDDEN', {
        detail: 'a session cannot issue DynamoDB credentials; use an API key',
      });
    const owner = { id: principal.id, tenant: principal.tenant };
    const jwt = owner.id.startsWith('jwt:') ? token : undefined;
    const issuerDigest = digestToken(token).toString('hex');
    // Copies of a request choose the same slot, so that one of them creates the credential, and the others find it.
    const slots = listSlots(owner, issuerDigest + name);
    // The rate also bounds the attempts.
    for (;;) {
      this.#rates.count(owner.id, clock.wallMs());
      const all = await this.#list(toIdPrefix(owner), undefined, DYNAMODB_CREDENTIALS_MAX);
      for (const { record } of all) {
        const known = record.name === name ? this.ring.unwrap(record) : undefined;
        if (known?.issuerDigest === issuerDigest)
          return { ...record, state: 'active', secretAccessKey: known.secretAccessKey };
      }
      const { slot, expect } = await this.#chooseSlot(slots, all);
      const id = newAccessKeyId(slot);
      const secretAccessKey = randomBytes(SECRET_BYTES).toString('hex');
      const secrets: Secrets = { secretAccessKey, issuerDigest, jwt };
      const wrapped = wrappingKeys.wrap(JSON.stringify(secrets), toContext({ id, owner }));
      const expiresAtMs = jwt === undefined ? undefined : principal.expiresAtMs;
      const record = { id, name, owner, wrapped, createdAtMs: clock.wallMs(), expiresAtMs };
      if (await this.#put(record, expect)) return { ...record, state: 'active', secretAccessKey };
    }
  }

  /** An empty slot, or else that of a credential that has ended. */
  async #chooseSlot(
    slots: readonly string[],
    all: readonly Stored[],
  ): Promise<{ readonly slot: string; readonly expect: number | 'absent' }> {
    const taken = new Map(all.map((stored) => [toRecordKey(stored.record.id), stored]));
    const empty = slots.find((slot) => !taken.has(toRecordKey(slot)));
    if (empty !== undefined) return { slot: empty, expect: 'absent' };
    for (const { record, revision } of all) {
      const { state } = await this.#describe(record);
      if (state === 'revoked' || state === 'ended')
        return { slot: record.id.slice(0, slots[0].length), expect: revision };
    }
    const detail = `the caller has ${DYNAMODB_CREDENTIALS_MAX} DynamoDB credentials, which is the limit; revoke one of them`;
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  }

  async #revoke(id: string): Promise<CredentialRecord> {
    const found = await this.#find(id);
    if (found === undefined) throw new HoldfastError('HF_NOT_FOUND');
    const { record, revision } = found;
    const revoked = {
      ...record,
      wrapped: undefined,
      revokedAtMs: record.revokedAtMs ?? this.#parts.clock.wallMs(),
    };
    if (record.revokedAtMs === undefined && !(await this.#put(revoked, revision))) return this.#revoke(id);
    this.ring.noteRevocation(id);
    return revoked;
  }

  async #describe(record: CredentialRecord): Promise<DynamoDbCredential> {
    if (record.revokedAtMs !== undefined) return { ...record, state: 'revoked' };
    const secrets = this.ring.unwrap(record);
    if (secrets === undefined) return { ...record, state: 'unreadable' };
    try {
      return {
        ...record,
        state: (await this.ring.findIssuer(record, secrets)) === undefined ? 'ended' : 'active',
      };
    } catch (error) {
      // An administrator needs the list to find the revocations that a recovery has lost.
      if (error instanceof SuspendedError) return { ...record, state: 'active' };
      throw error;
    }
  }

  async #find(id: string): Promise<Stored | undefined> {
    const found = isAccessKeyId(id) ? await this.#parts.records.get(toRecordKey(id)) : undefined;
    const stored = found && { record: parseRecord(found.json), revision: found.revision };
    return stored?.record.id === id ? stored : undefined;
  }

  async #list(idPrefix: string, after: string | undefined, limit: number): Promise<Stored[]> {
    const found = await this.#parts.records.list(
      toRecordKey(idPrefix),
      after === undefined ? undefined : toRecordKey(after),
      limit,
    );
    return found.map(({ json, revision }) => ({ record: parseRecord(json), revision }));
  }

  /** @returns false if another change got in between */
  async #put(record: CredentialRecord, expect: number | 'absent'): Promise<boolean> {
    const { records, clock } = this.#parts;
    const { id, expiresAtMs = Infinity, revokedAtMs = Infinity } = record;
    const leftMs = Math.min(expiresAtMs, revokedAtMs + REVOKED_KEPT_MS) - clock.wallMs();
    const options: PutOptions =
      leftMs > TTL_MS_MAX ? { expect } : { expect, ttlMs: Math.max(1, Math.ceil(leftMs)) };
    try {
      await records.put(toRecordKey(id), record, options);
      return true;
    } catch (error) {
      if (hasCode(error, 'HF_PRECONDITION_FAILED')) return false;
      throw error;
    }
  }
}
