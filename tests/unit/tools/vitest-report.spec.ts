import { expect, it } from 'vitest';
import { type ReportEvent, summarize } from '../../../tools/stages/vitest-report.ts';

type FileEvent = Extract<ReportEvent, { kind: 'file' }>;

const start = (...files: string[]): ReportEvent => ({ kind: 'start', files });
const ended = (file: string, parts: Partial<FileEvent> = {}): ReportEvent => ({
  kind: 'file',
  file,
  seconds: 2,
  passed: 1,
  failed: [],
  broken: [],
  skipped: [],
  ...parts,
});
const LOCAL = { forbidsSkips: false, repeat: (file: string) => `run ${file}` };

it('names each failed test with its message and the command that repeats it', () => {
  const failed = [{ test: 'divides', message: 'expected 1\nat line 3\nat /node_modules/vitest' }];
  expect(summarize([start('a', 'b'), ended('a', { failed }), ended('b')], LOCAL)).toEqual({
    passed: 2,
    skipped: 0,
    failures: ['a > divides\n    expected 1\n    at line 3\n    repeat: run a'],
    skips: [],
    seconds: new Map([['b', 2]]),
  });
});

it('counts a failed hook once, and not the tests that it has kept from running', () => {
  const parts = {
    passed: 0,
    broken: [{ test: 'suite', message: 'no cluster' }],
    skipped: [{ test: 'reads' }],
  };
  expect(summarize([start('a'), ended('a', parts)], LOCAL)).toMatchObject({
    failures: ['a > suite\n    no cluster\n    repeat: run a'],
    skipped: 0,
  });
});

it('fails for an error outside of any test', () => {
  const events = [start('a'), ended('a'), { kind: 'unhandled', message: 'rejected' } as const];
  expect(summarize(events, LOCAL).failures).toEqual(['an error outside of any test\n    rejected']);
});

it('fails a run in which a file hangs, and names that file and those that did not run', () => {
  const events = [
    start('a', 'b', 'c'),
    ended('a'),
    { kind: 'hang', file: 'b', test: 'waits' } as const,
    ended('b'),
  ];
  expect(summarize(events, LOCAL)).toMatchObject({
    passed: 1,
    failures: ['b > waits hangs\n    repeat: run b', 'c did not run'],
  });
});

it('prints skipped tests with their reason, and fails for them in CI', () => {
  const skipped = ['one', 'two'].map((test) => ({ test, reason: 'needs helm' }));
  const events = [start('a'), ended('a', { skipped })];
  expect(summarize(events, LOCAL)).toMatchObject({
    skipped: 2,
    skips: ['a > 2 tests: needs helm'],
    failures: [],
  });
  expect(summarize(events, { ...LOCAL, forbidsSkips: true }).failures).toEqual([
    expect.stringContaining('needs helm'),
  ]);
});

it('always fails for a skip without a reason', () => {
  expect(summarize([start('a'), ended('a', { skipped: [{ test: 'one' }] })], LOCAL).failures).toEqual([
    'a > one: skipped without a reason\n    repeat: run a',
  ]);
});
