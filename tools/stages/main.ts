/**
 * `npm test` runs the quick stages, `npm test -- all` all of them, `npm test -- lint types` the named ones. `thorough`
 * stands for what CI runs after `npm test`, `nightly` for the rest. Every stage runs to its end, even when an earlier one
 * failed; then come the slowest files of tests, long sources, what each stage took, the failures, and one line with the
 * sum. The failures also lie in `.holdfast/test/GROUP.failed.txt`.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { longFiles } from './long-files.ts';
import { CHANGED, NIGHTLY, QUICK, type StageContext, type StageResult, THOROUGH } from './stages.ts';
import { slowest } from './vitest-report.ts';

const root = dirname(dirname(import.meta.dirname));
const SLOWEST_SHOWN = 10;

const stages = { ...QUICK, ...CHANGED, ...THOROUGH, ...NIGHTLY };
const groups: Readonly<Record<string, readonly string[]>> = {
  check: ['format', 'lint', 'types', 'layering', ...Object.keys(CHANGED)],
  quick: Object.keys(QUICK),
  thorough: Object.keys(THOROUGH),
  nightly: Object.keys(NIGHTLY),
  all: Object.keys({ ...QUICK, ...THOROUGH, ...NIGHTLY }),
};

interface Row extends StageResult {
  readonly stage: string;
  readonly seconds: number;
}

function main(args: readonly string[]): number {
  const names = (args.length > 0 ? args : ['quick']).flatMap((name) => groups[name] ?? [name]);
  const unknown = names.filter((name) => !Object.hasOwn(stages, name));
  if (unknown.length > 0) {
    console.error(
      `no stage ${unknown.join(', ')}; there are ${[...Object.keys(stages), ...Object.keys(groups)].join(', ')}`,
    );
    return 2;
  }
  const context: StageContext = { root, reports: join(root, '.holdfast', 'test') };
  mkdirSync(context.reports, { recursive: true });
  const rows = names.map((stage): Row => {
    console.log(`\n== ${stage}`);
    const startedMs = performance.now();
    const result = stages[stage](context);
    return { stage, seconds: (performance.now() - startedMs) / 1000, ...result };
  });
  printSlowest(rows);
  printLongFiles();
  printSums(rows);
  return reportFailures(rows, join(context.reports, `${args[0] ?? 'quick'}.failed.txt`));
}

function printSlowest(rows: readonly Row[]): void {
  const files = slowest(
    rows.flatMap(({ times }) => times),
    SLOWEST_SHOWN,
  );
  if (files.length === 0) return;
  console.log('\nseconds  slowest files of tests');
  for (const { file, seconds } of files) {
    console.log(`${seconds.toFixed(1).padStart(7)}  ${relative(root, file)}`);
  }
}

function printLongFiles(): void {
  const files = longFiles(root);
  if (files.length > 0) console.log('\n  lines  is each of them still one concept?');
  for (const { path, lines } of files) console.log(`${String(lines).padStart(7)}  ${path}`);
}

function printSums(rows: readonly Row[]): void {
  console.log('\nstage              seconds   passed   failed  skipped');
  for (const { stage, seconds, passed, failed, skipped } of rows) {
    console.log(
      stage.padEnd(17) +
        seconds.toFixed(1).padStart(9) +
        [passed, failed, skipped].map((count) => String(count).padStart(9)).join(''),
    );
  }
}

/** Prints what failed and writes it to `file`. 0 when nothing failed, else 1. */
function reportFailures(rows: readonly Row[], file: string): number {
  const failures = rows
    .filter(({ failed }) => failed > 0)
    .map((row) => [`failed: ${row.stage}`, ...row.failures].join('\n'));
  writeFileSync(file, failures.map((failure) => `${failure}\n`).join(''));
  for (const failure of failures) console.log(`\n${failure}`);
  const sum = (of: (row: Row) => number): number => rows.reduce((total, row) => total + of(row), 0);
  console.log(
    `\n${sum((row) => row.passed)} passed, ${sum((row) => row.failed)} failed, ${sum((row) => row.seconds).toFixed(0)} s`,
  );
  return failures.length > 0 ? 1 : 0;
}

process.exitCode = main(process.argv.slice(2));
