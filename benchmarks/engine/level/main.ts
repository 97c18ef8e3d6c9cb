/**
 * `@holdfast/level` beside `classic-level`, in turns: opening and closing, pauses of timers, and the memory of a read
 * stream. Prints medians of the rounds. Needs Linux, and 2 GB in the temporary directory.
 *
 *   npm run measure:level -- [--rounds 3] [--probes open,pauses,memory]
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { describeMachine } from '../machine.ts';
import { median } from '../report.ts';
import { run } from '../run-job.ts';
import type { Figures } from './probes.ts';

const STORES = ['holdfast', 'classic-level'];
const UNITS: Readonly<Record<string, string>> = { open: 'ms', pauses: 'ms', memory: 'MB' };
const FILLS: Readonly<Record<string, string | undefined>> = { pauses: 'fillSmall', memory: 'fillLarge' };

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    probes: { type: 'string', default: Object.keys(UNITS).join(',') },
  },
});
const rounds = Number(values.rounds);
const probes = values.probes.split(',');
if (!Number.isInteger(rounds) || rounds < 1) throw new Error('--rounds is a positive integer');
if (!probes.every((probe) => probe in UNITS))
  throw new Error(`--probes has ${Object.keys(UNITS).join(', ')}`);

const root = mkdtempSync(join(tmpdir(), 'holdfast-measure-level-'));
try {
  console.log(JSON.stringify(describeMachine(root)));
  console.log(`\n| | ${STORES.join(' | ')} | ratio |\n| --- | --- | --- | --- |`);
  for (const probe of probes) {
    const fill = FILLS[probe];
    if (fill !== undefined) for (const store of STORES) await runProbe(store, fill);
    await compare(probe);
  }
} finally {
  rmSync(root, { recursive: true });
}

async function compare(probe: string): Promise<void> {
  const results = STORES.map((store) => ({ store, figures: [] as Figures[] }));
  for (let round = 0; round < rounds; round++) {
    for (const { store, figures } of results) figures.push(await runProbe(store, probe));
  }
  for (const row of Object.keys(results[0]?.figures[0] ?? {})) {
    const [own = 0, peer = 0] = results.map(({ figures }) => median(figures.map((one) => one[row] ?? 0)));
    const cells = [own, peer].map((figure) => `${figure.toFixed(figure < 100 ? 2 : 0)} ${UNITS[probe]}`);
    console.log(`| ${row} | ${cells.join(' | ')} | ${(own / peer).toFixed(2)} |`);
  }
}

async function runProbe(store: string, probe: string): Promise<Figures> {
  const script = join(import.meta.dirname, 'probe.ts');
  // Without the condition `source`: stripping the types of the libraries would take memory that their users do not need.
  const { stdout } = await run(process.execPath, ['--no-warnings', script, store, probe, join(root, store)]);
  return JSON.parse(stdout) as Figures;
}
