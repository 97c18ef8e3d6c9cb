import {
  decodeIndexRecord,
  decodeKeyspaceRecord,
  INDEX_COUNTER_KEY,
  type IndexRecord,
  KEYSPACE_COUNTER_KEY,
  type KeyspaceRecord,
  SYSTEM_KEYSPACE_ID,
} from '@holdfast/catalog';
import type { AbortSignalLike } from '@holdfast/client';
import { decodeUtf8, utf8 } from '@holdfast/io';
import type { Manifest } from './manifest.ts';
import { type PartSource, rowsAt } from './row-stream.ts';
import { readStoredValue, type StoredValue } from './stored-value.ts';

/** The restored metadata of a cluster. The members are those of the new cluster. */
export interface SystemRows {
  readonly keyspaces: readonly KeyspaceRecord[];
  readonly indexes: readonly IndexRecord[];
  /** Counters of ids, so that no id is reused, and API keys, both in their storage format. */
  readonly counters: readonly SystemRow[];
  readonly apiKeys: readonly SystemRow[];
}

export interface SystemRow extends StoredValue {
  readonly key: Uint8Array;
}

const API_KEYS = 'api-key/';
const COUNTERS = [KEYSPACE_COUNTER_KEY, INDEX_COUNTER_KEY].map((key) => decodeUtf8(key));

export async function systemRowsAt(
  source: PartSource,
  chain: readonly Manifest[],
  revision: number,
  signal: AbortSignalLike | undefined,
): Promise<SystemRows> {
  const keyspaces: KeyspaceRecord[] = [];
  const indexes: IndexRecord[] = [];
  const counters: SystemRow[] = [];
  const apiKeys: SystemRow[] = [];
  const use = (row: { readonly key: Uint8Array; readonly value: Uint8Array }): undefined => {
    const name = decodeUtf8(row.key) ?? '';
    const stored = readStoredValue(row.value);
    if (name.startsWith('keyspace/')) {
      const record = decodeKeyspaceRecord(stored.value);
      if (record?.state === 'active') keyspaces.push(record);
    } else if (name.startsWith('index/')) {
      const record = decodeIndexRecord(stored.value);
      if (record !== undefined && record.state !== 'dropping') indexes.push(record);
    } else if (COUNTERS.includes(name)) {
      counters.push({ key: utf8(name), ...stored });
    } else if (name.startsWith(API_KEYS)) {
      apiKeys.push({ key: utf8(name), ...stored });
    }
  };
  await rowsAt(source, chain, SYSTEM_KEYSPACE_ID, revision, use, signal);
  return { keyspaces, indexes, counters, apiKeys };
}
