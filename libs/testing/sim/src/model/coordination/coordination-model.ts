import type { BackupWorld } from '@holdfast/backup';
import { type Client, HoldfastError } from '@holdfast/client';
import { type Random, randomPick } from '@holdfast/io';
import { violation } from '../checker/compare.ts';
import type { Session } from '../clients/session.ts';
import { BackfillModel } from './backfill-model.ts';
import {
  BACKFILLED_KEYSPACE,
  CONFLICT,
  KEYSPACE,
  OTHER_KEYSPACE,
  SCHEDULED_KEYSPACE,
  send,
} from './context.ts';
import { LeaseModel } from './lease-model.ts';
import { LockModel } from './lock-model.ts';
import { PurgeModel } from './purge-model.ts';
import { QueueModel } from './queue-model.ts';
import { ScheduleModel } from './schedule-model.ts';
import { asDirect } from '../../rig/as-direct.ts';

export const COORDINATION_KEYSPACES: readonly string[] = [
  KEYSPACE,
  OTHER_KEYSPACE,
  SCHEDULED_KEYSPACE,
  BACKFILLED_KEYSPACE,
];
export const COORDINATION_OPERATIONS: readonly string[] = [
  'grant lease',
  'renew lease',
  'attach',
  'acquire',
  'release',
  'fenced write',
  'enqueue',
  'receive',
  'acknowledge',
  'cancel in a transaction',
  'purge',
  'put schedule',
  'rate limit',
  'backfill',
];

/** No unit is replenished during a run, even if a clock is a month ahead. */
const RATE = { limit: 1, periodMs: 366 * 86_400_000, burst: 2 };
/** Between the rows that one transaction touches: see docs/formats/coordination.md. */
const SPLIT_KEYS = {
  leases: ['', 'r', 'r:'],
  companion: ['', 'lmutex\0\u0080', 'qjobs\0b', 'qjobs\0e', 'qjobs\0f', 'qjobs\0g', 'qjobs\0gff', 'qjobs\0h'],
  purged: ['qjobs-purged\0c', 'qjobs-purged\0e', 'qjobs-purged\0g'],
  scheduled: ['', 'pschedule/steady\0p', 'q', 'qticks\0h'],
};

export type CoordinationStep = (session: Session, random: Random) => Promise<void>;

/**
 * The part of the model test for leases, locks, elections, queues, schedules, rate limits and statements in batches. Their results depend on timing, so it checks
 * invariants instead of predicting each response.
 */
export class CoordinationModel {
  readonly #leases = new LeaseModel();
  readonly #locks = new LockModel();
  readonly #queue = new QueueModel();
  readonly #purges = new PurgeModel();
  readonly #schedules = new ScheduleModel();
  readonly #backfills = new BackfillModel();
  readonly #allowed = new Map<string, number>();

  /** One for each session. */
  readonly steps: readonly CoordinationStep[] = [
    ...Array<CoordinationStep>(2).fill((session, random) => this.#leases.step(session, random)),
    ...Array<CoordinationStep>(5).fill((session, random) => this.#locks.step(session, random)),
    ...Array<CoordinationStep>(3).fill((session, random) => this.#queue.consume(session, random)),
    (session, random) => this.#queue.produce(session, random),
    (session, random) => this.#queue.produce(session, random).then(() => this.#takeUnits(session)),
    (session, random) => this.#purges.fill(session, random),
    (session, random) => this.#purges.purge(session, random),
    (session, random) => this.#schedules.change(session, random),
    (session) => this.#schedules.consume(session),
    ...Array<CoordinationStep>(2).fill((session, random) => this.#backfills.work(session, random)),
  ];

  /** Runs the schedules beside the runner of the cluster. The session needs a connection to the nodes. */
  readonly compete: CoordinationStep = (session) => this.#schedules.compete(session);

  rollBack(session: Session, world: BackupWorld): Promise<void> {
    return this.#schedules.rollBack(session, world);
  }

  /** Splits an internal keyspace. The session needs a connection to the nodes. */
  readonly split: CoordinationStep = async (session, random) => {
    const { client, call } = session;
    const kind = randomPick(random, ['leases', 'companion', 'companion', 'purged', 'scheduled'] as const);
    const split = async (): Promise<void> => {
      const admin = asDirect(client).keyspaceAdmin;
      const keyspace = await (kind === 'leases'
        ? admin.openLeases(call)
        : admin.openCompanion(kind === 'scheduled' ? SCHEDULED_KEYSPACE : KEYSPACE, undefined, call));
      await client.cluster.split(keyspace, randomPick(random, SPLIT_KEYS[kind]), call);
    };
    await session.attempt(split(), CONFLICT, ...(kind === 'scheduled' ? ['HF_KEYSPACE_NOT_FOUND'] : []));
  };

  /** After the sessions have stopped: whether all leases have ended and all messages are processed. */
  async isSettled(session: Session, direct: Client): Promise<boolean> {
    const holds = async (settling: Promise<boolean>): Promise<boolean> =>
      (await session.attempt(settling, CONFLICT, 'HF_RECEIPT_STALE')) === true;
    // The schedules come last, because `check` would report an unprocessed message in place of their violation.
    const isSettled =
      (await holds(this.#queue.isSettled(session))) &&
      (await this.#leases.isSettled(session)) &&
      (await holds(this.#schedules.isSettled(session, direct)));
    if (isSettled) this.#schedules.check();
    return isSettled;
  }

  /** Returns false if it has to be repeated. @throws Violation */
  async check(session: Session): Promise<boolean> {
    const checks = Promise.all([
      this.#locks.check(session),
      this.#queue.check(session),
      this.#purges.check(session),
      this.#backfills.check(session),
    ]);
    return !((await session.attempt(checks, CONFLICT)) instanceof HoldfastError);
  }

  async #takeUnits(session: Session): Promise<void> {
    const { client, clock, call } = session;
    const name = `rate/${Math.floor(clock.nowMs() / 1000)}`;
    const take = async (): Promise<void> => {
      const result = await send(
        session,
        'rate limit',
        client.rateLimit(name, { keyspace: KEYSPACE, ...RATE, ...call }),
      );
      if (result instanceof HoldfastError || !result.allowed) return;
      const allowed = (this.#allowed.get(name) ?? 0) + 1;
      this.#allowed.set(name, allowed);
      if (allowed > RATE.burst)
        throw violation('rate-limit', `A rate limit has allowed ${allowed} requests.`, { name });
    };
    await Promise.all([take(), take()]);
  }
}
