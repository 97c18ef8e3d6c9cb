import { Coverage, Violation } from '../checkers/violation.ts';
import type { WrapDisk } from '../cluster/store-cluster.ts';
import type { Scheduler } from '../world/scheduler.ts';
import type { Mask } from './mask.ts';

/** Options of a run in any world. */
export interface RunOptions {
  /** Called first. Failures that are noticed elsewhere (an unhandled rejection) stop the run through this scheduler. */
  readonly onScheduler?: (scheduler: Scheduler) => void;
  /** Called last with the history of the clients as JSON lines. */
  readonly onHistory?: (lines: Iterable<string>) => void;
  /** Runs a part only. It then need not do enough to count as a test. */
  readonly mask?: Mask;
  /** The run is skipped, and passes, unless it has drawn a workload or a fault from each of these lists of names. */
  readonly needs?: readonly (readonly string[])[];
  /** For every world but `raft`. */
  readonly wrapDisk?: WrapDisk;
}

/** Number of decisions of a run that a {@link Mask} can omit. */
interface Decisions {
  readonly faults: number;
  /** By process number of the worker. */
  readonly steps: readonly number[];
}

/** Result of one run of a seed. */
export interface RunReport {
  readonly seed: number;
  /** Undefined when every invariant held. */
  readonly failure: RunFailure | undefined;
  /** Digest of all events. Two runs of a seed have the same. */
  readonly hash: number;
  readonly events: number;
  readonly simulatedMs: number;
  /** Operations of the clients by outcome. */
  readonly operations: { readonly ok: number; readonly fail: number; readonly info: number };
  readonly coverage: readonly (readonly [string, number])[];
  readonly decisions: Decisions;
}

export interface RunFailure {
  /** Name of the violated invariant, or `error` for anything unexpected. */
  readonly invariant: string;
  readonly detail: string;
  /** The latest faults and events before it. */
  readonly lastEvents: readonly string[];
}

interface RunParts {
  readonly scheduler: Scheduler;
  readonly coverage: Coverage;
  readonly failure: RunFailure | undefined;
  /** It counts operations by outcome. */
  readonly history: { count(outcome: 'ok' | 'fail' | 'info'): number };
  readonly decisions: Decisions;
}

export function buildReport(
  seed: number,
  { scheduler, coverage, failure, history, decisions }: RunParts,
): RunReport {
  return {
    seed,
    failure,
    hash: scheduler.hash,
    events: scheduler.eventsRun,
    simulatedMs: scheduler.nowMs,
    operations: { ok: history.count('ok'), fail: history.count('fail'), info: history.count('info') },
    coverage: coverage.entries(),
    decisions,
  };
}

/** Total of many reports. */
export class BatchReport {
  readonly coverage = new Coverage();
  readonly failures: RunReport[] = [];
  seeds = 0;
  events = 0;
  simulatedMs = 0;
  ok = 0;

  add(report: RunReport): void {
    this.seeds++;
    this.events += report.events;
    this.simulatedMs += report.simulatedMs;
    this.ok += report.operations.ok;
    this.coverage.add(report.coverage);
    if (report.failure !== undefined) this.failures.push(report);
  }
}

/** The messages of an error and its causes. */
function listCauses(error: unknown): readonly string[] {
  if (!(error instanceof Error)) return [String(error)];
  const own = error.stack ?? error.message;
  return error.cause === undefined ? [own] : [own, ...listCauses(error.cause)];
}

const LAST_EVENTS = 20;

export function toFailure(error: unknown, events: readonly string[]): RunFailure {
  const lastEvents = events.slice(-LAST_EVENTS);
  if (error instanceof Violation) return { invariant: error.invariant, detail: error.message, lastEvents };
  return { invariant: 'error', detail: listCauses(error).join('\ncaused by '), lastEvents };
}
