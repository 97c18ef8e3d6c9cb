/**
 * `npm run bench -- gate [--json FILE]`: a short run of this build and of fixed earlier commits, in turns. Both run on the same
 * machine within seconds, so the ratios depend neither on its processor nor on its disk. Exits with 1 when this build is much slower.
 */
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { obstacleTo } from '../../release/prepare-build.ts';
import { ROOT } from '../../root.ts';
import { listErrors, pairedRatios, ratioLines, type RatioRow } from '../against/paired-ratios.ts';
import { measureInTurns } from '../against/turns.ts';
import { buildOther } from '../harness/other-build.ts';
import type { Point } from '../harness/workloads.ts';

/** A workload fails when both its throughput and its processor time per operation are worse by this factor. */
const TOLERANCE = 1.6;
const PAIRS = 3;

interface Comparison {
  /** Set this to a newer commit after a gain, or after a loss that was intended. It must have the workloads. */
  readonly baseline: string;
  readonly system: string;
  readonly points: readonly Point[];
}

const COMPARISONS: readonly Comparison[] = [
  {
    baseline: 'cd572004',
    system: 'holdfast',
    points: [
      { workload: 'put', clients: 1 },
      { workload: 'put', clients: 256 },
      { workload: 'get', clients: 256 },
    ],
  },
  {
    baseline: 'ab238239',
    system: 'holdfast-http',
    points: (['listing', 'transaction', 'query'] as const).map((workload) => ({ workload, clients: 64 })),
  },
];

async function main(): Promise<number> {
  const { values } = parseArgs({ options: { json: { type: 'string' } } });
  const rows: RatioRow[] = [];
  const errors: string[] = [];
  for (const { baseline, system, points } of COMPARISONS) {
    const obstacle = obstacleTo(baseline);
    if (obstacle !== undefined) {
      console.error(`the gate cannot run: ${obstacle}`);
      return 1;
    }
    const pairs = await measureInTurns(ROOT, buildOther(baseline).root, {
      system,
      points,
      pairs: PAIRS,
      seconds: 1,
    });
    const own = pairedRatios(pairs);
    console.log(`this build over ${baseline}, medians of ${PAIRS} pairs\n${ratioLines(own)}`);
    rows.push(...own);
    errors.push(...listErrors(pairs));
  }
  if (values.json !== undefined) writeFileSync(values.json, `${JSON.stringify(rows, undefined, 2)}\n`);
  // A busy machine changes one of the two figures; slower code changes both.
  const worse = rows.filter(({ ratio, cpu }) => ratio < 1 / TOLERANCE && cpu > TOLERANCE);
  const failures = [...errors, ...worse.map(({ workload }) => `${workload} has become slower`)];
  for (const failure of failures) console.log(failure);
  return failures.length > 0 ? 1 : 0;
}

process.exitCode = await main();
