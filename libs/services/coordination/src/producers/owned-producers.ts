import type { Transport } from '@holdfast/transport';
import { hasCode } from '@holdfast/wire';
import { Call } from '../rows/call.ts';
import type { InternalKeyspaces } from '../rows/directory.ts';
import { Draft } from '../rows/draft.ts';
import { findKeyEnd, SCHEDULE_SOURCE } from '../schedules/schedule-source.ts';
import {
  OWNER_INDEX,
  type OwnedProducer,
  readProducer,
  toEntry,
  toOwnerPrefix,
  toRows,
} from './producer-rows.ts';

/** Schedules that are being stopped at the same time. */
const STOPPING_MAX = 64;

/** Schedules, feeds and change logs by their owners. It checks no rights, and each of its steps has the default deadline. */
export class OwnedProducers {
  readonly #transport: Transport;
  readonly #keyspaces: Pick<InternalKeyspaces, 'isActive'>;

  constructor(transport: Transport, keyspaces: Pick<InternalKeyspaces, 'isActive'>) {
    this.#transport = transport;
    this.#keyspaces = keyspaces;
  }

  /**
   * Lists the producers that have an owner. Those of a deleted keyspace are listed for another moment.
   *
   * @param owner the id of a principal; default: all
   */
  async list(owner?: string): Promise<readonly OwnedProducer[]> {
    const call = new Call(this.#transport, {});
    if (!(await this.#keyspaces.isActive(OWNER_INDEX.keyspace, call.remaining))) return [];
    const { rows } = await call.scan<OwnedProducer>(owner === undefined ? OWNER_INDEX : toOwnerPrefix(owner));
    return rows.map(({ value }) => value);
  }

  /**
   * Stops the schedules of an API key that has ended, and returns all its producers. Afterwards, none of its schedules enqueues a
   * message: a run that has found the key valid is of a listed schedule, and its commit conflicts with the stop.
   */
  async stopSchedules(key: string): Promise<readonly OwnedProducer[]> {
    const owned = await this.list(key);
    const schedules = owned.filter(({ kind }) => kind === SCHEDULE_SOURCE.kind);
    const stop = (schedule: OwnedProducer): Promise<void> =>
      this.#stop(schedule).catch((error: unknown) => {
        if (!hasCode(error, 'HF_KEYSPACE_NOT_FOUND')) throw error;
      });
    while (schedules.length > 0) await Promise.all(schedules.splice(0, STOPPING_MAX).map(stop));
    return owned;
  }

  async #stop(schedule: OwnedProducer): Promise<void> {
    const call = new Call(this.#transport, {});
    const rows = toRows(schedule);
    for (;;) {
      const { record, nowMs } = await readProducer(schedule, call);
      if (record === undefined || record.failure !== undefined) return;
      const end = await findKeyEnd(record.owner, call);
      if (end.atMs > nowMs) return;
      const draft = new Draft()
        .check(rows.definition, record.revision)
        .check(rows.progress, record.progressRevision);
      draft
        .put(rows.progress, { checkpoint: record.checkpoint, failure: end.reason })
        .put(toEntry(schedule), record.owner);
      if ((await call.commit(draft)).succeeded) return;
    }
  }
}
