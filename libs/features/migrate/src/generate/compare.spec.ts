import type { KeyspaceInfo, SchemaInfo } from '@holdfast/client';
import { expect, it } from 'vitest';
import { readMigrations } from '../migration-files.ts';
import { compareDeclaration, type ComparedCluster, type ComparisonRequest } from './compare.ts';

const SCHEMA = '{"type":"object"}';
const FILES = [
  { name: '1.sql', text: `CREATE KEYSPACE t; ALTER KEYSPACE t SET SCHEMA '${SCHEMA}' NOT VALID` },
];

/** Compares a declaration with files and a cluster that have the same schema. */
function compare(validation: Partial<SchemaInfo>, state: ComparisonRequest['states'][number]['state']) {
  const cluster: ComparedCluster = {
    keyspaces: { describe: () => Promise.resolve({ state: 'active', replication: 'raft' } as KeyspaceInfo) },
    indexes: { list: () => Promise.resolve([]) },
    schemas: {
      describe: () => Promise.resolve({ source: SCHEMA, ...validation } as SchemaInfo),
      check: () => Promise.reject(new Error('no rows are counted')),
    },
  };
  const migrations = readMigrations(FILES);
  const states = migrations.map(({ version, file }) => ({ version, file, state }));
  return compareDeclaration(cluster, { keyspaces: [{ name: 't', schema: SCHEMA }], migrations, states }, {});
}

it.each<[Partial<SchemaInfo>, readonly string[]]>([
  [{ state: 'valid', invalidRows: 0 }, []],
  [{ state: 'validating', invalidRows: 1 }, ['Rows of t violate its schema.']],
  [{ state: 'validating', invalidRows: 0 }, ['The rows of t are not validated yet.']],
])('finds no difference only if all rows are known to be valid: %j', async (validation, expected) => {
  const { obstacles, differences } = await compare(validation, 'applied');
  expect([...obstacles, ...differences].map((text) => text.slice(0, text.indexOf('.') + 1))).toEqual(
    expected,
  );
});

it('tells a migration in doubt from a pending one', async () => {
  expect((await compare({}, 'in_doubt')).obstacles).toEqual([expect.stringContaining('migrate resolve')]);
});
