export interface StageResult {
  readonly passed: number;
  readonly skipped: number;
  /** One text for each failure, with the command that repeats it. */
  readonly failures: readonly string[];
  /** Skipped tests with their reasons. */
  readonly skips: readonly string[];
  /** The time of each file or planted bug that has passed. */
  readonly seconds: ReadonlyMap<string, number>;
}

interface Failure {
  readonly test: string;
  readonly message: string;
}

/** What `reporter.ts` writes. Paths are relative to the root of the checkout. */
export type ReportEvent =
  | { readonly kind: 'start'; readonly files: readonly string[] }
  | {
      readonly kind: 'file';
      readonly file: string;
      readonly seconds: number;
      readonly passed: number;
      readonly failed: readonly Failure[];
      /** Errors while the file was loaded, and in hooks of suites. */
      readonly broken: readonly Failure[];
      readonly skipped: readonly { readonly test: string; readonly reason?: string | undefined }[];
    }
  | { readonly kind: 'hang'; readonly file: string; readonly test: string }
  | { readonly kind: 'unhandled'; readonly message: string };

const MESSAGE_LINES = 14;

export interface ReportRules {
  /** Whether a skipped test fails the run, as in CI. A skip without a reason always does. */
  readonly forbidsSkips: boolean;
  /** The command that runs one file again. */
  readonly repeat: (file: string) => string;
}

/** The result of a run of Vitest. Each file that hung is a failure, and so is each one that did not begin. */
export function summarize(
  events: readonly ReportEvent[],
  { forbidsSkips, repeat }: ReportRules,
): StageResult {
  const failures: string[] = [];
  const skips: string[] = [];
  const seconds = new Map<string, number>();
  const unfinished = new Set<string>();
  let [passed, skipped] = [0, 0];
  const fail = (file: string, title: string, message = ''): void =>
    void failures.push([`${file} > ${title}`, ...indent(message), `    repeat: ${repeat(file)}`].join('\n'));

  for (const event of events) {
    switch (event.kind) {
      case 'start':
        for (const file of event.files) unfinished.add(file);
        break;
      case 'unhandled':
        failures.push(['an error outside of any test', ...indent(event.message)].join('\n'));
        break;
      case 'hang':
        unfinished.delete(event.file);
        fail(event.file, `${event.test} hangs`);
        break;
      case 'file': {
        const { file, failed, broken } = event;
        if (!unfinished.delete(file)) break;
        passed += event.passed;
        for (const { test, message } of [...broken, ...failed]) fail(file, test, message);
        // Vitest skips the tests after a failed hook.
        if (broken.length > 0) break;
        for (const [reason, tests] of Map.groupBy(event.skipped, (one) => one.reason)) {
          const which = tests.length === 1 ? tests[0].test : `${tests.length} tests`;
          if (reason === undefined) fail(file, `${which}: skipped without a reason`);
          else if (forbidsSkips) fail(file, `${which}: skipped, which CI does not allow: ${reason}`);
          else {
            skipped += tests.length;
            skips.push(`${file} > ${which}: ${reason}`);
          }
        }
        if (failed.length === 0 && event.skipped.length === 0) seconds.set(file, event.seconds);
      }
    }
  }
  for (const file of unfinished) failures.push(`${file} did not run`);
  return { passed, skipped, failures, skips, seconds };
}

function indent(message: string): string[] {
  const lines = message.split('\n').filter((line) => line !== '' && !line.includes('/node_modules/'));
  return lines.slice(0, MESSAGE_LINES).map((line) => `    ${line}`);
}
