import type { KeyspaceId, NodeId } from '@holdfast/io';
import type { RowBlock } from '../format/part.ts';

/** Rows of a keyspace between two keys. */
export interface RowSection {
  readonly keyspace: KeyspaceId;
  readonly start: Uint8Array;
  /** Empty = the end of the keyspace. */
  readonly end: Uint8Array;
  /** All of a leaderless keyspace. It has no revisions that are common to all keys, so a replica lists what it has. */
  readonly isLeaderless?: boolean | undefined;
  /** Those that have everything, see `mergeReplicas`. Others may have been away. */
  readonly replicas?: readonly NodeId[] | undefined;
}

export interface ExportedBlock extends RowBlock {
  /** Undefined at the end of the section. */
  readonly next: Position | undefined;
}

/** A position in a section: a key, and the revision below which its versions continue. */
export interface Position {
  readonly key: Uint8Array;
  /** 0 = all versions. */
  readonly below: number;
}
