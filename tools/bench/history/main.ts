/**
 * `npm run bench -- history`: runs the cases `gate` and `against`, the latter with the commit of the previous record,
 * and appends their ratios to the branch `benchmark-history` of `origin`. Prints the last records, also to the file
 * in `GITHUB_STEP_SUMMARY`. Exits with 1 when a benchmark has failed; that run is recorded too.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { HistoryBranch } from './history-branch.ts';
import { type HistoryEntry, historyTable } from './history-table.ts';

const BENCHMARK_MS_MAX = 25 * 60_000;
const ENTRIES_SHOWN = 30;

interface Outcome {
  readonly passed: boolean;
  /** What the benchmark has written to the file of `--json`. */
  readonly ratios: unknown;
}

function benchmark(name: string, ...args: readonly string[]): Outcome {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-history-'));
  const file = join(directory, 'ratios.json');
  try {
    const { status } = spawnSync('npm', ['run', 'bench', '--', name, ...args, '--json', file], {
      stdio: 'inherit',
      timeout: BENCHMARK_MS_MAX,
    });
    return {
      passed: status === 0,
      ratios: existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined,
    };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

const history = new HistoryBranch<HistoryEntry>();
const revision = execFileSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8' }).trim();
const previous = history.entries.at(-1)?.revision ?? revision;
const gate = benchmark('gate');
const against = previous === revision ? undefined : benchmark('against', previous, '--quick');
const entry: HistoryEntry = {
  date: new Date().toISOString().slice(0, 10),
  revision,
  cpu: cpus()[0]?.model.trim() ?? 'unknown',
  passed: gate.passed && against?.passed !== false,
  gate: gate.ratios as HistoryEntry['gate'],
  against: against?.ratios as HistoryEntry['against'],
};
history.push(entry, `benchmarks: ratios of ${revision.slice(0, 12)}`);

const table = historyTable([...history.entries, entry].slice(-ENTRIES_SHOWN));
console.log(table);
const summary = process.env['GITHUB_STEP_SUMMARY'];
if (summary !== undefined) appendFileSync(summary, table);
process.exitCode = entry.passed ? 0 : 1;
