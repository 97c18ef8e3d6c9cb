import type { JwtTokens } from '@holdfast/access';
import type { Indexes, Keyspaces, StatementRunner } from '@holdfast/client';
import type { KeyspacePurger } from '@holdfast/control';
import { type DynamicModule, Module } from '@nestjs/common';
import { IndexController } from '../indexes/index-controller.ts';
import { INDEXES, JWTS, KEYSPACE_PURGER, KEYSPACES } from '../tokens.ts';
import { KeyspaceController } from './keyspace-controller.ts';

/** The services for the routes of keyspaces, indexes and queries. */
export interface KeyspaceManagement {
  readonly keyspaces: Keyspaces;
  readonly indexes: Indexes;
  readonly statements: StatementRunner;
  /** Woken after every deletion. */
  readonly purger: Pick<KeyspacePurger, 'wake'>;
  /** Awaited before the response to a creation: new tokens must be for the new keyspace. */
  readonly jwts?: Pick<JwtTokens, 'settle'> | undefined;
}

/** The routes for keyspaces and indexes. */
@Module({})
export class KeyspaceModule {
  static of({ keyspaces, indexes, purger, jwts }: KeyspaceManagement): DynamicModule {
    return {
      module: KeyspaceModule,
      controllers: [IndexController, KeyspaceController],
      providers: [
        { provide: KEYSPACES, useValue: keyspaces },
        { provide: INDEXES, useValue: indexes },
        { provide: KEYSPACE_PURGER, useValue: purger },
        { provide: JWTS, useValue: jwts },
      ],
    };
  }
}
