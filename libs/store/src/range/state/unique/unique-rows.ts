import { BytesMap, equalBytes, pureKernels } from '@holdfast/io';
import {
  computingSteps,
  GlobalEntries,
  type IndexedDocument,
  IndexedPaths,
  type IndexFields,
  UNIQUE_COMPOUND_BYTES_MAX,
  UNIQUE_VALUES_MAX,
  UniqueValues,
} from '@holdfast/index';
import type { Pacing } from '@holdfast/expression';
import { StepKind, type TransactionStep } from '@holdfast/wire';
import type { LiveVersion } from '../writes/command-overlay.ts';
import type { Decision, ReadLive } from '../writes/decision.ts';
import { ENTRY_STEPS, finish, rowSteps, UNPACED, type Work } from '../indexes/paced-work.ts';
import type { RangeIndex } from '../indexes/range-index.ts';
import { readDocument } from '../indexes/row-entries.ts';
import { dataKey, decodeKeyspaceId, decodeUserKey } from '../../../base/tree-keys.ts';
import { type Claim, type ClaimChanges, UNCLAIMABLE } from './claim.ts';
import { mayHideUniqueValue } from './opaque-rows.ts';

interface UniqueIndex {
  readonly name: string;
  /** The keyspace of its claims. */
  readonly claims: number;
  readonly fields: IndexFields;
  /** Those of all unique indexes of the keyspace. */
  readonly paths: IndexedPaths;
  readonly isGlobal: boolean;
  /** The values of a unique index, or the entries of a global one. */
  readonly values: {
    of(document: Uint8Array | IndexedDocument, userKey: Uint8Array): readonly Uint8Array[] | undefined;
  };
}

/** Steps per byte of an array whose elements are all equal, which is the worst case. */
const COMPOUND_STEPS = 16;

const NO_VALUES: readonly Uint8Array[] = [];

function claimKey({ claims, isGlobal }: UniqueIndex, value: Uint8Array): Uint8Array {
  return dataKey(claims, isGlobal ? value : pureKernels.sha256(value));
}

/** The claims that rows of a range need, according to its unique and global indexes. */
export class UniqueRows {
  readonly #indexes: ReadonlyMap<number, readonly UniqueIndex[]>;
  /** Is charged for every row. Methods that cannot pause leave that to their callers. */
  readonly pacing: Pacing;

  private constructor(indexes: ReadonlyMap<number, readonly UniqueIndex[]>, pacing: Pacing) {
    this.pacing = pacing;
    this.#indexes = indexes;
  }

  /** Undefined when no index of the range is unique or global: its writes cost nothing more then. */
  static of(indexes: readonly RangeIndex[], pacing: Pacing = UNPACED): UniqueRows | undefined {
    const inForce = indexes.flatMap(({ keyspace, name, fields, where, claims, isGlobal = false, state }) =>
      claims === undefined || state === 'dropping' || state === 'failed'
        ? []
        : [{ keyspace, name, fields, where, claims, isGlobal }],
    );
    const byKeyspace = new Map<number, readonly UniqueIndex[]>();
    for (const [keyspace, own] of Map.groupBy(inForce, (index) => index.keyspace)) {
      const paths = new IndexedPaths(own);
      byKeyspace.set(
        keyspace,
        own.map((index) => ({
          ...index,
          paths,
          values: index.isGlobal ? new GlobalEntries(index, paths) : new UniqueValues(index, paths),
        })),
      );
    }
    return byKeyspace.size === 0 ? undefined : new UniqueRows(byKeyspace, pacing);
  }

  has(keyspace: number): boolean {
    return this.#indexes.has(keyspace);
  }

  /** Whether a step cannot be in its keyspace: a claim names the key of its row, which is not known yet. */
  forbids({ kind, keyspace }: Pick<TransactionStep, 'kind' | 'keyspace'>): boolean {
    return kind === StepKind.putAtRevision && this.has(keyspace);
  }

  /** The name of the index with a claim; undefined when it is not known here. */
  resolveName({ key, row }: Claim): string | undefined {
    return this.#indexOf(key, row)?.name;
  }

  /**
   * What a write of a row changes. It pauses between the indexes.
   * @param key tree key
   * @param before stored value; undefined: there is no row. All three must stay valid until the work has ended
   */
  *changes(
    key: Uint8Array,
    before: Uint8Array | undefined,
    after: Uint8Array | undefined,
  ): Work<ClaimChanges> {
    const claimed: Claim[] = [];
    const left: Claim[] = [];
    const row = key.slice();
    const indexes = this.#indexes.get(decodeKeyspaceId(key)) ?? [];
    const [replaced, written] = [before, after].map(
      (stored) => stored && indexes.at(0)?.paths.open(readDocument(stored)),
    );
    for (const index of indexes) {
      const old = (yield* this.#pacedValues(index, row, before, replaced)) ?? NO_VALUES;
      const now = yield* this.#pacedValues(index, row, after, written);
      if (after !== undefined) claimed.push(...claimsFor(index, row, after, now, old));
      for (const value of old)
        if (!includes(now ?? NO_VALUES, value)) left.push({ key: claimKey(index, value), row });
    }
    return { claimed, left };
  }

  *#pacedValues(
    index: UniqueIndex,
    row: Uint8Array,
    stored: Uint8Array | undefined,
    document: IndexedDocument | undefined,
  ): Work<readonly Uint8Array[] | undefined> {
    if (stored === undefined) return NO_VALUES;
    if (this.pacing.isOver) yield this.pacing.wait();
    return this.#chargedValues(index, row, stored, document);
  }

  /** Undefined: the row is beyond the limits of the index. */
  #chargedValues(
    index: UniqueIndex,
    row: Uint8Array,
    stored: Uint8Array,
    document?: IndexedDocument,
  ): readonly Uint8Array[] | undefined {
    const found = index.values.of(document ?? readDocument(stored), decodeUserKey(row));
    const compoundSteps = COMPOUND_STEPS * Math.min(stored.length, UNIQUE_COMPOUND_BYTES_MAX);
    const readSteps = rowSteps(stored) + computingSteps(index, stored.length);
    this.pacing.charge(readSteps + compoundSteps + ENTRY_STEPS * (found?.length ?? UNIQUE_VALUES_MAX));
    return found;
  }

  /** The claims that a row needs, without a pause. */
  needed(key: Uint8Array, stored: Uint8Array): readonly Claim[] {
    return (this.#indexes.get(decodeKeyspaceId(key)) ?? []).flatMap((index) =>
      claimsFor(index, key.slice(), stored, this.#chargedValues(index, key, stored), NO_VALUES),
    );
  }

  /** Whether a row has the value of a claim, without a pause. @param stored its value */
  holds({ key, row }: Claim, stored: Uint8Array): boolean {
    const index = this.#indexOf(key, row);
    if (index === undefined) return false;
    const values = this.#chargedValues(index, row, stored) ?? NO_VALUES;
    return values.some((value) => equalBytes(claimKey(index, value), key));
  }

  #indexOf(claim: Uint8Array, row: Uint8Array): UniqueIndex | undefined {
    return this.#indexes.get(decodeKeyspaceId(row))?.find(({ claims }) => claims === decodeKeyspaceId(claim));
  }
}

/**
 * What the writes of a decision change.
 * @param liveOf the state before
 */
export function computeClaims(
  unique: UniqueRows,
  writes: Decision['writes'],
  readLive: ReadLive,
): ClaimChanges | Promise<ClaimChanges> {
  // The last write of a key counts.
  const rows = new BytesMap<Decision['writes'][number]>();
  for (const write of writes) if (unique.has(decodeKeyspaceId(write.key))) rows.set(write.key, write);
  function* collect(): Work<ClaimChanges> {
    const claimed: Claim[] = [];
    const left: Claim[] = [];
    for (const { key, value } of rows.values()) {
      let before: Uint8Array | undefined;
      // What the tree returns can be a view that is not valid after a turn.
      const keep = (version: LiveVersion): void => void (before = version.value?.slice());
      const live = readLive(key);
      if (live instanceof Promise) yield live.then(keep);
      else keep(live);
      const changes = yield* unique.changes(key, before, value);
      claimed.push(...changes.claimed);
      left.push(...changes.left);
    }
    return { claimed, left };
  }
  return finish(collect());
}

/** The claims of the values that a row gets. @param stored its new version */
function claimsFor(
  index: UniqueIndex,
  row: Uint8Array,
  stored: Uint8Array,
  now: readonly Uint8Array[] | undefined,
  old: readonly Uint8Array[],
): readonly Claim[] {
  if (now === undefined || (!index.isGlobal && mayHideUniqueValue(index.fields, stored)))
    return [{ key: UNCLAIMABLE, row }];
  return now.filter((value) => !includes(old, value)).map((value) => ({ key: claimKey(index, value), row }));
}

function includes(values: readonly Uint8Array[], sought: Uint8Array): boolean {
  return values.some((value) => equalBytes(value, sought));
}
