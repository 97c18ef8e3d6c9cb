import { EMPTY_BYTES, fromHex, toHex } from '@holdfast/io';
import {
  type IndexDefinition,
  type DefinitionJson,
  decodeDefinition,
  encodeDefinition,
} from '@holdfast/index';

/** Most indexes per range, for all its keyspaces. */
export const RANGE_INDEXES_MAX = 4096;

/**
 * `building`: rows before {@link RangeIndex.next} have entries, which writes maintain; the others have none. `ready`:
 * all rows have their entries. `dropping`: the entries are not maintained, and are being removed.
 *
 * Only unique and global indexes: `claiming`, after `building`: rows from `next` on may lack their claims. `failed`: several rows have
 * the same value, so nothing is maintained.
 */
type IndexState = 'building' | 'claiming' | 'ready' | 'dropping' | 'failed';

/**
 * The state of an index in one range. Replicated: it changes only by entries in the log of the range, so at each
 * position of the log all replicas agree which entries a write changes.
 */
export interface RangeIndex extends IndexDefinition {
  /** Never reused for another index. */
  readonly id: number;
  readonly keyspace: number;
  readonly name: string;
  readonly state: IndexState;
  /** Unique or global: the keyspace of its claims, see `unique/claim.ts`. */
  readonly claims?: number | undefined;
  readonly isGlobal?: true | undefined;
  /** See `IndexRecord.checksTypes`. Only the leader reads it. */
  readonly checksTypes?: true | undefined;
  /** While building: the user key of the first row without entries. While dropping: the first remaining entry. */
  readonly next: Uint8Array;
  /** Rows processed by the build. */
  readonly rows: number;
  /** Queries can use the index at this revision and later ones; 0 until it is ready. */
  readonly completeAt: number;
  /** Why it has failed. */
  readonly reason?: string | undefined;
}

/** Whether writes keep the entries of the index up to date. */
export function isMaintained({ state }: RangeIndex): boolean {
  return state !== 'dropping' && state !== 'failed';
}

export interface RangeIndexJson extends Omit<RangeIndex, keyof IndexDefinition | 'next'>, DefinitionJson {
  readonly next: string;
}

export function encodeRangeIndex({ fields, where, next, ...rest }: RangeIndex): RangeIndexJson {
  return { ...rest, ...encodeDefinition({ fields, where }), next: toHex(next) };
}

export function decodeRangeIndex(json: RangeIndexJson): RangeIndex {
  const { fields: _, where: __, next, ...rest } = json;
  return { ...rest, ...decodeDefinition(json), next: fromHex(next) };
}

/** The initial state of an index, before its build. */
export function newIndex(
  keyspace: number,
  definition: Pick<RangeIndex, 'id' | 'name' | 'fields' | 'where' | 'claims' | 'isGlobal' | 'checksTypes'>,
): RangeIndex {
  const { id, name, fields, where, claims, isGlobal, checksTypes } = definition;
  const start = { state: 'building', next: EMPTY_BYTES, rows: 0, completeAt: 0 } as const;
  const optional = {
    ...(where !== undefined && { where }),
    ...(claims !== undefined && { claims }),
    ...(isGlobal && { isGlobal }),
    ...(checksTypes && { checksTypes }),
  };
  return { id, keyspace, name, fields, ...optional, ...start };
}
