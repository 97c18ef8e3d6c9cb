import { decodeIndexRequest } from '@holdfast/catalog';
import {
  assert,
  compareBytes,
  concatBytes,
  decodeUtf8,
  EMPTY_BYTES,
  loadU32,
  storeU32,
  utf8,
} from '@holdfast/io';
import {
  DefinitionError,
  type IndexCondition,
  type IndexFields,
  verifyDefinition,
  decodeDefinition,
  type DefinitionJson,
  encodeDefinition,
} from '@holdfast/index';
import type { CommandVersion } from '../../../base/format-version.ts';
import { newIndex, type RangeIndex } from './range-index.ts';

/**
 * A change of an index by an entry in the log of a range. The value of its op:
 *
 * ```
 * u8 kind | u32 index id | u32 rows | by kind, little-endian
 *
 * define   JSON: name and fields; of a partial index its condition; of a unique or global one also the keyspace of its claims
 * drop
 * fill     user key after the rows that get entries; empty: all remaining ones, and the index is ready
 * clear    key of the first entry to keep; empty: none, and the range drops the index
 * claimed  user key after the rows that have their claims; empty: all have, and the index is ready
 * fail     why the index is given up, UTF-8
 * ```
 */
export type IndexChange =
  | {
      readonly kind: 'define';
      readonly id: number;
      readonly name: string;
      readonly fields: IndexFields;
      readonly where?: IndexCondition | undefined;
      readonly claims?: number | undefined;
      readonly isGlobal?: true | undefined;
      readonly checksTypes?: true | undefined;
    }
  | { readonly kind: 'drop'; readonly id: number }
  /** `rows`: their number according to the leader, for the progress. */
  | { readonly kind: 'fill'; readonly id: number; readonly end: Uint8Array; readonly rows: number }
  | { readonly kind: 'clear'; readonly id: number; readonly end: Uint8Array }
  /** */
  | { readonly kind: 'claimed'; readonly id: number; readonly end: Uint8Array }
  | { readonly kind: 'fail'; readonly id: number; readonly reason: string };

/** Whether a client has requested the change; the leader takes the other steps. */
export function isRequested({ kind }: IndexChange): boolean {
  return kind === 'define' || kind === 'drop';
}

const KINDS = ['define', 'drop', 'fill', 'clear', 'claimed', 'fail'] as const;
const HEAD_BYTES = 9;
const CHECKS_TYPES_VERSION = 7;

interface DefineJson extends DefinitionJson {
  readonly name: string;
  readonly claims?: number | undefined;
  readonly isGlobal?: true | undefined;
  readonly checksTypes?: true | undefined;
}

export function encodeIndexChange(change: IndexChange): Uint8Array {
  const head = new Uint8Array(HEAD_BYTES);
  head[0] = KINDS.indexOf(change.kind);
  storeU32(head, 1, change.id);
  if (change.kind === 'fill') storeU32(head, 5, change.rows);
  return concatBytes([head, encodeBody(change)]);
}

function encodeBody(change: IndexChange): Uint8Array {
  switch (change.kind) {
    case 'define': {
      const json: DefineJson = {
        name: change.name,
        ...encodeDefinition(change),
        claims: change.claims,
        isGlobal: change.isGlobal,
        checksTypes: change.checksTypes,
      };
      return utf8(JSON.stringify(json));
    }
    case 'drop':
      return EMPTY_BYTES;
    case 'fill':
    case 'clear':
    case 'claimed':
      return change.end;
    case 'fail':
      return utf8(change.reason);
  }
}

/** @param bytes from {@link encodeIndexChange} */
export function decodeIndexChange(bytes: Uint8Array): IndexChange {
  assert(bytes.length >= HEAD_BYTES && bytes[0] < KINDS.length, 'a change of an index has a head');
  const kind = KINDS[bytes[0]];
  const id = loadU32(bytes, 1);
  const body = bytes.slice(HEAD_BYTES);
  switch (kind) {
    case 'define': {
      const json = JSON.parse(decodeUtf8(body) ?? '{}') as DefineJson;
      return {
        kind,
        id,
        name: json.name,
        ...decodeDefinition(json),
        claims: json.claims,
        isGlobal: json.isGlobal,
        checksTypes: json.checksTypes,
      };
    }
    case 'drop':
      return { kind, id };
    case 'fill':
      return { kind, id, end: body, rows: loadU32(bytes, 5) };
    case 'clear':
    case 'claimed':
      return { kind, id, end: body };
    case 'fail':
      return { kind, id, reason: decodeUtf8(body) ?? '' };
  }
}

/** The change of an index that a client requests, or a text that names the error. */
export function requestedChange(
  bytes: Uint8Array,
  version: CommandVersion,
): (IndexChange & { readonly kind: 'define' | 'drop' }) | string {
  const request = decodeIndexRequest(bytes);
  if (request === undefined) return 'not a request for an index';
  const { id } = request;
  if (request.do === 'drop') return { kind: 'drop', id };
  try {
    const { name, compiled, claims, isGlobal } = request;
    const checksTypes = version >= CHECKS_TYPES_VERSION ? request.checksTypes : undefined;
    return { kind: 'define', id, name, ...verifyDefinition(compiled), claims, isGlobal, checksTypes };
  } catch (error) {
    if (error instanceof DefinitionError) return error.message;
    throw error;
  }
}

/**
 * The indexes of a range after an entry with this change. Returns the same object when nothing changes, because a
 * change can be in the log twice.
 */
export function changeIndexes(
  indexes: readonly RangeIndex[],
  keyspace: number,
  change: IndexChange,
  revision: number,
): readonly RangeIndex[] {
  const at = indexes.findIndex(({ id }) => id === change.id);
  if (at === -1) {
    if (change.kind !== 'define') return indexes;
    return [...indexes, newIndex(keyspace, change)];
  }
  const index = indexes[at];
  const changed = (changes: Partial<RangeIndex>): readonly RangeIndex[] =>
    indexes.with(at, { ...index, ...changes });
  // A former leader may have requested a step that is already done.
  const isBehind = 'end' in change && change.end.length > 0 && compareBytes(change.end, index.next) <= 0;
  if (isBehind) return indexes;
  switch (change.kind) {
    case 'define':
      return indexes;
    case 'drop':
      return index.state === 'dropping' ? indexes : changed({ state: 'dropping', next: EMPTY_BYTES });
    case 'fill': {
      if (index.state !== 'building') return indexes;
      const rows = index.rows + change.rows;
      if (change.end.length > 0) return changed({ next: change.end, rows });
      if (index.claims !== undefined) return changed({ state: 'claiming', next: EMPTY_BYTES, rows });
      return changed({ state: 'ready', next: EMPTY_BYTES, rows, completeAt: revision });
    }
    case 'claimed':
      if (index.state !== 'claiming') return indexes;
      if (change.end.length > 0) return changed({ next: change.end });
      return changed({ state: 'ready', next: EMPTY_BYTES, completeAt: revision });
    case 'fail':
      if (index.state !== 'claiming') return indexes;
      return changed({ state: 'failed', next: EMPTY_BYTES, reason: change.reason });
    case 'clear':
      if (index.state !== 'dropping') return indexes;
      if (change.end.length > 0) return changed({ next: change.end });
      // The last index takes the position, so that all others keep their marks.
      return indexes.with(at, indexes[indexes.length - 1]).slice(0, -1);
  }
}

/** The indexes of a range after a restore. The rows have no claims, which are not part of a backup. */
export function withoutClaims(indexes: readonly RangeIndex[]): readonly RangeIndex[] {
  const lacks = ({ claims, state }: RangeIndex): boolean =>
    claims !== undefined && (state === 'ready' || state === 'claiming');
  if (!indexes.some(lacks)) return indexes;
  return indexes.map((index) =>
    lacks(index) ? { ...index, state: 'claiming', next: EMPTY_BYTES, completeAt: 0 } : index,
  );
}

/** The indexes of a range after a keyspace was closed. */
export function dropKeyspaceIndexes(indexes: readonly RangeIndex[], keyspace: number): readonly RangeIndex[] {
  if (!indexes.some((index) => index.keyspace === keyspace && index.state !== 'dropping')) return indexes;
  return indexes.map((index) =>
    index.keyspace === keyspace && index.state !== 'dropping'
      ? { ...index, state: 'dropping', next: EMPTY_BYTES }
      : index,
  );
}
