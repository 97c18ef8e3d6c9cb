import { equalBytes, keyText, pureKernels } from '@holdfast/io';
import { type IndexFields, UNIQUE_VALUES_MAX, UniqueValues } from '@holdfast/index';
import { StepKind, type TransactionStep } from '@holdfast/wire';
import type { LiveVersion } from '../command/command-overlay.ts';
import type { Decision, LiveOf } from '../command/decide.ts';
import type { RangeIndex } from '../indexes/range-index.ts';
import { documentOf } from '../indexes/row-entries.ts';
import { dataKey, keyspaceOf } from '../tree-keys.ts';
import { type Claim, type ClaimChanges, NO_CLAIMS, UNCLAIMABLE } from './claim.ts';
import { mayHideUniqueValue } from './opaque-rows.ts';

interface UniqueIndex {
  readonly name: string;
  /** The keyspace of its claims. */
  readonly claims: number;
  readonly fields: IndexFields;
  readonly values: UniqueValues;
}

const NO_VALUES: readonly Uint8Array[] = [];

function claimKey(claims: number, value: Uint8Array): Uint8Array {
  return dataKey(claims, pureKernels.sha256(value));
}

/** The claims that rows of a range need, according to its unique indexes. */
export class UniqueRows {
  readonly #indexes: ReadonlyMap<number, readonly UniqueIndex[]>;

  private constructor(indexes: ReadonlyMap<number, readonly UniqueIndex[]>) {
    this.#indexes = indexes;
  }

  /** Undefined when no index of the range is unique: its writes cost nothing more then. */
  static of(indexes: readonly RangeIndex[]): UniqueRows | undefined {
    const byKeyspace = new Map<number, UniqueIndex[]>();
    for (const { keyspace, name, fields, claims, state } of indexes) {
      if (claims === undefined || state === 'dropping' || state === 'failed') continue;
      const own = byKeyspace.get(keyspace) ?? [];
      byKeyspace.set(keyspace, own);
      own.push({ name, claims, fields, values: new UniqueValues(fields) });
    }
    return byKeyspace.size === 0 ? undefined : new UniqueRows(byKeyspace);
  }

  has(keyspace: number): boolean {
    return this.#indexes.has(keyspace);
  }

  /** Whether a step cannot be in its keyspace: a claim names the key of its row, which is not known yet. */
  forbids({ kind, keyspace }: Pick<TransactionStep, 'kind' | 'keyspace'>): boolean {
    return kind === StepKind.putAtRevision && this.has(keyspace);
  }

  /** The name of the index with a claim; undefined when it is not known here. */
  nameOf({ key, row }: Claim): string | undefined {
    return this.#indexOf(key, row)?.name;
  }

  /**
   * What a write of a row changes.
   * @param key tree key
   * @param before stored value; undefined: there is no row
   */
  changes(key: Uint8Array, before: Uint8Array | undefined, after: Uint8Array | undefined): ClaimChanges {
    const indexes = this.#indexes.get(keyspaceOf(key));
    if (indexes === undefined) return NO_CLAIMS;
    const claimed: Claim[] = [];
    const left: Claim[] = [];
    let row: Uint8Array | undefined;
    for (const { claims, fields, values } of indexes) {
      const [old, now] = [valuesOf(values, before), valuesOf(values, after)];
      const add = (to: Claim[], value: Uint8Array): void => {
        row ??= key.slice();
        to.push({ key: claimKey(claims, value), row });
      };
      const isOpaque = after !== undefined && mayHideUniqueValue(fields, after);
      if (isOpaque || now.length > UNIQUE_VALUES_MAX) claimed.push({ key: UNCLAIMABLE, row: key.slice() });
      else for (const value of now) if (!includes(old, value)) add(claimed, value);
      for (const value of old) if (!includes(now, value)) add(left, value);
    }
    return { claimed, left };
  }

  /** Whether a row has the value of a claim. @param stored its value */
  holds({ key, row }: Claim, stored: Uint8Array): boolean {
    const index = this.#indexOf(key, row);
    if (index === undefined) return false;
    return valuesOf(index.values, stored).some((value) => equalBytes(claimKey(index.claims, value), key));
  }

  #indexOf(claim: Uint8Array, row: Uint8Array): UniqueIndex | undefined {
    return this.#indexes.get(keyspaceOf(row))?.find(({ claims }) => claims === keyspaceOf(claim));
  }
}

/**
 * What the writes of a decision change.
 * @param liveOf the state before
 */
export function claimsOf(
  unique: UniqueRows,
  writes: Decision['writes'],
  liveOf: LiveOf,
): ClaimChanges | Promise<ClaimChanges> {
  // The last write of a key counts.
  const rows = [...new Map(writes.map((write) => [keyText(write.key), write])).values()].filter(({ key }) =>
    unique.has(keyspaceOf(key)),
  );
  const claimed: Claim[] = [];
  const left: Claim[] = [];
  const add = (at: number, { value }: LiveVersion): void => {
    const changes = unique.changes(rows[at].key, value, rows[at].value);
    claimed.push(...changes.claimed);
    left.push(...changes.left);
  };
  const goOn = (from: number): ClaimChanges | Promise<ClaimChanges> => {
    for (let at = from; at < rows.length; at++) {
      const live = liveOf(rows[at].key);
      if (live instanceof Promise) {
        return live.then((late) => {
          add(at, late);
          return goOn(at + 1);
        });
      }
      add(at, live);
    }
    return { claimed, left };
  };
  return goOn(0);
}

function valuesOf(values: UniqueValues, stored: Uint8Array | undefined): readonly Uint8Array[] {
  return stored === undefined ? NO_VALUES : values.of(documentOf(stored));
}

function includes(values: readonly Uint8Array[], sought: Uint8Array): boolean {
  return values.some((value) => equalBytes(value, sought));
}
