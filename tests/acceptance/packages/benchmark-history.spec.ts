import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { HistoryEntry } from '../../../tools/bench/history/history-table.ts';
import { type ScriptRun, StandIns } from '../../framework/stand-ins.ts';

const GATE = [{ workload: 'put-256', ratio: 0.97 }];
const AGAINST = [
  { workload: 'put-64', ratio: 1.1 },
  { workload: 'get-64', ratio: 0.9 },
];
/** Both benchmarks: the last argument is the file for the ratios. */
const NPM = `for file; do :; done
case $4 in
  gate) echo '${JSON.stringify(GATE)}' > "$file"; exit "$GATE_STATUS";;
  against) echo '${JSON.stringify(AGAINST)}' > "$file";;
esac`;

it('every run adds its ratios to the history, also a failed one', () => {
  using standIns = new StandIns({ npm: NPM });
  const { directory } = standIns;
  const git = (...args: readonly string[]): string =>
    execFileSync('git', ['-c', 'user.name=Test', '-c', 'user.email=test@example.com', ...args], {
      cwd: directory,
      env: { PATH: process.env['PATH'], HOME: directory },
      encoding: 'utf8',
    }).trim();
  const commit = (): string => {
    git('commit', '--allow-empty', '--message', 'a change');
    return git('rev-parse', 'HEAD');
  };
  const summary = join(directory, 'summary.md');
  const record = (gateStatus: number): ScriptRun => {
    const variables = { GATE_STATUS: String(gateStatus), GITHUB_STEP_SUMMARY: summary };
    const run = standIns.run('tools/bench/history/main.ts', [], variables);
    return { ...run, calls: run.calls.map((call) => call.replace(/ --json .*/, '')) };
  };
  git('init', '--quiet');
  git('init', '--quiet', '--bare', 'origin.git');
  git('remote', 'add', 'origin', join(directory, 'origin.git'));

  const first = commit();
  expect(record(0)).toMatchObject({ status: 0, calls: ['npm run bench -- gate'] });
  const second = commit();
  expect(record(1)).toMatchObject({
    status: 1,
    calls: ['npm run bench -- gate', `npm run bench -- against ${first} --quick`],
  });

  const lines = git('--git-dir=origin.git', 'show', 'benchmark-history:history.jsonl').split('\n');
  const entries = lines.map((line) => JSON.parse(line) as HistoryEntry);
  expect(entries).toMatchObject([
    { revision: first, passed: true, gate: GATE },
    { revision: second, passed: false, gate: GATE, against: AGAINST },
  ]);
  expect(readFileSync(summary, 'utf8').split('\n').slice(-3, -1)).toEqual([
    `| ${entries[1]?.date} | ${second.slice(0, 12)} | 0.97 | 0.90 (get-64) | **failed** |`,
    `| ${entries[0]?.date} | ${first.slice(0, 12)} | 0.97 | - | passed |`,
  ]);
  expect(git('rev-parse', 'HEAD')).toBe(second);
});
