import { assert, BytesMap, equalBytes, hashBytes } from '@holdfast/io';
import type { Lookup, Tree } from '@holdfast/lsm';
import { readExpiry } from '../../../base/stored-value.ts';

/** The newest version of a key, for conditions. `revision` 0: absent, deleted or expired. */
export interface LiveVersion {
  readonly revision: number;
  /** Stored value; only with `revision` > 0. */
  readonly value: Uint8Array | undefined;
}

export const ABSENT: LiveVersion = { revision: 0, value: undefined };
/** Absent, and neither expired nor deleted by the current command. Such a key has no index entries. */
export const UNUSED: LiveVersion = { revision: 0, value: undefined };

/** A larger value is read again when it is needed again. Bytes. */
export const KEPT_BYTES_MAX = 1024;

/** Size of the filter. It has few false positives for some hundred writes. */
const FILTER_WORDS = 128;
/** Most writes that are compared one by one. */
const RECENT_MAX = 256;

/**
 * The state that the ops of one command see while it is applied: the tree, and the writes of earlier ops of the
 * command.
 */
export class CommandOverlay {
  readonly #tree: Tree;
  /** Bits of all written keys. Few commands read a key that they have written, so most searches end here. */
  readonly #filter = new Uint32Array(FILTER_WORDS);
  /** The latest writes in order, and all earlier ones. */
  #recent: { readonly key: Uint8Array; readonly version: LiveVersion }[] = [];
  /** How many of the latest writes the filter has. Most commands read nothing after their writes. */
  #filtered = 0;
  readonly #written = new BytesMap<LiveVersion>();
  #prefetch: (() => Promise<void>) | undefined;

  /** @param prefetch is called once, when the first key has to be read from disk. It must not reject */
  constructor(tree: Tree, prefetch?: () => Promise<void>) {
    this.#tree = tree;
    this.#prefetch = prefetch;
  }

  /** Keeps key and value until the command is applied. @param value undefined for a delete */
  write(key: Uint8Array, revision: number, value: Uint8Array | undefined): void {
    this.#recent.push({ key, version: value === undefined ? ABSENT : { revision, value } });
  }

  /**
   * Returns a promise only when the disk must be read. The value is valid until the next call or until the caller
   * awaits; after a promise it belongs to the caller.
   * @param nowMs time of the entry: values that expire by then are absent. 0: includes expired values
   */
  live(key: Uint8Array, nowMs: number): LiveVersion | Promise<LiveVersion> {
    const written = this.#writtenVersion(key);
    if (written !== undefined) return unexpired(written, nowMs);
    const found = this.#tree.get(key);
    if (!(found instanceof Promise)) return unexpired(toLiveVersion(found), nowMs);
    const prefetch = this.#prefetch;
    if (prefetch === undefined) return found.then((late) => unexpired(toLiveVersion(late), nowMs));
    this.#prefetch = undefined;
    return Promise.all([found, prefetch()]).then(([late]) => unexpired(toLiveVersion(late), nowMs));
  }

  #writtenVersion(key: Uint8Array): LiveVersion | undefined {
    for (; this.#filtered < this.#recent.length; this.#filtered++) {
      const added = filterBit(this.#recent[this.#filtered].key);
      this.#filter[added >>> 5] |= 1 << (added & 31);
    }
    if (this.#recent.length + this.#written.size === 0) return undefined;
    const bit = filterBit(key);
    if ((this.#filter[bit >>> 5] & (1 << (bit & 31))) === 0) return undefined;
    if (this.#recent.length > RECENT_MAX) {
      for (const recent of this.#recent) this.#written.set(recent.key, recent.version);
      this.#recent = [];
      this.#filtered = 0;
    }
    const recent = this.#recent.findLast((write) => equalBytes(write.key, key));
    if (recent !== undefined) return recent.version;
    return this.#written.get(key);
  }
}

function filterBit(key: Uint8Array): number {
  return hashBytes(key) & (FILTER_WORDS * 32 - 1);
}

function toLiveVersion(found: Lookup | undefined): LiveVersion {
  if (found === undefined) return UNUSED;
  assert(found.revision > 0, 'revisions start at 1');
  return found;
}

/** Absent if the version has expired at this time, in milliseconds since 1970. */
export function unexpired(version: LiveVersion, nowMs: number): LiveVersion {
  if (version.value === undefined) return version;
  const expiresAtMs = readExpiry(version.value);
  return expiresAtMs !== 0 && expiresAtMs <= nowMs ? ABSENT : version;
}
