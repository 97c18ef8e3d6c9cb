import type { Written } from '@holdfast/client';
import { SimulatedCluster } from '@holdfast/sim';
import type { NodeSettings } from '@holdfast/store';
import { describe, expect, it } from 'vitest';

const SHORT_MS = 2_000;
const LONG_MS = 3_600_000;
const FILLERS = 60;

class World {
  readonly #settings: { -readonly [K in keyof NodeSettings]?: NodeSettings[K] } = {
    memtableBytes: 4 * 1024,
    retentionMs: SHORT_MS,
  };
  readonly #world = new SimulatedCluster({ nodes: 1, settings: this.#settings }).startAll();
  readonly #client = this.#world.connect(0);

  pass(ms: number): Promise<void> {
    return this.#world.pass(ms);
  }

  set(key: string, value: string): Promise<Written> {
    return this.#world.settle(this.#client.keyspace('default').set(key, value), 10_000);
  }

  async read(key: string, revision: number, consistency: 'strong' | 'eventual'): Promise<unknown> {
    const item = await this.#world.settle(
      this.#client.keyspace('default').get(key, { revision, consistency }),
      10_000,
    );
    return item?.value;
  }

  /** Changes the retention of the keyspace, and waits until the node has read it. */
  async keep(retentionMs: number): Promise<void> {
    await this.#world.settle(this.#client.keyspaces.update('default', { retentionMs }));
    await this.pass(10_000);
  }

  /** Restarts the node with another setting. */
  async restart(retentionMs: number): Promise<void> {
    const [server] = this.#world.servers;
    this.#world.kill(server!, 'kill');
    this.#settings.retentionMs = retentionMs;
    this.#world.start(server!);
    await this.pass(5_000);
  }
}

describe.each(['strong', 'eventual'] as const)('old versions, read with level %s', (consistency) => {
  it('are refused by a node that has dropped them, also when it no longer knows why', async () => {
    const world = new World();
    await world.pass(3_000);
    const old = await world.set('k', 'old');
    await world.set('k', 'new');
    await world.pass(SHORT_MS * 2);
    // Memtables are filled and flushed without the older version.
    for (let i = 0; i < FILLERS; i++) await world.set(`filler${i}`, 'v'.repeat(200));
    const refusal = { code: 'HF_COMPACTED' };
    await expect(world.read('k', old.revision, consistency)).rejects.toMatchObject(refusal);
    await world.restart(LONG_MS);
    await expect(world.read('k', old.revision, consistency)).rejects.toMatchObject(refusal);
  });

  it('stay when their keyspace keeps versions longer from now on, but for those that are gone', async () => {
    const world = new World();
    await world.pass(3_000);
    const gone = await world.set('k', 'gone');
    await world.set('k', 'newer');
    await world.pass(SHORT_MS * 2);
    await world.keep(LONG_MS);
    const refusal = { code: 'HF_COMPACTED' };
    await expect(world.read('k', gone.revision, consistency)).rejects.toMatchObject(refusal);
    const old = await world.set('k', 'old');
    await world.set('k', 'new');
    await world.keep(2 * LONG_MS);
    expect(await world.read('k', old.revision, consistency)).toBe('old');
  });

  it('are there again after a restart when nothing was dropped yet and they are now kept longer', async () => {
    const world = new World();
    await world.pass(3_000);
    const old = await world.set('k', 'old');
    await world.set('k', 'new');
    await world.pass(SHORT_MS * 2);
    await world.restart(LONG_MS);
    expect(await world.read('k', old.revision, consistency)).toBe('old');
  });
});

it('a long retention keeps the history of its keyspace alone, and old queries do without the index', async () => {
  const cluster = new SimulatedCluster({ nodes: 1, settings: { retentionMs: SHORT_MS } }).startAll();
  const db = cluster.connect(0);
  await cluster.pass(3_000);
  const write = async (): Promise<Written> => {
    await db.keyspaces.create('kept', { retentionMs: LONG_MS });
    await db.indexes.create('kept', 'by-n', ['n']);
    await db.keyspace('kept').setMany(Array.from({ length: 300 }, (_, n) => [`k${n}`, { n }] as const));
    const old = await db.keyspace('kept').set('k', { n: -1 });
    await db.keyspace('kept').set('k', { n: -2 });
    for (let i = 0; i < 100; i++) await db.keyspace('default').set('k', 'dropped');
    return old;
  };
  const { revision } = await cluster.settle(write(), 60_000);
  await cluster.pass(2 * SHORT_MS);
  const { tree } = cluster.servers[0].node!;
  await cluster.settle(tree.compactRange());
  const versions = await cluster.settle(Array.fromAsync(tree.scan({ allVersions: true })));
  expect(versions.filter(({ value }) => Buffer.from(value).includes('"dropped"'))).toHaveLength(1);
  const { rows } = await cluster.settle(
    db.query('SELECT _key FROM kept WHERE n = -1', [], { revision }).page(),
  );
  expect(rows).toEqual([{ _key: 'k' }]);
});
