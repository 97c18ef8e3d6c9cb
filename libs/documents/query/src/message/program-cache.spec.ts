import { CONDITION_PROGRAM } from '@holdfast/expression';
import { utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { MemoryCluster } from '../../testing/memory-cluster.ts';
import { makeRow } from '../../testing/run-query.ts';
import { QueryRequestError } from '../bind/bindings.ts';
import { decodePlan, toProgramDigest } from './plan-codec.ts';
import { ProgramCache } from './program-cache.ts';

const BY_OWNER = 'SELECT n FROM k WHERE owner = $1 AND _key LIKE $2 ORDER BY n DESC LIMIT 2';

function createCluster(): MemoryCluster {
  const cluster = new MemoryCluster();
  const rows = Array.from({ length: 30 }, (_, n) => makeRow(`k${n}`, { n, owner: `o${n % 10}` }));
  cluster.keyspaces.set('k', { rows: [...rows, makeRow('large', { n: 'x'.repeat(100_000) })] });
  return cluster;
}

async function expectOwner(cluster: MemoryCluster, owner: number, tenant?: number): Promise<void> {
  const rows = await cluster.all(BY_OWNER, { parameters: [`"o${owner}"`, '"k%"'], tenant });
  expect(rows).toEqual([{ n: 20 + owner }, { n: 10 + owner }]);
}

it('binds, verifies and compiles a repeated statement once, also for concurrent calls', async () => {
  const cluster = createCluster();
  await Promise.all([0, 1, 2, 3, 4].map((owner) => expectOwner(cluster, owner)));
  expect(cluster.counters).toEqual({ prepared: 1, reused: 4, compiled: 0 });
  expect(cluster.programs.counters).toEqual({ verified: 1, compiled: 1, missed: 0 });
});

it('lets short calls of a prepared statement run without pauses, so that they can share frames', async () => {
  const cluster = createCluster();
  for (let i = 0; i < 3000; i++)
    await cluster.all('SELECT n FROM k WHERE _key = $1', { parameters: ['"k1"'] });
  expect(cluster.deferred).toBe(0);
});

it('sends a program again to a node that has lost it', async () => {
  const cluster = createCluster();
  for (const owner of [0, 1]) await expectOwner(cluster, owner);
  cluster.programs = new ProgramCache();
  for (const owner of [2, 3]) await expectOwner(cluster, owner);
  expect(cluster.programs.counters).toEqual({ verified: 1, compiled: 1, missed: 1 });
});

it('keeps a program for each tenant, but not for a statement that runs once', async () => {
  const cluster = createCluster();
  for (const tenant of [1, 1, 2, 2, 3]) await expectOwner(cluster, 0, tenant);
  expect(cluster.programs.counters).toMatchObject({ verified: 2 });
});

it('compiles a statement that names its key once, in the coordinator, until a large row has grown its buffers', async () => {
  const cluster = createCluster();
  const read = (key: string) => cluster.all('SELECT n FROM k WHERE _key = $1', { parameters: [`"${key}"`] });
  for (const n of [1, 2, 3]) expect(await read(`k${n}`)).toEqual([{ n }]);
  expect(cluster.counters).toEqual({ prepared: 1, reused: 2, compiled: 1 });
  for (const key of ['large', 'k1', 'k2']) await read(key);
  expect(cluster.counters).toMatchObject({ compiled: 2 });
  expect(cluster.programs.counters).toEqual({ verified: 0, compiled: 0, missed: 0 });
});

const PLACEHOLDER = ['placeholder', 0, 'string', 512];
const toProgram = (where: unknown): unknown => [6, [], ['rows', 'k', [], [where], [], [], 0, []]];
const fill = (program: unknown, value: string | number) =>
  new ProgramCache().fill(0, toProgramDigest(JSON.stringify(program)), program, [value]);

it('refuses a program with the digest of another one', () => {
  expect(() => new ProgramCache().fill(0, 'other', toProgram(true), [])).toThrow('another digest');
});

it('verifies a program again for values that do not fit its placeholders', () => {
  const program = toProgram(['like', ['path', ['a']], PLACEHOLDER, '!']);
  expect(fill(program, 'a%')?.call).toBeDefined();
  expect(fill(program, 1)).toEqual({ plan: decodePlan(toProgram(['like', ['path', ['a']], 1, '!'])) });
  expect(() => fill(program, 'a'.repeat(5_000_000))).toThrow('steps of work');
});

it('refuses a placeholder without a value, in a log, and where a constant has to be checked', () => {
  expect(() => decodePlan(toProgram(PLACEHOLDER))).toThrow(QueryRequestError);
  expect(() => CONDITION_PROGRAM.decode(utf8(JSON.stringify([6, [], PLACEHOLDER])))).toThrow(
    'expected a constant',
  );
  expect(() => fill(toProgram(['call', 'CAST', [1, PLACEHOLDER]]), 'TEXT')).toThrow(QueryRequestError);
});
