import { appendFileSync } from 'node:fs';
import { relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import type { Reporter, TestCase, TestModule, TestSpecification, TestSuite, Vitest } from 'vitest/node';
import { ROOT } from '../root.ts';
import { FULL_SCALE_TAG } from './test-folders.ts';
import type { ReportEvent } from './vitest-report.ts';

/** Names the file that receives the events, one JSON object on each line. */
export const REPORT_FILE = 'TESTS_REPORT_FILE';
/** Time without any event after which the run ends, in milliseconds. */
export const TEST_SILENCE_MS = 'TESTS_SILENCE_MS';
/** Vitest does not exit while a child process of a test holds the output of its worker open. */
const EXIT_MS_MAX = 20_000;

interface ReportedError {
  readonly message: string;
  readonly stack?: string;
  readonly diff?: string;
}

/**
 * A reporter of Vitest that writes the result of each file as soon as the file ends. It also ends a run in which nothing
 * happens any more. Vitest itself never does: a test that blocks its process, or a file that does not finish loading, also
 * blocks the timer that would end it.
 */
export default class StageReporter implements Reporter {
  readonly #silenceMs = Number(process.env[TEST_SILENCE_MS]);
  /** The last test that has begun in each unfinished file. */
  readonly #running = new Map<string, string>();
  #vitest: Vitest | undefined;
  #silence: NodeJS.Timeout | undefined;

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestRunStart(specifications: readonly TestSpecification[]): void {
    write({ kind: 'start', files: specifications.map(pathOf) });
  }

  onTestModuleQueued(module: TestModule): void {
    this.#running.set(pathOf(module), '(start of the file)');
    this.#progressed();
  }

  onTestCaseReady({ module, fullName }: TestCase): void {
    // Reported in groups: a short file has ended before its first test begins.
    if (this.#running.has(pathOf(module))) this.#running.set(pathOf(module), fullName);
    this.#progressed();
  }

  onTestCaseResult(): void {
    this.#progressed();
  }

  onTestModuleEnd(module: TestModule): void {
    this.#running.delete(pathOf(module));
    this.#progressed();
    const { duration, collectDuration } = module.diagnostic();
    const tests = [...module.children.allTests()].filter((test) => this.#isSelected(test));
    const inState = (state: string): TestCase[] => tests.filter((test) => test.result().state === state);
    const failures = [
      { test: '(outside of the tests)', errors: module.errors() },
      ...[...module.children.allSuites()].map((suite) => ({ test: suite.fullName, errors: suite.errors() })),
    ].filter(({ errors }) => errors.length > 0);
    write({
      kind: 'file',
      file: pathOf(module),
      seconds: (duration + collectDuration) / 1000,
      passed: inState('passed').length,
      failed: inState('failed').map((test) => ({
        test: test.fullName,
        message: format(test.result().errors ?? []),
      })),
      broken: failures.map(({ test, errors }) => ({ test, message: format(errors) })),
      skipped: inState('skipped').map((test) => ({ test: test.fullName, reason: findSkipReason(test) })),
    });
  }

  onTestRunEnd(_modules: unknown, errors: readonly ReportedError[]): void {
    for (const error of errors) write({ kind: 'unhandled', message: format([error]) });
    clearTimeout(this.#silence);
    // Ends with the exit code that the tests have set.
    setTimeout(() => process.exit(), EXIT_MS_MAX).unref();
  }

  /** A test that the filter of tags omits belongs to another stage, and does not count as skipped. */
  #isSelected({ tags }: TestCase): boolean {
    const [filter] = this.#vitest?.config.tagsFilter ?? [];
    return filter === undefined || tags.includes(FULL_SCALE_TAG) === (filter === FULL_SCALE_TAG);
  }

  #progressed(): void {
    clearTimeout(this.#silence);
    this.#silence = setTimeout(() => {
      for (const [file, test] of this.#running) write({ kind: 'hang', file, test });
      // The first request waits for the tests, the second ends their processes.
      void this.#vitest?.cancelCurrentRun('keyboard-input');
      void this.#vitest?.cancelCurrentRun('keyboard-input');
    }, this.#silenceMs);
  }
}

function write(event: ReportEvent): void {
  appendFileSync(process.env[REPORT_FILE]!, `${JSON.stringify(event)}\n`);
}

function pathOf({ moduleId }: { readonly moduleId: string }): string {
  return relative(ROOT, moduleId);
}

function format(errors: readonly ReportedError[]): string {
  return stripVTControlCharacters(
    errors.map(({ message, stack = message, diff = '' }) => `${stack}\n${diff}`.trim()).join('\n'),
  );
}

/** The note of `context.skip`, or the reason of `skipIf` in `tests/framework` on the test or one of its suites. */
function findSkipReason(test: TestCase): string | undefined {
  const result = test.result();
  if (result.state === 'skipped' && result.note !== undefined) return result.note;
  for (let task: TestCase | TestSuite | TestModule = test; task.type !== 'module'; task = task.parent) {
    const { skipReason } = task.meta() as { readonly skipReason?: string };
    if (skipReason !== undefined) return skipReason;
  }
  return undefined;
}
