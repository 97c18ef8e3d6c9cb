/**
 * `npm run bench -- sizing [keys …]`: what a data node needs for a number of keys: memory, disk, and processor time.
 * Values have 256 bytes of random JSON text, keys 16. The table of docs/operations/README.md.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@holdfast/client/node';
import { type LocalCluster, nodeName, nodesUrl } from '@holdfast/launcher';
import { directoryBytes } from './harness/process-usage.ts';
import { describeMachine } from './harness/environment.ts';
import { withCluster } from '../temporary-cluster.ts';

const BATCH = 1000;
const READS = 20_000;
const counts = process.argv.slice(2).map(Number);
if (!counts.every((count, i) => count % BATCH === 0 && count > (counts[i - 1] ?? 0))) {
  throw new Error(`the numbers of keys must be increasing multiples of ${BATCH}`);
}

interface Usage {
  readonly peakMiB: number;
  readonly cpuSeconds: number;
}

function getUsage(cluster: LocalCluster, name: string): Usage {
  const pid = cluster.getPid(name) ?? 0;
  const peakKiB = Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  // `utime` and `stime`, in hundredths of a second.
  return { peakMiB: Math.round(peakKiB / 1024), cpuSeconds: (Number(fields[11]) + Number(fields[12])) / 100 };
}

function megabytesOf(directory: string): number {
  return Math.round(directoryBytes(directory) / 2 ** 20);
}

console.log(`${describeMachine()}\n`);
console.log(
  '| keys | data, MB | disk of a node, MB | memory of a node, MiB | processor time of all nodes per 1,000 keys written, ms |',
);
console.log('| --- | --- | --- | --- | --- |');
await withCluster(async (cluster) => {
  await using db = await connect(nodesUrl(cluster.ports.nodes));
  const keyspace = db.keyspace<string>('default');
  const nodes = cluster.ports.nodes.map(({ id }) => nodeName(id));
  let written = 0;
  for (const count of counts.length > 0 ? counts : [100_000, 500_000, 1_000_000]) {
    const cpuSeconds = (): number => nodes.reduce((sum, name) => sum + getUsage(cluster, name).cpuSeconds, 0);
    const [before, from] = [cpuSeconds(), written];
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
    const perThousand = ((cpuSeconds() - before) * 1e6) / (written - from);
    for (let i = 0; i < READS; i += BATCH) {
      await keyspace.getMany(Array.from({ length: BATCH }, () => randomBytes(8).toString('hex')));
    }
    const memory = Math.max(...nodes.map((name) => getUsage(cluster, name).peakMiB));
    const disk = Math.max(...nodes.map((name) => megabytesOf(join(cluster.dataDirectory, name))));
    const data = Math.round((written * 272) / 1e6);
    console.log(
      `| ${written.toLocaleString('en')} | ${data} | ${disk} | ${memory} | ${perThousand.toFixed(0)} |`,
    );
  }
});
