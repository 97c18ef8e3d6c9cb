/**
 * What it costs to keep the replicas of a leaderless keyspace comparable, and to compare them:
 *
 *     npm run measure:comparisons [-- --keys 1000000]
 *
 * Two replicas in this process, with trees in memory. Times are processor time of this thread and of the garbage collector.
 */
import { parseArgs } from 'node:util';
import type { LeaderlessReplication } from '@holdfast/catalog';
import { EMPTY_BYTES, type KeyspaceId, Prng, randomInteger, utf8 } from '@holdfast/io';
import { Tree, type WriteBatch } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import { LeaderlessKind, StoredRowsBuilder } from '@holdfast/wire';
import { encodeStoredValue } from '../src/base/stored-value.ts';
import {
  compareVersions,
  exchangeVersions,
  repairVersions,
} from '../src/serve/leaderless/comparison-answers.ts';
import type { LeaderlessKeyspace } from '../src/serve/leaderless/keyspace-replicas.ts';
import { KeyspaceVersions } from '../src/serve/leaderless/keyspace-versions.ts';
import { type Ask, PairComparison } from '../src/serve/leaderless/pair-comparison.ts';

const { values: args } = parseArgs({ options: { keys: { type: 'string', default: '1000000' } } });
const KEYS = Number(args.keys);
const BATCH = 500;
const CHANGED = 1000;
const value = encodeStoredValue(EMPTY_BYTES, new Uint8Array(100), 0);
const replication: LeaderlessReplication = {
  mode: 'async',
  factor: 2,
  write: 1,
  read: 1,
  placesGiven: 2,
  replicas: [],
};

async function replica(seed: number): Promise<LeaderlessKeyspace> {
  const tree = await Tree.open({ disk: new SimDisk({ seed }), directory: 'tree', wal: true });
  const leaderlessTree = {
    tree,
    read: (key: Uint8Array) => Promise.resolve(tree.get(key)),
    write: (batch: WriteBatch) => tree.write(batch, { sync: true }),
  };
  const id = 2 as KeyspaceId;
  const opening = { isNew: true, values: 'latest', observe: () => undefined } as const;
  return { id, replication, versions: await KeyspaceVersions.open(leaderlessTree as never, id, opening) };
}

const keyOf = (i: number): Uint8Array => utf8(`key-${String(i).padStart(9, '0')}`);

/** @returns microseconds of processor time per key */
async function write(
  { versions }: LeaderlessKeyspace,
  keys: Iterable<number>,
  revision: number,
): Promise<number> {
  const rows = new StoredRowsBuilder();
  const all = Array.from(keys, keyOf);
  const before = process.cpuUsage();
  for (const [i, key] of all.entries()) {
    rows.add(key, value, revision + i);
    if (rows.count < BATCH && i < all.length - 1) continue;
    await versions.write(rows.bytes);
    rows.reset();
  }
  return cpuMs(before) / (all.length / 1000);
}

function cpuMs(before: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

async function timed(what: string, work: () => Promise<unknown>): Promise<void> {
  const before = process.cpuUsage();
  const result = await work();
  console.log(
    `${what}: ${cpuMs(before).toFixed(1)} ms${result === undefined ? '' : `, ${JSON.stringify(result)}`}`,
  );
}

const [a, b] = [await replica(1), await replica(2)];
const everything = Array.from({ length: KEYS }, (_, i) => i);
await write(a, everything, 1);
await write(b, everything, 1);
await timed(`first sums over ${KEYS} keys`, () => a.versions.refresh());
await b.versions.refresh();

const begin = (): Promise<void> => Promise.resolve();
const ask: Ask = async (kind, content) => {
  if (kind === LeaderlessKind.compare) return compareVersions(b, content, begin);
  if (kind === LeaderlessKind.exchange) return exchangeVersions(b.versions, content);
  await repairVersions(b.versions, content);
  return EMPTY_BYTES;
};
const compare = async (): Promise<unknown> => {
  const comparison = new PairComparison(a, 0, ask);
  await comparison.run();
  return { differences: comparison.differences };
};
await timed('compare equal replicas', compare);
await timed('compare equal replicas again', compare);

const random = new Prng(1);
const changed = Array.from({ length: CHANGED }, () => randomInteger(random, 0, KEYS - 1));
await write(a, changed, KEYS + 1);
await timed(`compare after ${CHANGED} random keys have changed at one`, compare);

const perWriteUs = await write(a, changed, 2 * KEYS);
await a.versions.refresh();
const keys = changed.map(keyOf);
const before = process.cpuUsage();
for (let round = 0; round < 100; round++) for (const key of keys) a.versions.digests.touch(key);
const touchUs = cpuMs(before) / 100;
const share = ((100 * touchUs) / perWriteUs).toFixed(1);
console.log(
  `mark a part with each write to the tree: ${touchUs.toFixed(2)} of ${perWriteUs.toFixed(2)} us, ${share} %`,
);
