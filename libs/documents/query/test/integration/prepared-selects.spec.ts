import { createBackup, DirectoryStore, restoreBackup } from '@holdfast/backup';
import type { DirectClient } from '@holdfast/client/direct';
import { SchemaCache } from '@holdfast/control';
import { Prng, randomChance, randomInteger, randomPick, utf8 } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { QueryCoordinator, type StatementPage, type StatementRequest } from '@holdfast/query';
import { SimDisk, SimulatedCluster, uncompressedCodec } from '@holdfast/sim';
import { leaderFrom } from '@holdfast/sim/testing/range-leader';
import type { Transport } from '@holdfast/transport';
import { Consistency, HoldfastError, OpKind } from '@holdfast/wire';
import { beforeAll, expect, it } from 'vitest';
import { toTransport } from '../../testing/client-transport.ts';
import {
  randomCondition,
  randomDocument,
  randomOrder,
  varyParameters,
  withParameters,
} from '../../testing/random-query.ts';

// The clocks of the nodes differ by more than a request takes.
const cluster = new SimulatedCluster({ settings: { leaders: 'spread' }, skewMsMax: 50 });
let client: DirectClient;
let best: QueryCoordinator;
let general: QueryCoordinator;
/** The kinds of the operations of the coordinators. */
let sent: OpKind[] = [];

beforeAll(() => {
  client = cluster.startAll().connect(0);
  const { clock } = cluster.addClientMachine(0);
  const direct = toTransport(client, clock);
  const submit: Transport['submit'] = (operation, sink, tag) => {
    sent.push(operation.kind);
    return direct.submit(operation, sink, tag);
  };
  const schemas = new SchemaCache(direct);
  best = new QueryCoordinator({ ...direct, submit }, clock, { schemas });
  general = new QueryCoordinator({ ...direct, submit }, clock, { schemas, plans: 'general' });
});

const within = <T>(work: Promise<T>): Promise<T> => cluster.settle(work);
const page = (
  text: string,
  options: Partial<StatementRequest> = {},
  coordinator = best,
): Promise<StatementPage> => within(coordinator.page({ text, parameters: [], ...options }));

/** All pages of a statement, or its error. */
async function run(coordinator: QueryCoordinator, request: StatementRequest): Promise<unknown> {
  const pages: unknown[] = [];
  try {
    let cursor: string | undefined;
    do {
      const next = await page(request.text, { ...request, cursor }, coordinator);
      pages.push(next.rows);
      ({ cursor } = next);
    } while (cursor !== undefined);
    return pages;
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return [error.code, error.detail];
  }
}

function randomSelect(random: Prng): string {
  const key = (): string => `'k${randomInteger(random, 0, 24)}'`;
  const condition = randomCondition(random, 2);
  const where = randomPick(random, [
    `_key = ${key()}`,
    `_key = ${key()} AND ${condition}`,
    `_key IN (${key()}, ${key()}, ${key()})`,
    `_key IN [${key()}, ${key()}, ${key()}, ${key()}] AND ${condition}`,
    `a IN (0, 1, 2, 10, 'a', 'b', 'ab', '1') AND ${condition}`,
    "at > '2026-03-01T05:00:00Z'",
    condition,
  ]);
  const columns = randomPick(random, [
    '*',
    '_key, a, b + 1 AS c',
    '_revision, _content_type, _expires_at',
    "d.x, a || 'b' AS e",
  ]);
  if (randomChance(random, 0.1))
    return `SELECT b, SUM(a * 2) AS total FROM k WHERE ${where} GROUP BY b ORDER BY b`;
  const order = randomChance(random, 0.5) ? randomOrder(random) : '';
  const limit = randomPick(random, ['', '', ' LIMIT 2', order === '' ? ' LIMIT 0' : ' LIMIT 2 OFFSET 1']);
  return `SELECT ${columns} FROM k WHERE ${where}${order}${limit}`;
}

async function createRows(random: Prng): Promise<void> {
  await client.keyspaces.create('k');
  await client.cluster.split('k', 'k2');
  const rows = Array.from({ length: 20 }, (_, i) => {
    const document = randomDocument(random);
    const at = `2026-03-01T0${i % 10}:00:00${i % 2 === 0 ? 'Z' : '-05:00'}`;
    return [`k${i}`, typeof document === 'object' ? { ...document, at } : document] as const;
  });
  await client.keyspace('k').setMany(rows);
  await client.keyspace('k').set('k20', { a: 1 }, { ttlMs: 3_600_000 });
  await client.keyspace('k').set('k21', { a: 1 }, { ttlMs: 1 });
}

it('prepared and key plans give the pages and errors of the general plan, whatever changes', async () => {
  const random = new Prng(1);
  const statements = Array.from({ length: Math.max(15, scaled(150)) }, () =>
    withParameters(random, randomSelect(random)),
  );
  const backups = {
    client,
    objects: new DirectoryStore(new SimDisk({ seed: 1 }), '/backups'),
    clock: cluster.addClientMachine(0).clock,
    random,
    codec: uncompressedCodec,
  };
  const changes: readonly (() => Promise<unknown>)[] = [
    () => createRows(random),
    () => client.indexes.create('k', 'by_a', ['a']),
    () => client.schemas.set('k', { properties: { at: { type: 'string', format: 'date-time' } } }),
    async () => {
      await createBackup(backups);
      await client.indexes.delete('k', 'by_a');
      await client.schemas.delete('k');
      await client.keyspace('k').delete('k1');
    },
    () => restoreBackup(backups, { part: { keyspace: 'k' }, rollback: true }),
    () => client.keyspaces.delete('k'),
    () => createRows(random),
  ];
  for (const change of changes) {
    await cluster.settle(change(), 600_000);
    await cluster.pass(1500);
    for (const { text, parameters } of [...statements, ...statements]) {
      const keys = randomChance(random, 0.3) ? [{ start: utf8('k1'), end: utf8('k3') }] : undefined;
      const request: StatementRequest = {
        text,
        parameters: randomChance(random, 0.5) ? parameters : varyParameters(random, parameters),
        permit: (keyspace) => ({ keyspace, keys }),
        rowsMax: randomPick(random, [undefined, undefined, 1, 3]),
        consistency: randomPick(random, [undefined, undefined, Consistency.eventual]),
      };
      expect(await run(best, request), JSON.stringify(request)).toEqual(await run(general, request));
    }
  }
  expect(best.counters.reused).toBeGreaterThan(3 * statements.length);
  expect(general.counters).toEqual({ prepared: 0, reused: 0, compiled: 0 });
});

it('reads a named row with one get, and reports the same usage, warnings and old versions', async () => {
  await within(client.keyspaces.create('one'));
  const { revision } = await within(client.keyspace('one').set('a', { items: [{ x: 1 }], n: 1 }));
  await within(client.keyspace('one').set('a', { items: [{ x: 2 }], n: 2 }));
  const text = 'SELECT n, items.x FROM one WHERE _key = $1';
  for (const options of [
    { parameters: ['"a"'] },
    { parameters: ['"b"'] },
    { parameters: ['"a"'], revision },
  ]) {
    const { rows, reads, warnings } = await page(text, options, general);
    sent = [];
    const found = await page(text, options);
    expect([found.rows, found.reads, found.warnings, sent]).toEqual([rows, reads, warnings, [OpKind.get]]);
    expect((await page(text, { ...options, revision: found.revision }, general)).rows).toEqual(rows);
  }
  expect((await page("EXPLAIN SELECT n FROM one WHERE _key IN ('a', 'b')")).plan).toEqual({
    step: 'filter',
    detail: "_key IN ('a', 'b')",
    from: [{ step: 'get', detail: '2 keys' }],
  });
});

it('refuses a leaderless keyspace as the general plan does', async () => {
  await within(client.keyspaces.create('loose', { replication: { mode: 'leaderless' } }));
  const request = { text: "SELECT * FROM loose WHERE _key = 'a'", parameters: [] };
  expect(await run(best, request)).toEqual([
    'HF_UNSUPPORTED',
    expect.stringContaining('"loose": a leaderless keyspace has no queries'),
  ]);
});

it('reads keys of several ranges at one revision, with every write that was acknowledged before', async () => {
  const rows = client.keyspace('default');
  const [starts, keys] = [
    ['', 'h', 'p'],
    ['a', 'm', 'z'],
  ];
  for (const key of starts.slice(1)) await within(client.cluster.split('default', key));
  await cluster.pass(3000);
  expect(new Set(starts.map((start) => leaderFrom(cluster, start).server)).size).toBeGreaterThan(1);
  const text = `SELECT _key, n FROM "default" WHERE _key IN ('a', 'm', 'z')`;
  const stored = new Map<string, string>();
  for (let n = 0; n < 15; n++) {
    const key = keys[n % 3];
    const { time } = leaderFrom(cluster, starts[n % 3]).node;
    time.observe(time.nowMs() + 10);
    if (n % 4 === 3) stored.delete(key);
    else stored.set(key, JSON.stringify({ _key: key, n }));
    await within<unknown>(stored.has(key) ? rows.set(key, { n }) : rows.delete(key));
    const found = await page(text);
    expect(found.rows).toEqual(keys.flatMap((one) => stored.get(one) ?? []));
    expect((await page(text, { revision: found.revision }, general)).rows).toEqual(found.rows);
  }
});
