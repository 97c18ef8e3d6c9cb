/**
 * `npm run bench -- gate [--json FILE]`: a short run of this build and of a fixed earlier commit, in turns. Both run on the same
 * machine within seconds, so the ratios depend neither on its processor nor on its disk. Exits with 1 when this build is much slower.
 */
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { obstacleTo } from '../../release/prepare-build.ts';
import { ROOT } from '../../root.ts';
import { listErrors, pairedRatios, ratioLines } from '../against/paired-ratios.ts';
import { measureInTurns } from '../against/turns.ts';
import { buildOther } from '../harness/other-build.ts';
import type { Point } from '../harness/workloads.ts';

/** Set this to a newer commit after a gain, or after a loss that was intended. */
const BASELINE = 'cd572004';
/** A workload fails when both its throughput and its processor time per operation are worse by this factor. */
const TOLERANCE = 1.6;
const POINTS: readonly Point[] = [
  { workload: 'put', clients: 1 },
  { workload: 'put', clients: 256 },
  { workload: 'get', clients: 256 },
];

async function main(): Promise<number> {
  const { values } = parseArgs({ options: { json: { type: 'string' } } });
  const obstacle = obstacleTo(BASELINE);
  if (obstacle !== undefined) {
    console.log(`the gate is skipped: ${obstacle}`);
    return 0;
  }
  const turns = { system: 'holdfast', points: POINTS, pairs: 3, seconds: 1 };
  const pairs = await measureInTurns(ROOT, buildOther(BASELINE).root, turns);
  const rows = pairedRatios(pairs);
  console.log(`this build over ${BASELINE}, medians of ${turns.pairs} pairs\n${ratioLines(rows)}`);
  if (values.json !== undefined) writeFileSync(values.json, `${JSON.stringify(rows, undefined, 2)}\n`);
  // A busy machine changes one of the two figures; slower code changes both.
  const worse = rows.filter(({ ratio, cpu }) => ratio < 1 / TOLERANCE && cpu > TOLERANCE);
  const failures = [...listErrors(pairs), ...worse.map(({ workload }) => `${workload} has become slower`)];
  for (const failure of failures) console.log(failure);
  return failures.length > 0 ? 1 : 0;
}

process.exitCode = await main();
