/** The part of Vitest's JSON report that is read here. */
export interface VitestReport {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly numPendingTests: number;
  readonly numTodoTests: number;
  readonly testResults: readonly VitestFile[];
}

interface VitestFile {
  /** Absolute path of the file of tests. */
  readonly name: string;
  readonly status: string;
  /** Milliseconds since the epoch. */
  readonly startTime: number;
  readonly endTime: number;
  /** Why the file did not load. */
  readonly message?: string;
  readonly assertionResults: readonly VitestTest[];
}

interface VitestTest {
  readonly status: string;
  readonly fullName?: string;
  readonly failureMessages?: readonly string[];
}

export interface Outcome {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

/**
 * The result of a run. Each file that hung is a failure, and so is each one that did not begin because of that.
 *
 * @param report undefined when Vitest has written none
 * @param ok the run ended with exit code 0
 * @param hung `PATH > TEST` for each file that was running when the run was cancelled
 */
export function toStageResult(
  report: VitestReport | undefined,
  ok: boolean,
  hung: readonly string[],
): Outcome & { readonly times: readonly FileTime[]; readonly failures: readonly string[] } {
  const hangs = hung.map((line) => `hangs: ${line}`);
  if (report === undefined)
    return { passed: 0, failed: Math.max(1, hung.length), skipped: 0, times: [], failures: hangs };
  const hungFiles = hung.map((line) => line.replace(/ > .*/s, ''));
  const waiting = hung.length === 0 ? [] : notBegun(report).filter((file) => !hungFiles.includes(file));
  const unfinished = new Set([...hungFiles, ...waiting]);
  const ended = { ...report, testResults: report.testResults.filter(({ name }) => !unfinished.has(name)) };
  const outcome = toOutcome(ended, ok || unfinished.size > 0);
  return {
    ...outcome,
    failed: outcome.failed + unfinished.size,
    times: fileTimes(ended),
    failures: [...failures(ended), ...hangs, ...waiting.map((file) => `not run: ${file}`)],
  };
}

/** Counts tests, and a file that did not load as one failure. `ok`: the run ended with exit code 0. */
export function toOutcome(report: VitestReport, ok: boolean): Outcome {
  const notLoaded = report.testResults.filter(
    ({ status, assertionResults }) =>
      status === 'failed' && !assertionResults.some((result) => result.status === 'failed'),
  ).length;
  const failed = report.numFailedTests + notLoaded;
  return {
    passed: report.numPassedTests,
    // A run can fail without a failed test or file: an unhandled rejection, a worker that died.
    failed: failed === 0 && !ok ? 1 : failed,
    skipped: report.numPendingTests + report.numTodoTests,
  };
}

/** The files that a cancelled run has not begun. Vitest reports them as failed, without a test and without a message. */
export function notBegun({ testResults }: VitestReport): string[] {
  return testResults
    .filter(
      ({ status, message = '', assertionResults }) =>
        status === 'failed' && message === '' && assertionResults.length === 0,
    )
    .map(({ name }) => name);
}

export interface FileTime {
  readonly file: string;
  readonly seconds: number;
}

/** How long each file of tests took, its hooks included. */
export function fileTimes({ testResults }: VitestReport): FileTime[] {
  return testResults.map(({ name, startTime, endTime }) => ({
    file: name,
    seconds: (endTime - startTime) / 1000,
  }));
}

export function slowest(times: readonly FileTime[], count: number): FileTime[] {
  return times.toSorted((a, b) => b.seconds - a.seconds).slice(0, count);
}

const MESSAGE_LINES = 12;

/** Each failed test, or file that did not load, with the first lines of its messages. */
export function failures({ testResults }: VitestReport): string[] {
  return testResults.flatMap(({ name, status, message = '', assertionResults }) => {
    const failed = assertionResults.filter((test) => test.status === 'failed');
    if (failed.length === 0) return status === 'failed' ? [shown(name, 'did not load', [message])] : [];
    return failed.map((test) => shown(name, test.fullName ?? '', test.failureMessages ?? []));
  });
}

function shown(file: string, test: string, messages: readonly string[]): string {
  const lines = messages.join('\n').split('\n').slice(0, MESSAGE_LINES);
  return [`${file} > ${test}`, ...lines.map((line) => `    ${line}`)].join('\n');
}
