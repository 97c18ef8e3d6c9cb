import { hasCode, HoldfastError, withDetail } from '@holdfast/wire';
import { isOwnMarker } from '../cluster/history-marker.ts';
import { readIdentity } from '../cluster/identity.ts';
import { DamagedObjectError } from '../objects/damaged-object-error.ts';
import { canRead, toBackupInfo, type Manifest } from '../format/manifest.ts';
import { formatMoment } from '../format/moment.ts';
import { readChain, readManifest } from '../format/read-manifests.ts';
import { LOG, segmentsPrefix } from '../format/segment-id.ts';
import { continuation, listSegments, reach } from '../log/segments.ts';
import type { BackupWorld, ChosenBackup, TaskOptions } from '../task.ts';
import { type Catalog, type CatalogEntry, readCatalog, requireParts } from './catalog.ts';
import { backupAt, describeIntervals, latestBackup } from './choose-backup.ts';
import { RepositoryLock } from './lock.ts';
import { readLog } from './read-log.ts';

/** How often a backup is chosen, when retention or a merge deletes something before it is locked. */
const CHOICES_MAX = 3;

/** The options of tasks that read a backup. */
export interface BackupChoice extends TaskOptions {
  /** The id of a backup, of any cluster. Default: the one with the highest revision. */
  readonly backup?: string | undefined;
  /** Choose among the backups of the cluster with this identity. Default: among those of this cluster. */
  readonly fromCluster?: string | undefined;
  /** Called and awaited before anything is read from the backup. */
  readonly onChosen?: ((chosen: ChosenBackup) => void | Promise<void>) | undefined;
}

export interface Wanted extends BackupChoice {
  /** The revision whose state is needed. Default: the latest one. */
  readonly revision?: number | undefined;
  /** All of the backup is to fill an empty cluster. */
  readonly isNew?: boolean | undefined;
  /** Unless a backup or a revision is named, continue to the end of the log. */
  readonly followsLog?: boolean | undefined;
  /** Where the backups of this cluster do not reach back far enough, use those that it had made before a recovery. */
  readonly includesEarlier?: boolean | undefined;
  /** If nothing has the state at `revision`, take the latest one before it. */
  readonly orEarlier?: boolean | undefined;
  /** No part is decrypted, so an encrypted backup needs no key. */
  readonly isKeyOptional?: boolean | undefined;
}

export interface OpenBackup extends ChosenBackup {
  /** The manifests that hold the state at `revision`, the full backup first and segments of the log last. */
  readonly chain: readonly Manifest[];
}

/**
 * Chooses a backup and keeps retention from deleting it while `work` runs. On storage that cannot be written, it warns
 * and continues without a lock.
 *
 * @throws HoldfastError `HF_NOT_FOUND`; `HF_BAD_REQUEST` when the choice is ambiguous or the key is wrong;
 * DamagedObjectError
 */
export async function useBackup<T>(
  world: BackupWorld,
  wanted: Wanted,
  work: (open: OpenBackup) => Promise<T>,
): Promise<T> {
  for (let choices = 1; ; choices++) {
    // A listing of the log can miss segments that are being merged.
    const ids = await choose(world, wanted).catch((error: unknown) => {
      if (error instanceof DamagedObjectError) return choose(world, wanted);
      throw error;
    });
    const lock = await tryLock(world, ids, wanted);
    try {
      let open: OpenBackup;
      try {
        await lock?.awaitDeletions(wanted.signal);
        open = await openChain(world, ids, wanted);
      } catch (error) {
        const isGone =
          error instanceof DamagedObjectError ||
          (error instanceof HoldfastError && error.code === 'HF_NOT_FOUND');
        if (isGone && (wanted.backup === undefined || ids.length > 1) && choices < CHOICES_MAX) continue;
        throw error;
      }
      await wanted.onChosen?.({ backup: open.backup, revision: open.revision });
      return await work(open);
    } finally {
      await lock?.release();
    }
  }
}

/** The id of a backup, and those of the segments that continue it. */
async function choose(world: BackupWorld, wanted: Wanted): Promise<readonly string[]> {
  const { backup, fromCluster, isNew = false, signal } = wanted;
  let { revision } = wanted;
  const { objects } = world;
  if (backup !== undefined) {
    // Read before the lock is written, so that a repository of an older format stays as it is.
    const named = await readManifest(world, backup, signal);
    if (revision === undefined) return [backup];
    const log = named.revision < revision ? await listSegments(objects, named.identity, signal) : [];
    return [backup, ...continuation(log, named.revision, revision).map(({ id }) => id)];
  }
  const catalog = await readCatalog(world, signal);
  const chooser = { identity: await findIdentity(world, catalog, wanted), fromCluster, isNew };
  const identity = fromCluster ?? chooser.identity;
  const needsLog = identity !== undefined && (revision !== undefined || wanted.followsLog === true);
  const log = needsLog ? await readLog(world, identity, signal) : [];
  if (wanted.orEarlier === true && revision !== undefined) {
    const bound = revision;
    const last = catalog.entries.findLast((one) => one.identity === identity && one.revision <= bound);
    if (last !== undefined) revision = Math.min(bound, reach(log, last.revision));
  }
  let chosen: CatalogEntry;
  try {
    chosen =
      revision === undefined
        ? latestBackup(catalog, chooser)
        : backupAt(catalog, chooser, revision, log, ({ keyId }) => canRead(world, keyId));
  } catch (error) {
    if (!hasCode(error, 'HF_NOT_FOUND') || wanted.includesEarlier !== true || fromCluster !== undefined)
      throw error;
    const others = await describeOtherIdentities(world, catalog, identity, signal);
    throw others === ''
      ? error
      : withDetail(error, `${error.detail}. Across a recovery, they also cover ${others}`);
  }
  const end = reach(log, chosen.revision);
  if (revision === undefined && log.some((segment) => segment.revision > end)) {
    const problem = `it has a gap after ${formatMoment(end)}. Its later changes cannot be restored: name a moment before that, or a backup`;
    throw new DamagedObjectError(LOG + segmentsPrefix(chosen.identity), problem);
  }
  return [chosen.id, ...continuation(log, chosen.revision, revision).map(({ id }) => id)];
}

/** That of the cluster, or else the latest of its earlier ones that has a backup from before the wanted revision. */
async function findIdentity(
  world: BackupWorld,
  { entries }: Catalog,
  { revision = Infinity, includesEarlier, signal }: Wanted,
): Promise<string | undefined> {
  const own = await readIdentity(world, signal);
  const reaching = entries.filter((entry) => entry.revision <= revision);
  if (includesEarlier !== true || reaching.some(({ identity }) => identity === own)) return own;
  const newest = new Map(reaching.map((entry) => [entry.identity, entry])).values().toArray();
  for (const { identity, marker } of newest.sort((a, b) => b.revision - a.revision))
    if (await isOwnMarker(world, marker, signal)) return identity;
  return own;
}

/** The moments that this cluster can restore from the backups of its identities besides `chosen`; empty if there are none. */
async function describeOtherIdentities(
  world: BackupWorld,
  { entries }: Catalog,
  chosen: string | undefined,
  signal: Wanted['signal'],
): Promise<string> {
  const own = await readIdentity(world, signal);
  const readable = entries.filter(({ identity, keyId }) => identity !== chosen && canRead(world, keyId));
  const intervals: string[] = [];
  for (const [identity, backups] of Map.groupBy(readable, (entry) => entry.identity)) {
    if (identity !== own && !(await isOwnMarker(world, backups[backups.length - 1].marker, signal))) continue;
    const log = await readLog(world, identity, signal);
    intervals.push(
      describeIntervals(
        backups,
        log.filter(({ damage, keyId }) => damage === undefined && canRead(world, keyId)),
      ),
    );
  }
  return intervals.filter((text) => text !== '').join(', ');
}

async function tryLock(
  world: BackupWorld,
  ids: readonly string[],
  { signal, onWarning }: TaskOptions,
): Promise<RepositoryLock | undefined> {
  try {
    return await RepositoryLock.take(world, 'use', ids, signal);
  } catch (error) {
    if (signal?.aborted === true || !(error instanceof Error)) throw error;
    onWarning?.(
      `The backup is read without a lock, so retention could delete it meanwhile: ${error.message}`,
    );
    return undefined;
  }
}

async function openChain(
  world: BackupWorld,
  [id, ...segments]: readonly string[],
  wanted: Wanted,
): Promise<OpenBackup> {
  const { fromCluster, signal } = wanted;
  const chain = [...(await readChain(world, id, signal))];
  const last = chain[chain.length - 1];
  if (fromCluster !== undefined && last.identity !== fromCluster) {
    const detail = `${id} is a backup of the cluster ${last.identity}, not of ${fromCluster}`;
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  }
  for (const segment of segments) chain.push(await readManifest(world, segment, signal));
  // Its parts would look damaged. An encrypted log can also continue past a backup that was made without the key.
  const locked = chain.findLast(({ encrypted }) => encrypted);
  if (locked !== undefined && world.cipher === undefined && wanted.isKeyOptional !== true) {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: `${locked.id} is encrypted, and no key was given` });
  }
  const end = chain[chain.length - 1].revision;
  const revision = Math.min(wanted.revision ?? end, wanted.orEarlier === true ? end : Infinity);
  if (revision < chain[0].revision || revision > end) {
    const covered = `${formatMoment(chain[0].revision)} to ${formatMoment(end)}`;
    const detail = `${id} does not have the state of ${formatMoment(revision)}: it covers ${covered}`;
    throw new HoldfastError('HF_NOT_FOUND', { detail });
  }
  // The other keyspaces of a backup that lacks a part can still be restored one by one.
  if (wanted.isNew === true) await requireParts(world, chain, signal);
  return { backup: toBackupInfo(last), chain, revision };
}
