import type { Change, ChangeLog, Freshness, Period } from '../history.ts';
import { type Row, type Snapshot, VersionedMap } from '../reference/versioned-map.ts';
import { formatKey, JSON_TYPE, type RowKey } from '../schema.ts';

/** How far the time of the nodes may differ from true time, for expiry and staleness. */
export const CLOCK_ERROR_MS = 400;

/** The most rows near their expiry for which every combination of present and expired is tried. */
const EXPIRING_ROWS_MAX = 12;

/** The period in which a time to live ends. */
export interface Expiry extends Period {
  /** The row may also have no time to live at all. The period then has no end. */
  readonly isUncertain?: true | undefined;
}

/** A version of a key, and what is known about when it was committed. All times are true times. */
export interface Version extends Change {
  readonly previous: Version | undefined;
  /** It was committed at this time or later. */
  notBeforeMs: number;
  /** It was committed by this time, so every strong request that begins later must see it. */
  committedByMs: number;
  expiry: Expiry | undefined;
  /** A request or an expiry accounts for it. */
  isExplained: boolean;
}

/** The time of a request, as far as it decides which rows have expired. */
interface ExpiryView {
  /** Rows that may have expired by this time can be missing. */
  readonly endMs: number;
  /** Rows that have certainly expired by this time must be missing. */
  readonly startMs: number;
}

/** The versions of all keys, related to true time. */
export class Timeline extends VersionedMap<Version> {
  /** In the order of their revisions. Deletions of keys without a value are left out, because they change nothing. */
  readonly all: Version[] = [];

  constructor(log: ChangeLog) {
    super();
    const changes = Object.values(log).flatMap((keyspace) => keyspace.changes);
    for (const change of changes.toSorted((x, y) => x.revision - y.revision)) {
      const previous = this.versions(change).at(-1);
      if (change.value === undefined && previous?.value === undefined) continue;
      const version: Version = {
        ...change,
        previous,
        notBeforeMs: 0,
        committedByMs: Number.POSITIVE_INFINITY,
        expiry: undefined,
        isExplained: false,
      };
      this.add(version);
      this.all.push(version);
    }
  }

  /** The version that was written at exactly this revision. */
  exactly(key: RowKey, revision: number): Version | undefined {
    const version = this.at(key, revision);
    return version?.revision === revision ? version : undefined;
  }

  /** Records that a client knew of a version at this time, which also proves that the earlier ones were committed. */
  observed(key: RowKey, revision: number, atMs: number): void {
    let version = this.exactly(key, revision);
    for (; version !== undefined && version.committedByMs > atMs; version = version.previous) {
      version.committedByMs = atMs;
    }
  }

  /** The newest version of a key that was certainly committed before a time. */
  committedBefore(key: RowKey, atMs: number): Version | undefined {
    return this.last(key, ({ committedByMs }) => committedByMs < atMs);
  }

  /** The lowest revision at which a read of these keys may be served. */
  floor(keys: readonly RowKey[], startMs: number, freshness: Freshness = {}): number {
    const { consistency = 'strong', maxStalenessMs = 0, minRevision = 0 } = freshness;
    const staleMs = { strong: 0, bounded: maxStalenessMs + CLOCK_ERROR_MS, eventual: startMs }[consistency];
    return Math.max(
      newest(keys, (key) => this.committedBefore(key, startMs - staleMs)),
      newest(keys, (key) => this.at(key, minRevision)),
    );
  }

  /** One revision for each state of these keys that a request may have seen, newest first. */
  *revisionsDuring(keys: readonly RowKey[], period: Period, freshness: Freshness = {}): Generator<number> {
    const floor = this.floor(keys, period.startMs, freshness);
    const ceiling = newest(keys, (key) => this.last(key, ({ notBeforeMs }) => notBeforeMs <= period.endMs));
    for (let revision = Math.max(floor, ceiling); ;) {
      yield revision;
      if (revision <= floor) return;
      const below = revision - 1;
      revision = newest(keys, (key) => this.at(key, below));
    }
  }

  /**
   * The states of these keys at a revision. There are several, because a row is hidden from the end of its time to live,
   * which can be earlier than the change that removes it, and because it can be uncertain whether a row has one.
   */
  *snapshots(keys: readonly RowKey[], revision: number, { startMs, endMs }: ExpiryView): Generator<Snapshot> {
    const rows = new Map<string, Row>();
    const expiring = new Set<string>();
    const uncertain = new Set<string>();
    for (const key of keys) {
      const version = this.at(key, revision);
      if (version?.value === undefined) continue;
      const { value, contentType = JSON_TYPE, expiry } = version;
      if (expiry !== undefined && expiry.endMs < startMs) continue;
      rows.set(formatKey(key), {
        value,
        contentType,
        revision: version.revision,
        expires: expiry !== undefined,
      });
      if (expiry !== undefined && expiry.startMs <= endMs) expiring.add(formatKey(key));
      if (expiry?.isUncertain === true) uncertain.add(formatKey(key));
    }
    for (const lasting of subsets(uncertain)) {
      for (const hidden of subsets(expiring)) {
        yield (key) => {
          const name = formatKey(key);
          const row = hidden.has(name) ? undefined : rows.get(name);
          return row !== undefined && lasting.has(name) ? { ...row, expires: false } : row;
        };
      }
    }
  }
}

/** The empty set first. */
function* subsets(rows: ReadonlySet<string>): Generator<ReadonlySet<string>> {
  const names = [...rows].slice(0, EXPIRING_ROWS_MAX);
  for (let subset = 0; subset < 2 ** names.length; subset++)
    yield new Set(names.filter((_, bit) => (subset & (1 << bit)) !== 0));
}

function newest(keys: readonly RowKey[], version: (key: RowKey) => Version | undefined): number {
  return keys.reduce((revision, key) => Math.max(revision, version(key)?.revision ?? 0), 0);
}

/** Whether a version's time to live may have ended by this time. */
export function mayHaveExpired({ expiry }: Version, atMs: number): boolean {
  return expiry !== undefined && expiry.startMs <= atMs;
}
