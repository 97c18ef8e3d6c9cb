/**
 * For each keyspace that migrations change, a system record says which history governs it, for which keys, and what the records of that
 * history contain. It is written with those records, and only for a caller who may write the keyspace itself. So records that are
 * missing, are those of another history, or were written by somebody else, put the migrations in doubt (ADR 0159).
 */
import { decodeKeyspaceRecord, governanceKey, KEYSPACE_RECORDS, SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import { type KeyspaceInfo, readInterval } from '@holdfast/client';
import { base64Url, decodeJsonObject, keyspaceId, pureKernels, toHex, utf8 } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { Checkpoint, type Effects, isUnchangedSince, putJson } from '@holdfast/transactions';
import type { MigrationRecord } from './history.ts';
import type { MigrationClient } from './migration-client.ts';
import type { Migration } from './migration-files.ts';
import { isIncarnation } from './restores.ts';

const SYSTEM_KEYSPACE = keyspaceId(SYSTEM_KEYSPACE_ID);

/** Intervals of keys in hexadecimal, which keeps their order, by keyspace. Of a keyspace that is not listed, all keys. */
type Scope = Readonly<Record<string, readonly (readonly [start: string, end: string])[] | undefined>>;

/** What one history has done to a keyspace, for some of its keys. */
interface Claim {
  /** The keyspace of the records. */
  readonly history: string;
  /** The keys that the caller could write in the keyspace, and read in its sources. */
  readonly scope: Scope;
  /** Of the keyspace. Absent: it did not exist. */
  readonly id?: number | undefined;
  readonly restored_at?: number | undefined;
  /** The number and the digest of the recorded statements on the keyspace. No digest: another history has taken over. */
  readonly statements: number;
  readonly digest?: string | undefined;
}

/** The records of a history, and the keyspaces, at one moment. */
export interface Snapshot {
  /** The keyspace of the records. */
  readonly keyspace: string;
  readonly records: readonly MigrationRecord[];
  /** The keyspaces that exist, as far as the caller can see them. */
  readonly keyspaces: readonly KeyspaceInfo[];
}

/**
 * - `unclaimed`: no history has changed these keys, as far as the claims show.
 * - `unconfirmed`: the history has no claim on the keyspace yet, as when only 0.1.0 has migrated it.
 */
type Verdict = 'confirmed' | 'unclaimed' | 'unconfirmed' | 'in_doubt';

/** The system record of one keyspace, as it was read. */
export class Governance {
  readonly name: string;
  readonly #client: MigrationClient;
  /** Of its last change; 0 if there is no record. */
  readonly revision: number;
  readonly #claims: readonly Claim[];

  private constructor(client: MigrationClient, name: string, revision: number, claims: readonly Claim[]) {
    this.#client = client;
    this.name = name;
    this.revision = revision;
    this.#claims = claims;
  }

  static async read(client: MigrationClient, name: string): Promise<Governance> {
    const row = new Checkpoint<{ readonly claims: readonly Claim[] }>(
      client,
      SYSTEM_KEYSPACE,
      governanceKey(name),
    );
    const { claims = [] } = (await row.read()) ?? {};
    return new Governance(client, name, row.revision, claims);
  }

  /** The keyspaces of the records of all histories that have a claim. */
  get histories(): ReadonlySet<string> {
    return new Set(this.#claims.map(({ history }) => history));
  }

  /** @param value an earlier version of the record; undefined: there was none */
  equals(value: Uint8Array | undefined): boolean {
    if (value === undefined) return this.#claims.length === 0;
    return JSON.stringify(decodeJsonObject(value)) === JSON.stringify({ claims: this.#claims });
  }

  /** Whether the caller may write all keys of the keyspace. */
  get isWhollyWritable(): boolean {
    return this.#client.findGrantedKeys?.('write', this.name) === undefined;
  }

  judge(snapshot: Snapshot): Verdict {
    const { own, info, lastKind } = this.#describe(snapshot);
    // A doubt is reported only to those who can see the keyspace.
    if (own.scope[this.name]?.length === 0) return 'confirmed';
    const ownClaims = this.#claims.filter(({ history }) => history === own.history);
    const isSameKeyspace = ({ id, ...claim }: Claim): boolean =>
      info === undefined ||
      (id === undefined ? lastKind === 'createKeyspace' : isIncarnation(info, { ...claim, id }));
    const isCovering = (claim: Claim): boolean => covers(claim.scope, own.scope);
    if (ownClaims.some((claim) => claim.digest === own.digest && isCovering(claim) && isSameKeyspace(claim)))
      return 'confirmed';
    if (own.statements === 0) {
      const isChanged = this.#claims.some(
        ({ id, statements, scope }) =>
          id !== undefined &&
          info !== undefined &&
          id >= (info.origin ?? info.id) &&
          statements > 0 &&
          overlaps(scope, own.scope),
      );
      return isChanged ? 'in_doubt' : 'unclaimed';
    }
    return ownClaims.length === 0 ? 'unconfirmed' : 'in_doubt';
  }

  /**
   * The part of a transaction that confirms the records of a snapshot, for the keys of the caller.
   *
   * @param isMarked an operator has decided about the records
   * @throws HoldfastError `HF_FORBIDDEN` unless the caller may write some of them
   */
  confirm(snapshot: Snapshot, isMarked = false): Effects {
    if (this.#client.findGrantedKeys?.('write', this.name)?.length === 0)
      throw new HoldfastError('HF_FORBIDDEN', { detail: `the token has no grant to write ${this.name}` });
    const { own } = this.#describe(snapshot);
    const isOwn = ({ history }: Claim): boolean => history === own.history;
    // Migrations that have not run here, but are marked as applied, are those of the other histories.
    const takesOver =
      isMarked &&
      own.statements > 0 &&
      !this.#claims.some((claim) => isOwn(claim) && claim.digest !== undefined);
    const kept = this.#claims
      .filter((claim) => !isOwn(claim) || !covers(own.scope, claim.scope))
      .map((claim) =>
        takesOver && overlaps(claim.scope, own.scope) ? { ...claim, digest: undefined } : claim,
      );
    const place = { keyspace: SYSTEM_KEYSPACE, key: utf8(governanceKey(this.name)) };
    return {
      checks: [{ ...place, ...isUnchangedSince(this.revision) }],
      writes: [{ ...place, ...putJson({ claims: [...kept, own] }, 'never') }],
    };
  }

  #describe({ keyspace: history, records, keyspaces }: Snapshot): {
    readonly own: Claim;
    readonly info: KeyspaceInfo | undefined;
    readonly lastKind: string | undefined;
  } {
    const statements = listStatements(records, this.name);
    const info = keyspaces.find(({ name, state }) => name === this.name && state === 'active');
    const findKeys = (role: 'read' | 'write', name: string): Scope[string] =>
      this.#client.findGrantedKeys?.(role, name)?.map(({ start, end }) => [toHex(start), toHex(end)]);
    const writable = findKeys('write', this.name);
    const sources = statements.flatMap(({ statement }) => statement.sources ?? []);
    const scope = Object.fromEntries([
      // A source that the caller cannot read at all was not read by its statements.
      ...[...new Set(sources)]
        .map((name): [string, Scope[string]] => [name, findKeys('read', name)])
        .filter(([, keys]) => keys?.length !== 0),
      [this.name, writable?.length === 0 ? findKeys('read', this.name) : writable],
    ]);
    const digest = base64Url(pureKernels.sha256(utf8(JSON.stringify(statements))));
    return {
      own: {
        history,
        scope,
        id: info?.id,
        restored_at: info?.restoredAt,
        statements: statements.length,
        digest,
      },
      info,
      lastKind: statements.at(-1)?.statement.kind,
    };
  }
}

/** The keyspaces that these migrations change. */
export function listTargets(
  records: readonly MigrationRecord[],
  migrations: readonly Migration[] = [],
): readonly string[] {
  const effects = [
    ...records.flatMap(({ statements }) => statements),
    ...migrations.flatMap(({ steps }) => steps.map(({ action }) => action)),
  ];
  return [...new Set(effects.map(({ keyspace }) => keyspace))];
}

/** The keyspaces whose statements differ between two states of the records. */
export function listChangedTargets(
  before: readonly MigrationRecord[],
  after: readonly MigrationRecord[],
): readonly string[] {
  return listTargets([...before, ...after]).filter(
    (name) => JSON.stringify(listStatements(before, name)) !== JSON.stringify(listStatements(after, name)),
  );
}

/** Whether a process of 0.1.0 has created a keyspace of this cluster, or has changed one, and so may have applied migrations. */
export async function isUpgradedCluster(client: MigrationClient): Promise<boolean> {
  let isUpgraded = false;
  await readInterval(
    KEYSPACE_RECORDS,
    (page) => client.execute({ ...page, keyspace: SYSTEM_KEYSPACE }),
    ({ value }) => {
      const record = decodeKeyspaceRecord(value);
      isUpgraded ||= record?.name !== 'default' && record?.tracksMigrations !== true;
    },
  );
  return isUpgraded;
}

function listStatements(records: readonly MigrationRecord[], name: string) {
  return records
    .toSorted((a, b) => a.version - b.version)
    .flatMap(({ version, statements }) =>
      statements.flatMap((statement, position) =>
        statement.keyspace === name ? { version, position, statement } : [],
      ),
    );
}

function listSpans(scope: Scope, name: string): Scope[string] {
  return Object.hasOwn(scope, name) ? scope[name] : undefined;
}

function covers(wide: Scope, narrow: Scope): boolean {
  return Object.entries(wide).every(
    ([name, spans]) =>
      spans === undefined ||
      listSpans(narrow, name)?.every(([start, end]) =>
        spans.some(([from, to]) => from <= start && end <= to),
      ) === true,
  );
}

function overlaps(a: Scope, b: Scope): boolean {
  return Object.entries(a).every(
    ([name, spans]) =>
      spans === undefined ||
      (listSpans(b, name)?.some(([start, end]) => spans.some(([from, to]) => from < end && start < to)) ??
        true),
  );
}
