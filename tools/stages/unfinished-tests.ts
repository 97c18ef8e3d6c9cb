import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { Reporter, TestCase, TestModule, Vitest } from 'vitest/node';

/** Names the file that receives the unfinished files of tests. Without it, the reporter does nothing. */
export const UNFINISHED_TESTS = 'TESTS_UNFINISHED_FILE';
/** Time without any event after which the run ends, in milliseconds. */
export const TEST_SILENCE_MS = 'TESTS_SILENCE_MS';
/** Vitest does not exit while a child process of a test holds the output of its worker open. */
const EXIT_MS_MAX = 20_000;

/**
 * A reporter of Vitest that ends a run in which nothing happens any more. It names the unfinished
 * files, with the last test that began in each. Vitest itself never ends such a run: a test that blocks its process, or a
 * file that does not finish loading, also blocks the timer that would end it.
 */
export default class UnfinishedTests implements Reporter {
  readonly #file = process.env[UNFINISHED_TESTS];
  readonly #silenceMs = Number(process.env[TEST_SILENCE_MS]);
  readonly #running = new Map<string, string>();
  #vitest: Vitest | undefined;
  #silence: NodeJS.Timeout | undefined;

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestModuleQueued({ moduleId }: TestModule): void {
    this.#running.set(moduleId, '(start of the file)');
    this.#progressed();
  }

  onTestCaseReady({ module, fullName }: TestCase): void {
    // Reported in groups: a short file has ended before its first test begins.
    if (this.#running.has(module.moduleId)) this.#running.set(module.moduleId, fullName);
    this.#progressed();
  }

  onTestCaseResult(): void {
    this.#progressed();
  }

  onTestModuleEnd({ moduleId }: TestModule): void {
    this.#running.delete(moduleId);
    this.#progressed();
  }

  onTestRunEnd(): void {
    clearTimeout(this.#silence);
    // Ends with the exit code that the tests have set.
    if (this.#file !== undefined) setTimeout(() => process.exit(), EXIT_MS_MAX).unref();
  }

  #progressed(): void {
    if (this.#file === undefined) return;
    clearTimeout(this.#silence);
    this.#silence = setTimeout(
      () => this.#end(`no test has ended in ${this.#silenceMs / 1000} s`),
      this.#silenceMs,
    );
  }

  #end(reason: string): void {
    const lines = [...this.#running].map(([module, test]) => `${module} > ${test}`);
    console.error(`${reason}:\n${lines.join('\n')}`);
    writeFileSync(this.#file!, lines.join('\n'));
    // The first request waits for the tests, the second ends their processes.
    void this.#vitest?.cancelCurrentRun('keyboard-input');
    void this.#vitest?.cancelCurrentRun('keyboard-input');
  }
}

/** Reads and removes the list: `PATH > TEST` per unfinished file. */
export function takeUnfinished(file: string): readonly string[] {
  try {
    return readFileSync(file, 'utf8').split('\n').filter(Boolean);
  } catch {
    return [];
  } finally {
    rmSync(file, { force: true });
  }
}
