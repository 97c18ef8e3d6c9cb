import { readInterval } from '@holdfast/client';
import { decodeUtf8, equalBytes, utf8 } from '@holdfast/io';
import { badRequest, hasCode, HoldfastError } from '@holdfast/wire';
import { Checkpoint } from '@holdfast/transactions';
import { Governance, isUpgradedCluster, listTargets, type Snapshot } from './governance.ts';
import type { Migration } from './migration-files.ts';
import type { MigrationRecord } from './history.ts';
import type { MigrationClient } from './migration-client.ts';
import { findRestored, type KnownKeyspaces } from './restores.ts';

/** The keys of the records begin with it, so that one short scan tells whether a keyspace has any. */
export const RECORD_PREFIX = 'migration/';
const RECORDS = { start: utf8(RECORD_PREFIX), end: utf8('migration0') };
const KNOWN_KEY = `${RECORD_PREFIX}keyspaces`;
const READS_AT_ONCE = 32;
/** Most attempts to read a history while a run advances it. */
const ATTEMPTS_MAX = 50;

type Rows = readonly (readonly [MigrationRecord, revision: number])[];

/** The records of one application's migrations, compared with the keyspaces of the cluster. */
export interface History extends Snapshot {
  /** The revisions of the records, by their numbers. */
  readonly revisions: ReadonlyMap<number, number>;
  readonly known: KnownKeyspaces;
  /** The row from which `known` was read. */
  readonly knownRow: Checkpoint<KnownKeyspaces>;
  /** No run and no mark had stored anything when the keyspaces were listed. */
  readonly isNew: boolean;
  /** The keyspaces whose migrations are in doubt: see {@link findRestored} and {@link Governance}. */
  readonly restored: ReadonlySet<string>;
  /** Those that the records or the files change. */
  readonly governed: readonly Governance[];
}

/**
 * A keyspace that does not exist has no records.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` if the keyspace is leaderless, or has other rows under the prefix
 */
export async function readHistory(
  client: MigrationClient,
  keyspace: string,
  migrations: readonly Migration[],
): Promise<History> {
  const knownRow = new Checkpoint<KnownKeyspaces>(client, keyspace, KNOWN_KEY);
  const readKnown = async (): Promise<KnownKeyspaces> =>
    (await knownRow.read().catch(orMissing(keyspace))) ?? {};
  const listRevisions = (rows: Rows): string => rows.map(([, at]) => at).join();
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const rows = await readRecords(client, keyspace);
    const records = rows.map(([record]) => record).sort((a, b) => a.version - b.version);
    const governed = await mapInChunks(listTargets(records, migrations), (name) =>
      Governance.read(client, name),
    );
    const known = await readKnown();
    const { revision } = knownRow;
    const keyspaces = await client.keyspaces.list();
    const revisions = new Map(rows.map(([{ version }, at]) => [version, at]));
    const snapshot = { keyspace, records, revisions, keyspaces };
    const isNew = revision === 0 && records.length === 0;
    const restored = new Set([
      ...findRestored(known, keyspaces),
      ...(await findUngoverned(client, governed, snapshot, isNew)),
    ]);
    // The work of a run between these reads must not be taken for a restore, or for that of other records.
    if (restored.size > 0 && listRevisions(await readRecords(client, keyspace)) !== listRevisions(rows))
      continue;
    if (restored.size > 0 || revision === 0) await readKnown();
    if (knownRow.revision === revision) return { ...snapshot, known, knownRow, isNew, restored, governed };
  }
  throw new HoldfastError('HF_CONFLICT', { detail: 'the records of the migrations keep changing' });
}

/** The keyspaces for which these records are not the confirmed ones. */
async function findUngoverned(
  client: MigrationClient,
  governed: readonly Governance[],
  snapshot: Snapshot,
  isNew: boolean,
): Promise<readonly string[]> {
  const verdicts = Map.groupBy(governed, (one) => one.judge(snapshot));
  const [doubts, unconfirmed, unclaimed] = (['in_doubt', 'unconfirmed', 'unclaimed'] as const).map(
    (verdict) => verdicts.get(verdict)?.map(({ name }) => name) ?? [],
  );
  const suspects = snapshot.keyspaces.filter(({ name }) => isNew && unclaimed.includes(name));
  if (unconfirmed.length + suspects.length === 0 || !(await isUpgradedCluster(client)))
    return [...doubts, ...unconfirmed];
  // 0.1.0 has left no claims, so only its records show that it has migrated a keyspace. Any keyspace can have them.
  const others = await mapInChunks(suspects.length === 0 ? [] : snapshot.keyspaces, async ({ name }) => {
    try {
      return listTargets((await readRecords(client, name)).map(([record]) => record));
    } catch (error) {
      if (error instanceof HoldfastError && !error.retryable) return [];
      throw error;
    }
  });
  const migrated = new Set(others.flat());
  return [...doubts, ...suspects.map(({ name }) => name).filter((name) => migrated.has(name))];
}

async function mapInChunks<T, R>(items: readonly T[], map: (item: T) => Promise<R>): Promise<readonly R[]> {
  const results: R[] = [];
  for (let i = 0; i < items.length; i += READS_AT_ONCE)
    results.push(...(await Promise.all(items.slice(i, i + READS_AT_ONCE).map(map))));
  return results;
}

/** The records with their revisions. @throws HoldfastError as {@link readHistory} */
export async function readRecords(client: Pick<MigrationClient, 'execute'>, keyspace: string): Promise<Rows> {
  const rows: (readonly [MigrationRecord, number])[] = [];
  const knownKey = utf8(KNOWN_KEY);
  await readInterval(
    RECORDS,
    (page) => client.execute({ ...page, keyspace }),
    ({ key, value, revision }) => {
      const row = parseRow(value);
      const isKnownKey = equalBytes(key, knownKey);
      if (isKnownKey ? row === undefined : !isRecord(key, row))
        throw unsuitableError(keyspace, `has other rows under ${RECORD_PREFIX}`);
      if (!isKnownKey) rows.push([row as MigrationRecord, revision]);
    },
  ).catch(orMissing(keyspace));
  return rows;
}

/** False only if no migration has changed a keyspace after a revision, and it has no records of migrations itself. */
export async function isMigratedSince(
  client: MigrationClient,
  name: string,
  revision: number,
): Promise<boolean> {
  try {
    const { histories, revision: claimedAt } = await Governance.read(client, name);
    // 0.1.0 leaves no claims.
    if (claimedAt > revision || (histories.size === 0 && (await isUpgradedCluster(client)))) return true;
    // The batches of a statement change only its record.
    for (const history of histories)
      for (const [record, writtenAt] of await readRecords(client, history))
        if (writtenAt > revision && listTargets([record]).includes(name)) return true;
    return (await readRecords(client, name)).length > 0;
  } catch (error) {
    if (error instanceof HoldfastError && !error.retryable) return true;
    throw error;
  }
}

/**
 * Whether a backup from before a recovery can have effects of migrations whose records the recovery has lost. The batches of a statement
 * do not change the claims, so an incomplete statement always counts.
 *
 * @param saved the record that governs the keyspace in the backup
 */
export async function mayHaveLostMigrations(
  client: MigrationClient,
  name: string,
  saved: Uint8Array | undefined,
): Promise<boolean> {
  const governance = await Governance.read(client, name);
  if (!governance.equals(saved)) return true;
  for (const history of governance.histories)
    for (const [{ statements }] of await readRecords(client, history))
      if (statements.some(({ keyspace, state }) => keyspace === name && state === 'begun')) return true;
  return false;
}

function parseRow(value: Uint8Array): object | undefined {
  try {
    const row: unknown = JSON.parse(decodeUtf8(value) ?? '');
    return typeof row === 'object' && row !== null ? row : undefined;
  } catch {
    return undefined;
  }
}

/** Whoever may write to the keyspace can store anything there. */
function isRecord(
  key: Uint8Array,
  { version, file, statements, applied_at: appliedAt }: Partial<Record<keyof MigrationRecord, unknown>> = {},
): boolean {
  const isStatement = (one: Readonly<Record<string, unknown>> | null): boolean =>
    typeof one?.['keyspace'] === 'string' &&
    Array.isArray(one['sources'] ?? []) &&
    (appliedAt === undefined || one['state'] === 'applied');
  return (
    typeof version === 'number' &&
    decodeUtf8(key) === RECORD_PREFIX + version &&
    typeof file === 'string' &&
    Array.isArray(statements) &&
    statements.every(isStatement)
  );
}

/** Handles the error of a read: a missing keyspace has no rows, and a leaderless one has no strong reads. */
function orMissing(keyspace: string): (error: unknown) => undefined {
  return (error) => {
    if (hasCode(error, 'HF_KEYSPACE_NOT_FOUND')) return undefined;
    throw hasCode(error, 'HF_UNSUPPORTED') ? unsuitableError(keyspace, 'is leaderless') : error;
  };
}

function unsuitableError(keyspace: string, reason: string): HoldfastError {
  return badRequest(
    `${keyspace} cannot have the records of migrations, because it ${reason}: choose a new keyspace`,
  );
}
