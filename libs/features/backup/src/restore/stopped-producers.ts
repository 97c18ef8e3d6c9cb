import type { FeedRecord, OrphanedProducer, ScheduleInfo } from '@holdfast/coordination';
import { JOBS_KEYSPACE, type KeyspaceRecord } from '@holdfast/catalog';
import { asNewKey, type Attention, formatCommand, toKeyVariable } from './attention.ts';
import type { DirectClient } from '@holdfast/client/direct';

/** The members that are read here of the definition of a DynamoDB table. */
interface StreamedTable {
  readonly name?: string;
  readonly streams?: readonly {
    readonly label: string;
    readonly viewType: string;
    readonly isEnabled: boolean;
    readonly keyspaceId: number;
  }[];
}

/** Those that have failed, and those that wait for another owner. */
export function listStoppedFeeds(
  feeds: readonly FeedRecord[],
  orphans: readonly OrphanedProducer[],
): readonly Attention[] {
  const byId = new Map(orphans.map((one) => [`${one.companion}/${one.kind}/${one.name}`, one]));
  return feeds.flatMap(({ companion, kind, keyspace, name, failure, pauseReason }): readonly Attention[] => {
    const orphan = byId.get(`${companion}/${kind}/${name}`);
    if (kind !== 'feed' || (failure === undefined && orphan === undefined)) return [];
    const subject = `The feed ${JSON.stringify(name)} of ${keyspace}`;
    const cause =
      failure === 'restored' && pauseReason !== undefined
        ? `${failure}: it was paused, and the changes that it had not sent are missing`
        : failure;
    const problem =
      failure === undefined
        ? `${subject} is paused, because ${orphan?.reason}. Restart it`
        : `${subject} has failed (${cause}). Clear any copy that its consumers maintain, and restart it`;
    const command = formatCommand('holdfast feed restart', [name], { keyspace });
    if (orphan === undefined) return [{ kind, problem: `${problem}.`, command }];
    return [
      { kind, problem: `${problem} ${withNewKey(orphan)}.`, command: `${asNewKey(orphan.owner)} ${command}` },
    ];
  });
}

/** @param before the table before the restore or in the backup @param id that of its keyspace now */
export function listEndedStream(
  before: Pick<KeyspaceRecord, 'id' | 'name' | 'table'>,
  id: number,
  feeds: readonly FeedRecord[],
): readonly Attention[] {
  const table = before.table as StreamedTable | undefined;
  const stream = table?.streams?.find(({ isEnabled, keyspaceId }) => isEnabled && keyspaceId === before.id);
  if (stream === undefined) return [];
  const log = feeds.find(
    ({ kind, keyspace, name }) => kind === 'log' && keyspace === before.name && name === stream.label,
  );
  if (before.id === id && log?.failure === undefined) return [];
  // A keyspace has the name of its table, unless that had to be replaced by a digest.
  const name = (/\.[0-9a-f]{32}$/.test(before.name) ? table?.name : undefined) ?? before.name;
  return [
    {
      kind: 'stream',
      problem: `The stream of the table ${name} has ended. Enable a new one, which has another ARN, in a shell with the variables that "holdfast dynamodb env" prints.`,
      // With an explicit endpoint, the command cannot reach a table of that name at AWS.
      command: formatCommand(
        'aws dynamodb update-table --endpoint-url "${AWS_ENDPOINT_URL_DYNAMODB:?}"',
        [],
        {
          'table-name': name,
          'stream-specification': `StreamEnabled=true,StreamViewType=${stream.viewType}`,
        },
      ),
    },
  ];
}

/** The root key must not inherit these schedules, whose jobs would then have all rights. */
export async function listStoppedSchedules(
  client: DirectClient,
  orphans: readonly OrphanedProducer[],
): Promise<readonly Attention[]> {
  const owned = orphans.filter(({ kind }) => kind === 'schedule');
  const ofJobs = owned.some(({ keyspace }) => keyspace === JOBS_KEYSPACE)
    ? await client.jobSchedules.list()
    : [];
  const items: Attention[] = [];
  for (const orphan of owned) {
    const { keyspace, name, owner, reason } = orphan;
    const isJob = keyspace === JOBS_KEYSPACE;
    const schedule = isJob
      ? ofJobs.find((one) => one.name === name)
      : await client.coordination.getSchedule({ keyspace, name });
    if (schedule === undefined) continue;
    items.push({
      kind: 'schedule',
      problem: `The schedule ${JSON.stringify(name)} of ${isJob ? 'jobs' : keyspace} has stopped, because ${reason}. Set it again ${withNewKey(orphan)}.`,
      command: `${asNewKey(owner)} ${isJob ? formatJobSchedule(schedule) : formatSchedule(keyspace, schedule)}`,
    });
  }
  return items;
}

function withNewKey({ owner }: OrphanedProducer): string {
  return `with the API key that replaces ${JSON.stringify(owner)}, in ${toKeyVariable(owner)}`;
}

function formatSchedule(keyspace: string, schedule: ScheduleInfo): string {
  const { name, body, cron, timeZone, queue, priority, group, maxAttempts, backoffMs, catchUpMs } = schedule;
  return formatCommand('holdfast schedule set', [name, body], {
    keyspace,
    cron,
    'time-zone': timeZone,
    queue,
    priority,
    group,
    overlap: schedule.overlap,
    'max-attempts': maxAttempts,
    backoff: backoffMs === undefined ? undefined : `${backoffMs}ms`,
    'catch-up': `${catchUpMs}ms`,
  });
}

function formatJobSchedule({ name, body, cron, timeZone }: ScheduleInfo): string {
  const { kind = '', parameters = {} } = (JSON.parse(body) ?? {}) as { kind?: string; parameters?: object };
  const assignments = Object.entries(parameters).map(([key, value]) => `${key}=${JSON.stringify(value)}`);
  return formatCommand('holdfast job schedule set', [name, kind, ...assignments], {
    cron,
    'time-zone': timeZone,
  });
}
