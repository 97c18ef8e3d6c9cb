/** The keyspaces, keys and values of the model test. */

/** A JSON document. `id` is different in every put, so a stored value identifies the request that wrote it. */
export interface Document {
  readonly id: number;
  readonly a: number;
  readonly b: string;
  readonly tags: readonly string[];
  readonly roles?: readonly string[];
  readonly mail?: string;
  /** A time in the format `date-time`. */
  readonly due?: string | null;
  /** A time in any spelling, or text that resembles one. */
  readonly label?: string;
  /** How many UPDATE statements have changed the document, and the id of the last one; 0 after a put. */
  readonly updates: number;
  readonly updatedBy: number;
}

/** Numbers are counters. They have no fields, and only they can be incremented. */
export type Value = Document | number;

export const JSON_TYPE = 'application/json';

type Field = 'a' | 'b' | 'tags' | 'roles' | 'mail' | 'due';

export interface IndexDefinition {
  readonly name: string;
  readonly fields: readonly Field[];
  /** Only if it is not unique: the index has these expressions instead of its fields, and only rows with this condition. */
  readonly computed?: { readonly expressions: readonly string[]; readonly where?: string };
  readonly unique: boolean;
  /** In runs with global indexes, it is one. */
  readonly mayBeGlobal?: boolean;
  /** The last field is in descending order. */
  readonly descending?: boolean;
  /** It exists for the whole run. The others are deleted and created at random. */
  readonly permanent: boolean;
}

interface KeyspaceDefinition {
  /** In ascending order. */
  readonly keys: readonly string[];
  /** The keys that get most writes, so that requests conflict. */
  readonly hotKeys: readonly string[];
  readonly defaultTtlMs?: number;
  /** A JSON Schema that declares `due` as a time, and accepts every value of the test. */
  readonly schema?: object;
  readonly indexes: readonly IndexDefinition[];
}

export type KeyspaceName = 'docs' | 'users' | 'sessions';

const keys = (count: number, step = 1, prefix = 'k'): readonly string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${String(i * step).padStart(3, '0')}`);

/** The strong keyspaces. `docs` has enough rows for the optimizer to prefer an index to a full scan. */
export const KEYSPACES: Readonly<Record<KeyspaceName, KeyspaceDefinition>> = {
  docs: {
    keys: keys(240),
    hotKeys: keys(8, 31),
    schema: {
      properties: { due: { type: ['string', 'null'], format: 'date-time' } },
      additionalProperties: true,
    },
    indexes: [
      { name: 'by-a', fields: ['a'], unique: false, permanent: true },
      {
        name: 'by-a-desc',
        fields: ['a'],
        unique: false,
        mayBeGlobal: true,
        descending: true,
        permanent: false,
      },
      {
        name: 'by-b-a',
        fields: ['b', 'a'],
        unique: false,
        mayBeGlobal: true,
        descending: true,
        permanent: false,
      },
      { name: 'by-tag', fields: ['tags'], unique: false, mayBeGlobal: true, permanent: false },
      { name: 'by-due', fields: ['due'], unique: false, mayBeGlobal: true, permanent: false },
      {
        name: 'by-label-time',
        fields: [],
        computed: { expressions: ['label::timestamptz'], where: "label::timestamptz >= '2026-03-01'" },
        unique: false,
        permanent: false,
      },
      {
        name: 'computed',
        fields: [],
        computed: { expressions: ['tags[*]', 'LOWER(b)'], where: 'a < 30' },
        unique: false,
        permanent: false,
      },
    ],
  },
  users: {
    keys: keys(10),
    hotKeys: keys(4, 3),
    indexes: [
      { name: 'by-mail', fields: ['mail'], unique: true, permanent: true },
      { name: 'by-tag-role', fields: ['tags', 'roles'], unique: true, permanent: true },
      // Its build nearly always fails, which must not affect the other two.
      { name: 'by-b', fields: ['b'], unique: true, permanent: false },
    ],
  },
  sessions: {
    // The client library encodes keys with a slash in another way.
    keys: keys(6, 1, 's/'),
    hotKeys: keys(3, 2, 's/'),
    defaultTtlMs: 1_500,
    indexes: [{ name: 'by-a', fields: ['a'], unique: false, mayBeGlobal: true, permanent: false }],
  },
};

export const KEYSPACE_NAMES = Object.keys(KEYSPACES) as readonly KeyspaceName[];

/** The address of a row. */
export interface RowKey {
  readonly keyspace: KeyspaceName;
  readonly key: string;
}

/** The keys of a keyspace that have a prefix, or that lie in `[start, end)`. An absent bound is open. */
export interface Interval {
  readonly keyspace: KeyspaceName;
  readonly prefix?: string | undefined;
  readonly start?: string | undefined;
  readonly end?: string | undefined;
}

/** All keys that the test can write in an interval, in ascending order. */
export function keysIn({ keyspace, prefix = '', start = '', end }: Interval): readonly RowKey[] {
  return KEYSPACES[keyspace].keys
    .filter((key) => key.startsWith(prefix) && key >= start && (end === undefined || key < end))
    .map((key) => ({ keyspace, key }));
}

export function formatKey({ keyspace, key }: RowKey): string {
  return `${keyspace}/${key}`;
}
