/**
 * Adds the queues, schedules and feeds of a backup to the companion of a keyspace (ADR 0107). The rows get new revisions, and the
 * companion can be in use, so messages enter through the inbox with their original ids. Locks are left out, because their leases do
 * not return, and so are rate limits.
 */
import { PRODUCERS_KEYSPACE } from '@holdfast/catalog';
import type { Transport } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import type { RequestOptions } from './coordination.ts';
import type { FeedRecord } from './feeds/feed-recovery.ts';
import { FEED_KIND, type FeedCheckpoint, putHold, type StoredFeed } from './feeds/feed.ts';
import { MESSAGE_BYTES_MAX, MESSAGES_MAX } from './limits.ts';
import { GRANT_ENDED, hasLostGrant } from './producers/owner-key.ts';
import { countProducer, register } from './producers/producer-counts.ts';
import { type ProducerKind, type ProducerRecord, toRecord, toRows } from './producers/producer-rows.ts';
import { claimQueue } from './queues/feed-claim.ts';
import { drainInbox } from './queues/housekeeping.ts';
import { QueueKeys } from './queues/queue-keys.ts';
import { QueueWriter } from './queues/queue-writer.ts';
import { type BackedUpRow, findQueueStage, QUEUE_STAGES, restoreQueueRow } from './queues/restored-rows.ts';
import { Call, parseValue } from './rows/call.ts';
import type { InternalKeyspaces } from './rows/directory.ts';
import { Draft } from './rows/draft.ts';
import type { Place } from './rows/keys.ts';
import { readCheckpoint } from './schedules/schedule-record.ts';
import { SCHEDULE_KIND } from './schedules/schedules.ts';

/** Transactions that move one batch out of the inbox. If clients keep filling it, the rest is left to the receivers. */
const DRAINS_MAX = 10;

/** A companion in a backup, and where it goes. */
export interface BackedUpCompanion {
  /** The name of the companion in the backup. */
  readonly source: string;
  /** The name of the companion that gets the rows. */
  readonly target: string;
  /** The restored moment. */
  readonly revision: number;
  /** Reads the rows with a prefix, in the order of their keys. It is called several times. */
  rows(prefix: string): AsyncIterable<BackedUpRow>;
  /** The checkpoint with which a feed continues; undefined: it fails with `restored`. */
  continueFeed(feed: FeedRecord): Promise<FeedCheckpoint | undefined>;
}

/** The row `R` + source. Every transaction that adds messages checks and advances it, so that each is added once. */
interface Progress {
  readonly revision: number;
  /** The moment of the previous restore, which has added the messages up to it; 0: none. */
  readonly after: number;
  /** The next stage; `QUEUE_STAGES` when the restore is complete. */
  readonly stage: number;
  /** The number of rows of that stage that are done, without those that expire. */
  readonly rows: number;
  /** The number of messages that have been added. */
  readonly messages: number;
}

/** What restores of one keyspace do with its companion. It checks no rights, and its deadline applies to each transaction. */
export class CompanionRestore {
  readonly #transport: Transport;
  readonly #keyspaces: Pick<InternalKeyspaces, 'isActive' | 'openInternal'>;

  constructor(transport: Transport, keyspaces: Pick<InternalKeyspaces, 'isActive' | 'openInternal'>) {
    this.#transport = transport;
    this.#keyspaces = keyspaces;
  }

  /**
   * Whether the target lacks what the backup has. It does not if it is the source, or if a restore has given it the same moment or a
   * later one: it has moved on since.
   *
   * @param isSameCluster whether a name of a companion means the same in the backup and here
   * @throws HoldfastError `HF_CONFLICT` if the restore of another moment was interrupted, or if messages would follow newer ones
   */
  async isMissing(
    backup: BackedUpCompanion,
    isSameCluster: boolean,
    options: RequestOptions,
  ): Promise<boolean> {
    const { source, target, revision } = backup;
    if (isSameCluster && source === target) return false;
    const call = (): Call => new Call(this.#transport, options);
    if (!(await this.#keyspaces.isActive(target, call().remaining))) return true;
    const progress = await call().read<Progress>(toProgress(backup));
    if (progress !== undefined && progress.value.stage < QUEUE_STAGES) {
      if (progress.value.revision === revision) return true;
      throw conflict(
        'the restore of another moment has added a part of its messages: complete that one first',
      );
    }
    const after = progress?.value.revision ?? 0;
    if (revision <= after) return false;
    let checked: string | undefined;
    for await (const { name, keys, row } of queueRows(backup, after)) {
      if (name === checked || findQueueStage(keys, row) === -1) continue;
      checked = name;
      const uses = await Promise.all(
        [keys.counter('enqueued'), keys.in('claim')].map((one) => call().read(one)),
      );
      if (uses.some((use) => use !== undefined && use.revision > (progress?.revision ?? 0)))
        throw conflict(
          `the queue ${JSON.stringify(name)} has been used since, so the messages of the backup would follow newer ones: delete that queue and its feeds, or the keyspace, or restore into another keyspace`,
        );
    }
    return true;
  }

  /**
   * Adds the messages to the queues, and the producers whose names are free. Those of an owner without its former rights are
   * stopped. It continues an interrupted call.
   *
   * @returns the number of added messages, including those of an interrupted call
   * @throws HoldfastError `HF_QUOTA_EXCEEDED` for too many producers; `HF_CONFLICT` or `HF_FORBIDDEN` if a queue belongs to a feed only
   * in the backup or only in the target
   */
  async restore(backup: BackedUpCompanion, options: RequestOptions): Promise<number> {
    const call = (): Call => new Call(this.#transport, options);
    const place = toProgress(backup);
    const stored = await call().read<Progress>(place);
    let revision = stored?.revision;
    const resumed = stored?.value.revision === backup.revision ? stored.value : undefined;
    const {
      after,
      stage: first,
      rows: done,
    } = resumed ?? { after: stored?.value.revision ?? 0, stage: 0, rows: 0 };
    let messages = resumed?.messages ?? 0;
    const advance = async (draft: Draft, stage: number, rows: number): Promise<void> => {
      const progress: Progress = { revision: backup.revision, after, stage, rows, messages };
      const commit = await call().commit(draft.check(place, revision ?? false).put(place, progress));
      if (!commit.succeeded)
        throw new HoldfastError('HF_CONFLICT', { detail: 'another restore adds the same messages' });
      ({ revision } = commit);
    };
    if (resumed === undefined) await advance(new Draft(), 0, 0);
    // A feed can claim only a queue without messages, and a schedule looks for its last one.
    await this.#producers(backup, FEED_KIND, call);
    for (let stage = first; stage < QUEUE_STAGES; stage++) {
      for await (const { keys, writer, rows, added } of batches(
        backup,
        after,
        stage,
        stage === first ? done : 0,
      )) {
        messages += added;
        await advance(writer.finish(), stage, rows);
        for (let left = writer.usesInbox ? DRAINS_MAX : 0; left > 0; left--)
          if (await drainInbox(keys, call())) break;
      }
    }
    await this.#producers(backup, SCHEDULE_KIND, call);
    // What the source had got from earlier backups must not be added again either.
    const draft = new Draft();
    for await (const { key, value } of backup.rows('R'))
      if (key !== place.key) draft.put({ ...place, key }, parseValue<Progress>(value));
    await advance(draft, QUEUE_STAGES, 0);
    return messages;
  }

  async #producers(backup: BackedUpCompanion, kind: ProducerKind, call: () => Call): Promise<void> {
    const prefix = `p${kind.name}/`;
    let definition: { readonly value: object; readonly revision: number } | undefined;
    for await (const { key, value, revision } of backup.rows(prefix)) {
      const row = { value: parseValue<object>(value), revision };
      if (definition === undefined || key.endsWith('d')) definition = row;
      else await this.#producer(backup, kind, toRecord(key.slice(prefix.length, -2), definition, row), call);
    }
  }

  async #producer(
    backup: BackedUpCompanion,
    kind: ProducerKind,
    record: ProducerRecord<never, never>,
    newCall: () => Call,
  ): Promise<void> {
    const { name, revision: _, progressRevision: __, checkpoint, failure, ...row } = record;
    const id = { companion: backup.target, kind: kind.name, name };
    const { definition, progress } = toRows(id);
    const next =
      kind === FEED_KIND && failure === undefined
        ? await backup.continueFeed({ ...id, ...record, companion: backup.source })
        : undefined;
    for (const call = newCall(); (await call.read(definition)) === undefined;) {
      await this.#keyspaces.openInternal(PRODUCERS_KEYSPACE, call.remaining);
      const stop = (await hasLostGrant(row, call)) ? GRANT_ENDED : undefined;
      const paused = kind === FEED_KIND && stop !== undefined ? { ...row, pauseReason: stop } : row;
      const draft = register(new Draft().check(definition, false), id, paused);
      await countProducer(draft, { kind, id, owner: row.owner }, undefined, call);
      if (kind === FEED_KIND) {
        const feed: StoredFeed = row.definition;
        await claimQueue(draft, new QueueKeys(id.companion, feed.queue), feed.prefix, call);
        if (next === undefined) draft.put(progress, { checkpoint, failure: failure ?? 'restored' });
        else putHold(draft, id, next, feed).put(progress, { checkpoint: next });
      } else {
        draft.put(progress, { checkpoint: readCheckpoint(record), failure: failure ?? stop });
      }
      await call.commit(draft);
    }
  }
}

function toProgress({ source, target }: BackedUpCompanion): Place {
  return { keyspace: target, key: `R${source}` };
}

function conflict(detail: string): HoldfastError {
  return new HoldfastError('HF_CONFLICT', { detail, retryable: false });
}

/** The rows of queues that were written after a revision, with the keys of their queues in the target. */
async function* queueRows(
  backup: BackedUpCompanion,
  after: number,
): AsyncGenerator<{ readonly name: string; readonly keys: QueueKeys; readonly row: BackedUpRow }> {
  for await (const row of backup.rows('q')) {
    const name = row.key.slice(1, row.key.indexOf('\0'));
    if (row.revision > after) yield { name, keys: new QueueKeys(backup.target, name), row };
  }
}

interface Batch {
  readonly keys: QueueKeys;
  readonly writer: QueueWriter;
  /** See {@link Progress.rows}. */
  rows: number;
  bytes: number;
  /** Messages. */
  added: number;
}

/** The transactions of one stage, each for one queue. @param done see {@link Progress.rows} */
async function* batches(
  backup: BackedUpCompanion,
  after: number,
  stage: number,
  done: number,
): AsyncGenerator<Batch> {
  let batch: Batch | undefined;
  let rows = 0;
  for await (const { keys, row } of queueRows(backup, after)) {
    if (findQueueStage(keys, row) !== stage) continue;
    // Another attempt can see fewer of the rows that expire. Writing one twice does no harm.
    if (row.ttlMs === undefined && ++rows <= done) continue;
    if (batch !== undefined) {
      const isFull = batch.writer.steps >= MESSAGES_MAX || batch.bytes + row.value.length > MESSAGE_BYTES_MAX;
      if (isFull || batch.keys.id !== keys.id) {
        yield batch;
        batch = undefined;
      }
    }
    batch ??= { keys, writer: new QueueWriter(new Draft(), keys), rows: 0, bytes: 0, added: 0 };
    batch.added += restoreQueueRow(batch.writer, keys, row, after);
    batch.rows = Math.max(rows, done);
    batch.bytes += row.value.length;
  }
  if (batch !== undefined) yield batch;
}
