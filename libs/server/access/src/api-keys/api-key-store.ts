import { API_KEY_PREFIX, CREDENTIAL_SUSPENSION_KEY } from '@holdfast/catalog';
import type { TokenDigest } from '@holdfast/http';
import { HoldfastError } from '@holdfast/wire';
import { type ApiKeyRecord, apiKeyRecordSchema, rotateRecord, type Rotation } from './api-key-record.ts';
import { boundGrants, findEndedGrants } from '../grants/bound-grants.ts';
import { EndedTokens } from '../cluster/ended-tokens.ts';
import type { SystemRecord, SystemRecords } from '../cluster/system-records.ts';

/** The time of the last use. It is apart from the key, so that its writes do not conflict with a revocation. */
const USE_PREFIX = 'api-key-use/';
/** Most concurrent writes of last uses, and the longest duration of one in milliseconds. */
const USE_WRITES_MAX = 32;
const USE_WRITE_MS_MAX = 5000;
/** How long a revoked key stays in the list, in milliseconds: 90 days. */
const REVOKED_KEPT_MS = 90 * 86_400_000;

/** The API keys of the cluster: records of the system keyspace. */
export class ApiKeyStore {
  readonly #records: SystemRecords;
  readonly #revoked = new EndedTokens<SystemRecord<ApiKeyRecord>>();

  constructor(records: SystemRecords) {
    this.#records = records;
  }

  /** @throws HoldfastError HF_KEYSPACE_NOT_FOUND for a grant in a keyspace that does not exist. */
  async create(record: ApiKeyRecord): Promise<void> {
    const grants = await boundGrants(this.#records, record.grants);
    await this.#records.put(API_KEY_PREFIX + record.id, { ...record, grants }, { expect: 'absent' });
  }

  /** For each key, whether each of its grants has ended with its keyspace. */
  findEndedGrants(keys: readonly ApiKeyRecord[]): Promise<readonly (readonly boolean[])[]> {
    const hasEnded = findEndedGrants(this.#records);
    return Promise.all(keys.map(({ grants }) => Promise.all(grants.map(hasEnded))));
  }

  async find(id: string): Promise<ApiKeyRecord | undefined> {
    const found = await this.#records.get(API_KEY_PREFIX + id);
    return found && parseRecord(found.json);
  }

  /** The record that decides whether a key is accepted: see `SystemRecords.verify`. A revocation that this process has seen is final. */
  async verify(
    id: string,
    deadlineMs: number,
    verified?: SystemRecord,
  ): Promise<SystemRecord<ApiKeyRecord> | undefined> {
    const found =
      this.#revoked.get(id) ?? (await this.#records.verify(API_KEY_PREFIX + id, deadlineMs, verified));
    const stored = found && { ...found, json: parseRecord(found.json) };
    if (stored?.json.revokedAtMs !== undefined) this.#revoked.set(id, stored);
    return stored;
  }

  async list(after: string | undefined, limit: number): Promise<ApiKeyRecord[]> {
    const records = await this.#records.list(
      API_KEY_PREFIX,
      after === undefined ? undefined : API_KEY_PREFIX + after,
      limit,
    );
    return records.map(({ json }) => parseRecord(json));
  }

  /** Stores the times of `ApiKeyRing.uses`, and removes them there. @throws HoldfastError */
  async saveUses(uses: Map<string, number>): Promise<void> {
    const all = [...uses];
    const save = async ([id, usedAtMs]: [string, number]): Promise<void> => {
      await this.#records.put(USE_PREFIX + id, usedAtMs, { deadlineMs: USE_WRITE_MS_MAX });
      if (uses.get(id) === usedAtMs) uses.delete(id);
    };
    while (all.length > 0) await Promise.all(all.splice(0, USE_WRITES_MAX).map(save));
  }

  /** The stored time of the last use, in milliseconds since 1970; undefined without one. */
  async findLastUse(id: string): Promise<number | undefined> {
    const json = (await this.#records.recall(USE_PREFIX + id))?.json;
    return typeof json === 'number' ? json : undefined;
  }

  /** A key that is already revoked stays unchanged. @throws HoldfastError HF_NOT_FOUND. */
  async revoke(id: string, nowMs: number): Promise<ApiKeyRecord> {
    const revoke = (record: ApiKeyRecord): ApiKeyRecord =>
      record.revokedAtMs === undefined ? { ...record, revokedAtMs: nowMs } : record;
    const json = await this.#change(id, revoke, REVOKED_KEPT_MS);
    this.#revoked.set(id, { key: API_KEY_PREFIX + id, json, revision: 0 });
    return json;
  }

  /** @throws HoldfastError `HF_NOT_FOUND`, and as {@link rotateRecord} */
  rotate(id: string, digest: TokenDigest, rotation: Rotation, nowMs: number): Promise<ApiKeyRecord> {
    return this.#change(id, (record) => rotateRecord(record, digest, rotation, nowMs));
  }

  /** Whether a recovery has suspended all stored credentials. */
  async isSuspended(): Promise<boolean> {
    return (await this.#records.get(CREDENTIAL_SUSPENSION_KEY)) !== undefined;
  }

  /** Ends the suspension of all stored credentials, which a recovery has begun. @returns whether there was one */
  async resume(): Promise<boolean> {
    if (!(await this.isSuspended())) return false;
    await this.#records.change({ checks: [], steps: [{ key: CREDENTIAL_SUSPENSION_KEY }] });
    return true;
  }

  /** Tries again after a concurrent change, so that rotations cannot make a revocation fail. */
  async #change(
    id: string,
    rule: (record: ApiKeyRecord) => ApiKeyRecord,
    ttlMs?: number,
  ): Promise<ApiKeyRecord> {
    const key = API_KEY_PREFIX + id;
    for (;;) {
      const found = await this.#records.get(key);
      if (found === undefined) throw new HoldfastError('HF_NOT_FOUND');
      const record = parseRecord(found.json);
      const json = rule(record);
      const change = {
        checks: [{ key, expect: found.revision }],
        steps: [{ key, json, ...(ttlMs !== undefined && { ttlMs }) }],
      };
      if (json === record || (await this.#records.change(change)) !== undefined) return json;
    }
  }
}

function parseRecord(json: unknown): ApiKeyRecord {
  const { success, data, error } = apiKeyRecordSchema.safeParse(json);
  if (!success) throw new HoldfastError('HF_CORRUPTION', { detail: 'not an API key', cause: error });
  return data;
}
