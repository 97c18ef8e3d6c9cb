import type { Client, GetOperation, OpResult, ScanOperation, TransactionOperation } from '@holdfast/client';

/** What migrations need of a cluster. A `Client` has it, and a gateway provides it with the rights of a caller. */
export interface MigrationClient extends Pick<Client, 'statements' | 'schemas'> {
  readonly keyspaces: Pick<Client['keyspaces'], 'list' | 'create' | 'update' | 'delete'>;
  readonly coordination: Pick<Client['coordination'], 'listFeeds'>;
  execute(operation: GetOperation | ScanOperation | TransactionOperation): Promise<OpResult>;
  tryLock(name: string, options: { readonly keyspace: string }): ReturnType<Client['tryLock']>;
}
