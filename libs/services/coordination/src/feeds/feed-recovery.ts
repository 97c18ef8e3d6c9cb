import { CONFLICT } from '@holdfast/transactions';
import type { Transport } from '@holdfast/transport';
import { LOG_SOURCE } from '../change-logs/change-logs.ts';
import {
  type ProducerId,
  type ProducerRecord,
  readEntry,
  readProducer,
  REGISTRY,
  toEntry,
  toRecord,
  toRows,
} from '../producers/producer-rows.ts';
import { Call } from '../rows/call.ts';
import type { InternalKeyspaces } from '../rows/directory.ts';
import { Draft } from '../rows/draft.ts';
import { deleteHold, FEED_KIND, type FeedCheckpoint, type FollowedChanges, putHold } from './feed.ts';
import { findStart } from './feeds.ts';
import type { RequestOptions } from '../coordination.ts';

/** Feeds that are being read at the same time. */
const READING_MAX = 64;

/** A feed, or the change log of a DynamoDB stream. */
export type FeedRecord = ProducerId & ProducerRecord<FollowedChanges, FeedCheckpoint>;

/** What backups and restores do with feeds and change logs (ADR 0081). Every method can be repeated, and checks no rights. */
export class FeedRecovery {
  readonly #transport: Transport;
  readonly #keyspaces: Pick<InternalKeyspaces, 'isActive'>;

  constructor(transport: Transport, keyspaces: Pick<InternalKeyspaces, 'isActive'>) {
    this.#transport = transport;
    this.#keyspaces = keyspaces;
  }

  /** @param selection by default, those of all keyspaces at the current revision */
  async list(
    selection: { readonly companion?: string | undefined; readonly revision?: number },
    options: RequestOptions,
  ): Promise<readonly FeedRecord[]> {
    const { companion, revision } = selection;
    const call = new Call(this.#transport, options);
    if (!(await this.#keyspaces.isActive(REGISTRY.keyspace, call.remaining))) return [];
    const entries = companion === undefined ? REGISTRY : { ...REGISTRY, key: `${REGISTRY.key}${companion}/` };
    const ids = (await call.scan(entries, { revision, keysOnly: true })).rows
      .map(({ key }) => readEntry(key))
      .filter(({ kind }) => kind === FEED_KIND.name || kind === LOG_SOURCE.kind);
    const read = async (id: ProducerId): Promise<readonly FeedRecord[]> => {
      // The entries of a deleted keyspace stay in the registry for a moment.
      if (!(await this.#keyspaces.isActive(id.companion, call.remaining))) return [];
      const { rows } = await call.scan<object>(toRows(id).both, { revision });
      return rows.length === 0
        ? []
        : [{ ...id, ...toRecord<FollowedChanges, FeedCheckpoint>(id.name, rows[0], rows[1]) }];
    };
    const feeds: FeedRecord[] = [];
    while (ids.length > 0) feeds.push(...(await Promise.all(ids.splice(0, READING_MAX).map(read))).flat());
    return feeds;
  }

  /** A revision below those of all later changes of the keys of a feed. */
  async findRevision({ keyspace, definition }: FeedRecord, options: RequestOptions): Promise<number> {
    return (await findStart(keyspace, definition.prefix, new Call(this.#transport, options))).revision;
  }

  /** Moves the checkpoint, unless it has changed since the listing. The caller guarantees that this skips no change. */
  async advance(feed: FeedRecord, revision: number, options: RequestOptions): Promise<void> {
    const { progress } = toRows(feed);
    const checkpoint = { ...feed.checkpoint, revision };
    const draft = new Draft().check(progress, feed.progressRevision).put(progress, { checkpoint });
    await new Call(this.#transport, options).commit(putHold(draft, feed, checkpoint, feed.definition));
  }

  /** Makes a feed fail with `restored`, unless it has stopped or was restarted since the listing. */
  async fail(feed: FeedRecord, options: RequestOptions): Promise<void> {
    const call = new Call(this.#transport, options);
    const { definition, progress } = toRows(feed);
    return call.compareAndSet(async () => {
      const { record } = await readProducer<FollowedChanges, FeedCheckpoint>(feed, call);
      if (record?.checkpoint.startRevision !== feed.checkpoint.startRevision || record.failure !== undefined)
        return undefined;
      const draft = new Draft()
        .check(definition, record.revision)
        .check(progress, record.progressRevision)
        .put(progress, { checkpoint: record.checkpoint, failure: 'restored' })
        .put(toEntry(feed), record.owner ?? null);
      return (await call.commit(deleteHold(draft, feed))).succeeded ? undefined : CONFLICT;
    });
  }
}
