import {
  companionName,
  decodeIndexRecord,
  decodeKeyspaceEnd,
  decodeKeyspaceRecord,
  decodeSchemaRecord,
  DYNAMODB_CREDENTIAL_PREFIX,
  GOVERNANCE_PREFIX,
  INDEX_COUNTER_KEY,
  type IndexRecord,
  JOBS_KEYSPACE,
  KEYSPACE_COUNTER_KEY,
  type KeyspaceRecord,
  LEASES_KEYSPACE,
  PRODUCERS_KEYSPACE,
  type SchemaRecord,
  SYSTEM_KEYSPACE_ID,
  WEBHOOK_CHANGES_KEY,
  WEBHOOK_PREFIX,
} from '@holdfast/catalog';
import type { AbortSignalLike } from '@holdfast/client';
import { decodeUtf8, utf8 } from '@holdfast/io';
import { isInternalKeyspace } from '@holdfast/wire';
import type { Manifest } from './manifest.ts';
import { type PartSource, rowsAt } from './row-stream.ts';
import { readStoredValue, type StoredValue } from './stored-value.ts';

/** The restored metadata of a cluster. The members are those of the new cluster. */
export interface SystemRows {
  /** The records of jobs, and the checkpoints of their statements. */
  readonly jobs: readonly SystemRow[];
  /** Including the internal ones. */
  readonly keyspaces: readonly KeyspaceRecord[];
  readonly indexes: readonly IndexRecord[];
  /** Without their versions and findings, which belong to the cluster of the backup. */
  readonly schemas: readonly SchemaRecord[];
  /** Counters of ids, so that no id is reused, and API keys, both in their storage format. */
  readonly counters: readonly SystemRow[];
  readonly apiKeys: readonly SystemRow[];
  readonly dynamoDbCredentials: readonly SystemRow[];
  /** When keyspaces were deleted, so that their JWTs do not apply to later ones with the same names. */
  readonly keyspaceEnds: readonly SystemRow[];
  /** Which history of migrations governs each keyspace. */
  readonly governance: readonly SystemRow[];
  /** Which keyspaces are audited, and the retention of the log. Empty for the defaults. */
  readonly auditSettings: readonly SystemRow[];
  /** The webhooks with their wrapped secrets, followed by the record that makes gateways read them. Empty if there is no webhook. */
  readonly webhooks: readonly SystemRow[];
}

export interface SystemRow extends StoredValue {
  readonly key: Uint8Array;
}

const API_KEYS = 'api-key/';
export const JOBS = 'job/';
export const JOB_CHECKPOINTS = 'job-checkpoint/';
const KEYSPACE_ENDS = 'ended-keyspace/';
const AUDIT_SETTINGS = 'audit/settings';
const COUNTERS = [KEYSPACE_COUNTER_KEY, INDEX_COUNTER_KEY].map((key) => decodeUtf8(key));

export async function systemRowsAt(
  source: PartSource,
  chain: readonly Manifest[],
  revision: number,
  signal: AbortSignalLike | undefined,
): Promise<SystemRows> {
  const records = new Map<string, KeyspaceRecord>();
  const webhooks: SystemRow[] = [];
  const indexes: IndexRecord[] = [];
  const schemas: SchemaRecord[] = [];
  const counters: SystemRow[] = [];
  const apiKeys: SystemRow[] = [];
  const dynamoDbCredentials: SystemRow[] = [];
  const keyspaceEnds: SystemRow[] = [];
  const governance: SystemRow[] = [];
  const auditSettings: SystemRow[] = [];
  const jobs: SystemRow[] = [];
  const use = (row: { readonly key: Uint8Array; readonly value: Uint8Array }): undefined => {
    const name = decodeUtf8(row.key) ?? '';
    const stored = readStoredValue(row.value);
    if (name.startsWith('keyspace/')) {
      const record = decodeKeyspaceRecord(stored.value);
      if (record !== undefined) records.set(record.name, record);
    } else if (name.startsWith('index/')) {
      const record = decodeIndexRecord(stored.value);
      if (record !== undefined && record.state !== 'dropping') indexes.push(record);
    } else if (name.startsWith('schema/')) {
      const record = decodeSchemaRecord(stored.value);
      if (record?.definition !== undefined)
        schemas.push({ keyspace: record.keyspace, definition: record.definition });
    } else if (COUNTERS.includes(name)) {
      counters.push({ key: utf8(name), ...stored });
    } else if (name.startsWith(API_KEYS)) {
      apiKeys.push({ key: utf8(name), ...stored });
    } else if (name.startsWith(DYNAMODB_CREDENTIAL_PREFIX)) {
      dynamoDbCredentials.push({ key: utf8(name), ...stored });
    } else if (name.startsWith(GOVERNANCE_PREFIX)) {
      governance.push({ key: utf8(name), ...stored });
    } else if (name === AUDIT_SETTINGS) {
      auditSettings.push({ key: utf8(name), ...stored });
    } else if (name.startsWith(KEYSPACE_ENDS)) {
      if (decodeKeyspaceEnd(stored.value).endedMs > 0) keyspaceEnds.push({ key: utf8(name), ...stored });
    } else if (name.startsWith(JOBS) || name.startsWith(JOB_CHECKPOINTS)) {
      jobs.push({ key: utf8(name), ...stored });
    } else if (name.startsWith(WEBHOOK_PREFIX)) {
      webhooks.push({ key: utf8(name), ...stored });
    }
  };
  await rowsAt(source, chain, SYSTEM_KEYSPACE_ID, revision, use, signal);
  const visible = [...records.values()].flatMap((record) => filterVisible(record, records));
  // The deletion of a keyspace reaches its companion a moment later.
  const owned = new Set([LEASES_KEYSPACE, PRODUCERS_KEYSPACE, JOBS_KEYSPACE, ...visible.map(companionName)]);
  const keyspaces = visible.filter(({ name }) => !isInternalKeyspace(name) || owned.has(name));
  const ids = new Set(keyspaces.map(({ id }) => id));
  return {
    keyspaces,
    indexes: indexes.filter(({ keyspace }) => ids.has(keyspace)),
    schemas: schemas.filter(({ keyspace }) => ids.has(keyspace)),
    counters,
    apiKeys,
    dynamoDbCredentials,
    keyspaceEnds,
    governance,
    auditSettings,
    jobs,
    webhooks:
      webhooks.length === 0
        ? []
        : [...webhooks, { ...webhooks[0], key: utf8(WEBHOOK_CHANGES_KEY), value: utf8('null') }],
  };
}

/** What applications know under the name of a record. The switch to a successor was already decided. */
function filterVisible(
  record: KeyspaceRecord,
  records: ReadonlyMap<string, KeyspaceRecord>,
): readonly KeyspaceRecord[] {
  const { id, name, state, staging, successor, origin = id } = record;
  if (state === 'active') return staging === undefined ? [record] : [];
  const next = successor === undefined ? undefined : records.get(successor);
  return next === undefined ? [] : [{ ...next, name, origin, staging: undefined, fenced: undefined }];
}
