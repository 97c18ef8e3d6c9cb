import { HoldfastError } from '@holdfast/wire';
import { type ApiKeyRecord, apiKeyRecordSchema } from './api-key-record.ts';
import { boundGrants } from '../grants/bound-grants.ts';
import type { SystemRecords } from '../cluster/system-records.ts';

const PREFIX = 'api-key/';
/** How long a revoked key stays in the list, in milliseconds: 90 days. */
const REVOKED_KEPT_MS = 90 * 86_400_000;

/** The API keys of the cluster: records of the system keyspace. */
export class ApiKeyStore {
  readonly #records: SystemRecords;

  constructor(records: SystemRecords) {
    this.#records = records;
  }

  /** @throws HoldfastError HF_KEYSPACE_NOT_FOUND for a grant in a keyspace that does not exist. */
  async create(record: ApiKeyRecord): Promise<void> {
    const grants = await boundGrants(this.#records, record.grants);
    await this.#records.put(PREFIX + record.id, { ...record, grants }, { expect: 'absent' });
  }

  /** A strong read, if a majority of the nodes answers: see `SystemRecords.recall`. */
  async find(id: string, deadlineMs?: number): Promise<ApiKeyRecord | undefined> {
    const record = await this.#records.recall(PREFIX + id, deadlineMs);
    return record === undefined ? undefined : parseRecord(record.json);
  }

  async list(after: string | undefined, limit: number): Promise<ApiKeyRecord[]> {
    const records = await this.#records.list(PREFIX, after === undefined ? undefined : PREFIX + after, limit);
    return records.map(({ json }) => parseRecord(json));
  }

  /** A key that is already revoked stays unchanged. @throws HoldfastError HF_NOT_FOUND. */
  async revoke(id: string, nowMs: number): Promise<ApiKeyRecord> {
    const found = await this.#records.get(PREFIX + id);
    if (found === undefined) throw new HoldfastError('HF_NOT_FOUND');
    const record = parseRecord(found.json);
    if (record.revokedAtMs !== undefined) return record;
    const revoked = { ...record, revokedAtMs: nowMs };
    await this.#records.put(PREFIX + id, revoked, { expect: found.revision, ttlMs: REVOKED_KEPT_MS });
    return revoked;
  }
}

function parseRecord(json: unknown): ApiKeyRecord {
  const { success, data, error } = apiKeyRecordSchema.safeParse(json);
  if (!success) throw new HoldfastError('HF_CORRUPTION', { detail: 'not an API key', cause: error });
  return data;
}
