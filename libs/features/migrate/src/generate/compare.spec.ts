import type { IndexInfo, KeyspaceInfo, MigrationState, SchemaInfo } from '@holdfast/client';
import { expect, it } from 'vitest';
import { readMigrations } from '../migration-files.ts';
import { compareDeclaration, type ComparedCluster } from './compare.ts';

const SCHEMA = '{"type":"object"}';
const INDEX = { name: 'i', fields: [{ path: 'a', order: 'asc' }] } as const;
const TEXT = `CREATE KEYSPACE t; ALTER KEYSPACE t SET SCHEMA '${SCHEMA}'; CREATE INDEX i ON t (a)`;

interface States {
  readonly schema?: Partial<SchemaInfo>;
  readonly index?: IndexInfo['state'];
  readonly migration?: MigrationState['state'];
}

/** What a comparison reports if the declaration, the files and the cluster have the same definitions. */
async function compare({ schema, index = 'ready', migration = 'applied' }: States): Promise<string> {
  const cluster: ComparedCluster = {
    keyspaces: { describe: () => Promise.resolve({ state: 'active', replication: 'raft' } as KeyspaceInfo) },
    indexes: { list: () => Promise.resolve([{ ...INDEX, state: index } as unknown as IndexInfo]) },
    schemas: {
      describe: () => Promise.resolve({ source: SCHEMA, state: 'valid', ...schema } as SchemaInfo),
      check: () => Promise.reject(new Error('no rows are counted')),
    },
  };
  const migrations = readMigrations([{ name: '1.sql', text: TEXT }]);
  const states = migrations.map(({ version, file }) => ({ version, file, state: migration }));
  const keyspaces = [{ name: 't', schema: SCHEMA, indexes: [INDEX] }];
  const { obstacles, differences } = await compareDeclaration(cluster, { keyspaces, migrations, states }, {});
  return [...obstacles, ...differences].join(' ');
}

it('reports nothing if the schema is valid, the index is ready, and the migration is applied', async () => {
  expect(await compare({})).toBe('');
});

it('does not take a failed index for a missing one', async () => {
  expect(await compare({ index: 'failed' })).not.toContain('differs');
});

it.each<[States, string]>([
  [{ schema: { state: 'validating', invalidRows: 1 } }, 'Rows of t violate its schema.'],
  [{ schema: { state: 'validating', invalidRows: 0 } }, 'The rows of t are not validated yet.'],
  [{ index: 'building' }, 'The index i of t is not ready yet.'],
  [{ index: 'failed' }, 'The index i of t has failed.'],
  [{ migration: 'in_doubt' }, 'The migration 1.sql is in doubt.'],
])('reports any other state: %j', async (states, expected) => {
  expect(await compare(states)).toContain(expected);
});
