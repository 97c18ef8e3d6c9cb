/**
 * `npm run bench -- memory [--against <commit>] [--only values|overwrites] [--idle-minutes 1,10,20]`: resident memory of
 * the largest data node after two loads, beside that of another build, and of etcd where it is installed. Needs `/proc`.
 *
 * - `values`: a million values of 256 bytes, each written once.
 * - `overwrites`: 1,000 values of 1 KiB, overwritten 400,000 times; then memory and disk space without any load.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { buildOther, findHarness } from './harness/other-build.ts';
import { Bench } from './harness/measure.ts';
import { directoryBytes, residentBytes } from './harness/process-usage.ts';
import { etcd } from './harness/systems/etcd.ts';
import { holdfast } from './harness/systems/holdfast.ts';
import type { System } from './harness/systems/system.ts';
import { VALUE_BYTES } from './harness/workloads.ts';
import {
  inLoops,
  numberedKey,
  BenchmarkCluster,
  withRetries,
  randomValue,
} from './harness/benchmark-cluster.ts';

const VALUES = 1_000_000;
const OVERWRITES = { keys: 1000, bytes: 1024, count: 400_000, clients: 256 };

const { values: options } = parseArgs({
  options: {
    against: { type: 'string' },
    only: { type: 'string' },
    'idle-minutes': { type: 'string', default: '1' },
  },
});

const megabytes = (bytes: number): string => `${Math.round(bytes / 1e6)} MB`;

function describeMemory(pids: readonly number[]): string {
  const [{ total, files }] = pids.map(residentBytes).sort((a, b) => b.total - a.total);
  return `${megabytes(total)} resident, ${megabytes(files)} of it mapped files`;
}

/** The data node application of this build comes last, because it is watched afterwards. */
async function builds(): Promise<readonly (readonly [name: string, system: System])[]> {
  if (options.against === undefined) return [['this build', holdfast]];
  const { root, revision } = buildOther(options.against);
  const other = (await import(join(findHarness(root), 'systems', 'holdfast.ts'))) as {
    readonly holdfast: System;
  };
  return [
    [revision, other.holdfast],
    ['this build', holdfast],
  ];
}

async function measureValues(name: string, system: System): Promise<void> {
  await using cluster = await BenchmarkCluster.start(system);
  await cluster.fill(VALUES, VALUE_BYTES);
  console.log(`values, ${name}: ${describeMemory(cluster.pids)}`);
}

async function measureValuesOfEtcd(): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-growth-'));
  const bench = await Bench.start(etcd, VALUES, { directory });
  console.log(`values, etcd: ${describeMemory(bench.running.children.map(({ pid }) => pid))}`);
  await bench.stop();
  rmSync(directory, { recursive: true });
}

async function measureOverwrites(name: string, system: System): Promise<void> {
  await using cluster = await BenchmarkCluster.start(system);
  const { keys, bytes, count, clients } = OVERWRITES;
  await inLoops(clients, count, (i) =>
    withRetries(() => cluster.rows.set(numberedKey(i % keys), randomValue(bytes))),
  );
  const print = (when: string): void => {
    const disk = directoryBytes(join(cluster.directory, 'node-1'));
    console.log(`overwrites, ${name}, ${when}: ${describeMemory(cluster.pids)}; ${megabytes(disk)} on disk`);
  };
  print('at their end');
  if (system !== holdfast) return;
  let waited = 0;
  for (const minutes of options['idle-minutes'].split(',').map(Number)) {
    await delay((minutes - waited) * 60_000);
    waited = minutes;
    print(`after ${minutes} idle minutes`);
  }
}

const measured = await builds();
if (options.only !== 'overwrites') {
  for (const [name, system] of measured) await measureValues(name, system);
  if (etcd.missing() === undefined) await measureValuesOfEtcd();
}
if (options.only !== 'values') for (const [name, system] of measured) await measureOverwrites(name, system);
