import { type Kept, createMask, type StepId } from './mask.ts';
import { minimize } from './minimize.ts';
import type { RunOptions, RunReport } from './report.ts';

export interface Shrunk {
  readonly kept: Kept;
  /** The report of the reduced run. */
  readonly report: RunReport;
  /** Number of runs. */
  readonly runs: number;
}

/**
 * Omits faults and steps of workers while the run violates the same invariant. Undefined when the run passes.
 *
 * @param run one run of the seed
 * @param runsMax for each of the three reductions: faults, whole workers, single steps
 */
export async function shrink(
  run: (options: RunOptions) => Promise<RunReport>,
  options: RunOptions,
  runsMax: number,
): Promise<Shrunk | undefined> {
  let best = await run(options);
  const { failure, decisions } = best;
  if (failure === undefined) return undefined;
  let runs = 1;
  let kept: Kept = { faults: undefined, steps: undefined };
  const fails = async (candidate: Kept): Promise<boolean> => {
    runs++;
    const report = await run({ ...options, mask: createMask(candidate) });
    if (report.failure?.invariant !== failure.invariant) return false;
    best = report;
    kept = candidate;
    return true;
  };
  const faults = Array.from({ length: decisions.faults }, (_, i) => i);
  await minimize(faults, (some) => fails({ ...kept, faults: some }), runsMax);
  // The check for progress needs workers that continue, so a run without them would fail for another reason.
  const everyStep = decisions.steps.flatMap((count, process) => listSteps(process, count));
  const isLiveness = failure.invariant.startsWith('liveness');
  if (!isLiveness && (await fails({ ...kept, steps: everyStep }))) {
    const workers = decisions.steps.map((_, process) => process);
    const stepsOfWorkers = (some: readonly number[]): readonly StepId[] =>
      everyStep.filter(({ process }) => some.includes(process));
    await minimize(workers, (some) => fails({ ...kept, steps: stepsOfWorkers(some) }), runsMax);
    await minimize(kept.steps ?? [], (some) => fails({ ...kept, steps: some }), runsMax);
  }
  return { kept, report: best, runs };
}

function listSteps(process: number, count: number): readonly StepId[] {
  return Array.from({ length: count }, (_, step) => ({ process, step }));
}
