import { Accounts, type Caller, OpenAccess, SystemRecords } from '@holdfast/access';
import type { DirectClient } from '@holdfast/client/direct';
import { type Clock, Prng } from '@holdfast/io';
import { SystemClock } from '@holdfast/io-node';
import { until } from '@holdfast/launcher';
import { createLogger } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { CallerHandles } from '../../../apps/admin/src/access/caller-handles.ts';
import { Jobs } from '../../../apps/admin/src/jobs/jobs.ts';
import { type JobContext, type JobKind, jobKinds } from '../../../apps/admin/src/jobs/kinds/job-kind.ts';
import type { JobQueue } from '../../../apps/admin/src/jobs/queue/job-queue.ts';
import type { JobRecord } from '../../../apps/admin/src/jobs/record/job-record.ts';
import { type JobSchedule, ScheduledJobs } from '../../../apps/admin/src/jobs/scheduled-jobs.ts';
import { StoreNodes } from '../../framework/store-nodes.ts';
import { connectToNodes } from '../../framework/patient-client.ts';

const WAIT_MS_MAX = 30_000;
const LEASE_MS = 4000;
const caller: Caller = new OpenAccess().authenticate();
const log = createLogger({ app: 'admin', level: 'silent' });

type Work = (context: JobContext<{ readonly name: string }>) => Promise<unknown>;

/** A process that runs jobs, as far as jobs are concerned. */
interface Process {
  readonly jobs: Jobs;
  readonly client: DirectClient;
}

/**
 * What jobs promise over every queue: the records in the store are those of a real node.
 *
 * @param openQueue a queue of a process; all that are open at the same time have the same jobs
 */
export function jobConformance(title: string, openQueue: () => Promise<JobQueue>): void {
  describe(`jobs over ${title}`, () => {
    let cluster: StoreNodes;
    const open: Process[] = [];
    /** Added to the time that processes read from the wall. */
    let aheadMs = 0;
    beforeAll(async () => {
      cluster = await StoreNodes.start({ nodes: 1 });
    });
    afterEach(async () => {
      aheadMs = 0;
      for (const { jobs, client } of open.splice(0)) {
        await jobs.close();
        await client.close();
      }
    });
    afterAll(() => cluster.stop());

    const clock = (): Clock => {
      const system = new SystemClock();
      return {
        wallMs: () => system.wallMs() + aheadMs,
        monotonicMs: () => system.monotonicMs(),
        schedule: (delayMs, task) => system.schedule(delayMs, task),
        defer: (task) => system.defer(task),
      };
    };

    async function start(
      work: Work,
      wrap: (queue: JobQueue) => JobQueue = (queue) => queue,
    ): Promise<Process> {
      const client = await connectToNodes(cluster.target, { exactlyOnce: true });
      const kind: JobKind<{ readonly name: string }> = {
        name: 'test',
        description: '',
        parameters: z.strictObject({ name: z.string() }),
        target: ({ name }) => name,
        permit: (one) => one.permitCluster('admin'),
        run: work,
      };
      const jobs = new Jobs({
        records: new SystemRecords(client),
        kinds: jobKinds([kind]),
        owners: { findCaller: async () => caller },
        handles: new CallerHandles({ client, accounts: new Accounts(clock()), clock: clock() }),
        queue: wrap(await openQueue()),
        clock: clock(),
        random: new Prng(1),
        leaseMs: LEASE_MS,
        concurrency: 4,
        name: `process-${open.length + 1}`,
        log,
      });
      const process = { jobs, client };
      open.push(process);
      return process;
    }

    const reached = (jobs: Jobs, id: string, state: JobRecord['state']): Promise<JobRecord> =>
      until(`job ${id} is ${state}`, WAIT_MS_MAX, async () => {
        const job = await jobs.find(caller, id);
        return job.state === state && job;
      });

    it('runs a job once and keeps its result', async () => {
      const fences: number[] = [];
      const { jobs } = await start(async (context) => {
        fences.push(context.fence);
        context.progress({ done: 3, total: 3, unit: 'rows' });
        return { hello: context.parameters.name };
      });
      const { id } = await jobs.start(caller, 'test', { name: 'a' });
      const job = await reached(jobs, id, 'done');
      expect(job).toMatchObject({
        attempts: 1,
        result: { hello: 'a' },
        progress: { done: 3 },
        runner: 'process-1',
      });
      expect(fences).toEqual([1]);
      expect((await jobs.list(caller, { limit: 1 })).jobs).toEqual([job]);
    });

    it('refuses what it does not know', async () => {
      const { jobs } = await start(async () => undefined);
      await expect(jobs.start(caller, 'other', {})).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
      await expect(jobs.start(caller, 'test', { nam: 'a' })).rejects.toMatchObject({
        code: 'HF_BAD_REQUEST',
      });
      await expect(jobs.find(caller, '0'.repeat(19))).rejects.toMatchObject({ code: 'HF_NOT_FOUND' });
    });

    it('works on a target with one job at a time, in all processes', async () => {
      const now = new Map<string, number>();
      const most = new Map<string, number>();
      const work: Work = async ({ parameters: { name } }) => {
        now.set(name, (now.get(name) ?? 0) + 1);
        most.set(name, Math.max(most.get(name) ?? 0, now.get(name) ?? 0));
        await new Promise((resolve) => {
          setImmediate(resolve);
        });
        now.set(name, (now.get(name) ?? 0) - 1);
      };
      const processes = [await start(work), await start(work)];
      const started = await Promise.all(
        ['a', 'a', 'b', 'a', 'b', 'a'].map((name, i) =>
          processes[i % 2].jobs.start(caller, 'test', { name }),
        ),
      );
      for (const { id } of started) await reached(processes[0].jobs, id, 'done');
      expect(Object.fromEntries(most)).toEqual({ a: 1, b: 1 });
    });

    it('tries a failed job again from its checkpoint, and one that cannot succeed never', async () => {
      const checkpoints: unknown[] = [];
      const { jobs } = await start(async (context) => {
        const {
          parameters: { name },
          checkpoint,
        } = context;
        checkpoints.push(checkpoint);
        if (name === 'wrong') throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
        if (checkpoint !== undefined) return 'second';
        await context.save({ at: 7 });
        throw new Error('the disk is full');
      });
      const { id } = await jobs.start(caller, 'test', { name: 'a' });
      const waiting = await until('the first attempt has failed', WAIT_MS_MAX, async () => {
        const job = await jobs.find(caller, id);
        return job.error !== undefined && job;
      });
      expect(waiting).toMatchObject({ state: 'waiting', error: { message: 'the disk is full' } });
      expect(waiting.dueAtMs - (waiting.error?.atMs ?? 0)).toBeGreaterThanOrEqual(2500);
      await jobs.retry(caller, id);
      expect(await reached(jobs, id, 'done')).toMatchObject({ attempts: 2, result: 'second' });
      expect(checkpoints).toEqual([undefined, { at: 7 }]);
      const wrong = await jobs.start(caller, 'test', { name: 'wrong' });
      expect(await reached(jobs, wrong.id, 'failed')).toMatchObject({ attempts: 1 });
      await expect(jobs.retry(caller, id)).rejects.toMatchObject({ code: 'HF_CONFLICT' });
    });

    it('cancels a job that waits, and one that runs in another process', async () => {
      const begun = Promise.withResolvers<void>();
      const first = await start(async ({ signal }) => {
        begun.resolve();
        await new Promise((_, reject) => {
          signal.addEventListener('abort', () => reject(signal.reason as Error));
        });
      });
      const later = await first.jobs.start(
        caller,
        'test',
        { name: 'a' },
        { dueAtMs: Date.now() + 3_600_000 },
      );
      expect(await first.jobs.cancel(caller, later.id)).toMatchObject({ state: 'cancelled', attempts: 0 });
      const { id } = await first.jobs.start(caller, 'test', { name: 'a' });
      await begun.promise;
      const second = await start(async () => undefined);
      expect(await second.jobs.cancel(caller, id)).toMatchObject({ state: 'running', isCancelled: true });
      await reached(second.jobs, id, 'cancelled');
    });

    it('goes on in another process when one is gone, and the first can change nothing any more', async () => {
      const lost = Promise.withResolvers<unknown>();
      const first = await start(async (context) => {
        await context.save({ at: 1 });
        await new Promise<void>((resolve) => {
          context.signal.addEventListener('abort', () => resolve());
        });
        lost.resolve(await context.save({ at: 2 }).catch((error: unknown) => error));
      });
      const { id } = await first.jobs.start(caller, 'test', { name: 'a' });
      await until(
        'a checkpoint',
        WAIT_MS_MAX,
        async () => (await first.jobs.find(caller, id)).checkpoint !== undefined,
      );
      const second = await start(async ({ checkpoint, fence }) => ({ checkpoint, fence }));
      await first.client.close();
      const job = await reached(second.jobs, id, 'done');
      expect(job).toMatchObject({ attempts: 2, result: { checkpoint: { at: 1 }, fence: 2 } });
      expect(await lost.promise).toBeInstanceOf(Error);
      expect(await second.jobs.find(caller, id)).toEqual(job);
    });

    it('hands its jobs over at once when a process stops in order', async () => {
      const begun = Promise.withResolvers<void>();
      const first = await start(async ({ signal }) => {
        begun.resolve();
        await new Promise((_, reject) => {
          signal.addEventListener('abort', () => reject(signal.reason as Error));
        });
      });
      const { id } = await first.jobs.start(caller, 'test', { name: 'a' });
      await begun.promise;
      await first.jobs.close();
      const second = await start(async () => 'done');
      expect(await reached(second.jobs, id, 'done')).toMatchObject({
        attempts: 1,
        fence: 2,
        runner: 'process-2',
      });
    });

    it('survives a queue that loses its jobs', async () => {
      let losses = 0;
      const forgetful = (queue: JobQueue): JobQueue => ({
        enqueue: (id) => (losses++ === 0 ? Promise.resolve() : queue.enqueue(id)),
        work: (run, concurrency) => queue.work(run, concurrency),
        close: () => queue.close(),
      });
      const { jobs } = await start(async () => 'done', forgetful);
      const { id } = await jobs.start(caller, 'test', { name: 'a' });
      await reached(jobs, id, 'done');
      expect(losses).toBeGreaterThan(1);
    });

    it('makes one job of the missed occurrences of a schedule, however many processes look', async () => {
      const processes = [await start(async () => 'done'), await start(async () => 'done')];
      const [{ jobs, client }] = processes;
      const openSchedules = (process: Process): ScheduledJobs => {
        const parts = { schedules: process.client.jobSchedules, records: new SystemRecords(process.client) };
        const opened = new ScheduledJobs({ ...parts, jobs: process.jobs, clock: clock(), log });
        onTestFinished(() => opened.close());
        return opened;
      };
      const api = openSchedules(processes[0]);
      api.close();
      const { nextAtMs } = await api.put(caller, 'often', {
        kind: 'test',
        parameters: { name: 'a' },
        cron: '@every 1s',
      });
      const reach = (what: string, holds: (schedule: JobSchedule) => boolean): Promise<JobSchedule> =>
        until(what, WAIT_MS_MAX, async () => (await api.list(caller)).find(holds));
      const runner = client.runProducers();
      onTestFinished(() => runner.close());
      await reach('it has occurred twice', ({ lastAtMs = 0 }) => lastAtMs > nextAtMs);
      processes.forEach(openSchedules);
      await reach(
        'it has made further jobs',
        ({ lastJob }) => (lastJob?.occurrenceMs ?? 0) > nextAtMs + 2000,
      );
      await api.delete(caller, 'often');
      const occurrences = Math.floor((Date.now() - nextAtMs) / 1000) + 1;
      const made = (await jobs.list(caller, { limit: 100 })).jobs.filter((job) => job.schedule === 'often');
      expect(made.length).toBeLessThan(occurrences);
      expect(await reached(jobs, made[0].id, 'done')).toMatchObject({ owner: caller.owner });
      expect(await api.list(caller)).toEqual([]);
    });
  });
}
