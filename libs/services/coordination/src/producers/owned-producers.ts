import type { Transport } from '@holdfast/transport';
import { hasCode } from '@holdfast/wire';
import { FEED_KIND } from '../feeds/feed.ts';
import { Call } from '../rows/call.ts';
import type { InternalKeyspaces } from '../rows/directory.ts';
import { Draft } from '../rows/draft.ts';
import { SCHEDULE_SOURCE } from '../schedules/schedule-source.ts';
import { draftPause, findKeyEnd } from './owner-key.ts';
import {
  OWNER_INDEX,
  type OwnedProducer,
  type ProducerId,
  type ProducerRecord,
  readProducer,
  toEntry,
  toOwnerPrefix,
  toRows,
} from './producer-rows.ts';

/** Producers that are being stopped at the same time. */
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
   * Stops the schedules and pauses the feeds of an API key that has ended, and returns all its producers. Afterwards, none of those
   * enqueues a message: a run that has found the key valid is of a listed producer, and its commit conflicts with the stop.
   */
  async stop(key: string): Promise<readonly OwnedProducer[]> {
    const owned = await this.list(key);
    const left = owned.filter(({ kind }) => kind === SCHEDULE_SOURCE.kind || kind === FEED_KIND.name);
    const stop = (producer: OwnedProducer): Promise<void> =>
      this.#stop(producer).catch((error: unknown) => {
        if (!hasCode(error, 'HF_KEYSPACE_NOT_FOUND')) throw error;
      });
    while (left.length > 0) await Promise.all(left.splice(0, STOPPING_MAX).map(stop));
    return owned;
  }

  async #stop(id: ProducerId): Promise<void> {
    const call = new Call(this.#transport, {});
    const draftStop = id.kind === FEED_KIND.name ? draftPause : draftFailure;
    for (;;) {
      const { record, nowMs } = await readProducer(id, call);
      if (record === undefined || (record.failure ?? record.pauseReason) !== undefined) return;
      const end = await findKeyEnd(record.owner, call);
      if (end.atMs > nowMs || (await call.commit(draftStop(id, record, end.reason))).succeeded) return;
    }
  }
}

function draftFailure(id: ProducerId, record: ProducerRecord<unknown, unknown>, failure: string): Draft {
  const rows = toRows(id);
  return new Draft()
    .check(rows.definition, record.revision)
    .check(rows.progress, record.progressRevision)
    .put(rows.progress, { checkpoint: record.checkpoint, failure })
    .put(toEntry(id), record.owner);
}
