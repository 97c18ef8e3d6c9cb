import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';

function simulate(args: string): Promise<string> {
  const program = join(import.meta.dirname, '../../src/bin/sim.ts');
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      ['--conditions=holdfast-source', program, ...args.split(' ')],
      (_, output, errors) => resolve(output + errors),
    );
  });
}

it.each([
  ['cluster', 'forget-sync', 'synced-before-answered'],
  ['raft', 'vote-not-persisted', 'vote-synced-before-sent'],
])('the world %s finds the planted bug %s', async (world, canary, invariant) => {
  expect(await simulate(`--world ${world} --canary ${canary} --seeds 1`)).toContain(
    `found by seed 1: ${invariant}`,
  );
});

it('reduces a run with a planted bug to one that repeats from what is printed', async () => {
  const run = '--world cluster --seed 6 --canary apply-past-gap';
  const readFailure = (output: string) => ({
    digest: /^seed 6 +(\w+)/m.exec(output)?.[1],
    events: Number(/(\d+) events/.exec(output)?.[1]),
    invariant: /^FAILED +(.+)$/m.exec(output)?.[1],
  });
  const whole = readFailure(await simulate(run));
  expect(whole.invariant).toBeDefined();
  const output = await simulate(`${run} --shrink`);
  const shrunk = readFailure(output);
  expect(shrunk.invariant).toBe(whole.invariant);
  expect(output).toMatch(/ 0 faults and \d steps of clients are left/);
  const [, replay] = /npm run sim -- (.+)/.exec(output)!;
  expect(readFailure(await simulate(replay))).toEqual(shrunk);
});
