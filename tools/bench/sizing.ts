/**
 * `npm run bench -- sizing [keys …]`: what a data node needs for a number of keys: memory, disk, and processor time.
 * Values have 256 bytes of random JSON text, keys 16. The table of docs/operations/README.md.
 */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { connect } from '@holdfast/client/node';
import { nodeName, nodesUrl } from '@holdfast/launcher';
import { cpuSeconds, directoryBytes, residentBytes } from './harness/process-usage.ts';
import { describeMachine } from './harness/environment.ts';
import { withCluster } from '../temporary-cluster.ts';

const BATCH = 1000;
const READS = 20_000;
const counts = process.argv.slice(2).map(Number);
if (!counts.every((count, i) => count % BATCH === 0 && count > (counts[i - 1] ?? 0))) {
  throw new Error(`the numbers of keys must be increasing multiples of ${BATCH}`);
}

function directoryMegabytes(directory: string): number {
  return Math.round(directoryBytes(directory) / 2 ** 20);
}

console.log(`${describeMachine()}\n`);
console.log(
  '| keys | data, MB | disk of a node, MB | memory of a node, MiB | processor time of all nodes per 1,000 keys written, ms |',
);
console.log('| --- | --- | --- | --- | --- |');
await withCluster(async (cluster) => {
  await using db = await connect(nodesUrl(cluster.ports.nodes), { token: cluster.nodeToken });
  const keyspace = db.keyspace<string>('default');
  const nodes = cluster.ports.nodes.map(({ id }) => nodeName(id));
  const pids = nodes.map((name) => cluster.getPid(name) ?? 0);
  const totalCpuSeconds = (): number => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  let written = 0;
  for (const count of counts.length > 0 ? counts : [100_000, 500_000, 1_000_000]) {
    const [before, from] = [totalCpuSeconds(), written];
    while (written < count) {
      const rows = Array.from({ length: BATCH }, (_, i) => {
        const key = randomBytes(8).toString('hex');
        return [
          `${'adnt'.charAt((written + i) % 4)}${key.slice(1)}`,
          randomBytes(127).toString('hex'),
        ] as const;
      });
      await keyspace.setMany(rows);
      written += BATCH;
    }
    const perThousand = ((totalCpuSeconds() - before) * 1e6) / (written - from);
    for (let i = 0; i < READS; i += BATCH) {
      await keyspace.getMany(Array.from({ length: BATCH }, () => randomBytes(8).toString('hex')));
    }
    const memory = Math.max(...pids.map((pid) => Math.round(residentBytes(pid).peak / 2 ** 20)));
    const disk = Math.max(...nodes.map((name) => directoryMegabytes(join(cluster.dataDirectory, name))));
    const data = Math.round((written * 272) / 1e6);
    console.log(
      `| ${written.toLocaleString('en')} | ${data} | ${disk} | ${memory} | ${perThousand.toFixed(0)} |`,
    );
  }
});
