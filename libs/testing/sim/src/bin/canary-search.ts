import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { isWorldName, type WorldName } from '../runs/worlds.ts';
import { runBatch } from './batch.ts';
import { runWatched } from './seed-runner.ts';
import { CANARY_VARIABLE, listCanaries, readCanary, ROOT } from './canaries.ts';

export interface Finding {
  readonly isFound: boolean;
  /** A line for people. */
  readonly text: string;
}

/** The seeds of each world that must find a planted bug unless its patch has a higher limit. */
export const SEEDS_MAX: Readonly<Record<WorldName, number>> = {
  model: 100,
  cluster: 200,
  large: 3,
  leaderless: 40,
  dynamodb: 20,
  raft: 400,
};

/** A seed finds a planted bug when it fails with the bug and holds without it. */
export async function findCanary(
  name: string,
  world: WorldName,
  first: number,
  seedsMax: number,
  jobs: number,
): Promise<Finding> {
  const title = `${name} (${world})`.padEnd(46);
  const search = { world, twice: 0, untilFailure: true, onReport: () => undefined };
  const end = first + seedsMax;
  for (let from = first; from < end;) {
    const [suspect] = (await runBatch({ ...search, from, seeds: end - from, jobs, canary: name })).failures;
    if (suspect === undefined) break;
    const { seed, failure } = suspect;
    // This thread has the code without the bug, and has compiled it after the first search.
    const control = await runWatched(world, seed, {}, 'once');
    if (control.failure === undefined)
      return { isFound: true, text: `${title} found by seed ${seed}: ${failure?.invariant ?? ''}` };
    from = seed + 1;
  }
  return { isFound: false, text: `${title} NOT FOUND in ${seedsMax} seeds` };
}

/** A file of tests, which passes without the bug, finds it when one of its tests fails. */
function findCanaryByTests(name: string, file: string): Promise<Finding> {
  const args = [join(ROOT, 'node_modules/vitest/vitest.mjs'), 'run', '--reporter=tap-flat', '--bail=1', file];
  const env = { ...process.env, [CANARY_VARIABLE]: name };
  return new Promise((resolve) => {
    execFile(process.execPath, args, { cwd: ROOT, env }, (_, output) => {
      const test = /^not ok \d+ - .* > (.*?)(?: #.*)?$/m.exec(output)?.[1];
      const result = test === undefined ? `NOT FOUND by ${file}` : `found by the test: ${test}`;
      resolve({ isFound: test !== undefined, text: `${`${name} (tests)`.padEnd(46)} ${result}` });
    });
  });
}

/** Searches for all planted bugs. Jobs share the bugs, not the seeds of one, because most are found in a few seeds. */
export async function findCanaries(
  from: number,
  jobs: number,
  onFinding: (finding: Finding) => void,
): Promise<void> {
  const searches = listCanaries()
    .map(readCanary)
    .flatMap((canary) => canary.foundBy.map((by) => ({ ...canary, by })))
    .values();
  const work = async (): Promise<void> => {
    for (const { name, by, seedsMax } of searches) {
      const search = isWorldName(by)
        ? findCanary(name, by, from, seedsMax ?? SEEDS_MAX[by], 1)
        : findCanaryByTests(name, by);
      onFinding(await search);
    }
  };
  await Promise.all(Array.from({ length: jobs }, work));
}
