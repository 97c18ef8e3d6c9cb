import type { Client, KeyspaceInfo } from '@holdfast/client';
import { hasCode, HoldfastError, badRequest } from '@holdfast/wire';
import type { MigrationRecord, StatementRecord } from './history.ts';
import {
  assess,
  type Assessment,
  findAheadOfRecords,
  findUnrecordedStates,
  type Impact,
  stamp,
} from './restore-impact.ts';

/** The keys of the records begin with it, so that the keyspace can have other rows. */
export const RECORD_PREFIX = 'migration/';

/** The records of one application's migrations, compared with the restores of all keyspaces. */
export interface History {
  /** The recorded migrations, in the order of their numbers. */
  readonly assessments: readonly Assessment[];
  /** The revisions of the records, by their numbers. */
  readonly revisions: ReadonlyMap<number, number>;
  /** The revision of the latest write of a record, or of the latest restore. */
  readonly revision: number;
  /** The keyspaces that exist. */
  readonly keyspaces: readonly KeyspaceInfo[];
  /** The revision of the latest restore of any keyspace; 0: none. */
  readonly restoredAt: number;
  /** The keyspaces that can have unrecorded migrations, each with the revision of the restore that is the cause. */
  readonly undecided: ReadonlyMap<string, number>;
}

/** Whether a keyspace can have effects of a migration that its record, if there is one, does not show. */
export function isInDoubt(
  undecided: History['undecided'],
  keyspace: string,
  record: MigrationRecord | undefined,
): boolean {
  return (undecided.get(keyspace) ?? 0) > (record?.accepted ?? 0);
}

/** The keyspaces that have other ids than in the checkpoint of an unfinished statement. */
export function listReplaced(
  statement: StatementRecord | null,
  all: readonly KeyspaceInfo[],
): readonly KeyspaceInfo[] {
  const { ids, next } = statement?.progress ?? {};
  if (ids === undefined || next === null) return [];
  return all.filter(({ name, id }) => Object.hasOwn(ids, name) && ids[name] !== id);
}

/** What the report of a restore needs to know about one recorded migration. */
export interface RecordState {
  readonly version: number;
  readonly file: string;
  readonly isComplete: boolean;
  readonly impact: Impact;
  /** It stands within a statement of which no restore has undone a batch, but one of its keyspaces has a new id. */
  readonly isReplaced: boolean;
  /** The keyspaces that the migration has changed. */
  readonly keyspaces: readonly string[];
}

/** The revision of the latest restore of any of these keyspaces; 0: none. */
export function findLastRestore(all: readonly KeyspaceInfo[]): number {
  return all.reduce((latest, { restores }) => Math.max(latest, restores?.at(-1)?.until ?? 0), 0);
}

/** One of the named keyspaces that was restored after the revision, if there is any. */
export function findRestoredAfter(
  all: readonly KeyspaceInfo[],
  names: ReadonlySet<string>,
  revision: number,
): string | undefined {
  return all.find(
    ({ name, restores = [] }) => names.has(name) && restores.some(({ until }) => until > revision),
  )?.name;
}

/** The records of a keyspace, each with what restores have done to its migration. */
export async function readRecords(client: Client, keyspace: string): Promise<History> {
  return toHistory(client, keyspace, await readRows(client, keyspace));
}

interface Row {
  readonly value: MigrationRecord;
  readonly revision: number;
}

async function readRows(client: Client, keyspace: string): Promise<readonly Row[]> {
  const rows: Row[] = [];
  try {
    for await (const row of client
      .keyspace<MigrationRecord | null>(keyspace)
      .scan({ prefix: RECORD_PREFIX, consistency: 'strong' })) {
      const { value, revision } = row;
      if (!Array.isArray(value?.statements) || typeof value.version !== 'number')
        throw badRequest(
          `${keyspace} has rows under ${RECORD_PREFIX} that are not records of migrations: choose another keyspace`,
        );
      rows.push({ value, revision });
    }
  } catch (error) {
    if (!hasCode(error, 'HF_KEYSPACE_NOT_FOUND')) throw error;
  }
  return rows;
}

async function toHistory(client: Client, keyspace: string, rows: readonly Row[]): Promise<History> {
  const keyspaces = await client.keyspaces.list();
  const restores = new Map(keyspaces.map((one) => [one.name, one.restores ?? []]));
  // A restored record has a new revision. That of the restored state is a closer bound for its statements.
  const { after = 0, until = 0, whole = false, foreign = false } = restores.get(keyspace)?.at(-1) ?? {};
  const records = rows.map(({ value, revision }) =>
    stamp(value, revision <= until && whole && !foreign ? after : revision),
  );
  const unrecorded = findUnrecordedStates(restores, keyspace);
  const settledAt = records.reduce((latest, { settled = 0 }) => Math.max(latest, settled), 0);
  const doubts = [...unrecorded, ...findAheadOfRecords(restores, keyspace)].sort(([, a], [, b]) => a - b);
  return {
    assessments: assess(
      records.sort((a, b) => a.version - b.version),
      restores,
      unrecorded,
    ),
    undecided: new Map(doubts.filter(([, restoredAt]) => restoredAt > settledAt)),
    revisions: new Map(rows.map(({ value, revision }) => [value.version, revision])),
    revision: rows.reduce((latest, { revision }) => Math.max(latest, revision), findLastRestore(keyspaces)),
    keyspaces,
    restoredAt: findLastRestore(keyspaces),
  };
}

/**
 * Reads the records for a restore, which has no files and tries every keyspace. Empty if the rows under the prefix are not
 * records.
 */
export async function inspectRecords(client: Client, keyspace: string): Promise<readonly RecordState[]> {
  try {
    const rows = await readRows(client, keyspace);
    if (rows.length === 0) return [];
    const { assessments, undecided, keyspaces: all } = await toHistory(client, keyspace, rows);
    return assessments.map(({ record, impact, touched }) => {
      const { version, file, applied_at, statements, rewound = [] } = record;
      const keyspaces = [...statements, ...rewound].flatMap((one) => one?.keyspace ?? []);
      // A run that the records have lost can have repeated what they show as undone.
      const isDoubtful = impact === 'mixed' || keyspaces.some((name) => isInDoubt(undecided, name, record));
      return {
        version,
        file,
        isComplete: applied_at !== undefined,
        impact: impact !== 'intact' && isDoubtful ? 'mixed' : impact,
        isReplaced:
          !isDoubtful &&
          statements.some((one, i) => !touched.includes(i) && listReplaced(one, all).length > 0),
        keyspaces,
      };
    });
  } catch (error) {
    // Applications can store anything under the prefix, which must not make a restore fail.
    if (error instanceof HoldfastError && error.retryable) throw error;
    return [];
  }
}
