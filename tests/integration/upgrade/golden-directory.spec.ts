import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path/posix';
import { gunzipSync, gzipSync } from 'node:zlib';
import { Client } from '@holdfast/client';
import { nodeId, readWholeFile, replaceFile } from '@holdfast/io';
import { nodeCodecs } from '@holdfast/lsm-node';
import { Node } from '@holdfast/store';
import { PROTOCOL_VERSION_MAX } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { Machine } from '../../../libs/sim/src/world/machine.ts';
import { Scheduler } from '../../../libs/sim/src/world/scheduler.ts';
import { SimNetwork } from '../../../libs/sim/src/world/sim-network.ts';
import { CLUSTER_ID } from '../../framework/store-nodes.ts';

/** The content of a data directory, as base64 by path. */
type Files = Readonly<Record<string, string>>;

const DIRECTORY = 'data';
const IDENTITY = `${DIRECTORY}/identity.json`;
const MEMBER = { id: nodeId(1), address: '10.0.0.1:7711' };
const VERSIONS = Array.from({ length: PROTOCOL_VERSION_MAX }, (_, i) => i + 1);

/** A simulated cluster of one node. */
class SingleNode {
  readonly #scheduler = new Scheduler('host');
  readonly #network = new SimNetwork(
    this.#scheduler,
    11,
    { minMs: 0.1, meanMs: 0.2, spikes: 0, bandwidth: 100_000 },
    20,
  );
  readonly #world = new Machine(this.#scheduler, this.#network, 1, { host: '10.0.0.1', seed: 1 }).start();

  /** Lets simulated time pass until the work has ended. */
  async run(work: () => Promise<void>): Promise<void> {
    let hasEnded = false;
    const running = work().finally(() => (hasEnded = true));
    running.catch(() => undefined);
    await this.#scheduler.runUntil(this.#scheduler.nowUs + 60_000_000, () => hasEnded);
    expect(hasEnded).toBe(true);
    await running;
  }

  async open(): Promise<Node> {
    const { id, address } = MEMBER;
    const identity = { clusterId: CLUSTER_ID, nodeId: id, address, members: [MEMBER] };
    const node = await Node.open({
      ...this.#world,
      ...identity,
      directory: DIRECTORY,
      tree: { options: { codecs: nodeCodecs } },
    });
    await node.listen();
    return node;
  }

  connect(): Client {
    const machine = new Machine(this.#scheduler, this.#network, 50, { host: '10.0.1.1', seed: 7 });
    return new Client({ ...machine.start(), seeds: [MEMBER.address] });
  }

  async write(files: Files): Promise<void> {
    for (const [path, content] of Object.entries(files)) {
      await this.#world.disk.makeDirectory(dirname(path));
      await replaceFile(this.#world.disk, path, Buffer.from(content, 'base64'));
    }
  }

  async read(directory = DIRECTORY): Promise<Files> {
    const files: Record<string, string> = {};
    for (const name of await this.#world.disk.list(directory)) {
      const path = `${directory}/${name}`;
      // Only directories cannot be read.
      const bytes = await readWholeFile(this.#world.disk, path).catch(() => undefined);
      Object.assign(
        files,
        bytes === undefined ? await this.read(path) : { [path]: Buffer.from(bytes).toString('base64') },
      );
    }
    return files;
  }
}

function goldenFile(version: number): URL {
  return new URL(`directory-v${version}.json.gz`, import.meta.url);
}

function readGolden(version: number): Files {
  return JSON.parse(gunzipSync(readFileSync(goldenFile(version))).toString()) as Files;
}

// Writes the directory of a new version, and never changes an existing one. It has rows in tables and rows in the log only.
if (process.env['UPDATE'] === '1' && !existsSync(goldenFile(PROTOCOL_VERSION_MAX))) {
  const cluster = new SingleNode();
  await cluster.run(async () => {
    const node = await cluster.open();
    await using db = cluster.connect();
    await db.keyspaces.create('users');
    await db.indexes.create('users', 'by-city', ['city']);
    await db.keyspace('users').set('ada', { city: 'London' }, { idempotencyKey: 'first' });
    await node.tree.flush();
    await db.keyspace('users').set('grace', { city: 'New York', notes: 'x'.repeat(8_000) });
    await db.keyspace<number>('default').atomic().set('a', 1).set('z', 2).commit();
    writeFileSync(goldenFile(PROTOCOL_VERSION_MAX), gzipSync(JSON.stringify(await cluster.read())));
  });
}

it.each(VERSIONS)('a node starts with a data directory of version %i, and has its data', async (version) => {
  const cluster = new SingleNode();
  await cluster.run(async () => {
    await cluster.write(readGolden(version));
    await cluster.open();
    await using db = cluster.connect();
    expect(await db.keyspace('users').getMany(['ada', 'grace'])).toMatchObject([
      { value: { city: 'London' } },
      { value: { city: 'New York' } },
    ]);
    expect(await db.keyspace('default').getMany(['a', 'z'])).toMatchObject([{ value: 1 }, { value: 2 }]);
    expect(await db.indexes.verify('users', 'by-city')).toMatchObject({
      entries: 2,
      missing: [],
      foreign: [],
    });
    const repeated = db.keyspace('users').set('ada', { city: 'London' }, { idempotencyKey: 'first' });
    expect(await repeated).toMatchObject({ replayed: true });
  });
});

it.each([['log'], ['log', 'tree', 'hard-state']])(
  'a node does not start after the loss of %j',
  async (...lost) => {
    const [before, after] = [new SingleNode(), new SingleNode()];
    let files: Files = {};
    await before.run(async () => {
      await before.open();
      await using db = before.connect();
      await db.keyspace('default').set('a', 1);
      files = await before.read();
    });
    await after.run(async () => {
      await after.write(
        Object.fromEntries(Object.entries(files).filter(([path]) => !lost.includes(path.split('/')[1]))),
      );
      for (const _ of [1, 2]) await expect(after.open()).rejects.toMatchObject({ code: 'HF_NODE_DISK_LOST' });
    });
  },
);

it.each([1, 5])(
  'a directory of a development build with format %i is refused, and not changed',
  async (format) => {
    const identity = JSON.stringify({ format, clusterId: CLUSTER_ID, nodeId: MEMBER.id, storage: 7 });
    const files = { ...readGolden(1), [IDENTITY]: Buffer.from(identity).toString('base64') };
    const cluster = new SingleNode();
    await cluster.run(async () => {
      await cluster.write(files);
      await expect(cluster.open()).rejects.toThrow('development build from before format version 1');
      expect(await cluster.read()).toEqual(files);
    });
  },
);
