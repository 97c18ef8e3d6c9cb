import type { Command } from 'commander';
import type { Output } from './output.ts';

type AddCommands = (program: Command, output: Output) => void;
type Load = () => Promise<AddCommands>;

/** Names of commands and their module, in the order of the help text. */
const GROUPS: readonly (readonly [names: string, load: Load])[] = [
  [
    'get put patch del delete incr scan',
    async () => (await import('./commands/key-commands.ts')).addKeyCommands,
  ],
  ['watch', async () => (await import('./commands/watch-command.ts')).addWatchCommand],
  ['feed', async () => (await import('./commands/feed-commands.ts')).addFeedCommands],
  ['lock elect', async () => (await import('./commands/lock-commands.ts')).addLockCommands],
  ['queue', async () => (await import('./commands/queue-commands.ts')).addQueueCommands],
  ['schedule', async () => (await import('./commands/schedule-commands.ts')).addScheduleCommands],
  ['webhook', async () => (await import('./commands/webhook-commands.ts')).addWebhookCommands],
  ['rate-limit', async () => (await import('./commands/rate-limit-commands.ts')).addRateLimitCommands],
  ['import export', async () => (await import('./commands/transfer-commands.ts')).addTransferCommands],
  ['dynamodb', async () => (await import('./commands/dynamodb-command.ts')).addDynamoDbCommand],
  ['backup', async () => (await import('./commands/backup-commands.ts')).addBackupCommands],
  ['bench', async () => (await import('./commands/bench-command.ts')).addBenchCommand],
  ['status', async () => (await import('./commands/status-command.ts')).addStatusCommand],
  ['doctor', async () => (await import('./commands/doctor-command.ts')).addDoctorCommand],
  ['keyspace', async () => (await import('./commands/keyspace-commands.ts')).addKeyspaceCommands],
  ['index', async () => (await import('./commands/index-commands.ts')).addIndexCommands],
  ['schema', async () => (await import('./commands/schema-commands.ts')).addSchemaCommands],
  ['query', async () => (await import('./commands/query-command.ts')).addQueryCommand],
  ['migrate', async () => (await import('./commands/migrate-command.ts')).addMigrateCommand],
  ['api-key usage', async () => (await import('./commands/access-commands.ts')).addAccessCommands],
  ['audit', async () => (await import('./commands/audit-commands.ts')).addAuditCommands],
  ['cluster', async () => (await import('./commands/cluster-command.ts')).addClusterCommand],
  ['range', async () => (await import('./commands/range-commands.ts')).addRangeCommands],
  ['job compact', async () => (await import('./commands/job-commands.ts')).addJobCommands],
  ['init', async () => (await import('./commands/init-command.ts')).addInitCommand],
  ['cert secret', async () => (await import('./commands/credential-commands.ts')).addCredentialCommands],
  ['completion', async () => (await import('./commands/completion-command.ts')).addCompletionCommand],
];

/** Loads the named command only, because loading all takes several times as long. Without a known name, loads all. */
export function commandGroups(name = ''): readonly Load[] {
  if (name === '--version' || name === '-V') return [];
  const named = GROUPS.filter(([names]) => names.split(' ').includes(name));
  // `completion` lists all commands.
  return (named.length > 0 && name !== 'completion' ? named : GROUPS).map(([, load]) => load);
}
