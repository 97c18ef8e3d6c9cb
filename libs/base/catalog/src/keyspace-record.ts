import { decodeJsonObject, decodeUtf8, encodeUtf8, utf8 } from '@holdfast/io';
import type { KeySchema } from '@holdfast/schema';
import { KEYSPACE_NAME_BYTES_MAX } from '@holdfast/wire';
import { readReplication, type Replication } from './replication.ts';
import type { Owner } from './owner.ts';

/**
 * A keyspace in the system keyspace, which is in the `meta` range. Clients write it in a transaction that also writes
 * {@link KEYSPACE_CHANGES_KEY}. Every node reads it for its map.
 */
export interface KeyspaceRecord {
  readonly id: number;
  readonly name: string;
  readonly replication: Replication;
  /** `deleting`: invisible to clients, while its ranges are closed or its data removed. */
  readonly state: 'active' | 'deleting';
  /** Default time to live of values, in milliseconds; 0 = no expiry. */
  readonly defaultTtlMs: number;
  /** In bytes; 0 = the protocol's limit. */
  readonly keyBytesMax: number;
  readonly valueBytesMax: number;
  /** How long old versions stay readable, in milliseconds; 0 = the setting of the nodes. */
  readonly retentionMs: number;
  /** The zone whose nodes lead its ranges and those of its companion, while they can. Absent: any. */
  readonly leaderZone?: string | undefined;
  /** The most bytes of keys and values in it and its companion. Absent: no limit. */
  readonly quotaBytes?: number | undefined;
  /** It exceeded its quota when it was last measured, so leaders refuse writes that add data. */
  readonly isFull?: true | undefined;
  /** Only of a table: who has created it through a gateway. It counts towards the share of that tenant. */
  readonly owner?: Owner | undefined;
  /** If it is a table of DynamoDB: its definition, whose other members only `libs/features/dynamodb` reads. */
  readonly table?: TableRecord | undefined;
  /** Only of a keyspace that a restore fills under a temporary name. */
  readonly staging?: StagingState | undefined;
  /** With `staging`: the id of the keyspace whose writes the restore may have fenced. Deleting this keyspace lifts the fence. */
  readonly fenced?: number | undefined;
  /** Of a leaderless keyspace that a complete restore is filling: it rejects other writes, which the restore would undo. */
  readonly isRestoring?: true | undefined;
  /** With `deleting`: the name of the staging keyspace that gets this name when all ranges have closed this one. */
  readonly successor?: string | undefined;
  /** After a restore has replaced the keyspace: its first id. Grants for this id and later ones apply to it. */
  readonly origin?: number | undefined;
  /** After a restore has replaced the keyspace: the revision of that decision. It cannot be read at earlier ones. */
  readonly replacedAt?: number | undefined;
  /** The revision of the latest restore of this keyspace alone, or of some of its rows, that can have undone a migration. Migrations compare it (ADR 0159). */
  readonly restoredAt?: number | undefined;
  /** Absent if 0.1.0 has written this record. That release applies migrations without a {@link governanceKey}. */
  readonly tracksMigrations?: true | undefined;
}

export interface TableRecord {
  readonly key: KeySchema;
  /** The keyspace cannot be deleted. */
  readonly isProtected?: boolean;
}

/**
 * `drill`: it will be deleted, so backups omit it. `restore`: it will get its final name. `switching`: it is the successor of a
 * keyspace that is being closed, and cannot be deleted.
 */
export type StagingState = 'drill' | 'restore' | 'switching';

export const SYSTEM_KEYSPACE_ID = 0;
/**
 * Keyspaces of one cluster, without internal ones.
 *
 * Every client gets them all in one frame, with the map of the ranges.
 */
export const KEYSPACES_MAX = 12_000;
/** Longest time for which a keyspace keeps old versions, in milliseconds: a year. */
export const RETENTION_MS_MAX = 365 * 24 * 60 * 60 * 1000;
const PREFIX = 'keyspace/';
/** Interval of the records, by name: `[start, end)`. */
export const KEYSPACE_RECORDS = { start: utf8(PREFIX), end: utf8('keyspace0') } as const;
const DROPPED_PREFIX = 'dropped-keyspace/';
/**
 * Interval of the records, by id, of keyspaces that are closed in every range. Their names are free, and their data
 * have not been removed yet.
 */
export const DROPPED_KEYSPACE_RECORDS = {
  start: utf8(DROPPED_PREFIX),
  end: utf8('dropped-keyspace0'),
} as const;
const ENDED_PREFIX = 'ended-keyspace/';
/** For so long it is known when the last keyspace of a name has ended, in milliseconds: 400 days. */
export const KEYSPACE_END_KNOWN_MS = 400 * 24 * 60 * 60 * 1000;
/** Counts the used ids, except that of the default keyspace. Ids are never reused. */
export const KEYSPACE_COUNTER_KEY = utf8('keyspace-ids');
/**
 * Written with every change of a record. Its revision is that of the list of keyspaces. Its value has the names of the changed records,
 * separated by spaces, or is empty if any of them can have changed.
 */
export const KEYSPACE_CHANGES_KEY = utf8('keyspace-changes');

export function keyspaceRecordKey(name: string): Uint8Array {
  return utf8(PREFIX + name);
}

/** The value of {@link KEYSPACE_CHANGES_KEY} for a transaction that writes these keys. */
export function encodeKeyspaceChanges(keys: readonly Uint8Array[]): Uint8Array {
  const texts = keys.map((key) => decodeUtf8(key) ?? '').filter((text) => text.startsWith(PREFIX));
  return utf8(texts.map((text) => text.slice(PREFIX.length)).join(' '));
}

/** The changed names; undefined: any. */
export function decodeKeyspaceChanges(value: Uint8Array): readonly string[] | undefined {
  return value.length === 0 ? undefined : decodeUtf8(value)?.split(' ');
}

export function droppedKeyspaceRecordKey(id: number): Uint8Array {
  return utf8(DROPPED_PREFIX + id);
}

/** Written when the name of a deleted keyspace becomes free. */
export interface KeyspaceEnd {
  /** Of the keyspace that had the name. */
  readonly id: number;
  /** By the wall clock of the client that has deleted it, in milliseconds since 1970. */
  readonly endedMs: number;
}

/** @param bytes from {@link encodeKeyspaceEnd} */
export function decodeKeyspaceEnd(bytes: Uint8Array): KeyspaceEnd {
  return JSON.parse(decodeUtf8(bytes) ?? '') as KeyspaceEnd;
}

export function encodeKeyspaceEnd(end: KeyspaceEnd): Uint8Array {
  return utf8(JSON.stringify(end));
}

/** Where the {@link KeyspaceEnd} of a name is. Tokens that name a keyspace and were issued before are not for the next one. */
export function endedKeyspaceKey(name: string): Uint8Array {
  return utf8(ENDED_PREFIX + name);
}

/** 1 to KEYSPACE_NAME_BYTES_MAX bytes of letters, digits, `.`, `_`, `-`; a letter or digit first. */
export function isKeyspaceName(name: string): boolean {
  const bytes = encodeUtf8(name);
  if (bytes === undefined || bytes.length > KEYSPACE_NAME_BYTES_MAX) return false;
  return /^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(name);
}

/** The internal keyspace with all leases. */
export const LEASES_KEYSPACE = '_leases';
/** The internal keyspace that lists the producers of all keyspaces, such as schedules. */
export const PRODUCERS_KEYSPACE = '_producers';
/** The internal keyspace with the schedules of jobs and their queue. No keyspace has it as its companion, so no grant reaches it. */
export const JOBS_KEYSPACE = '_jobs';

/**
 * The name of the internal keyspace with the locks, queues and rate limits of a keyspace. It stays the same when a restore
 * replaces the keyspace.
 */
export function companionName({ id, origin = id }: Pick<KeyspaceRecord, 'id' | 'origin'>): string {
  return `${COMPANION_PREFIX}${origin}`;
}

/** The beginning of the name of every companion. */
export const COMPANION_PREFIX = '_coordination-';

export const GOVERNANCE_PREFIX = 'migrated-keyspace/';

/** The system record that says which history of migrations governs a keyspace (ADR 0159). */
export function governanceKey(name: string): string {
  return GOVERNANCE_PREFIX + name;
}

/** The restore that fills this staging keyspace is alive while the key has not expired. */
export function restoreLeaseKey(staging: number): Uint8Array {
  return utf8(`restore-lease/${staging}`);
}

export function encodeKeyspaceRecord(record: KeyspaceRecord): Uint8Array {
  return utf8(JSON.stringify(record));
}

/** Undefined when the bytes are not a record. Settings of later versions have defaults. */
export function decodeKeyspaceRecord(bytes: Uint8Array): KeyspaceRecord | undefined {
  const json: Partial<KeyspaceRecord> = decodeJsonObject(bytes) ?? {};
  const { id, name, state = 'active', defaultTtlMs = 0, keyBytesMax = 0, valueBytesMax = 0 } = json;
  const { retentionMs = 0 } = json;
  const replication = readReplication(json.replication);
  if (typeof id !== 'number' || typeof name !== 'string' || replication === undefined) return undefined;
  const limits = { defaultTtlMs, keyBytesMax, valueBytesMax, retentionMs };
  const { staging, fenced, isRestoring, successor, origin, replacedAt, leaderZone, table } = json;
  const { quotaBytes, isFull, owner, restoredAt, tracksMigrations } = json;
  return {
    id,
    name,
    replication,
    state,
    ...limits,
    ...(leaderZone !== undefined && { leaderZone }),
    ...(quotaBytes !== undefined && { quotaBytes }),
    ...(isFull === true && { isFull }),
    ...(owner !== undefined && { owner }),
    ...(table !== undefined && { table }),
    ...(staging !== undefined && { staging }),
    ...(fenced !== undefined && { fenced }),
    ...(isRestoring === true && { isRestoring }),
    ...(successor !== undefined && { successor }),
    ...(origin !== undefined && { origin }),
    ...(replacedAt !== undefined && { replacedAt }),
    ...(restoredAt !== undefined && { restoredAt }),
    ...(tracksMigrations === true && { tracksMigrations }),
  };
}
