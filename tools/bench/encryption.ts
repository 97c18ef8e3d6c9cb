/**
 * Three data nodes with encryption at rest and three without, loaded in turns: `npm run bench -- encryption [--pairs 5
 * --seconds 3 --clients 64,256 --cases memtables,tables,uncached]`. It prints the medians of their ratios.
 */
import { parseArgs } from 'node:util';
import { connectToNodes } from '@holdfast/client/node';
import { keyspaceId } from '@holdfast/io';
import { until } from '@holdfast/launcher';
import { DEFAULT_KEYSPACE } from '@holdfast/store';
import { ROOT } from '../root.ts';
import { listErrors, pairedRatios, ratioLines } from './against/paired-ratios.ts';
import { trailingCpuSeconds } from './against/trailing-work.ts';
import { measureInTurns, type Turns } from './against/turns.ts';
import type { Bench } from './harness/measure.ts';
import type { WorkloadName } from './harness/workloads.ts';

const COMPACTION_MS_MAX = 300_000;

interface Case extends Pick<Turns, 'keys' | 'prepare'> {
  readonly about: string;
  readonly workloads: readonly WorkloadName[];
}

const CASES: Readonly<Record<string, Case>> = {
  memtables: {
    about:
      '10,000 keys that are overwritten all the time: puts cause flushes and compactions, and gets find memtables',
    workloads: ['put', 'get'],
  },
  tables: {
    about: '100,000 keys in tables, which fit into the block cache',
    workloads: ['get'],
    keys: 100_000,
    prepare: moveToTables,
  },
  uncached: {
    about: '1,000,000 keys in tables, four times the block cache: most gets decrypt a block',
    workloads: ['get'],
    keys: 1_000_000,
    prepare: moveToTables,
  },
};

/** A compaction flushes the memtables first. */
async function moveToTables({ running: { target, children } }: Bench): Promise<void> {
  if (target.kind !== 'holdfast') throw new Error('the system has no data nodes');
  await using db = await connectToNodes(`holdfast://${target.addresses.join(',')}`);
  for (const { id } of await db.cluster.members())
    await until('a compaction ends', COMPACTION_MS_MAX, () =>
      db.replicas.compact(keyspaceId(DEFAULT_KEYSPACE.id), id, 'benchmark'),
    );
  await trailingCpuSeconds(children.map(({ pid }) => pid));
}

const { values } = parseArgs({
  options: {
    pairs: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '3' },
    clients: { type: 'string', default: '64,256' },
    cases: { type: 'string', default: Object.keys(CASES).join() },
  },
});

for (const name of values.cases.split(',')) {
  if (!Object.hasOwn(CASES, name))
    throw new Error(`there is no case ${name}: ${Object.keys(CASES).join(', ')}`);
  const { about, workloads, ...data } = CASES[name];
  const pairs = await measureInTurns(ROOT, ROOT, {
    ...data,
    system: 'holdfast-encrypted',
    otherSystem: 'holdfast',
    points: workloads.flatMap((workload) =>
      values.clients.split(',').map((clients) => ({ workload, clients: Number(clients) })),
    ),
    pairs: Number(values.pairs),
    seconds: Number(values.seconds),
  });
  console.log(
    `${name}: ${about}. With encryption over without:\n${ratioLines(pairedRatios(pairs, 'holdfast'))}\n`,
  );
  for (const failure of listErrors(pairs)) {
    console.log(failure);
    process.exitCode = 1;
  }
}
