import { expect, it } from 'vitest';
import {
  failures,
  fileTimes,
  notBegun,
  toOutcome,
  toStageResult,
  slowest,
  type VitestReport,
} from '../../../tools/stages/vitest-report.ts';

const file = (name: string, seconds: number, status: string, ...tests: readonly string[]) => ({
  name,
  status,
  startTime: 5000,
  endTime: 5000 + seconds * 1000,
  assertionResults: tests.map((test) => ({ status: test })),
});
const report = (...testResults: VitestReport['testResults']): VitestReport => ({
  numPassedTests: 2,
  numFailedTests: 1,
  numPendingTests: 1,
  numTodoTests: 1,
  testResults,
});

it('counts a file that did not load as a failure', () => {
  const files = report(file('a', 1, 'failed', 'failed'), file('b', 1, 'failed'));
  expect(toOutcome(files, false)).toEqual({ passed: 2, failed: 2, skipped: 2 });
});

it('distinguishes files that a cancelled run has not begun from those that failed', () => {
  const broken = { ...file('broken', 0, 'failed'), message: 'SyntaxError' };
  const files = report(
    file('waiting', 0, 'failed'),
    broken,
    file('a', 1, 'failed', 'failed'),
    file('b', 1, 'passed'),
  );
  expect(notBegun(files)).toEqual(['waiting']);
});

it('counts a run that failed without a failed test', () => {
  const files = { ...report(file('a', 1, 'passed', 'passed')), numFailedTests: 0 };
  expect(toOutcome(files, true).failed).toBe(0);
  expect(toOutcome(files, false).failed).toBe(1);
});

it('fails a run in which a file hangs, and names that file and those that did not run', () => {
  const files = report(file('a', 1, 'passed', 'passed'), file('b', 1, 'passed'), file('c', 0, 'failed'));
  expect(toStageResult({ ...files, numFailedTests: 0 }, true, ['b > waits'])).toMatchObject({
    failed: 2,
    failures: ['hangs: b > waits', 'not run: c'],
  });
  expect(toStageResult(undefined, false, ['b > waits'])).toMatchObject({
    failed: 1,
    failures: ['hangs: b > waits'],
  });
});

it('names the slowest files first', () => {
  const files = report(file('a', 1, 'passed'), file('b', 9, 'passed'), file('c', 2.5, 'passed'));
  expect(slowest(fileTimes(files), 2)).toEqual([
    { file: 'b', seconds: 9 },
    { file: 'c', seconds: 2.5 },
  ]);
});

it('names each failed test with its message, and each file that did not load', () => {
  const failed = { status: 'failed', fullName: 'divides', failureMessages: ['expected 1\nat line 3'] };
  const files = report(
    { ...file('a', 1, 'failed', 'passed'), assertionResults: [{ status: 'passed' }, failed] },
    { ...file('b', 1, 'failed'), message: 'no such module' },
    file('c', 1, 'passed', 'passed'),
  );
  expect(failures(files)).toEqual([
    'a > divides\n    expected 1\n    at line 3',
    'b > did not load\n    no such module',
  ]);
});
