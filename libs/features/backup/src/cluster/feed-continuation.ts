/**
 * Decides which feeds and streams continue after a restore (ADR 0081). A restored cluster has no history, so one continues only if none
 * of its keys has changed between its checkpoint and the moment at which its keyspace accepts writes again.
 */
import type { FeedRecord, FeedRecovery } from '@holdfast/coordination';
import { EMPTY_BYTES, type KeyspaceId, prefixEnd, utf8 } from '@holdfast/io';
import { hasCode, OpKind, StoredRowsReader } from '@holdfast/wire';
import { type KeyspaceRecord, companionName } from '@holdfast/catalog';
import { each } from '../ahead.ts';
import { type Manifest, sha256Hex } from '../format/manifest.ts';
import { blocksAt, iterateBlocks } from '../format/row-stream.ts';
import { startsWith } from '../restore/backed-up-rows.ts';
import type { BackupWorld } from '../task.ts';
import { exported } from './exported.ts';
import { execute, retrying } from './retry.ts';
import type { RowSection } from './exported-block.ts';
import type { AbortSignalLike } from '@holdfast/client';

const FEEDS_AT_ONCE = 8;

type Signal = AbortSignalLike | undefined;

/** The feeds that can continue, as far as the backup shows. */
export interface FeedContinuation {
  /** The ids of their keyspaces, which must be fenced from before the ranges open until `resume` has returned. */
  readonly keyspaces: ReadonlySet<number>;
  /** Moves their checkpoints into the new history, and makes all other feeds fail. */
  resume(): Promise<void>;
}

/** For the manifest of a complete backup, whose rows do not show deletions. A feed whose history is unreadable counts as behind. */
export async function listCaughtUpFeeds(
  world: BackupWorld,
  revision: number,
  signal: Signal,
): Promise<readonly string[]> {
  const isCaughtUp = async (feed: FeedRecord): Promise<boolean> => {
    const after = feed.checkpoint.revision;
    if (after >= revision) return true;
    for await (const { count } of exported(world, toSection(feed), { after, revision }, undefined, signal))
      if (count > 0) return false;
    return true;
  };
  const feeds = await listFeeds(world, { revision }, signal).catch(unlessUnreadable);
  const digests: string[] = [];
  await each(feeds ?? [], FEEDS_AT_ONCE, async (feed) => {
    if (feed.failure === undefined && (await isCaughtUp(feed).catch(unlessUnreadable)) === true)
      digests.push(toDigest(world, feed));
  });
  return digests.toSorted();
}

/** After a complete restore has written all rows. It leaves out the feeds that an interrupted attempt has dealt with. */
export async function planContinuation(
  world: BackupWorld,
  state: RestoredState,
  signal: Signal,
): Promise<FeedContinuation> {
  const { feedRecovery } = world.client;
  const feeds = (await listFeeds(world, {}, signal)).filter(
    ({ failure, progressRevision }) => failure === undefined && progressRevision <= state.revision,
  );
  const caughtUp = new Map<FeedRecord, FollowedRows>();
  await each(feeds, FEEDS_AT_ONCE, async (feed) => {
    if (await isCaughtUpAt(world, feed, state, signal))
      caughtUp.set(feed, await countBackedUpRows(world, feed, state, signal));
  });
  const resume = async (feed: FeedRecord): Promise<void> => {
    const rows = caughtUp.get(feed);
    const revision = rows && (await findContinuation(world, feed, rows, signal));
    await retrying(world, signal, (options) =>
      revision === undefined
        ? feedRecovery.fail(feed, options)
        : feedRecovery.advance(feed, revision, options),
    );
  };
  return {
    keyspaces: new Set(Array.from(caughtUp.keys(), ({ checkpoint }) => checkpoint.keyspaceId)),
    resume: () => each(feeds, FEEDS_AT_ONCE, resume),
  };
}

/**
 * The checkpoint with which a feed of a backup continues in a staging keyspace that has all its rows, and that nobody else writes.
 *
 * @returns undefined if events would be missing
 */
export async function continueInCopy(
  world: BackupWorld,
  feed: FeedRecord,
  state: RestoredState,
  copy: Pick<KeyspaceRecord, 'id' | 'name'>,
  signal: Signal,
): Promise<FeedRecord['checkpoint'] | undefined> {
  if (feed.checkpoint.copyFrom !== undefined || !(await isCaughtUpAt(world, feed, state, signal)))
    return undefined;
  const rows = await countBackedUpRows(world, feed, state, signal);
  const moved = { ...feed, keyspace: copy.name, checkpoint: { ...feed.checkpoint, keyspaceId: copy.id } };
  const revision = await findContinuation(world, moved, rows, signal);
  return revision === undefined ? undefined : { ...moved.checkpoint, revision };
}

/** The present revision, unless rows are missing: a restore omits expired ones, and rows also end behind a fence. */
async function findContinuation(
  world: BackupWorld,
  feed: FeedRecord,
  rows: FollowedRows,
  signal: Signal,
): Promise<number | undefined> {
  const { feedRecovery } = world.client;
  const revision = await retrying(world, signal, (options) => feedRecovery.findRevision(feed, options));
  if (!rows.mayEnd) return revision;
  const count = await countRows(world, feed, revision, signal).catch(unlessUnreadable);
  return count === rows.count ? revision : undefined;
}

/** After the restore of one keyspace. A feed would notice the replacement by itself, but not at once, and not while it is blocked. */
export async function failReplacedFeeds(
  world: BackupWorld,
  keyspace: Pick<KeyspaceRecord, 'id' | 'origin'>,
  signal: Signal,
): Promise<void> {
  for (const feed of await listFeeds(world, { companion: companionName(keyspace) }, signal))
    if (feed.checkpoint.keyspaceId < keyspace.id)
      await retrying(world, signal, (options) => world.client.feedRecovery.fail(feed, options));
}

export function listFeeds(
  world: BackupWorld,
  selection: Parameters<FeedRecovery['list']>[0],
  signal: Signal,
): Promise<readonly FeedRecord[]> {
  return retrying(world, signal, (options) => world.client.feedRecovery.list(selection, options));
}

interface RestoredState {
  /** The complete backup first. */
  readonly chain: readonly Manifest[];
  readonly revision: number;
  readonly keyspaces: readonly KeyspaceRecord[];
}

interface FollowedRows {
  readonly count: number;
  /** One of them has an expiry or a lease. */
  readonly mayEnd: boolean;
}

async function isCaughtUpAt(
  world: BackupWorld,
  feed: FeedRecord,
  { chain: [whole, ...increments], revision, keyspaces }: RestoredState,
  signal: Signal,
): Promise<boolean> {
  const { keyspace, start: prefix } = toSection(feed);
  const after = feed.checkpoint.revision;
  if (!keyspaces.some(({ id }) => id === keyspace)) return false;
  if (after < whole.revision && whole.caughtUpFeeds?.includes(toDigest(world, feed)) !== true) return false;
  for (const increment of increments.filter((one) => one.revision > after && one.after < revision)) {
    for await (const block of iterateBlocks(world, increment, keyspace, signal)) {
      for (const row = new StoredRowsReader(block); row.next();)
        if (row.revision > after && row.revision <= revision && startsWith(row.key, prefix)) return false;
    }
  }
  return true;
}

async function countBackedUpRows(
  world: BackupWorld,
  feed: FeedRecord,
  { chain, revision }: RestoredState,
  signal: Signal,
): Promise<FollowedRows> {
  const { keyspace, start: prefix } = toSection(feed);
  let [count, mayEnd] = [0, false];
  for await (const block of blocksAt(world, chain, keyspace, revision, signal)) {
    for (const row = new StoredRowsReader(block, true); row.next();) {
      if (!startsWith(row.key, prefix)) continue;
      count++;
      mayEnd ||= row.expires || row.isLeased;
    }
  }
  return { count, mayEnd };
}

async function countRows(
  world: BackupWorld,
  feed: FeedRecord,
  revision: number,
  signal: Signal,
): Promise<number> {
  const { keyspace, start, end: endKey } = toSection(feed);
  let count = 0;
  for (let key: Uint8Array | undefined = start; key !== undefined;) {
    const page = await execute(
      world,
      { kind: OpKind.scan, keyspace, key, endKey, revision, countOnly: true },
      signal,
    );
    count += page.count;
    key = page.resumeKey?.slice();
  }
  return count;
}

function toSection({ checkpoint, definition }: FeedRecord): RowSection {
  const start = utf8(definition.prefix);
  return { keyspace: checkpoint.keyspaceId as KeyspaceId, start, end: prefixEnd(start) ?? EMPTY_BYTES };
}

/** Manifests are not encrypted, so they have no names. A restarted feed has another digest. */
function toDigest({ codec }: BackupWorld, { companion, kind, name, checkpoint }: FeedRecord): string {
  return sha256Hex(codec, utf8(JSON.stringify([companion, kind, name, checkpoint.startRevision])));
}

function unlessUnreadable(error: unknown): undefined {
  if (!hasCode(error, 'HF_COMPACTED', 'HF_KEYSPACE_NOT_FOUND')) throw error;
}
