import type { KeyspaceInfo } from '@holdfast/client';
import type { OrphanedProducer } from '@holdfast/coordination';
import { HoldfastError } from '@holdfast/wire';
import { type KeyspaceRecord, companionName } from '@holdfast/catalog';
import { failReplacedFeeds, listFeeds } from '../cluster/feed-continuation.ts';
import { retrying } from '../cluster/retry.ts';
import type { SystemRows } from '../format/system-rows.ts';
import type { BackupWorld, TaskOptions } from '../task.ts';
import type { Attention } from './attention.ts';
import { listAffectedMigrations } from './affected-migrations.ts';
import { listEndedStream, listStoppedFeeds, listStoppedSchedules } from './stopped-producers.ts';
import { listLostSecrets } from './lost-secrets.ts';
import { listUnfinishedJobs } from './unfinished-jobs.ts';

/** What needs attention after a restore of everything, in the order in which the commands are to be run. */
export async function finishCluster(
  world: BackupWorld,
  system: SystemRows,
  options: TaskOptions & { readonly apiKeys?: boolean | undefined },
): Promise<readonly Attention[]> {
  const { signal, onWarning } = options;
  const orphans = retrying(world, signal, () => world.client.ownedProducers.stopOrphaned());
  const ofSchedules = await checkSchedules(world, orphans, 'holdfast schedule list');
  const checkFeeds = async (): Promise<readonly Attention[]> => {
    const feeds = await listFeeds(world, {}, signal);
    if (feeds.some(({ failure }) => failure === undefined))
      onWarning?.(
        'Feeds and streams that are not listed continue. Consumers outside the cluster may have seen later changes, which the restore has undone.',
      );
    return [
      ...listStoppedFeeds(feeds, await orphans),
      ...system.keyspaces.flatMap((one) => listEndedStream(one, one.id, feeds)),
    ];
  };
  return [
    ...(await listLostSecrets(world, system, options).catch(unchecked('Secrets', 'holdfast secret rewrap'))),
    ...ofSchedules,
    ...listUnfinishedJobs(system, world.clock.wallMs()).map(({ attention }) => attention),
    ...(await listAffectedMigrations(world, undefined, signal).catch(
      unchecked('Migrations', 'holdfast migrate --dry-run'),
    )),
    ...(await checkFeeds().catch(unchecked('Feeds and streams', 'holdfast feed list'))),
  ];
}

/**
 * Stops the feeds of a restored keyspace, and lists what needs attention, as {@link finishCluster} does.
 *
 * @param before the keyspace before the restore, or in the backup if it had been deleted
 */
export async function finishKeyspace(
  world: BackupWorld,
  before: KeyspaceInfo | KeyspaceRecord,
  signal: TaskOptions['signal'],
): Promise<readonly Attention[]> {
  const { name } = before;
  const orphans = retrying(world, signal, () => world.client.ownedProducers.stopOrphaned(name));
  const ofSchedules = await checkSchedules(world, orphans, `holdfast schedule list --keyspace ${name}`);
  const checkFeeds = async (): Promise<readonly Attention[]> => {
    const now = await retrying(world, signal, (options) => world.client.keyspaces.describe(name, options));
    if (now === undefined) return [];
    await failReplacedFeeds(world, now, signal);
    const feeds = await listFeeds(world, { companion: companionName(now) }, signal);
    return [...listStoppedFeeds(feeds, await orphans), ...listEndedStream(before, now.id, feeds)];
  };
  const ofFeeds = await checkFeeds().catch(
    unchecked('Feeds and streams', `holdfast feed list --keyspace ${name}`),
  );
  const ofMigrations = await listAffectedMigrations(world, name, signal).catch(
    unchecked('Migrations', 'holdfast migrate --dry-run'),
  );
  // Migrations come first, so that a restarted feed sends rows in the format that its consumers expect.
  return [...ofMigrations, ...ofSchedules, ...ofFeeds];
}

function checkSchedules(
  { client }: BackupWorld,
  orphans: Promise<readonly OrphanedProducer[]>,
  command: string,
): Promise<readonly Attention[]> {
  return orphans.then((all) => listStoppedSchedules(client, all)).catch(unchecked('Schedules', command));
}

/** The restore has taken effect, so it must not fail because of its report. */
function unchecked(subject: string, command: string): (error: unknown) => readonly Attention[] {
  return (error) => {
    if (!(error instanceof HoldfastError)) throw error;
    return [{ kind: 'unchecked', problem: `${subject} could not be checked (${error.code}).`, command }];
  };
}
