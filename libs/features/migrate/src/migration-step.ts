import type { Excerpt } from '@holdfast/query/script';
import type { HoldfastError } from '@holdfast/wire';
import type { KeyspaceStatement } from './keyspace-statement.ts';

/** What a statement does, and to which keyspace. */
export type Action =
  | KeyspaceStatement
  | { readonly kind: 'createIndex' | 'dropIndex'; readonly keyspace: string; readonly name: string }
  | { readonly kind: 'change'; readonly keyspace: string; readonly sources: readonly string[] };

/** One statement of a migration. */
export interface Step extends Excerpt {
  /** A digest of its tokens and its schema, so that comments and layout can change. */
  readonly digest: string;
  readonly action: Action;
  /** Why it cannot run. The release that has applied it can have had other rules, so this matters only while it is due. */
  readonly problem?: HoldfastError | undefined;
}
