import { copyBytes, decodeJsonObject, keySuccessor, Slots } from '@holdfast/io';
import { readInterval, type RequestedStep, type RowInterval } from '@holdfast/transport';
import { Condition, HoldfastError, OpKind, wallMsOfRevision } from '@holdfast/wire';
import {
  type AuditSettings,
  type AuditSettingsChange,
  changeSettings,
  DEFAULT_SETTINGS,
} from './audit-settings.ts';
import { GENESIS, hashRecord, linkRecord, PRUNE_ACTION } from './chain.ts';
import type { AuditEntry, AuditRecord, ChainLink } from './record.ts';
import {
  type Executor,
  HEAD_KEY,
  LOG_ROWS,
  PENDING_ROWS,
  putStep,
  recordKey,
  sequenceOfKey,
  SETTINGS_KEY,
  SYSTEM_KEYSPACE,
} from './rows.ts';

/** Most records that one query examines. */
export const SCANNED_RECORDS_MAX = 5000;
/** Most rows that are read at once, and most records that one transaction links or removes. */
const BATCH_ROWS_MAX = 250;
/** A transaction links no further rows after this many bytes, and a page gets no further records. */
const BATCH_BYTES_MAX = 1024 * 1024;
/** Most transactions of one call. */
const ROUNDS_MAX = 100;
const DAY_MS = 86_400_000;
const SYSTEM = { actor: { type: 'system' }, outcome: 'applied' } as const;

/** All given filters must match. */
export interface AuditQuery {
  /** Only records after this sequence number, in the direction of `order`. */
  readonly cursor?: number | undefined;
  readonly order: 'asc' | 'desc';
  readonly limit: number;
  /** Milliseconds since 1970; `untilMs` is excluded. */
  readonly sinceMs?: number | undefined;
  readonly untilMs?: number | undefined;
  /** The id of the actor. */
  readonly actor?: string | undefined;
  /** An action, or its part before the dot. */
  readonly action?: string | undefined;
  readonly outcome?: string | undefined;
  readonly keyspace?: string | undefined;
  readonly resource?: string | undefined;
  readonly requestId?: string | undefined;
}

export interface AuditPage {
  readonly records: readonly AuditRecord[];
  /** The last sequence number that was examined, for the next query. Undefined if there was none and the query had no cursor. */
  readonly cursor: number | undefined;
  /** There may be further records. A page can be empty nevertheless. */
  readonly more: boolean;
  /** The newest record when the query began. */
  readonly head: ChainLink;
}

interface Head extends ChainLink {
  /** The last record that retention has removed. */
  readonly pruned: ChainLink;
  /** Of the row; 0 without one. */
  readonly revision: number;
}

interface Row {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly revision: number;
}

/**
 * The audit log of a cluster. Any number of processes can use it at once: each change of the chain is a compare-and-set of its
 * head. All methods throw `HoldfastError` when the range `meta` is not available.
 */
export class AuditLog {
  readonly #cluster: Executor;
  /** The calls of one process take turns, because all but one would fail their condition. */
  readonly #turns = new Slots(1);
  #sequence: number | undefined;

  constructor(cluster: Executor) {
    this.#cluster = cluster;
  }

  /** The sequence number of the newest record that this object has seen. */
  get sequence(): number | undefined {
    return this.#sequence;
  }

  /**
   * Moves committed entries into the chain, in the order of their revisions.
   *
   * @returns the head. It includes all entries from before the call, unless more than 25,000 were waiting.
   */
  seal(): Promise<ChainLink> {
    return this.#turns.run(async () => {
      let head = await this.#readHead();
      for (let round = 0; round < ROUNDS_MAX; round++) {
        // The head is read first. Otherwise another process could link these rows in between, and they would be linked twice.
        const rows = await this.#readRows({ ...PENDING_ROWS, limit: BATCH_ROWS_MAX });
        const { records, taken } = linkRows(rows, head);
        const isLinked = taken.length === 0 || (await this.#extend(head, records, taken, head.pruned));
        // Without rows, another process may just have linked them.
        head = await this.#readHead();
        if (isLinked && taken.length === rows.length && rows.length < BATCH_ROWS_MAX) break;
      }
      return { sequence: head.sequence, hash: head.hash };
    });
  }

  /** Removes records that are older than the retention, by the time of the cluster. Returns their number. */
  async prune(): Promise<number> {
    let removed = 0;
    for (let round = 0; round < ROUNDS_MAX; round++) {
      const count = await this.#turns.run(() => this.#pruneBatch());
      removed += count;
      if (count < BATCH_ROWS_MAX) break;
    }
    return removed;
  }

  /** One page of the records. It seals the log first, so that a change is found as soon as it has been acknowledged. */
  async read(query: AuditQuery): Promise<AuditPage> {
    const head = await this.seal();
    const reverse = query.order === 'desc';
    const records: AuditRecord[] = [];
    let { cursor } = query;
    let bytes = 0;
    for (let scanned = 0; scanned < SCANNED_RECORDS_MAX; scanned += BATCH_ROWS_MAX) {
      const from = cursor === undefined ? undefined : recordKey(cursor);
      const bounds = from && (reverse ? { end: from } : { start: keySuccessor(from) });
      const rows = await this.#readRows({ ...LOG_ROWS, ...bounds, reverse, limit: BATCH_ROWS_MAX });
      for (const row of rows) {
        if (records.length === query.limit || bytes >= BATCH_BYTES_MAX)
          return { records, cursor, more: true, head };
        const sequence = sequenceOfKey(row.key);
        if (Number.isSafeInteger(sequence)) cursor = sequence;
        // A row that is no record is left out, which a verification reports as a gap.
        const record = parseRecord(row);
        if (record === undefined || !matches(record, query)) continue;
        records.push(record);
        bytes += row.value.length;
      }
      if (rows.length < BATCH_ROWS_MAX) return { records, cursor, more: false, head };
    }
    return { records, cursor, more: true, head };
  }

  async readSettings(): Promise<AuditSettings> {
    return (await this.#readSettings()).settings;
  }

  /** @throws HoldfastError `HF_CONFLICT` after a concurrent change; `HF_BAD_REQUEST` for too many keyspaces */
  async configure(change: AuditSettingsChange): Promise<AuditSettings> {
    const { settings: before, revision } = await this.#readSettings();
    const settings = changeSettings(before, change);
    if (await this.#writeIf(SETTINGS_KEY, revision, [putStep(SETTINGS_KEY, settings)])) return settings;
    throw new HoldfastError('HF_CONFLICT', { detail: 'the audit settings were changed at the same time' });
  }

  async #pruneBatch(): Promise<number> {
    const { retention_days: days } = await this.readSettings();
    const head = await this.#readHead();
    // The clock of this process could be wrong by years.
    const { revision } = await this.#cluster.execute({
      kind: OpKind.scan,
      keyspace: SYSTEM_KEYSPACE,
      key: HEAD_KEY,
      endKey: keySuccessor(HEAD_KEY),
      pinned: true,
    });
    const cutoffMs = wallMsOfRevision(revision) - days * DAY_MS;
    const expired: Row[] = [];
    let last = head.pruned;
    let isDamaged = false;
    for (const row of await this.#readRows({ ...LOG_ROWS, limit: BATCH_ROWS_MAX })) {
      // The revision of the row is the time of its last write, so an edited `time` does not get a record removed early.
      if (wallMsOfRevision(row.revision) >= cutoffMs) break;
      const record = parseRecord(row);
      // The removal must not hide damage, so its record reports it.
      isDamaged ||= record?.previous_hash !== last.hash || hashRecord(record) !== record.hash;
      last = { sequence: sequenceOfKey(row.key), hash: record?.hash ?? '' };
      expired.push(row);
    }
    if (expired.length === 0) return 0;
    const details = {
      through_sequence: last.sequence,
      through_hash: last.hash,
      retention_days: days,
      ...(isDamaged && { damaged: true }),
    };
    const record = linkRecord({ ...SYSTEM, action: PRUNE_ACTION, details }, revision, head);
    return (await this.#extend(head, [record], expired, last)) ? expired.length : 0;
  }

  /** Appends records and deletes rows, if the head is unchanged. */
  #extend(
    head: Head,
    records: readonly AuditRecord[],
    deleted: readonly Row[],
    pruned: ChainLink,
  ): Promise<boolean> {
    const { sequence, hash } = records.at(-1) ?? head;
    return this.#writeIf(HEAD_KEY, head.revision, [
      ...deleted.map(({ key }) => ({ kind: OpKind.delete, key })),
      ...records.map((record) => putStep(recordKey(record.sequence), record)),
      putStep(HEAD_KEY, { sequence, hash, pruned }),
    ]);
  }

  async #writeIf(key: Uint8Array, revision: number, success: readonly RequestedStep[]): Promise<boolean> {
    const checks = [{ key, condition: Condition.revisionEquals, revision }];
    const transaction = { checks, success, failure: [] };
    const operation = { kind: OpKind.transaction, keyspace: SYSTEM_KEYSPACE, key, transaction };
    return (await this.#cluster.execute(operation)).succeeded;
  }

  /** If the row of the head is lost or behind, the newest record takes its place, so that no record is overwritten. */
  async #readHead(): Promise<Head> {
    const { json, revision } = await this.#readJson(HEAD_KEY);
    const { pruned = GENESIS, ...stored } = { ...GENESIS, ...(json as Partial<Head>) };
    const start = keySuccessor(recordKey(stored.sequence));
    const newest = (await this.#readRows({ ...LOG_ROWS, start, reverse: true, limit: 1 })).at(0);
    const link = newest && { sequence: sequenceOfKey(newest.key), hash: parseRecord(newest)?.hash ?? '' };
    const { sequence, hash } = link !== undefined && Number.isSafeInteger(link.sequence) ? link : stored;
    this.#sequence = sequence;
    return { sequence, hash, pruned, revision };
  }

  async #readSettings(): Promise<{ readonly settings: AuditSettings; readonly revision: number }> {
    const { json, revision } = await this.#readJson(SETTINGS_KEY);
    return { settings: { ...DEFAULT_SETTINGS, ...json }, revision };
  }

  async #readJson(
    key: Uint8Array,
  ): Promise<{ readonly json: object | undefined; readonly revision: number }> {
    const { found, value, revision } = await this.#cluster.execute({
      kind: OpKind.get,
      keyspace: SYSTEM_KEYSPACE,
      key,
    });
    return found ? { json: decodeJsonObject(value), revision } : { json: undefined, revision: 0 };
  }

  async #readRows(interval: RowInterval): Promise<Row[]> {
    const rows: Row[] = [];
    await readInterval(
      interval,
      (page) => this.#cluster.execute({ ...page, keyspace: SYSTEM_KEYSPACE }),
      ({ key, value, revision }) =>
        void rows.push({ key: copyBytes(key), value: copyBytes(value), revision }),
    );
    return rows;
  }
}

/** The records for as many pending rows as fit into one transaction. */
function linkRows(rows: readonly Row[], head: ChainLink): { records: AuditRecord[]; taken: Row[] } {
  const records: AuditRecord[] = [];
  const taken: Row[] = [];
  let bytes = 0;
  for (const row of rows) {
    if (records.length >= BATCH_ROWS_MAX || bytes >= BATCH_BYTES_MAX) break;
    for (const entry of parseEntries(row))
      records.push(linkRecord(entry, row.revision, records.at(-1) ?? head));
    taken.push(row);
    bytes += row.value.length;
  }
  return { records, taken };
}

/** A row that cannot be read must not block those after it, and leaves a record of its own. */
function parseEntries({ value }: Row): readonly AuditEntry[] {
  const json = decodeJsonObject(value);
  if (Array.isArray(json) && json.length <= BATCH_ROWS_MAX && json.every(isEntry)) return json;
  return [{ ...SYSTEM, action: 'audit.discard', details: { bytes: value.length } }];
}

function parseRecord({ value }: Row): AuditRecord | undefined {
  const json = decodeJsonObject(value);
  return isEntry(json) && 'hash' in json ? (json as AuditRecord) : undefined;
}

function isEntry(json: unknown): json is AuditEntry {
  const { action, actor } = (json ?? {}) as Partial<AuditEntry>;
  return typeof action === 'string' && typeof actor?.type === 'string';
}

function matches(record: AuditRecord, query: AuditQuery): boolean {
  const { sinceMs, untilMs, action } = query;
  const pairs = [
    [query.actor, record.actor.id],
    [query.outcome, record.outcome],
    [query.keyspace, record.keyspace],
    [query.resource, record.resource],
    [query.requestId, record.request_id],
  ];
  return (
    pairs.every(([wanted, found]) => wanted === undefined || wanted === found) &&
    (action === undefined || `${record.action}.`.startsWith(`${action}.`)) &&
    (sinceMs === undefined || Date.parse(record.last_time ?? record.time) >= sinceMs) &&
    (untilMs === undefined || Date.parse(record.time) < untilMs)
  );
}
