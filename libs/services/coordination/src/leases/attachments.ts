/**
 * The entries of the attachments of a lease. An entry is written together with its key, but stays when the key is deleted or
 * overwritten. The row itself says whether it still has the lease.
 *
 * ```
 * <keyspace>:<key, hexadecimal>                                         a key
 * <companion>:<prefix of a lock, hexadecimal>:<request id>:<keyspace>   a request for a lock
 * ```
 */
import { decodeKeyspaceRecord, keyspaceRecordKey, SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import { crc32, decodeUtf8, fromHex, type KeyspaceId, toHex, utf8 } from '@holdfast/io';
import { hasCode, HoldfastError, OpKind } from '@holdfast/wire';
import type { LockQueue } from '../locks/lock-queue.ts';
import { readLockQueue } from '../locks/lock-watch.ts';
import { type Call, type Row } from '../rows/call.ts';
import { type Place, toSortable } from '../rows/keys.ts';
import { ATTACHMENTS, type Attachments, toRow } from './lease-rows.ts';

/** The entries of a lease are spread over so many rows, because an attachment rewrites a whole row. */
export const SHARDS = 32;

/** The entries in one row, as the names of members, so that a merge patch can add one. */
export type Shard = Readonly<Record<string, true>>;

/** The attachments of a lease at one revision. */
export interface AllAttachments {
  readonly head: Row<Attachments>;
  readonly shards: readonly Row<Shard>[];
  readonly entries: readonly string[];
}

/** A key, or a request for a lock, that still has its lease. */
export type Attached =
  | { readonly entry: string; readonly keyspace: string; readonly key: Uint8Array; readonly lock?: undefined }
  | { readonly entry: string; readonly keyspace: string; readonly lock: Place; readonly token: number };

/** The entry for an attached key. */
export function keyEntry(keyspace: string, key: Uint8Array): string {
  return `${keyspace}:${toHex(key)}`;
}

/** The entry for a request for a lock. @param owner the name of the user's keyspace */
export function lockEntry({ keyspace, key }: Place, requestId: string, owner: string): string {
  return `${keyEntry(keyspace, utf8(key))}:${requestId}:${owner}`;
}

/** What distinct entries add to the head of the attachments. */
export function measure(entries: readonly string[]): Pick<Attachments, 'count' | 'bytes'> {
  return {
    count: entries.length,
    bytes: entries.reduce((sum, entry) => sum + entry.split(':')[1].length / 2, 0),
  };
}

/** The rows for these entries, each with those that belong in it. */
export function toShards(
  lease: number,
  entries: readonly string[],
): readonly (Place & { readonly value: Shard })[] {
  const { keyspace, key } = toRow(ATTACHMENTS, lease);
  return Array.from(
    Map.groupBy(entries, (entry) => crc32(utf8(entry)) % SHARDS),
    ([shard, own]) => ({
      keyspace,
      key: key + toSortable(shard, 2),
      value: Object.fromEntries(own.map((entry) => [entry, true] as const)),
    }),
  );
}

/** Reads the head and all entries of a lease; undefined if it has ended. */
export async function readAttachments(lease: number, call: Call): Promise<AllAttachments | undefined> {
  const { rows } = await call.scan(toRow(ATTACHMENTS, lease));
  if (rows.length === 0) return undefined;
  const shards = rows.slice(1) as Row<Shard>[];
  return {
    head: rows[0] as Row<Attachments>,
    shards,
    entries: shards.flatMap(({ value }) => Object.keys(value)),
  };
}

/** Reads the rows of the entries, and returns those that still have the lease. */
export async function findAttached(
  lease: number,
  entries: readonly string[],
  call: Call,
): Promise<readonly Attached[]> {
  const queues = new Map<string, Promise<LockQueue>>();
  const find = async (entry: string): Promise<Attached | undefined> => {
    const [keyspace, hex, requestId, owner] = entry.split(':') as [
      string,
      string,
      string | undefined,
      string,
    ];
    const key = fromHex(hex);
    if (requestId === undefined) {
      const found = await call.execute({ kind: OpKind.getRevision, keyspace, key });
      return found.lease === lease ? { entry, keyspace, key } : undefined;
    }
    const lock = { keyspace, key: decodeUtf8(key) ?? '' };
    const queue = queues.get(`${keyspace}:${hex}`) ?? readLockQueue(call, lock);
    queues.set(`${keyspace}:${hex}`, queue);
    const request = (await queue).requests.find(
      (queued) => queued.id === requestId && queued.lease === lease,
    );
    return request && { entry, keyspace: owner, lock, token: request.token };
  };
  const found = await Promise.all(
    entries.map((entry) =>
      find(entry).catch((error: unknown) => unlessDeleted(error, entry.split(':')[0], call)),
    ),
  );
  return found.filter((attached) => attached !== undefined);
}

/** The rows of a deleted keyspace are gone. A name is also not found while a restore replaces its keyspace, whose rows stay. */
async function unlessDeleted(error: unknown, name: string, call: Call): Promise<undefined> {
  if (!hasCode(error, 'HF_KEYSPACE_NOT_FOUND')) throw error;
  const { value } = await call.execute({
    kind: OpKind.get,
    keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId,
    key: keyspaceRecordKey(name),
  });
  const record = decodeKeyspaceRecord(value);
  if (record === undefined || (record.state === 'deleting' && record.successor === undefined))
    return undefined;
  throw new HoldfastError('HF_CONFLICT', { detail: `the keyspace ${name} is being replaced` });
}
