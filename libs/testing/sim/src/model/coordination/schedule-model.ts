import { type BackupWorld, createBackup, restoreBackup } from '@holdfast/backup';
import { HoldfastError, type Message, type NewSchedule } from '@holdfast/client';
import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { asDirect } from '../../rig/as-direct.ts';
import { violation } from '../checker/compare.ts';
import type { Session } from '../clients/session.ts';
import { CONFLICT, SCHEDULED_KEYSPACE, send } from './context.ts';

/** While a restore replaces the keyspace, its name is not found. */
const REPLACED = 'HF_KEYSPACE_NOT_FOUND';
const STEADY = 'steady';
const PERIOD_MS = 1000;
/** Outages and jumps of clocks can be longer. */
const CATCH_UP_MS = 10_000;
/** Two ways to write every second, so that a change from one to the other must neither lose nor repeat an occurrence. */
const EXPRESSIONS = ['* * * * * *', '0-59 * * * * *'];
const DEFINITION: NewSchedule = {
  cron: EXPRESSIONS[0],
  queue: 'ticks',
  catchUpMs: CATCH_UP_MS,
  maxAttempts: 10_000,
};

type Tick = Pick<Message<unknown>, 'id' | 'enqueuedAtMs'>;

function open({ client }: Session) {
  const keyspace = client.keyspace(SCHEDULED_KEYSPACE);
  return { schedules: keyspace.schedules, queue: keyspace.queue(DEFINITION.queue) };
}

/**
 * Each occurrence of a schedule becomes exactly one message, and never early. One schedule lasts for the whole run while its definition
 * changes, a second runner competes with that of the cluster, and restores roll its keyspace back.
 */
export class ScheduleModel {
  /** By schedule and occurrence. */
  readonly #ticks = new Map<string, Map<number, Tick>>();
  /** Occurrences that the steady schedule has reported as enqueued. */
  readonly #reported = new Set<number>();

  async change(session: Session, random: Random): Promise<void> {
    const { call, clock, knowledge } = session;
    const { schedules } = open(session);
    if (randomChance(random, 0.2)) return this.#control(session);
    if (randomChance(random, 0.3)) {
      const name = `brief/${knowledge.nextId()}`;
      await send(session, 'put schedule', schedules.put(name, DEFINITION, call), REPLACED);
      await clock.sleep(randomInteger(random, 0, PERIOD_MS));
      await send(session, 'delete schedule', schedules.delete(name, call), REPLACED);
      return;
    }
    const definition = {
      ...DEFINITION,
      cron: randomPick(random, EXPRESSIONS),
      body: randomInteger(random, 0, 1),
    };
    const result = await send(session, 'put schedule', schedules.put(STEADY, definition, call), REPLACED);
    if (!(result instanceof HoldfastError) && result.lastAtMs !== undefined)
      this.#reported.add(result.lastAtMs);
  }

  /** Nobody receives from the queue of this schedule, so it can never have a second message. */
  async #control(session: Session): Promise<void> {
    const { call, clock, client, knowledge } = session;
    const { schedules } = open(session);
    const name = `single/${knowledge.nextId()}`;
    const work = async (): Promise<void> => {
      const put = schedules.put(name, { ...DEFINITION, queue: name, overlap: 'skip' }, call);
      if ((await send(session, 'put schedule', put, REPLACED)) instanceof HoldfastError) return;
      const paused = await schedules.pause(name, call);
      await clock.sleep(PERIOD_MS);
      if ((await schedules.get(name, call))?.lastAtMs !== paused.lastAtMs)
        throw violation('schedule-early', 'A paused schedule has enqueued a message.', { name });
      await schedules.resume(name, call);
      await session.attempt(schedules.run(name, call), CONFLICT, REPLACED);
      await clock.sleep(PERIOD_MS);
      await schedules.delete(name, call);
      const { waiting } = await client.keyspace(SCHEDULED_KEYSPACE).queue(name).stats(call);
      session.recorder.coverage.hit('schedule paused, resumed and run');
      if (waiting > 1)
        throw violation('schedule-duplicate', 'A schedule that skips has two unfinished messages.', { name });
    };
    await session.attempt(work(), CONFLICT, REPLACED);
  }

  async consume(session: Session): Promise<void> {
    await session.attempt(this.#receive(session, PERIOD_MS), CONFLICT, REPLACED, 'HF_RECEIPT_STALE');
  }

  /** As a former leader of `meta` does for a while. The session needs a connection to the nodes. */
  async compete({ client, clock }: Session): Promise<void> {
    const runner = asDirect(client).runProducers();
    await clock.sleep(2 * PERIOD_MS);
    runner.close();
  }

  /** The schedules and their queue must continue as if nothing had happened. */
  async rollBack(session: Session, world: BackupWorld): Promise<void> {
    const work = async (): Promise<void> => {
      const { id } = await createBackup(world, { incremental: true });
      await session.clock.sleep(PERIOD_MS);
      await restoreBackup(world, { backup: id, part: { keyspace: SCHEDULED_KEYSPACE }, rollback: true });
      session.recorder.coverage.hit('keyspace with schedules rolled back');
    };
    await session.attempt(work(), CONFLICT, REPLACED);
  }

  /** Waits for the schedules to catch up, deletes them and receives their messages. Returns whether nothing is left. */
  async isSettled(session: Session, direct: Session['client']): Promise<boolean> {
    const { call, clock } = session;
    const { schedules, queue } = open(session);
    // This completes a replacement that a fault has interrupted.
    await asDirect(direct).keyspaces.purge(SCHEDULED_KEYSPACE, call);
    for await (const { name, nextAtMs } of schedules.list(call)) {
      if (name === STEADY && !this.#reported.has(nextAtMs - PERIOD_MS)) {
        await clock.sleep(1.5 * PERIOD_MS);
        const { lastAtMs = 0 } = (await schedules.get(name, call)) ?? {};
        if (lastAtMs < nextAtMs) return false;
        this.#reported.add(lastAtMs);
      }
      await schedules.delete(name, call);
    }
    await this.#receive(session, 0);
    const { waiting, inFlight } = await queue.stats(call);
    return waiting === 0 && inFlight === 0;
  }

  /** Call it when the model has settled. @throws Violation */
  check(): void {
    for (const [name, ticks] of this.#ticks) {
      const times = [...ticks.keys()].sort((a, b) => a - b);
      for (const [i, atMs] of times.slice(1).entries()) {
        const missingMs = atMs - PERIOD_MS;
        const { enqueuedAtMs = 0 } = ticks.get(atMs) ?? {};
        if (missingMs !== times[i] && enqueuedAtMs - missingMs <= CATCH_UP_MS)
          throw violation('schedule-gap', 'An occurrence has no message.', { name, missingMs, enqueuedAtMs });
      }
    }
    for (const atMs of this.#reported)
      if (this.#ticks.get(STEADY)?.has(atMs) !== true)
        throw violation('schedule-gap', 'An occurrence that was reported has no message.', { atMs });
  }

  async #receive(session: Session, waitMs: number): Promise<void> {
    const { call } = session;
    const messages = await open(session).queue.receive({
      maxMessages: 100,
      visibilityMs: 2000,
      waitMs,
      ...call,
    });
    for (const { id, schedule = '', scheduledAtMs = 0, enqueuedAtMs } of messages) {
      const ticks = this.#ticks.get(schedule) ?? new Map<number, Tick>();
      const first = ticks.get(scheduledAtMs) ?? { id, enqueuedAtMs };
      this.#ticks.set(schedule, ticks.set(scheduledAtMs, first));
      session.recorder.coverage.hit('occurrence of a schedule');
      const details = { schedule, scheduledAtMs, enqueuedAtMs, id, first };
      if (first.id !== id) throw violation('schedule-duplicate', 'An occurrence has two messages.', details);
      if (enqueuedAtMs < scheduledAtMs)
        throw violation('schedule-early', 'A message was enqueued before its occurrence.', details);
    }
    await Promise.all(messages.map((message) => message.acknowledge(call)));
  }
}
