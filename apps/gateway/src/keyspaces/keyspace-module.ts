import type { JwtTokens } from '@holdfast/access';
import type { Indexes, Keyspaces, StatementRunner } from '@holdfast/client';
import type { KeyspacePurger } from '@holdfast/control';
import { Module } from '@nestjs/common';
import { KeyspaceController } from './keyspace-controller.ts';

/** The services for the routes of keyspaces, indexes and queries. */
export interface KeyspaceManagement {
  readonly keyspaces: Keyspaces;
  readonly indexes: Indexes;
  readonly statements: StatementRunner;
  /** Statements that take at least this long are kept in the slow query log. Default 0: none. */
  readonly slowQueryMs?: number;
  /** Woken after every deletion. */
  readonly purger: Pick<KeyspacePurger, 'wake'>;
  /** Awaited before the response to a creation: new tokens must be for the new keyspace. */
  readonly jwts?: Pick<JwtTokens, 'settle'> | undefined;
}

/** Keyspaces and their settings. */
@Module({ controllers: [KeyspaceController] })
export class KeyspaceModule {}
