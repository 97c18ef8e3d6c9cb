import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { Nemesis } from '../faults/nemesis.ts';
import { type TestPlan, TestRun } from '../rig/test-run.ts';
import { buildReport, type RunFailure, type RunOptions, type RunReport, toFailure } from './report.ts';

/** What a world has drawn for one seed. */
export interface Simulation extends TestPlan {
  readonly cluster: SimulatedCluster;
  /** How long the workloads run before the first fault. */
  readonly warmUpMs: number;
  /** How long the faults last. */
  readonly faultsMs: number;
  /** Ends the faults earlier. */
  readonly hasDoneEnough?: () => boolean;
  /** The one among the sources of faults whose faults a mask can omit. */
  readonly nemesis: Nemesis;
  /** The names of optional parts of its workloads. */
  readonly parts?: readonly string[];
}

/** Runs a simulation to its end or to its first violation. */
export async function simulate(
  seed: number,
  simulation: Simulation,
  options: RunOptions,
): Promise<RunReport> {
  const {
    cluster,
    workloads,
    faults = [],
    warmUpMs,
    faultsMs,
    hasDoneEnough,
    nemesis,
    parts = [],
  } = simulation;
  const { scheduler, coverage } = cluster;
  options.onScheduler?.(scheduler);
  const run = new TestRun(options.mask === undefined ? simulation : { ...simulation, operationsMin: 0 });
  const drawn = [...parts, ...[...workloads, ...nemesis.enabled].map(({ name }) => name)];
  const isWanted = (options.needs ?? []).every((names) => names.some((name) => drawn.includes(name)));
  const execute = async (): Promise<void> => {
    cluster.startAll();
    await run.start();
    await cluster.pass(warmUpMs);
    run.startFaults();
    await cluster.pass(faultsMs, hasDoneEnough);
    await run.heal();
    await run.check();
  };
  let failure: RunFailure | undefined;
  try {
    if (isWanted) await execute();
  } catch (error) {
    const events = faults.flatMap(({ log }) => log);
    failure = toFailure(error, events);
  }
  options.onHistory?.(run.lines());
  const steps: number[] = [];
  for (const { workers } of workloads) for (const worker of workers) steps[worker.process] = worker.steps;
  const decisions = { faults: nemesis.due, steps };
  return buildReport(seed, { scheduler, coverage, failure, history: run, decisions });
}
