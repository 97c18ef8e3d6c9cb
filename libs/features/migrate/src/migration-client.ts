import type {
  Client,
  GetOperation,
  GrantedRows,
  OpResult,
  ScanOperation,
  TransactionOperation,
} from '@holdfast/client';

/** What migrations need of a cluster. A `Client` has it, and a gateway provides it with the rights of a caller. */
export interface MigrationClient extends Pick<Client, 'statements' | 'schemas'> {
  readonly keyspaces: Pick<Client['keyspaces'], 'list' | 'create' | 'update' | 'delete'>;
  readonly coordination: Pick<Client['coordination'], 'listFeeds'>;
  /** The keys of a keyspace for which the caller has a role. Undefined, or no such method: all of them. */
  findGrantedKeys?(role: 'read' | 'write', keyspace: string): GrantedRows['keys'];
  /** It also reads the system records of keyspaces, and reads and writes those of `governance.ts`. */
  execute(operation: GetOperation | ScanOperation | TransactionOperation): Promise<OpResult>;
  tryLock(name: string, options: { readonly keyspace: string }): ReturnType<Client['tryLock']>;
}
