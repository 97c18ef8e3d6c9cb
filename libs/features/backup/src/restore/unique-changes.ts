/** Finds out, without a write, what the unique indexes of a keyspace will make of a restore in place. */
import { decodeIndexRecord, indexRecordKey, SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import type { AbortSignalLike } from '@holdfast/client';
import { decodeDefinition, UniqueValues } from '@holdfast/index';
import { EMPTY_BYTES, equalBytes, formatKey, keyText, type KeyspaceId, pureKernels } from '@holdfast/io';
import { HoldfastError, INDEX_FAILURES, isJsonType, OpKind } from '@holdfast/wire';
import { InFlightWrites } from '../cluster/in-flight-writes.ts';
import { execute } from '../cluster/retry.ts';
import { readStoredValue, type StoredValue } from '../format/stored-value.ts';
import type { BackupWorld } from '../task.ts';
import type { RowChange } from './row-changes.ts';

/** Most unique values in memory. With more, each of several passes takes a share of them. */
const VALUES_MAX = 1_000_000;

/** The changes of a restore, which can be listed several times. */
type Changes = () => AsyncIterable<RowChange>;

/** A unique value that one changed row gives up, and another one gets. Both are named by their {@link keyText}. */
export interface Handover {
  readonly giver: string;
  readonly isGiverDeleted: boolean;
  readonly taker: string;
}

/** The rows that get a value, and those that give one up, by its {@link keyText}. */
interface Moves {
  readonly gained: Map<string, Uint8Array>;
  readonly left: Map<string, Omit<Handover, 'taker'>>;
}

/** One unique index of a keyspace in use. */
export class UniqueChanges {
  readonly #world: BackupWorld;
  readonly #keyspace: KeyspaceId;
  readonly #name: string;
  readonly #claims: KeyspaceId;
  readonly #values: UniqueValues;
  readonly #signal: AbortSignalLike | undefined;

  /**
   * @param building what to do with an index that is being built, and so does not know all values yet
   * @throws HoldfastError `HF_CONFLICT` to refuse it
   */
  static async list(
    world: BackupWorld,
    keyspace: KeyspaceId,
    signal: AbortSignalLike | undefined,
    building: 'refuse' | 'skip' = 'refuse',
  ): Promise<readonly UniqueChanges[]> {
    const all: UniqueChanges[] = [];
    for (const { name, unique, state } of await world.client.indexes.list(keyspace, { signal })) {
      if (!unique || state === 'failed' || state === 'dropping') continue;
      const key = indexRecordKey({ keyspace, name });
      const get = { kind: OpKind.get, keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId, key };
      const record = decodeIndexRecord((await execute(world, get, signal)).value);
      if (state !== 'ready' || record?.claims === undefined) {
        if (building === 'skip') continue;
        const detail = `the unique index ${name} is being built: try again when it is ready`;
        throw new HoldfastError('HF_CONFLICT', { detail });
      }
      const values = new UniqueValues(decodeDefinition(record.compiled));
      all.push(new UniqueChanges(world, keyspace, name, record.claims as KeyspaceId, values, signal));
    }
    return all;
  }

  private constructor(
    world: BackupWorld,
    keyspace: KeyspaceId,
    name: string,
    claims: KeyspaceId,
    values: UniqueValues,
    signal: AbortSignalLike | undefined,
  ) {
    this.#world = world;
    this.#keyspace = keyspace;
    this.#name = name;
    this.#claims = claims;
    this.#values = values;
    this.#signal = signal;
  }

  /**
   * @param checksOwners whether to look for rows that keep a value which a restored one needs
   * @throws HoldfastError `HF_NOT_UNIQUE` with the keys of both rows; `HF_VALUE_NOT_INDEXABLE`
   */
  async check(changes: Changes, checksOwners: boolean): Promise<readonly Handover[]> {
    const handovers: Handover[] = [];
    const todo = [{ share: 0, shares: 1 }];
    for (let next = todo.pop(); next !== undefined; next = todo.pop()) {
      const { share, shares } = next;
      const moves = await this.#listMoves(changes, (claim) => (claim[0] + 256 * claim[1]) % shares === share);
      if (moves === undefined) {
        todo.push({ share, shares: 2 * shares }, { share: share + shares, shares: 2 * shares });
        continue;
      }
      const reads = new InFlightWrites();
      for (const [claim, key] of moves.gained) {
        const giver = moves.left.get(claim);
        if (giver !== undefined) handovers.push({ ...giver, taker: keyText(key) });
        else if (checksOwners) await reads.add(this.#checkOwner(claim, key).then(() => 0));
      }
      await reads.finish();
    }
    return handovers;
  }

  /** Undefined if the share has too many values. */
  async #listMoves(changes: Changes, isInShare: (claim: Uint8Array) => boolean): Promise<Moves | undefined> {
    const { gained, left }: Moves = { gained: new Map(), left: new Map() };
    for await (const { key, before, after } of changes()) {
      const [old = [], next] = [before, after].map((stored) =>
        stored === undefined ? [] : this.#listClaims(readStoredValue(stored))?.filter(isInShare).map(keyText),
      );
      if (next === undefined) {
        const detail = `index ${this.#name}: ${INDEX_FAILURES.HF_VALUE_NOT_INDEXABLE} ${quote(key)} of the backup has too many values, or too large ones`;
        throw new HoldfastError('HF_VALUE_NOT_INDEXABLE', { detail });
      }
      for (const claim of old)
        if (!next.includes(claim))
          left.set(claim, { giver: keyText(key), isGiverDeleted: after === undefined });
      for (const claim of next.filter((one) => !old.includes(one))) {
        const rival = gained.get(claim);
        if (rival !== undefined) throw this.#notUnique(rival, key);
        gained.set(claim, key);
      }
      if (gained.size + left.size > VALUES_MAX) return undefined;
    }
    return { gained, left };
  }

  /** A claim is void if the row that it names no longer has the value (ADR 0119). */
  async #checkOwner(claim: string, key: Uint8Array): Promise<void> {
    const start = Uint8Array.from(claim, (char) => char.charCodeAt(0));
    const scan = { kind: OpKind.scan, keyspace: this.#claims, isOfIndex: true, key: start };
    const endKey = Uint8Array.of(...start, 0);
    const claims = (await execute(this.#world, { ...scan, endKey }, this.#signal)).rows();
    if (!claims.next() || equalBytes(claims.value, key)) return;
    const get = { kind: OpKind.get, keyspace: this.#keyspace, key: claims.value.slice() };
    const row = await execute(this.#world, get, this.#signal);
    if (row.found && this.#listClaims(row)?.some((one) => equalBytes(one, start)) === true)
      throw this.#notUnique(get.key, key);
  }

  /** Undefined for a row beyond the limits of the index. */
  #listClaims({ contentType, value }: Omit<StoredValue, 'expiresAtMs'>): readonly Uint8Array[] | undefined {
    const document = isJsonType(keyText(contentType)) ? value : EMPTY_BYTES;
    return this.#values.of(document)?.map((one) => pureKernels.sha256(one));
  }

  #notUnique(owner: Uint8Array, key: Uint8Array): HoldfastError {
    const detail = `index ${this.#name}: ${INDEX_FAILURES.HF_NOT_UNIQUE}: ${quote(owner)} and ${quote(key)}`;
    return new HoldfastError('HF_NOT_UNIQUE', { detail });
  }
}

/** The givers that stay, and the deleted ones that give to those. No other row has a value that any of them gets. */
export function listExchanging(handovers: readonly Handover[]): ReadonlySet<string> {
  const staying = new Set(handovers.filter((one) => !one.isGiverDeleted).map(({ giver }) => giver));
  return staying.union(
    new Set(handovers.filter(({ taker }) => staying.has(taker)).map(({ giver }) => giver)),
  );
}

export function quote(key: Uint8Array): string {
  return JSON.stringify(formatKey(key));
}
