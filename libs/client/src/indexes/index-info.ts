import type { IndexRecord } from '@holdfast/catalog';
import { checkFields, DefinitionError, type IndexFields, parsePath, PathError } from '@holdfast/index';
import { HoldfastError } from '@holdfast/wire';
import type { CallOptions } from '../api/options.ts';

/**
 * A path into the documents, such as `address.city` or `tags[0]`, and the sort order of its values; default ascending.
 */
export type IndexFieldOption =
  | string
  | { readonly path: string; readonly order?: 'asc' | 'desc' | undefined };

/** Options of a new index. */
export interface NewIndexOptions extends CallOptions {
  /** No two rows can have the same values. See the guide for null and arrays. Default: false. */
  readonly unique?: boolean | undefined;
}

/** An index and its state. */
export interface IndexInfo {
  readonly name: string;
  readonly fields: readonly { readonly path: string; readonly order: 'asc' | 'desc' }[];
  /** No two rows have the same values. */
  readonly unique: boolean;
  /** `building`: writes maintain it, but queries do not use it yet. */
  readonly state: 'building' | 'ready' | 'dropping' | 'failed';
  /** Why its build failed. With the state `ready`: why its last rebuild failed; the previous index stayed in force. */
  readonly reason?: string | undefined;
  /** Rows processed by the build. */
  readonly rows: number;
  /** Number of ranges of the keyspace, and in how many of them the index is complete. */
  readonly ranges: number;
  readonly rangesReady: number;
}

/** The differences between an index and its rows. */
export interface VerifiedIndex {
  /** The last part of index and rows was read at this revision. */
  readonly revision: number;
  readonly rows: number;
  readonly entries: number;
  /**
   * Keys of rows without an entry, or in a unique index without the exclusive right to their values; and keys in wrong
   * entries: at most 20 per range.
   */
  readonly missing: readonly string[];
  readonly foreign: readonly string[];
}

/** The fields as they are stored. @throws HoldfastError HF_INDEX_INVALID */
export function recordedFields(fields: readonly IndexFieldOption[]): readonly string[] {
  const texts = fields.map((field) =>
    typeof field === 'string' ? `+${field}` : `${field.order === 'desc' ? '-' : '+'}${field.path}`,
  );
  try {
    const parsed: IndexFields = texts.map((text) => ({
      path: parsePath(text.slice(1)),
      descending: text.startsWith('-'),
    }));
    checkFields(parsed);
  } catch (error) {
    if (!(error instanceof PathError || error instanceof DefinitionError)) throw error;
    throw new HoldfastError('HF_INDEX_INVALID', { detail: error.message });
  }
  return texts;
}

/** The part of an index in one range. */
export interface RangePart {
  readonly id: number;
  /** `claiming`: the entries are complete, and the build of a unique index looks for rows with equal values. */
  readonly state: 'building' | 'claiming' | 'ready' | 'dropping' | 'failed';
  readonly rows: number;
  readonly reason?: string;
}

export function indexInfoOf(
  { id, name, fields, state, reason, claims }: IndexRecord,
  ranges: readonly (readonly RangePart[])[],
): IndexInfo {
  const parts = ranges.flatMap((range) => range.filter((part) => part.id === id));
  const rangesReady = parts.filter((part) => part.state === 'ready').length;
  const failure = parts.find((part) => part.state === 'failed');
  const why = reason ?? failure?.reason;
  return {
    name,
    fields: fields.map((field) => ({ path: field.slice(1), order: field.startsWith('-') ? 'desc' : 'asc' })),
    unique: claims !== undefined,
    state:
      state === 'dropping' || state === 'failed'
        ? state
        : failure !== undefined
          ? 'failed'
          : rangesReady === ranges.length
            ? 'ready'
            : 'building',
    ...(why === undefined ? {} : { reason: why }),
    rows: parts.reduce((sum, { rows }) => sum + rows, 0),
    ranges: ranges.length,
    rangesReady,
  };
}
