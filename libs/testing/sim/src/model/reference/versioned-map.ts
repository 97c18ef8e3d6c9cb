import { formatKey, type RowKey, type Value } from '../schema.ts';

/** A value and its metadata. */
export interface Row {
  readonly value: Value;
  readonly contentType: string;
  readonly revision: number;
  readonly expires: boolean;
}

/** The rows at one moment. */
export type Snapshot = (key: RowKey) => Row | undefined;

/** A plain multi-version map: for each key, its versions in the order of their revisions. */
export class VersionedMap<Version extends RowKey & { readonly revision: number }> {
  readonly #versions = new Map<string, Version[]>();

  /** The revision must be above those of the earlier versions of the key. */
  add(version: Version): void {
    const versions = this.#versions.get(formatKey(version));
    if (versions === undefined) this.#versions.set(formatKey(version), [version]);
    else versions.push(version);
  }

  versions(key: RowKey): readonly Version[] {
    return this.#versions.get(formatKey(key)) ?? [];
  }

  /** The newest version at or below a revision. */
  at(key: RowKey, revision: number): Version | undefined {
    return this.last(key, (version) => version.revision <= revision);
  }

  /** The oldest version above a revision. */
  after(key: RowKey, revision: number): Version | undefined {
    const versions = this.versions(key);
    return versions[countLeading(versions, (version) => version.revision <= revision)];
  }

  /** The last version for which `holds` is true. It must also be true for all earlier versions. */
  last(key: RowKey, holds: (version: Version) => boolean): Version | undefined {
    const versions = this.versions(key);
    return versions[countLeading(versions, holds) - 1];
  }
}

function countLeading<T>(items: readonly T[], holds: (item: T) => boolean): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(items[middle])) low = middle + 1;
    else high = middle;
  }
  return low;
}
