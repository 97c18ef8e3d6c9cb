import { decodeIndexRecord, indexRecordInterval } from '@holdfast/catalog';
import { decodeDefinition } from '@holdfast/index';
import { type KeyspaceId, LruMap } from '@holdfast/io';
import type { UniqueIndex, UniqueIndexes } from '@holdfast/query';
import type { CallOptions, Transport } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import { ClusterRecords } from '../cluster-records.ts';

/** For so many milliseconds after a read has begun, a keyspace counts as having no unique index. */
const ABSENT_MS = 1000;
/** The longest wait for `meta` of a statement that can do without it, in milliseconds. */
const OPTIONAL_MS_MAX = 500;
/** Keyspaces that are remembered. The least recently used one is forgotten first. */
const KEYSPACES_MAX = 4096;

interface Known {
  /** When the read began, by the monotonic clock. */
  readonly atMs: number;
  readonly isEmpty: boolean;
}

/**
 * Reads the unique indexes for `ON CONFLICT` from `meta`. Only their absence is cached: the commit refuses the duplicates of an index
 * that a statement has missed, but nothing would notice that it has skipped a row for an index that is gone.
 */
export class UniqueIndexReader implements UniqueIndexes {
  readonly #transport: Transport;
  readonly #known = new LruMap<KeyspaceId, Known>(KEYSPACES_MAX);

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  async list(keyspace: KeyspaceId, isLatest: boolean, options: CallOptions): Promise<readonly UniqueIndex[]> {
    const { clock } = this.#transport;
    const known = this.#known.get(keyspace);
    if (isLatest || known?.isEmpty === false) return this.#read(keyspace, options);
    if (known !== undefined && clock.monotonicMs() - known.atMs < ABSENT_MS) return [];
    const { deadlineMs = this.#transport.deadlineMs } = options;
    try {
      return await this.#read(keyspace, { deadlineMs: Math.min(OPTIONAL_MS_MAX, Math.ceil(deadlineMs / 4)) });
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      // Writes to a keyspace without unique indexes do not depend on `meta`.
      this.#remember(keyspace, { atMs: clock.monotonicMs(), isEmpty: true });
      return [];
    }
  }

  /** This client has created an index, so its next statement must know it. */
  clear(): void {
    this.#known.clear();
  }

  async #read(keyspace: KeyspaceId, options: CallOptions): Promise<readonly UniqueIndex[]> {
    const atMs = this.#transport.clock.monotonicMs();
    const records = new ClusterRecords(this.#transport, decodeIndexRecord);
    const stored = await records.list(indexRecordInterval(keyspace), options);
    const indexes = stored.flatMap(({ record }): UniqueIndex[] => {
      const { name, compiled, where: whereText, claims, isGlobal, state, isBuilt, replaces } = record;
      if (claims === undefined || isGlobal === true || state === 'dropping' || state === 'failed') return [];
      // During a rebuild, the previous index stays in force.
      const isComplete = isBuilt === true || replaces?.claims !== undefined;
      return [{ ...decodeDefinition(compiled), name, whereText, isComplete }];
    });
    this.#remember(keyspace, { atMs, isEmpty: indexes.length === 0 });
    return indexes;
  }

  #remember(keyspace: KeyspaceId, known: Known): void {
    if (known.atMs >= (this.#known.get(keyspace)?.atMs ?? known.atMs)) this.#known.set(keyspace, known);
  }
}
