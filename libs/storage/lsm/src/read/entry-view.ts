import type { Source } from './source.ts';

/**
 * Location of an entry in memory: `key[keyStart .. keyEnd)`, `value[valueStart .. valueEnd)`. Valid until the cursor
 * moves or the caller awaits.
 */
export interface EntryView {
  readonly key: Uint8Array;
  readonly keyStart: number;
  readonly keyEnd: number;
  readonly value: Uint8Array;
  readonly valueStart: number;
  readonly valueEnd: number;
  /** As long as it stays the same, the bytes around the value do as well: the memory of `value` was not filled anew. */
  readonly epoch: number;
  readonly revision: number;
  /** 0: delete, 1: put. Always 1 without `allVersions`. */
  readonly kind: number;
}

const NOTHING = new Uint8Array(0);

/** A copy of an entry. */
export class EntryCopy implements EntryView {
  isSet = false;
  key: Uint8Array = NOTHING;
  readonly keyStart = 0;
  keyEnd = 0;
  value: Uint8Array = NOTHING;
  readonly valueStart = 0;
  valueEnd = 0;
  epoch = 0;
  revision = 0;
  kind = 0;

  set(source: Source): void {
    this.isSet = true;
    this.epoch++;
    const keyLength = source.keyEnd - source.keyStart;
    const valueLength = source.valueEnd - source.valueStart;
    if (this.key.length < keyLength) this.key = new Uint8Array(keyLength * 2);
    if (this.value.length < valueLength) this.value = new Uint8Array(valueLength * 2);
    for (let i = 0; i < keyLength; i++) this.key[i] = source.key[source.keyStart + i]!;
    if (valueLength > 64) this.value.set(source.value.subarray(source.valueStart, source.valueEnd));
    else for (let i = 0; i < valueLength; i++) this.value[i] = source.value[source.valueStart + i]!;
    this.keyEnd = keyLength;
    this.valueEnd = valueLength;
    this.revision = source.revision;
    this.kind = source.kind;
  }
}
