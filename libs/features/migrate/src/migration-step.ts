import type { KeyspaceStatement } from './keyspace-statement.ts';

/** What a statement does, and to which keyspace. */
export type Action =
  | KeyspaceStatement
  | { readonly kind: 'createIndex' | 'dropIndex'; readonly keyspace: string; readonly name: string }
  | { readonly kind: 'change'; readonly keyspace: string; readonly sources: readonly string[] };

/** One statement of a migration. */
export interface Step {
  readonly text: string;
  /** The line of the file in which it begins, from 1. */
  readonly line: number;
  /** A digest of its tokens and its schema, so that comments and layout can change. */
  readonly digest: string;
  readonly action: Action;
}
