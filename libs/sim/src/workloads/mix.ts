import { type Random, randomChance, randomPick } from '@holdfast/io';
import { BankWorkload } from './bank-workload.ts';
import { CounterWorkload } from './counter-workload.ts';
import { CycleWorkload } from './cycle-workload.ts';
import { ExpiryWorkload } from './expiry-workload.ts';
import { IndexWorkload } from './index-workload.ts';
import { KeyspaceWorkload } from './keyspace-workload.ts';
import { ListWorkload } from './list-workload.ts';
import { OnceWorkload } from './once-workload.ts';
import { QueueWorkload } from './queue-workload.ts';
import { RegisterWorkload } from './register-workload.ts';
import { SessionWorkload } from './session-workload.ts';
import { SetWorkload } from './set-workload.ts';
import { UniqueWorkload } from './unique-workload.ts';
import { WatchWorkload } from './watch-workload.ts';
import type { Workload } from './workload.ts';

/** What workloads can access besides their clients. */
export interface WorldView {
  /** True virtual time, microseconds. */
  readonly nowUs: () => number;
}

type Make = (world: WorldView, random: Random) => Workload;

const OTHERS: readonly Make[] = [
  ({ nowUs }, random) => new SetWorkload(nowUs, random),
  ({ nowUs }, random) => new CounterWorkload(nowUs, random),
  ({ nowUs }) => new OnceWorkload(nowUs),
  ({ nowUs }) => new SessionWorkload(nowUs),
  ({ nowUs }) => new WatchWorkload(nowUs),
  ({ nowUs }, random) => new ListWorkload(nowUs, random),
  ({ nowUs }, random) => new BankWorkload(nowUs, random),
  ({ nowUs }, random) => new CycleWorkload(nowUs, random),
  ({ nowUs }) => new ExpiryWorkload(nowUs),
  ({ nowUs }, random) => new QueueWorkload(nowUs, random),
  ({ nowUs }) => new KeyspaceWorkload(nowUs),
  ({ nowUs }) => new IndexWorkload(nowUs),
];

/**
 * The workloads of a run. Half of the runs have only registers, whose checker is the most thorough with few keys. The
 * others rarely have registers, and any of the rest.
 */
export function drawMix(world: WorldView, random: Random): readonly Workload[] {
  const registers = new RegisterWorkload(world.nowUs, random);
  if (randomChance(random, 0.5)) return [registers];
  const mix = OTHERS.filter(() => randomChance(random, 0.3)).map((make) => make(world, random));
  if (mix.length === 0) mix.push(randomPick(random, OTHERS)(world, random));
  return randomChance(random, 0.3) ? [registers, ...mix] : mix;
}

/** Share of the runs with a unique index. */
const UNIQUE_CHANCE = 0.2;

/** Workloads that were added later. Their own stream leaves the other draws of a seed as they are. */
export function drawLateMix({ nowUs }: WorldView, random: Random): readonly Workload[] {
  return randomChance(random, UNIQUE_CHANCE) ? [new UniqueWorkload(nowUs)] : [];
}
