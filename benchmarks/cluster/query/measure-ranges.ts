/**
 * What it costs that data is in many ranges: `npm run measure:ranges [-- --only queries|writes]`. A query for one row by
 * index while its keyspace is divided, and writes of rows whose values are unique over all ranges.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { connect } from '@holdfast/client/node';
import { CLUSTER_ID } from '../systems/cluster-id.ts';
import { holdfast } from '../systems/holdfast.ts';
import { timesByRanges } from './ranges.ts';
import { timesOfWrites } from './unique.ts';

const RANGES = [1, 10, 30, 100];
const PHASE_MS = 3000;

const { values: options } = parseArgs({
  options: { only: { type: 'string' } },
});
const isWanted = (part: string): boolean => options.only === undefined || options.only === part;
const print = (line: string): void => void process.stdout.write(`${line}\n`);

const directory = mkdtempSync(join(tmpdir(), 'holdfast-ranges-'));
const system = await holdfast.start({ directory });
try {
  if (system.target.kind !== 'holdfast') throw new Error('plain nodes');
  await using db = await connect(`holdfast://${system.target.addresses.join(',')}`, {
    clusterId: CLUSTER_ID,
  });
  const writes = isWanted('writes') ? await timesOfWrites(db, PHASE_MS) : [];
  for (const { write, ms, perSecond } of writes) {
    const ratio = (ms / writes[0].ms).toFixed(2);
    print(`${write.padEnd(28)} ${ms.toFixed(2)} ms  ${ratio} x  ${perSecond.toFixed(0)}/s`);
  }
  const nodes = system.children.map(({ pid }) => pid);
  const queries = isWanted('queries') ? await timesByRanges(db, nodes, RANGES) : [];
  for (const { ranges, ms, cpuMs } of queries) {
    const [first] = queries;
    const ratios = `${(ms / first.ms).toFixed(2)} x, processor time ${cpuMs.toFixed(2)} ms  ${(cpuMs / first.cpuMs).toFixed(2)} x`;
    print(`query over ${String(ranges).padEnd(4)} ranges ${ms.toFixed(2)} ms  ${ratios}`);
  }
} finally {
  await system.stop();
  rmSync(directory, { recursive: true, force: true });
}
