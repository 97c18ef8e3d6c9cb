import type { DirectClient } from '@holdfast/client/direct';
import type { KeyInterval } from '@holdfast/io';
import type { Owner } from '@holdfast/catalog';
import type { WriteMeter } from '@holdfast/transport';

/** The part of a client that tables need. It checks no rights. */
export type Cluster = Pick<
  DirectClient,
  | 'world'
  | 'execute'
  | 'statements'
  | 'keyspaceAdmin'
  | 'indexes'
  | 'schemaAdmin'
  | 'recordedCalls'
  | 'changeLogs'
>;

/** A keyspace whose rights are checked. */
export interface NamedKeyspace {
  readonly name: string;
  /** Absent before it has been read. */
  readonly id?: number | undefined;
}

/** What the caller of a request may do. Its methods throw a HoldfastError for everything else. */
export interface Rights {
  /** The number by which nodes share their work, and the name to which idempotency keys belong. */
  readonly tenant: { readonly id: number | undefined; readonly name: string };
  readonly meter?: WriteMeter;
  readonly owner?: Owner;
  readonly isClusterAdministrator: boolean;
  /** False: the table does not exist for the caller. */
  maySee(keyspace: NamedKeyspace): boolean;
  /** Whether the caller can read all its items, and so may know their number. */
  mayReadAll(keyspace: NamedKeyspace): boolean;
  /** Tells the audit log that a request has named a table which the caller may not see. */
  noteHidden(keyspace: string): void;
  /** Checks and counts an access. @param keys default: all */
  permit(
    role: 'read' | 'write' | 'admin',
    keyspace: NamedKeyspace,
    keys?: { readonly key: Uint8Array } | KeyInterval,
  ): void;
  permitCreation(keyspace: string): void;
  /** Counts work beyond the first operation of a request against the limits of the caller. */
  spend(work: { readonly operations?: number; readonly rows?: number }): void;
  /** Reserves memory for the response until it has been sent. */
  hold(bytes: number): void;
}

/** The rights of the gateway's own background work, which is neither restricted nor charged. */
export const ALL_RIGHTS: Rights = {
  tenant: { id: undefined, name: '' },
  isClusterAdministrator: true,
  maySee: () => true,
  mayReadAll: () => true,
  noteHidden: () => undefined,
  permit: () => undefined,
  permitCreation: () => undefined,
  spend: () => undefined,
  hold: () => undefined,
};
