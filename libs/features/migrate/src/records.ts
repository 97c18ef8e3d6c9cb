import { type KeyspaceInfo, readInterval } from '@holdfast/client';
import { decodeUtf8, equalBytes, utf8 } from '@holdfast/io';
import { badRequest, hasCode, type HoldfastError } from '@holdfast/wire';
import { Checkpoint } from './checkpoint.ts';
import type { MigrationRecord } from './history.ts';
import type { MigrationClient } from './migration-client.ts';
import { findRestored, type KnownKeyspaces } from './restores.ts';

/** The keys of the records begin with it, so that one short scan tells whether a keyspace has any. */
export const RECORD_PREFIX = 'migration/';
const RECORDS = { start: utf8(RECORD_PREFIX), end: utf8('migration0') };
const KNOWN_KEY = `${RECORD_PREFIX}keyspaces`;

/** The records of one application's migrations, compared with the keyspaces of the cluster. */
export interface History {
  /** The name of the keyspace of the records. */
  readonly keyspace: string;
  /** In the order of their numbers. */
  readonly records: readonly MigrationRecord[];
  /** The revisions of the records, by their numbers. */
  readonly revisions: ReadonlyMap<number, number>;
  /** The keyspaces that exist, as far as the caller can see them. */
  readonly keyspaces: readonly KeyspaceInfo[];
  readonly known: KnownKeyspaces;
  /** The row from which `known` was read. */
  readonly knownRow: Checkpoint<KnownKeyspaces>;
  /** No run and no mark had stored anything when the keyspaces were listed. */
  readonly isNew: boolean;
  /** See {@link findRestored}. */
  readonly restored: ReadonlySet<string>;
}

/**
 * A keyspace that does not exist has no records.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` if the keyspace is leaderless, or has other rows under the prefix
 */
export async function readHistory(client: MigrationClient, keyspace: string): Promise<History> {
  const knownRow = new Checkpoint<KnownKeyspaces>(client, keyspace, KNOWN_KEY);
  const readKnown = async (): Promise<KnownKeyspaces> =>
    (await knownRow.read().catch(orMissing(keyspace))) ?? {};
  for (;;) {
    const rows = await readRecords(client, keyspace);
    const known = await readKnown();
    const { revision } = knownRow;
    const keyspaces = await client.keyspaces.list();
    const restored = findRestored(known, keyspaces);
    if (restored.size > 0 || revision === 0) await readKnown();
    // A keyspace that a run has created between these reads must not be taken for a restored one, or for one of other records.
    if (knownRow.revision !== revision) continue;
    const records = rows.map(([record]) => record).sort((a, b) => a.version - b.version);
    const revisions = new Map(rows.map(([{ version }, at]) => [version, at]));
    const isNew = revision === 0 && records.length === 0;
    return { keyspace, records, revisions, keyspaces, known, knownRow, isNew, restored };
  }
}

/** The records with their revisions. @throws HoldfastError as {@link readHistory} */
export async function readRecords(
  client: Pick<MigrationClient, 'execute'>,
  keyspace: string,
): Promise<readonly (readonly [MigrationRecord, number])[]> {
  const rows: (readonly [MigrationRecord, number])[] = [];
  const knownKey = utf8(KNOWN_KEY);
  await readInterval(
    RECORDS,
    (page) => client.execute({ ...page, keyspace }),
    ({ key, value, revision }) => {
      const row = parseRow(value);
      const isKnownKey = equalBytes(key, knownKey);
      if (isKnownKey ? row === undefined : !isRecord(row))
        throw unsuitableError(keyspace, `has other rows under ${RECORD_PREFIX}`);
      if (!isKnownKey) rows.push([row as MigrationRecord, revision]);
    },
  ).catch(orMissing(keyspace));
  return rows;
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
function isRecord({
  version,
  file,
  statements,
}: Partial<Record<keyof MigrationRecord, unknown>> = {}): boolean {
  const isStatement = (one: Readonly<Record<string, unknown>> | null): boolean =>
    typeof one?.['keyspace'] === 'string' && Array.isArray(one['sources'] ?? []);
  return (
    typeof version === 'number' &&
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
