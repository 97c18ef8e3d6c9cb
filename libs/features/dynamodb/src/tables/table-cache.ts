import { type Clock, LruMap } from '@holdfast/io';
import type { Cluster } from '../requests/cluster.ts';
import { Table } from './table.ts';

/** An older entry is read again in the background, in milliseconds. */
const REFRESH_MS = 700;
/** An older entry is read again before it is used. So all gateways know a change after this time. */
export const STALE_MS = 2000;
const READ_DEADLINE_MS = 10_000;
const CACHED_TABLES = 10_000;

/**
 * The definitions of tables, by the names of their keyspaces. Operations name a keyspace by its id, whose key schema never changes. So
 * an outdated entry can only lack a change of indexes that has not been acknowledged yet, or lead to `HF_KEYSPACE_NOT_FOUND`.
 */
export class TableCache {
  readonly #keyspaces: Cluster['keyspaceAdmin'];
  readonly #clock: Clock;
  readonly #entries = new LruMap<
    string,
    { readonly table: Table; checkedAtMs: number; readonly readAtMs: number }
  >(CACHED_TABLES);

  constructor(keyspaces: Cluster['keyspaceAdmin'], clock: Clock) {
    this.#keyspaces = keyspaces;
    this.#clock = clock;
  }

  /** The cached table; undefined if it is missing or stale, and has to be read. */
  peek(keyspace: string): Table | undefined {
    const entry = this.#entries.get(keyspace);
    const nowMs = this.#clock.monotonicMs();
    if (entry === undefined || nowMs - entry.readAtMs > STALE_MS) return undefined;
    if (nowMs - entry.checkedAtMs > REFRESH_MS) {
      entry.checkedAtMs = nowMs;
      // A request reports the error once the entry is stale.
      this.read(keyspace, READ_DEADLINE_MS).catch(() => undefined);
    }
    return entry.table;
  }

  async read(keyspace: string, deadlineMs: number): Promise<Table | undefined> {
    const readAtMs = this.#clock.monotonicMs();
    const table = Table.of(await this.#keyspaces.describe(keyspace, { deadlineMs }));
    if ((this.#entries.get(keyspace)?.readAtMs ?? readAtMs) > readAtMs) return table;
    if (table === undefined) this.#entries.delete(keyspace);
    else this.#entries.set(keyspace, { table, readAtMs, checkedAtMs: readAtMs });
    return table;
  }
}
