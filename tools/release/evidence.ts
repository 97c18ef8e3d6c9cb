/**
 * `npm run release -- evidence <directory>`: runs the checks that a release is judged by, and writes their results:
 * `evidence.md`, and the whole output of each check. Takes about two hours on two cores. Fails when a check fails.
 */
import { spawn } from 'node:child_process';
import { createWriteStream, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const ROOT = dirname(dirname(import.meta.dirname));
/** Lines at the end of the output that have the result. */
const RESULT_LINES = 4;

export interface Check {
  readonly name: string;
  readonly title: string;
  readonly command: readonly [program: string, ...args: string[]];
}

export interface Result extends Check {
  readonly passed: boolean;
  readonly seconds: number;
  /** The end of the output. */
  readonly result: string;
}

/** How long the checks run. */
interface Extent {
  readonly modelSeeds: number;
  readonly clusterSeeds: number;
  readonly chaosMinutes: number;
  /** Whether the planted bugs are searched and the speed is compared, which cannot be shortened. */
  readonly isComplete: boolean;
}

/** For a published release. It takes about two hours on two cores. */
const COMPLETE: Extent = { modelSeeds: 500, clusterSeeds: 2000, chaosMinutes: 20, isComplete: true };
/** For a build of one's own. It takes a few minutes. */
export const SHORT: Extent = { modelSeeds: 20, clusterSeeds: 50, chaosMinutes: 1, isComplete: false };

export function listChecks({ modelSeeds, clusterSeeds, chaosMinutes, isComplete }: Extent): readonly Check[] {
  const check = (name: string, title: string, script: string, options: string): Check => ({
    name,
    title,
    command: ['npm', 'run', '-s', script, '--', ...options.split(' ')],
  });
  const coverage = isComplete ? ' --coverage' : '';
  const checks = [
    check(
      'model',
      'The whole API against a reference model, on simulated clusters under faults',
      'sim',
      `--seeds ${modelSeeds} --from 1000000 --once --jobs 2${coverage}`,
    ),
    check(
      'simulator',
      'Simulated clusters under faults, each run twice',
      'sim',
      `--world cluster --seeds ${clusterSeeds} --from 1000000 --jobs 2${coverage}`,
    ),
    check(
      'chaos',
      'Histories of real processes under faults, judged by the checkers',
      'chaos',
      `--minutes ${chaosMinutes}`,
    ),
  ];
  if (!isComplete) return checks;
  return [
    ...checks,
    check('canaries', 'Planted bugs that the simulator must find', 'sim', '--canaries'),
    check('speed', 'Speed as ratios to an earlier build on the same machine', 'bench', 'gate'),
  ];
}

/** Runs the checks one after the other, all to their end. */
export async function gather(checks: readonly Check[], directory: string): Promise<readonly Result[]> {
  mkdirSync(directory, { recursive: true });
  const results: Result[] = [];
  for (const check of checks) results.push(await runCheck(check, join(directory, `${check.name}.log`)));
  return results;
}

function runCheck(check: Check, file: string): Promise<Result> {
  const [program, ...args] = check.command;
  const startedMs = performance.now();
  const log = createWriteStream(file);
  let end = '';
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { cwd: ROOT, stdio: ['ignore', 'pipe', 'pipe'] });
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk: Buffer) => {
        log.write(chunk);
        end = (end + chunk.toString()).slice(-4000);
      });
    }
    child.once('error', reject).once('close', (code) => {
      const result = end.trimEnd().split('\n').slice(-RESULT_LINES).join('\n');
      const seconds = Math.round((performance.now() - startedMs) / 1000);
      log.end(() => resolve({ ...check, passed: code === 0, seconds, result }));
    });
  });
}

/** The results as a page for the notes of the release. */
export function evidencePage(results: readonly Result[]): string {
  const sections = results.map(
    ({ title, command, passed, seconds, result }) =>
      `### ${title}\n\n${passed ? 'Passed' : '**Failed**'} in ${seconds} s: \`${command.join(' ')}\`\n\n\`\`\`\n${result}\n\`\`\`\n`,
  );
  return `## Evidence\n\n${sections.join('\n')}`;
}

if (import.meta.main) {
  const [directory] = process.argv.slice(2);
  if (directory === undefined) throw new Error('npm run release -- evidence <directory>');
  const results = await gather(listChecks(COMPLETE), directory);
  writeFileSync(join(directory, 'evidence.md'), evidencePage(results));
  process.exitCode = results.every(({ passed }) => passed) ? 0 : 1;
}
