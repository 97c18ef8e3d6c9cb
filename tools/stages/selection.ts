/**
 * Selects the slow jobs of a run of CI (ADR 0115). It is a pure function of recorded durations and of the commit, and never
 * reads a clock, so that a run can be repeated.
 */
import { createHash } from 'node:crypto';

/** The machine for which runs are planned. */
export const CORES = 2;
/** The share of the cores that a run keeps busy. The rest is lost at the ends of stages. */
const UTILIZATION = 0.85;
/** The rotation has at least this many seconds, even if the fixed part has used up the budget. */
const ROTATION_SECONDS_MIN = 120;

/** Elapsed time and processor time, in seconds. */
export type Duration = readonly [seconds: number, cpuSeconds: number];

/** When and how the jobs of a stage run. */
export interface Placement {
  readonly name: string;
  /** Phases run one after the other. */
  readonly phase: number;
  /** The lanes of a phase run concurrently, and the stages of a lane one after the other. */
  readonly lane: string;
  /** The number of jobs that run at a time. */
  readonly workers: number;
  /** It runs at a low priority and never waits, so only its processor time counts. */
  readonly isBackground?: boolean;
}

/** A file of tests, a planted bug, or a whole stage. */
export interface Job {
  readonly id: string;
  readonly stage: Placement;
  readonly duration: Duration;
}

export interface SelectionInput {
  readonly fixed: readonly Job[];
  readonly slow: readonly Job[];
  /** The ids of the slow jobs whose inputs have changed, the most urgent one first. */
  readonly changed: readonly string[];
  /** A whole number. In consecutive turns, all groups of the rotation run one after the other. */
  readonly turn: number;
  readonly budgetSeconds: number;
}

export interface Selection {
  /** Selected for their changed inputs. */
  readonly changed: readonly Job[];
  /** Selected by the rotation. */
  readonly rotated: readonly Job[];
  /** Their inputs have changed, but they do not fit. */
  readonly deferred: readonly Job[];
  /** The number of consecutive turns in which every slow job runs at least once. */
  readonly period: number;
  /** The estimated time of the fixed and the selected jobs. */
  readonly seconds: number;
}

/**
 * Half of the time that the fixed part leaves is reserved for the group whose turn it is, so that no series of changes can
 * keep a job from running. Changed jobs take the rest in their order, and the following groups take what they leave.
 */
export function select({ fixed, slow, changed, turn, budgetSeconds }: SelectionInput): Selection {
  const fixedSeconds = estimateSeconds(fixed);
  const share = Math.max(ROTATION_SECONDS_MIN, (budgetSeconds - fixedSeconds) / 2);
  const groups = partition(slow, (group) => estimateSeconds([...fixed, ...group]) <= fixedSeconds + share);
  const due = turn % Math.max(1, groups.length);
  const selected = new Set(groups[due]);
  const urgent = changed.flatMap((id) => slow.filter((job) => job.id === id));
  for (const job of [...urgent, ...groups.slice(due).flat(), ...groups.slice(0, due).flat()]) {
    if (!selected.has(job) && estimateSeconds([...fixed, ...selected, job]) <= budgetSeconds)
      selected.add(job);
  }
  return {
    changed: urgent.filter((job) => selected.has(job)),
    rotated: [...selected].filter((job) => !urgent.includes(job)),
    deferred: urgent.filter((job) => !selected.has(job)),
    period: groups.length,
    seconds: estimateSeconds([...fixed, ...selected]),
  };
}

/** Each phase takes as long as its longest lane, or as the cores need for all its jobs. */
export function estimateSeconds(jobs: readonly Job[]): number {
  return sum(
    groupsOf(jobs, ({ stage }) => stage.phase),
    (phase) => {
      const foreground = phase.filter(({ stage }) => stage.isBackground !== true);
      const lanes = groupsOf(foreground, ({ stage }) => stage.lane).map((lane) =>
        sum(
          groupsOf(lane, ({ stage }) => stage.name),
          estimateStageSeconds,
        ),
      );
      return Math.max(...lanes, sum(phase, ({ duration }) => duration[1]) / (CORES * UTILIZATION));
    },
  );
}

function estimateStageSeconds(jobs: readonly Job[]): number {
  const seconds = jobs.map(({ duration }) => duration[0]);
  return Math.max(...seconds, sum(seconds, (one) => one) / jobs[0].stage.workers);
}

/**
 * First fit, in the order of the hashes of the ids, so that each group has jobs of all stages. A job that fits nowhere has a
 * group of its own.
 */
function partition(jobs: readonly Job[], fits: (group: readonly Job[]) => boolean): Job[][] {
  const hashed = jobs.map((job) => ({ job, hash: createHash('sha256').update(job.id).digest() }));
  const groups: Job[][] = [];
  for (const { job } of hashed.toSorted((a, b) => a.hash.compare(b.hash))) {
    const group = groups.find((candidate) => fits([...candidate, job]));
    if (group === undefined) groups.push([job]);
    else group.push(job);
  }
  return groups;
}

function groupsOf(jobs: readonly Job[], key: (job: Job) => string | number): Job[][] {
  return [...Map.groupBy(jobs, key).values()];
}

function sum<T>(items: readonly T[], value: (item: T) => number): number {
  return items.reduce((total, item) => total + value(item), 0);
}
