import { CONFLICT } from '@holdfast/transactions';
import type { Transport } from '@holdfast/transport';
import { hasCode } from '@holdfast/wire';
import { FEED_KIND } from '../feeds/feed.ts';
import { Call } from '../rows/call.ts';
import type { InternalKeyspaces } from '../rows/directory.ts';
import { Draft } from '../rows/draft.ts';
import { readCheckpoint, type ScheduleRecord } from '../schedules/schedule-record.ts';
import { SCHEDULE_SOURCE } from '../schedules/schedule-source.ts';
import { draftPause, findKeyEnd, GRANT_ENDED } from './owner-key.ts';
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

/** Producers that are being read or stopped at the same time. */
const AT_ONCE_MAX = 64;

/** A schedule or a feed that needs another owner. */
export interface OrphanedProducer extends OwnedProducer {
  /** A clause, such as `its API key was revoked`. */
  readonly reason: string;
}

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
    await mapExisting(owned, (producer) => this.#stop(producer));
    return owned;
  }

  /**
   * Stops the schedules and pauses the feeds whose API keys have ended, which an idle one has not noticed yet, and returns all that
   * wait for another owner.
   *
   * @param keyspace default: all
   */
  async stopOrphaned(keyspace?: string): Promise<readonly OrphanedProducer[]> {
    const owned = (await this.list()).filter((one) => one.keyspace === (keyspace ?? one.keyspace));
    return mapExisting(owned, async (producer) => {
      const call = new Call(this.#transport, {});
      const { record, nowMs } = await readProducer(producer, call);
      if (record === undefined) return undefined;
      const end = await findKeyEnd(record.owner, call);
      if (end.atMs <= nowMs) await this.#stop(producer);
      const stored = record.failure === GRANT_ENDED ? GRANT_ENDED : record.pauseReason;
      const reason = end.atMs > nowMs ? stored : end.reason;
      return reason === undefined ? undefined : { ...producer, reason };
    });
  }

  async #stop(id: ProducerId): Promise<void> {
    const call = new Call(this.#transport, {});
    const draftStop = id.kind === FEED_KIND.name ? draftPause : draftFailure;
    return call.compareAndSet(async () => {
      const { record, nowMs } = await readProducer(id, call);
      if (record === undefined || (record.failure ?? record.pauseReason) !== undefined) return undefined;
      const end = await findKeyEnd(record.owner, call);
      if (end.atMs > nowMs) return undefined;
      return (await call.commit(draftStop(id, record, end.reason))).succeeded ? undefined : CONFLICT;
    });
  }
}

/** The defined results for the schedules and feeds among these producers whose keyspaces exist. */
async function mapExisting<T>(
  owned: readonly OwnedProducer[],
  map: (producer: OwnedProducer) => Promise<T | undefined>,
): Promise<readonly T[]> {
  const left = owned.filter(({ kind }) => kind === SCHEDULE_SOURCE.kind || kind === FEED_KIND.name);
  const attempt = (producer: OwnedProducer): Promise<T | undefined> =>
    map(producer).catch((error: unknown): undefined => {
      if (!hasCode(error, 'HF_KEYSPACE_NOT_FOUND')) throw error;
    });
  const results: (T | undefined)[] = [];
  while (left.length > 0) results.push(...(await Promise.all(left.splice(0, AT_ONCE_MAX).map(attempt))));
  return results.filter((result) => result !== undefined);
}

function draftFailure(id: ProducerId, record: ProducerRecord<unknown, unknown>, failure: string): Draft {
  const rows = toRows(id);
  return new Draft()
    .check(rows.definition, record.revision)
    .check(rows.progress, record.progressRevision)
    .put(rows.progress, { checkpoint: readCheckpoint(record as ScheduleRecord), failure })
    .put(toEntry(id), record.owner);
}
