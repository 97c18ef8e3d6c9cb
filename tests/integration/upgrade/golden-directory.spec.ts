import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { gunzipSync, gzipSync } from 'node:zlib';
import { scaled } from '@holdfast/io/test-scale';
import { PROTOCOL_VERSION_MAX } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { COMMAND_VERSION_MIN } from '../../../libs/store/src/base/format-version.ts';
import { DIRECTORY, type Files, MEMBER, SingleNode } from '../../framework/single-node.ts';
import { CLUSTER_ID } from '../../framework/store-nodes.ts';

const IDENTITY = `${DIRECTORY}/identity.json`;
const VERSIONS = Array.from(
  { length: PROTOCOL_VERSION_MAX - COMMAND_VERSION_MIN + 1 },
  (_, i) => COMMAND_VERSION_MIN + i,
);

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

it.each(VERSIONS.slice(-scaled(VERSIONS.length)))(
  'a node starts with a data directory of version %i, and has its data',
  async (version) => {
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
  },
);

it.each([
  [COMMAND_VERSION_MIN - 1, 'Nothing was changed'],
  [PROTOCOL_VERSION_MAX + 1, 'start a newer release'],
])(
  'a node and a recovery refuse a directory of format %i, and do not change it',
  async (formatVersion, message) => {
    const identity = JSON.stringify({ formatVersion, clusterId: CLUSTER_ID, nodeId: MEMBER.id, storage: 7 });
    const files = {
      ...readGolden(PROTOCOL_VERSION_MAX),
      [IDENTITY]: Buffer.from(identity).toString('base64'),
    };
    const cluster = new SingleNode();
    await cluster.run(async () => {
      await cluster.write(files);
      await expect(cluster.open()).rejects.toThrow(message);
      await expect(cluster.recover()).rejects.toThrow(message);
      expect(await cluster.read()).toEqual(files);
    });
  },
);
