import type { Command } from 'commander';
import type { Output } from './output.ts';

type AddCommands = (program: Command, output: Output) => void;
type Load = () => Promise<AddCommands>;

type Module = readonly [names: string, load: Load];

/** The headings of the help text, each with the names of its commands and their modules. */
const GROUPS: Readonly<Record<string, readonly Module[]>> = {
  'Keys and queries:': [
    [
      'get put patch del delete incr scan',
      async () => (await import('./commands/key-commands.ts')).addKeyCommands,
    ],
    ['query', async () => (await import('./commands/query-command.ts')).addQueryCommand],
    ['watch', async () => (await import('./commands/watch-command.ts')).addWatchCommand],
    ['import export', async () => (await import('./commands/transfer-commands.ts')).addTransferCommands],
  ],
  'Keyspaces and their definitions:': [
    ['keyspace', async () => (await import('./commands/keyspace-commands.ts')).addKeyspaceCommands],
    ['index', async () => (await import('./commands/index-commands.ts')).addIndexCommands],
    ['schema', async () => (await import('./commands/schema-commands.ts')).addSchemaCommands],
    ['migrate', async () => (await import('./commands/migrate-command.ts')).addMigrateCommand],
  ],
  'Queues and coordination:': [
    ['queue', async () => (await import('./commands/queue-commands.ts')).addQueueCommands],
    ['schedule', async () => (await import('./commands/schedule-commands.ts')).addScheduleCommands],
    ['feed', async () => (await import('./commands/feed-commands.ts')).addFeedCommands],
    ['webhook', async () => (await import('./commands/webhook-commands.ts')).addWebhookCommands],
    ['lock holders elect', async () => (await import('./commands/lock-commands.ts')).addLockCommands],
    ['rate-limit', async () => (await import('./commands/rate-limit-commands.ts')).addRateLimitCommands],
  ],
  'Access:': [
    ['api-key usage', async () => (await import('./commands/access-commands.ts')).addAccessCommands],
    ['dynamodb', async () => (await import('./commands/dynamodb-command.ts')).addDynamoDbCommand],
    ['audit', async () => (await import('./commands/audit-commands.ts')).addAuditCommands],
  ],
  'Operating a cluster:': [
    ['status', async () => (await import('./commands/status-command.ts')).addStatusCommand],
    ['doctor', async () => (await import('./commands/doctor-command.ts')).addDoctorCommand],
    ['backup', async () => (await import('./commands/backup-commands.ts')).addBackupCommands],
    ['job compact', async () => (await import('./commands/job-commands.ts')).addJobCommands],
    ['cluster', async () => (await import('./commands/cluster-command.ts')).addClusterCommand],
    ['range', async () => (await import('./commands/range-commands.ts')).addRangeCommands],
    ['bench', async () => (await import('./commands/bench-command.ts')).addBenchCommand],
  ],
  'Setup:': [
    ['init', async () => (await import('./commands/init-command.ts')).addInitCommand],
    ['cert secret', async () => (await import('./commands/credential-commands.ts')).addCredentialCommands],
    ['completion', async () => (await import('./commands/completion-command.ts')).addCompletionCommand],
  ],
};

/** Loads the named command only, because loading all takes several times as long. Without a known name, loads all. */
export function commandGroups(name = ''): readonly Load[] {
  if (name === '--version' || name === '-V') return [];
  const all = Object.entries(GROUPS).flatMap(([heading, modules]) =>
    modules.map(([names, load]) => ({ heading, names, load })),
  );
  const named = all.filter(({ names }) => names.split(' ').includes(name));
  // `completion` lists all commands.
  return (named.length > 0 && name !== 'completion' ? named : all).map(({ heading, load }) => async () => {
    const add = await load();
    return (program, output) => add(program.commandsGroup(heading), output);
  });
}
