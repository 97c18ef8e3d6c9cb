import type { Random } from '@holdfast/io';
import { Worker, type WorkerWorld } from '../../workloads/worker.ts';

/** Repeats the step of a session, which records its own history. */
export class SessionWorker extends Worker<undefined> {
  protected readonly step: (random: Random) => Promise<void>;

  constructor(world: WorkerWorld, step: (random: Random) => Promise<void>) {
    super(world, undefined);
    this.step = step;
  }
}
