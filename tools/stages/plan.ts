/** Turns the names on the command line into jobs. */
import { basename } from 'node:path';
import { openCheckout, readChanges } from './commit.ts';
import { COMMITTED, readDurations } from './durations.ts';
import { findChangedJobs } from './inputs.ts';
import { CORES, type Job, select } from './selection.ts';
import { FIXED, listStages, SLOW } from './stages.ts';

/** CI has 20 minutes. The rest is for `npm ci`, and for machines that are slower than the recorded one. */
export const CI_SECONDS = 17 * 60;

/** All jobs of the named stages, and of those that they need. */
export function listJobs(names: readonly string[]): Job[] {
  const stages = listStages(CORES);
  const durations = readDurations(COMMITTED);
  const needed = stages.flatMap(({ name, needs = [] }) => (names.includes(name) ? [name, ...needs] : []));
  return stages
    .filter(({ name }) => needed.includes(name))
    .flatMap((stage) =>
      (stage.listJobs?.() ?? [stage.name]).map((id) => ({
        id,
        stage,
        duration: durations.get(id) ?? stage.byDefault,
      })),
    );
}

export function listSlowJobs(): Job[] {
  return listJobs(SLOW).filter(({ stage }) => SLOW.includes(stage.name));
}

/** The jobs of a run of CI, and lines that explain their selection. */
export function planCi(turn: number, since: string | undefined): { jobs: Job[]; lines: string[] } {
  const [fixed, slow] = [listJobs(FIXED), listSlowJobs()];
  const stages = new Map(listStages().map((stage) => [stage.name, stage]));
  const inputs = new Map(slow.map(({ id, stage }) => [id, stages.get(stage.name)?.listInputs?.(id) ?? [id]]));
  const { changed, rotated, deferred, period } = select({
    fixed,
    slow,
    changed: findChangedJobs(inputs, readChanges(since), openCheckout()),
    turn,
    budgetSeconds: CI_SECONDS,
  });
  const lines = [
    `${changed.length + rotated.length} of ${slow.length} slow jobs: ${changed.length} with changed inputs, and ` +
      `${rotated.length} more in rotation (--turn ${turn}; every job runs within ${period} turns)`,
  ];
  const names = deferred.map(({ id }) => basename(id).replace(/\.(spec\.ts|patch)$/, ''));
  if (names.length > 0) lines.push(`deferred, although their inputs have changed: ${names.join(', ')}`);
  return { jobs: [...fixed, ...changed, ...rotated], lines };
}
