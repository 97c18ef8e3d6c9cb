import { Module } from '@nestjs/common';
import { KeyspaceController } from './keyspace-controller.ts';

/** Keyspaces and their settings. */
@Module({ controllers: [KeyspaceController] })
export class KeyspaceModule {}
