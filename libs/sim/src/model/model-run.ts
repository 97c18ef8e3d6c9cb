import { type BackupWorld, DirectoryStore } from '@holdfast/backup';
import { Client } from '@holdfast/client';
import { Prng, randomChance, randomInteger, randomPick } from '@holdfast/io';
import type { StoreBuggifyPoint } from '@holdfast/store';
import { Coverage, Violation } from '../checkers/violation.ts';
import { clockFaults } from '../cluster/clock-faults.ts';
import { networkFaults, processFaults } from '../cluster/cluster-faults.ts';
import { checkFinalState, settled } from '../cluster/final-state.ts';
import { MembershipWorkload } from '../cluster/membership-workload.ts';
import { CLUSTER_ID, StoreCluster, type StoreClusterOptions } from '../cluster/store-cluster.ts';
import { type Fault, Nemesis, swarm } from '../faults/nemesis.ts';
import { SwarmBuggify } from '../faults/swarm-buggify.ts';
import { KEEP_ALL } from '../runs/mask.ts';
import { toFailure, buildReport, type RunFailure, type RunOptions, type RunReport } from '../runs/report.ts';
import { uncompressedCodec } from '../world/backup-codec.ts';
import { Phase, Scheduler } from '../world/scheduler.ts';
import { SimDisk } from '../world/sim-disk.ts';
import { briefDelay, leadershipTransfer, rangeChangeUnderLock } from './disturbances.ts';
import { ModelTest } from './model-test.ts';
import { type EventName, isUnknown, type Recorder } from './recorder.ts';

/** The duration of the phase with faults. */
const FAULTS_MS = 10_000;
/** A calm run ends earlier, after this many entries of the history, so that all seeds take about the same time. */
const ANSWERS_MAX = 1_200;
/** After the last fault, the sessions must get some more answers within this time. */
const RECOVERY_MS_MAX = 40_000;
const RECOVERY_ANSWERS = 50;
/** The limit for each step before and after these phases. */
const STEP_MS_MAX = 300_000;
const PAUSE_WEIGHT = 6;
/** The mean time between two disturbances. */
const DISTURBANCE_MS = 70;
/** The share of the runs in which nodes join and leave. */
const MEMBERSHIP_CHANCE = 0.35;

/** The rare events that change the path of a request. The `cluster` world has those of the log and the engine. */
const BUGGIFY_POINTS: readonly StoreBuggifyPoint[] = [
  'propose-late',
  'apply-late',
  'sleep-now',
  'confirm-jointly',
  'short-page',
  'few-reads',
];

/** Runs the {@link ModelTest} on a simulated cluster whose processes are killed, paused and partitioned. */
export async function runModelSeed(seed: number, options: RunOptions = {}): Promise<RunReport> {
  const { mask = KEEP_ALL } = options;
  const random = new Prng(seed);
  const scheduler = new Scheduler();
  options.onScheduler?.(scheduler);
  const coverage = new Coverage();
  const onFailure = (error: unknown): void => scheduler.fail(error);
  const buggify = new SwarmBuggify(BUGGIFY_POINTS, random.fork(), coverage);
  let isPrepared = false;
  const drawn = drawCluster(random.fork());
  const settings = {
    ...drawn.settings,
    buggify: (point: StoreBuggifyPoint) => isPrepared && buggify.ask(point),
  };
  const cluster = new StoreCluster(scheduler, { ...drawn, settings }, coverage, onFailure);
  const connect = (index: number, exactlyOnce: boolean): Client =>
    new Client({ ...cluster.client(index), seeds: cluster.addresses, clusterId: CLUSTER_ID, exactlyOnce });
  const backups: BackupWorld = {
    client: connect(0, true),
    objects: new DirectoryStore(new SimDisk({ seed }), '/backups'),
    clock: cluster.client(1).clock,
    random: random.fork(),
    codec: uncompressedCodec,
  };
  // The other half keeps its time for keys, indexes and transactions.
  const hasCoordination = seed % 2 === 0;
  const test = new ModelTest({
    clock: {
      nowMs: () => scheduler.nowMs,
      sleep: (ms) =>
        new Promise((resolve) => void scheduler.schedule(ms * 1000, Phase.input, undefined, resolve)),
    },
    random: random.fork(),
    coverage,
    clients: [connect(2, true), connect(3, false), connect(4, randomChance(random, 0.5))],
    backups,
    sessions: randomInteger(random, 8, 14),
    thinkMs: randomPick(random, [60, 150]),
    deadlineMs: randomPick(random, [1_000, 5_000]),
    rangeChangeMs: randomPick(random, [50, 150]),
    hasCoordination,
    onFailure,
    mask,
  });
  const { recorder } = test;
  const faults = [
    ...processFaults(cluster).map((fault) =>
      // Pauses are the fewest kinds of faults, and the only ones after which old requests are still executed.
      fault.name.startsWith('pause')
        ? recorded({ ...fault, weight: PAUSE_WEIGHT }, 'pause', scheduler, recorder)
        : recorded(fault, fault.name === 'slow process' ? 'pause' : 'kill', scheduler, recorder),
    ),
    ...networkFaults(cluster).map((fault) => recorded(fault, 'partition', scheduler, recorder)),
    ...(hasCoordination ? clockFaults(cluster) : []),
  ];
  // With more faults than this, too few requests are answered to check anything.
  const plan = { ...swarm(random, faults), intervalMs: randomPick(random, [1_000, 2_000, 4_000]) };
  const nemesis = new Nemesis(scheduler, random.fork(), coverage, plan, mask);
  const disturbancePlan = {
    enabled: [
      recorded(leadershipTransfer(cluster), 'leader change', scheduler, recorder),
      briefDelay(cluster),
      rangeChangeUnderLock(cluster, backups.client),
    ],
    intervalMs: DISTURBANCE_MS,
  };
  const disturbances = new Nemesis(scheduler, random.fork(), coverage, disturbancePlan);
  const membership = new MembershipWorkload(cluster, coverage);
  const pace = { thinkMs: 2_000, deadlineMs: 5_000 };
  const world = { client: connect(5, false), scheduler, random: random.fork(), pace, mask };
  const hasMembershipChanges = randomChance(random, MEMBERSHIP_CHANCE);
  let membershipSteps = 0;
  let failure: RunFailure | undefined;
  try {
    for (const server of cluster.servers) cluster.start(server);
    await settled(scheduler, test.prepare(), 'the preparation', STEP_MS_MAX);
    isPrepared = true;
    test.start();
    const worker = membership.worker({ ...world, process: test.steps.length });
    if (hasMembershipChanges) worker.start();
    nemesis.start();
    disturbances.start();
    await scheduler.runUntil(scheduler.nowUs + FAULTS_MS * 1000, () => recorder.answers >= ANSWERS_MAX);
    nemesis.heal();
    disturbances.heal();
    buggify.heal();
    worker.stop();
    membershipSteps = worker.steps;
    for (const server of cluster.servers) cluster.start(server);
    const answers = recorder.answers + RECOVERY_ANSWERS;
    await scheduler.runUntil(scheduler.nowUs + RECOVERY_MS_MAX * 1000, () => recorder.answers >= answers);
    if (options.mask === undefined && recorder.answers < answers) {
      throw new Violation(
        'liveness',
        `The sessions make no progress ${RECOVERY_MS_MAX} ms after the last fault.`,
      );
    }
    await settled(scheduler, test.stop(), 'the last request of a session', STEP_MS_MAX).catch(
      // A session that has noticed a violation keeps its lock, so that others wait for ever.
      (error: unknown) => {
        throw error instanceof Violation ? summarize([...test.violations, error]) : error;
      },
    );
    await scheduler.runUntil(scheduler.nowUs + STEP_MS_MAX * 1000, () => !worker.busy);
    recordMembershipChanges(membership, recorder);
    await settled(scheduler, membership.judge(world.client), 'the last change of members', STEP_MS_MAX);
    const violations = await settled(scheduler, test.check(), 'the final check', STEP_MS_MAX);
    for (const { invariant } of violations) coverage.hit(`violation: ${invariant}`);
    if (violations.length > 0) throw summarize(violations);
    await checkFinalState(cluster);
  } catch (error) {
    failure = toFailure(error, [...nemesis.log, ...buggify.log]);
  }
  options.onHistory?.(recorder.history.map((entry) => JSON.stringify(entry)));
  const counts = {
    ok: recorder.answers,
    fail: coverage
      .entries()
      .reduce((sum, [name, count]) => sum + (name.startsWith('error: ') ? count : 0), 0),
    info: recorder.history.filter(isUnknown).length,
  };
  const histories = [{ count: (outcome: keyof typeof counts) => counts[outcome] }];
  const decisions = { faults: nemesis.due, steps: [...test.steps, membershipSteps] };
  return buildReport(seed, { scheduler, coverage, failure, histories, decisions });
}

/** The first violation, followed by the first one of each other invariant. */
function summarize(violations: readonly Violation[]): Violation {
  const [first, ...others] = Array.from(
    Map.groupBy(violations, ({ invariant }) => invariant).values(),
    ([one]) => one,
  );
  first.message = [first, ...others].map(({ message }) => message).join('\n\n');
  return first;
}

function drawCluster(random: Prng): StoreClusterOptions {
  const pick = <T>(...choices: T[]): T => randomPick(random, choices);
  return {
    seed: random.nextU32(),
    // Ranges can move only where there are more nodes than replicas.
    nodes: pick(3, 3, 4, 5),
    votersMin: 3,
    latency: {
      minMs: pick(0.1, 1, 5),
      meanMs: pick(0.1, 0.5, 5),
      spikes: pick(0, 0.01),
      bandwidth: 100_000,
    },
    turnUs: pick(10, 50, 200),
    driftMax: pick(0, 1e-4),
    skewMsMax: pick(0, 10, 100),
    settings: {
      // Small, so that reads meet flushes and compactions, and lagging replicas need snapshots.
      memtableBytes: pick(128, 1_024, 4_096) * 1024,
      segmentBytes: 1024 * 1024,
      logKeepBytes: pick(0, 64) * 1024,
      logBytesMax: pick(64, 1_024) * 1024,
      // Small, so that writes happen between the steps of an index build.
      stepRows: pick(20, 1_000),
      // Small, so that watches leave the ring of recent changes and continue from the tree.
      watch: {
        ringBytesMax: pick(4, 4_096) * 1024,
        frameBytesMax: pick(1, 256) * 1024,
        pieceBytesMax: pick(16, 1_024) * 1024,
      },
    },
  };
}

/** The same fault, whose period the coverage report knows as an event. */
function recorded(fault: Fault, event: EventName, scheduler: Scheduler, recorder: Recorder): Fault {
  return {
    ...fault,
    begin: (random) => {
      const startMs = scheduler.nowMs;
      const end = fault.begin(random);
      if (end === undefined) return undefined;
      return () => {
        recorder.happened(event, { startMs, endMs: scheduler.nowMs });
        end();
      };
    },
  };
}

function recordMembershipChanges({ history }: MembershipWorkload, recorder: Recorder): void {
  for (const { call, result, startUs, endUs } of history.operations) {
    if (call.kind !== 'change' || result === undefined || result.kind === 'refused') continue;
    const period = { startMs: startUs / 1000, endMs: endUs / 1000 };
    if (call.add.length > 0) recorder.happened('node joins', period);
    if (call.remove.length > 0) recorder.happened('node leaves', period);
  }
}
