import { type KeyspaceValues, REPLICA_PLACES } from '@holdfast/catalog';
import { decodeUtf8, EMPTY_BYTES, equalBytes, utf8 } from '@holdfast/io';
import {
  type Content,
  sumCounter,
  decodeDotted,
  type DottedValues,
  listElements,
  encodeDotted,
  includes,
  latestRevision,
  mergeDotted,
  NO_VALUES,
  readRetry,
  withoutRepeated,
  withRetries,
} from '@holdfast/leaderless';
import { type RowSpan, ScanRowsBuilder } from '@holdfast/wire';
import { encodeCounter } from '../../range/state/writes/counter.ts';
import { encodeStoredValue, readExpiry, readStoredValue, type StoredValue } from '../../base/stored-value.ts';
import type { KeyVersion } from './key-version.ts';

/**
 * The state of a key whose values merge, as a version. Without values, it has expired long ago, as every deleted value of a
 * leaderless keyspace.
 */
export function versionOfState(state: DottedValues, values: KeyspaceValues): KeyVersion {
  const expiresAtMs = state.dots.length === 0 ? 1 : values === 'concurrent' ? findLastExpiry(state) : 0;
  return {
    revision: latestRevision(state),
    stored: encodeStoredValue(EMPTY_BYTES, encodeDotted(state), expiresAtMs),
  };
}

/** @param stored empty: there is none. The values are views */
export function decodeState(stored: Uint8Array): DottedValues {
  if (stored.length === 0) return NO_VALUES;
  return decodeDotted(readStoredValue(stored).value) ?? NO_VALUES;
}

export function mergeStates(a: DottedValues, b: DottedValues, values: KeyspaceValues): DottedValues {
  const retries = [...(a.retries ?? []), ...(b.retries ?? [])];
  const merged = withRetries(mergeDotted(a, b, REPLICA_PLACES), retries, contentIn(values));
  return values === 'concurrent' ? withoutRepeated(merged, readContent) : merged;
}

/**
 * The state after a change, with the retries that are still needed. Every replica has had the attempts that retries up to the
 * horizon supersede.
 */
export function carryRetries(
  before: DottedValues,
  after: DottedValues,
  values: KeyspaceValues,
  horizon: number,
): DottedValues {
  if (before.retries === undefined && after.retries === undefined) return after;
  const retries = [...(before.retries ?? []), ...(after.retries ?? [])];
  return withRetries(
    after,
    retries.filter(({ revision }) => revision > horizon),
    contentIn(values),
  );
}

/** Records that the values with these revisions were written by a retry. */
export function markRetried(
  state: DottedValues,
  revisions: readonly number[],
  values: KeyspaceValues,
): DottedValues {
  const written = new Set(revisions);
  const added = state.dots
    .filter(({ revision }) => written.has(revision))
    .map((dot) => readRetry(dot, contentIn(values)));
  return withRetries(state, [...(state.retries ?? []), ...added], contentIn(values));
}

function contentIn(values: KeyspaceValues): (value: Uint8Array) => Content {
  return values === 'concurrent' ? readContent : (bytes) => ({ bytes, endsAtMs: Number.POSITIVE_INFINITY });
}

/** Content type and value, apart from the expiry: a repeated write expires later. */
export function readContent(stored: Uint8Array): Content {
  const { contentType, value, expiresAtMs } = readStoredValue(stored);
  if (expiresAtMs === 0) return { bytes: stored, endsAtMs: Number.POSITIVE_INFINITY };
  return { bytes: encodeStoredValue(contentType, value, 0), endsAtMs: expiresAtMs };
}

/** How the versions that replicas have of a key become one. */
export interface VersionRule {
  /** The version that includes both. */
  readonly join: (a: KeyVersion, b: KeyVersion) => KeyVersion;
  /** Whether a version includes all of another one that was joined with it. */
  readonly covers: (version: KeyVersion, joined: KeyVersion) => boolean;
  /** Whether a version includes the write with this revision, or a later one that has replaced it. */
  readonly includes: (version: KeyVersion, revision: number) => boolean;
}

/** The later version counts. */
const LATEST: VersionRule = {
  join: (a, b) => (b.revision > a.revision ? b : a),
  covers: ({ revision }, joined) => revision >= joined.revision,
  includes: (version, revision) => version.revision >= revision,
};

function mergingRule(values: KeyspaceValues): VersionRule {
  return {
    join: (a, b) => {
      if (a.revision === 0 || b.revision === 0) return a.revision === 0 ? b : a;
      return versionOfState(mergeStates(decodeState(a.stored), decodeState(b.stored), values), values);
    },
    covers: ({ stored }, joined) => equalBytes(stored, joined.stored),
    includes: ({ stored }, revision) =>
      revision === 0 || includes(decodeState(stored), revision, REPLICA_PLACES),
  };
}

export const VERSION_RULES: Readonly<Record<KeyspaceValues, VersionRule>> = {
  latest: LATEST,
  counter: mergingRule('counter'),
  set: mergingRule('set'),
  concurrent: mergingRule('concurrent'),
};

const JSON_TYPE = utf8('application/json');

/** What readers see of a stored value: of a counter a JSON number, of a set a JSON array of strings. */
export const SHOWN: Readonly<
  Record<Exclude<KeyspaceValues, 'concurrent'>, (stored: Uint8Array) => Uint8Array>
> = {
  latest: (stored) => stored,
  counter: (stored) => encodeCounter(sumCounter(decodeState(stored)), 0),
  set: (stored) =>
    encodeStoredValue(JSON_TYPE, utf8(JSON.stringify(listElements(decodeState(stored)).map(decodeUtf8))), 0),
};

/** What readers see of a stored value. @param isWhole otherwise without its content, which takes no time then */
export function shownValue(
  stored: Uint8Array,
  values: Exclude<KeyspaceValues, 'concurrent'>,
  isWhole: boolean,
): StoredValue {
  if (isWhole) return readStoredValue(SHOWN[values](stored));
  const head = values === 'latest' ? readStoredValue(stored) : { contentType: JSON_TYPE, expiresAtMs: 0 };
  return { ...head, value: EMPTY_BYTES };
}

/** Rows of a listing, with the JSON that readers see instead of states. */
export class ShownRowsBuilder extends ScanRowsBuilder {
  readonly #shown: (stored: Uint8Array) => Uint8Array;

  constructor(shown: (stored: Uint8Array) => Uint8Array) {
    super();
    this.#shown = shown;
  }

  override addSpan(
    row: RowSpan,
    keySkip: number,
    _valueSkip: number,
    _type: number,
    keysOnly: boolean,
  ): void {
    const key = row.key.subarray(row.keyStart + keySkip, row.keyEnd);
    if (keysOnly) {
      this.add(key, EMPTY_BYTES, row.revision, JSON_TYPE);
      return;
    }
    const { value, contentType } = readStoredValue(
      this.#shown(row.value.subarray(row.valueStart, row.valueEnd)),
    );
    this.add(key, value, row.revision, contentType);
  }
}

/** Rows of a listing, one for each concurrent value of a key. Without values, one for each key. */
export class ConcurrentRowsBuilder extends ScanRowsBuilder {
  readonly #nowMs: number;

  constructor(nowMs: number) {
    super();
    this.#nowMs = nowMs;
  }

  /** @param state encoded; empty: only keys are wanted */
  override add(key: Uint8Array, state: Uint8Array, revision: number): void {
    if (state.length === 0) {
      super.add(key, EMPTY_BYTES, revision);
      return;
    }
    for (const dot of liveDots(decodeDotted(state) ?? NO_VALUES, this.#nowMs)) {
      const { value, contentType, expiresAtMs } = readStoredValue(dot.value);
      super.add(key, value, dot.revision, contentType, expiresAtMs);
    }
  }

  override addSpan(row: RowSpan, keySkip: number, valueSkip: number, _type: number, keysOnly: boolean): void {
    const state = keysOnly ? EMPTY_BYTES : row.value.subarray(row.valueStart + valueSkip, row.valueEnd);
    this.add(row.key.subarray(row.keyStart + keySkip, row.keyEnd), state, row.revision);
  }
}

/** The concurrent values that have not expired. */
export function liveDots({ dots }: DottedValues, nowMs: number): DottedValues['dots'] {
  return dots.filter(({ value }) => readExpiry(value) === 0 || readExpiry(value) > nowMs);
}

/** When the last value expires; 0: never. */
function findLastExpiry({ dots }: DottedValues): number {
  const expiries = dots.map(({ value }) => readExpiry(value));
  return expiries.includes(0) ? 0 : Math.max(...expiries);
}
