import type { Keyspace, KeyspaceSettings } from '@holdfast/client';
import { SimulatedCluster } from '@holdfast/sim';
import { collect } from '@holdfast/sim/testing/ranges-cluster';
import { REVISIONS_PER_MS } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';

const cluster = new SimulatedCluster().startAll();
const client = cluster.connect(0);
const GONE = { code: 'HF_KEYSPACE_NOT_FOUND' };
const FUTURE = { code: 'HF_BAD_REQUEST', message: expect.stringContaining('in the future') as string };
const LEADERLESS: KeyspaceSettings = { replication: { mode: 'leaderless' } };
let count = 0;

type Rows = Keyspace<{ readonly i: number; readonly odd?: number }>;

/** A new keyspace whose rows have their position in `keys` as `i`, and the revision of the last one. */
async function filled(
  keys: readonly (string | Uint8Array)[],
  settings: KeyspaceSettings = {},
): Promise<{ readonly rows: Rows; readonly revision: number }> {
  const rows: Rows = client.keyspace(`rows${++count}`);
  await cluster.settle(client.keyspaces.create(rows.name, settings));
  let revision = 0;
  for (const [i, key] of keys.entries())
    ({ revision } = await cluster.settle(rows.set(key, { i, odd: i % 2 })));
  return { rows, revision };
}

async function recreate({ name }: Rows, settings: KeyspaceSettings = {}): Promise<void> {
  await cluster.settle(client.keyspaces.delete(name));
  await cluster.settle(client.keyspaces.create(name, settings));
}

describe('ORDER BY key', () => {
  it('is the order of the bytes on every page, also for keys that are not UTF-8', async () => {
    const { rows } = await filled(['a', 'b', Uint8Array.of(0x62, 0xff), 'c', 'd', Uint8Array.of(0xff)]);
    const sorted = async (order: string): Promise<string> => {
      const query = client.query<{ i: number }>(`SELECT i FROM ${rows.name} ORDER BY ${order}`, [], {
        pageSize: 1,
      });
      return (await cluster.settle(query.all())).map(({ i }) => i).join('');
    };
    expect(await sorted('_key')).toBe('012345');
    expect(await sorted('_key DESC')).toBe('543210');
    expect(await sorted('_key NULLS LAST, i DESC')).toBe('012345');
    expect(await sorted('odd, _key DESC, i')).toBe('420531');
  });
});

describe('after a keyspace was deleted and created again', () => {
  const KEYS = ['a', 'b', 'c', 'd', 'e'];

  it.each<[string, KeyspaceSettings, (rows: Rows) => AsyncIterable<unknown>]>([
    ['a scan', {}, (rows) => rows.scan({ pageSize: 1 })],
    ['a scan without a snapshot', {}, (rows) => rows.scan({ pageSize: 1, snapshot: false })],
    [
      'a leaderless scan',
      { replication: { mode: 'leaderless', write: 3 } },
      (rows) => rows.scan({ pageSize: 1 }),
    ],
    ['a query', {}, ({ name }) => client.query(`SELECT i FROM ${name}`, [], { pageSize: 1 })],
  ])('%s in progress fails', async (_, settings, begin) => {
    const { rows } = await filled(KEYS, settings);
    const reading = begin(rows)[Symbol.asyncIterator]();
    await cluster.settle(reading.next());
    await recreate(rows, settings);
    // Until a replica learns of the deletion, it serves the old leaderless keyspace.
    await cluster.pass(1000);
    await expect(cluster.settle(collect({ [Symbol.asyncIterator]: () => reading }))).rejects.toMatchObject(
      GONE,
    );
  });

  it('a watch does not resume from a revision of the old one', async () => {
    const { rows, revision } = await filled(KEYS);
    await recreate(rows);
    await expect(cluster.settle(rows.watch({ from: revision, progress: true }).next())).rejects.toMatchObject(
      GONE,
    );
  });

  it('a watch of the new one resumes from its first progress mark', async () => {
    const { rows } = await filled(KEYS);
    await recreate(rows);
    const first = await cluster.settle(rows.watch({ progress: true }).next());
    await cluster.settle(rows.set('new', { i: 0 }));
    const resumed = await cluster.settle(rows.watch({ from: first.value!.resume }).next());
    expect(resumed.value).toMatchObject({ type: 'put', key: 'new' });
  });
});

it('watches a keyspace with a new name from a revision before its creation', async () => {
  const { revision } = await filled(['a']);
  const { rows } = await filled(['b']);
  expect((await cluster.settle(rows.watch({ from: revision }).next())).value).toMatchObject({ key: 'b' });
});

it('rejects a read at a revision below its minimum', async () => {
  const { rows, revision } = await filled(['a']);
  const later = await cluster.settle(rows.set('a', { i: 1 }));
  const options = { consistency: 'eventual', revision, minRevision: later.revision } as const;
  const reads: readonly (() => Promise<unknown>)[] = [
    () => rows.get('a', options),
    () => rows.count(options),
    () => collect(rows.scan(options)),
    () => client.query(`SELECT i FROM ${rows.name}`, [], options).all(),
  ];
  for (const read of reads)
    await expect(cluster.settle(read())).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
});

describe('a revision in the future', () => {
  const HOUR = 3_600_000 * REVISIONS_PER_MS;

  it.each<[string, (rows: Rows, revision: number) => Promise<unknown>]>([
    ['the start of a watch', (rows, from) => rows.watch({ from, progress: true }).next()],
    ['the minimum of a get', (rows, minRevision) => rows.get('a', { consistency: 'eventual', minRevision })],
    ['the minimum of a count', (rows, minRevision) => rows.count({ consistency: 'eventual', minRevision })],
    [
      'the minimum of a query',
      ({ name }, minRevision) =>
        client.query(`SELECT i FROM ${name}`, [], { consistency: 'eventual', minRevision }).all(),
    ],
  ])('is rejected as %s', async (_, read) => {
    const { rows, revision } = await filled(['a']);
    await expect(cluster.settle(read(rows, revision + HOUR))).rejects.toMatchObject(FUTURE);
  });

  it('is awaited by a watch if it is no further ahead than the clock of another node can be', async () => {
    const { rows, revision } = await filled(['a']);
    const from = revision + 2000 * REVISIONS_PER_MS;
    const events = rows.watch({ from, progress: true });
    await cluster.settle(events.next());
    expect((await cluster.settle(rows.set('b', { i: 1 }))).revision).toBeGreaterThan(from);
  });
});

it('accepts a leaderless write with a long deadline, unless the caller has an idempotency key', async () => {
  const { rows } = await filled([], LEADERLESS);
  await cluster.settle(rows.set('a', { i: 0 }, { deadlineMs: 200_000 }));
  const named = rows.set('a', { i: 1 }, { deadlineMs: 200_000, idempotencyKey: 'own' });
  await expect(cluster.settle(named)).rejects.toMatchObject({ code: 'HF_UNSUPPORTED' });
});
