import { decodeIndexRecord, indexRecordInterval } from '@holdfast/catalog';
import { type KeyspaceId, LruMap } from '@holdfast/io';
import type { GlobalIndex, GlobalIndexes } from '@holdfast/query';
import type { CallOptions, Transport } from '@holdfast/transport';
import { decodeDefinition } from '@holdfast/index';
import { ClusterRecords } from '../cluster-records.ts';
import { mayLackClaims, readRecoveredAt } from './index-records.ts';

/** A list of this age is read again in the background, in milliseconds. */
const REFRESH_MS = 1000;
/**
 * A list of this age proves nothing, in milliseconds. An index that is dropped refuses its readers, but a recovery from the loss of a
 * majority can make it incomplete without that. It takes longer than this.
 */
const TRUSTED_MS = 2000;
/** Keyspaces whose lists are kept. The least recently read one is forgotten first. */
const KEYSPACES_MAX = 4096;

interface Listed {
  /** When the read began, by the monotonic clock. */
  readonly atMs: number;
  readonly indexes: readonly GlobalIndex[];
}

/** Caches the complete global and unique indexes of the keyspaces that this client queries over several ranges. */
export class CachedGlobalIndexes implements GlobalIndexes {
  readonly #transport: Transport;
  readonly #listed = new LruMap<KeyspaceId, Listed>(KEYSPACES_MAX);
  readonly #reading = new Map<KeyspaceId, Promise<Listed>>();

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  async list(keyspace: KeyspaceId, options: CallOptions): Promise<readonly GlobalIndex[]> {
    const known = this.#listed.get(keyspace);
    if (known === undefined) return (await this.#read(keyspace, options)).indexes;
    if (this.#ageMs(known) >= REFRESH_MS) this.#refresh(keyspace, options).catch(() => undefined);
    return known.indexes;
  }

  async confirm(keyspace: KeyspaceId, { id }: GlobalIndex, options: CallOptions): Promise<boolean> {
    const known = this.#listed.get(keyspace);
    const isTrusted = known !== undefined && this.#ageMs(known) < TRUSTED_MS;
    const listed = isTrusted ? known : await this.#refresh(keyspace, options);
    return this.#ageMs(listed) < TRUSTED_MS && listed.indexes.some((index) => index.id === id);
  }

  forget(keyspace: KeyspaceId): void {
    this.#listed.delete(keyspace);
  }

  #ageMs({ atMs }: Listed): number {
    return this.#transport.clock.monotonicMs() - atMs;
  }

  /** Concurrent statements share one read. */
  #refresh(keyspace: KeyspaceId, { deadlineMs = TRUSTED_MS }: CallOptions): Promise<Listed> {
    let reading = this.#reading.get(keyspace);
    if (reading === undefined) {
      reading = this.#read(keyspace, { deadlineMs: Math.min(deadlineMs, TRUSTED_MS) }).finally(() =>
        this.#reading.delete(keyspace),
      );
      this.#reading.set(keyspace, reading);
    }
    return reading;
  }

  async #read(keyspace: KeyspaceId, { deadlineMs = TRUSTED_MS }: CallOptions): Promise<Listed> {
    const atMs = this.#transport.clock.monotonicMs();
    // Queries do not depend on `meta`: while it is unavailable, they ask every range.
    if (this.#listed.get(keyspace) === undefined)
      this.#listed.set(keyspace, { atMs: -TRUSTED_MS, indexes: [] });
    const options = { deadlineMs: Math.min(deadlineMs, TRUSTED_MS) };
    const [stored, recoveredAt] = await Promise.all([
      new ClusterRecords(this.#transport, decodeIndexRecord).list(indexRecordInterval(keyspace), options),
      readRecoveredAt(this.#transport, options),
    ]);
    const indexes = stored.flatMap((one): GlobalIndex[] => {
      const { id, name, claims, state, isBuilt, isGlobal } = one.record;
      if (claims === undefined || state !== 'active' || isBuilt !== true || mayLackClaims(one, recoveredAt))
        return [];
      return [
        {
          ...decodeDefinition(one.record.compiled),
          id,
          name,
          claims,
          isUnique: isGlobal !== true,
          completeAt: one.revision,
        },
      ];
    });
    const listed = { atMs, indexes };
    if (atMs >= (this.#listed.get(keyspace)?.atMs ?? atMs)) this.#listed.set(keyspace, listed);
    return listed;
  }
}
