import type { Keyspaces } from '@holdfast/client';
import { Module } from '@nestjs/common';
import { KEYSPACES } from '../tokens.ts';
import { KeyspaceNames } from './keyspace-names.ts';
import { OperationController } from './operation-controller.ts';

/** The outcomes of writes. */
@Module({
  controllers: [OperationController],
  providers: [
    {
      provide: KeyspaceNames,
      inject: [{ token: KEYSPACES, optional: true }],
      useFactory: (keyspaces?: Keyspaces) => new KeyspaceNames(async () => (await keyspaces?.list()) ?? []),
    },
  ],
})
export class OperationModule {}
