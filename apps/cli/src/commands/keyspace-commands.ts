import {
  HoldfastError,
  type KeyspaceInfo,
  keyspaceJson,
  type KeyspaceSettings,
  replicaJson,
  type ReplicaState,
} from '@holdfast/client';
import { type Command, Option } from 'commander';
import { EXIT } from '../cluster-error.ts';
import { columns } from '../columns.ts';
import { confirmName } from '../confirm.ts';
import { connectionOptions, type ConnectionOptions, openClient } from '../connection.ts';
import type { Output } from '../output.ts';
import { duration, UsageError, wholeNumber } from '../usage-error.ts';

interface SettingsOptions extends ConnectionOptions {
  readonly defaultTtl?: number;
  readonly keyBytesMax?: number;
  readonly valueBytesMax?: number;
  readonly retention?: number;
  readonly leaderZone?: string;
  readonly quotaBytes?: number;
}

interface CreateOptions extends SettingsOptions {
  readonly leaderless?: boolean;
  readonly factor?: number;
  readonly write?: number;
  readonly read?: number;
  readonly values?: 'latest' | 'counter' | 'set' | 'concurrent';
}

const BYTES_MAX = 2 ** 31;
/** Time for the repair of one replica. It continues after that. */
const REPAIR_MS = 30_000;
/** Most replicas of a leaderless keyspace. */
const FACTOR_MAX = 7;

/** `keyspace`: lists and changes keyspaces. */
export function addKeyspaceCommands(program: Command, output: Output): void {
  const keyspaces = program.command('keyspace').description('make, list, change and delete keyspaces');
  const show = ({ json }: ConnectionOptions, row: KeyspaceInfo): void => {
    if (json === true) output.json(keyspaceJson(row));
    else output.line(formatTable([row]));
  };

  settingsOptions(keyspaces.command('create'))
    .description('make a keyspace (administrators)')
    .argument('<name>', 'letters, digits, ".", "_" and "-"')
    .option('--leaderless', 'any replica accepts reads and writes, without a majority')
    .option('--factor <n>', 'leaderless: copies of each value (default 3)', wholeNumber(1, FACTOR_MAX))
    .option(
      '--write <n>',
      'leaderless: copies on disk before a write is acknowledged (default 1)',
      wholeNumber(1, FACTOR_MAX),
    )
    .option('--read <n>', 'leaderless: copies that a read compares (default 1)', wholeNumber(1, FACTOR_MAX))
    .addOption(
      new Option('--values <kind>', 'leaderless: what becomes of writes to one key (default latest)').choices(
        ['latest', 'counter', 'set', 'concurrent'],
      ),
    )
    .action(async (name: string, options: CreateOptions) => {
      const { leaderless, factor, write, read, values } = options;
      if (leaderless !== true && (factor ?? write ?? read ?? values) !== undefined)
        throw new UsageError('--factor, --write, --read and --values belong to --leaderless');
      const replication =
        leaderless === true ? ({ mode: 'leaderless', factor, write, read, values } as const) : undefined;
      await using client = await openClient(options);
      show(options, await client.keyspaces.create(name, { replication, ...toSettings(options) }));
    });

  connectionOptions(keyspaces.command('list'))
    .description('the keyspaces in which the token has a right, with their approximate rows and sizes')
    .action(async (options: ConnectionOptions) => {
      await using client = await openClient(options);
      const all = await client.keyspaces.list({ sizes: true });
      if (options.json === true) output.json(all.map(keyspaceJson));
      else output.line(formatTable(all));
    });

  connectionOptions(keyspaces.command('describe'))
    .description('one keyspace, with its approximate rows and size')
    .argument('<name>')
    .action(async (name: string, options: ConnectionOptions) => {
      await using client = await openClient(options);
      const info = await client.keyspaces.describe(name, { sizes: true });
      if (info === undefined) throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
      show(options, info);
    });

  connectionOptions(keyspaces.command('status'))
    .description('the replicas of a leaderless keyspace, and their differences')
    .argument('<name>')
    .action(async (name: string, options: ConnectionOptions) => {
      await using client = await openClient(options);
      const replicas = await client.keyspaces.replicas(name);
      if (options.json === true) output.json(replicas.map(replicaJson));
      else
        output.line(
          columns(
            ['node', 'state', 'keys', 'lacks since', 'differed in'],
            replicas.map(replicaCells(replicas)),
          ),
        );
    });

  connectionOptions(keyspaces.command('repair'))
    .description('make the replicas of a leaderless keyspace equal now (administrators)')
    .argument('<name>')
    .action(async (name: string, options: ConnectionOptions) => {
      await using client = await openClient(options);
      const repair = await client.keyspaces.repair(name, { deadlineMs: REPAIR_MS });
      if (repair.unreachable.length > 0) process.exitCode = EXIT.tryAgain;
      if (options.json === true) {
        output.json(repair);
        return;
      }
      const { differences, unreachable } = repair;
      const missing = unreachable.length === 0 ? '' : `; no answer from node ${unreachable.join(', ')}`;
      output.line(`${differences} missing versions copied${missing}`);
    });

  settingsOptions(keyspaces.command('update'))
    .description('change the given settings (administrators)')
    .argument('<name>')
    .action(async (name: string, options: SettingsOptions) => {
      await using client = await openClient(options);
      show(options, await client.keyspaces.update(name, toSettings(options)));
    });

  connectionOptions(keyspaces.command('delete'))
    .description('delete a keyspace with all its values; its name is free at once (administrators)')
    .argument('<name>')
    .option('-y, --yes', 'do not ask for confirmation')
    .action(async (name: string, options: ConnectionOptions & { readonly yes?: boolean }) => {
      if (options.yes !== true)
        await confirmName(output, `This deletes the keyspace ${name} with all its values.`, name);
      await using client = await openClient(options);
      show(options, await client.keyspaces.delete(name));
    });
}

function settingsOptions(command: Command): Command {
  return connectionOptions(command)
    .option('--default-ttl <time>', 'time to live of values that name none: 30m, 7d', duration)
    .option('--key-bytes-max <n>', 'longest key; 0 = as long as keys can be', wholeNumber(0, BYTES_MAX))
    .option('--value-bytes-max <n>', 'longest value; 0 = as long as values can be', wholeNumber(0, BYTES_MAX))
    .option('--retention <time>', 'how long old versions stay readable: 1h, 7d', duration)
    .option(
      '--quota-bytes <n>',
      'most bytes of its keys, values and messages; 0 = no limit',
      wholeNumber(0, Number.MAX_SAFE_INTEGER),
    )
    .option('--leader-zone <zone>', 'the zone whose nodes lead its ranges; empty = any');
}

function toSettings({
  defaultTtl,
  keyBytesMax,
  valueBytesMax,
  retention,
  leaderZone,
  quotaBytes,
}: SettingsOptions): KeyspaceSettings {
  return {
    defaultTtlMs: defaultTtl,
    keyBytesMax,
    valueBytesMax,
    retentionMs: retention,
    leaderZone,
    quotaBytes,
  };
}

function formatTable(rows: readonly KeyspaceInfo[]): string {
  return columns(
    ['name', 'state', 'rows', 'size', 'default ttl ms', 'key bytes', 'value bytes', 'retention ms'],
    rows.map(({ name, state, isFull, size, defaultTtlMs, keyBytesMax, valueBytesMax, retentionMs }) => [
      name,
      isFull === true && state === 'active' ? 'full' : state,
      size?.rows ?? '',
      size === undefined ? '' : formatBytes(size.bytes),
      ...[defaultTtlMs, keyBytesMax, valueBytesMax].map((n) => n || 'none'),
      retentionMs || 'default',
    ]),
  );
}

/** `512B`, `1.5kB`, `3.2GB`: a space would shift the columns after it. */
function formatBytes(bytes: number): string {
  const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];
  const power = Math.max(
    0,
    units.findLastIndex((_, i) => bytes >= 1000 ** i),
  );
  return `${(bytes / 1000 ** power).toFixed(power === 0 ? 0 : 1)}${units[power]}`;
}

/** One line for a replica: its own state, and the reports of the others about it. */
const replicaCells =
  (all: readonly ReplicaState[]) =>
  ({ node, report, failure }: ReplicaState): readonly (string | number)[] => {
    const seen = all.flatMap((one) => one.report?.others ?? []).filter((other) => other.node === node);
    const owedMs = Math.max(0, ...seen.map(({ owedMs: owed = 0 }) => owed));
    const differences = seen.flatMap(({ compared }) => compared?.differences ?? []);
    return [
      node,
      failure?.code ?? (report?.isComplete === true ? 'complete' : 'being filled'),
      report?.keys ?? '?',
      owedMs === 0 ? '-' : `${Math.ceil(owedMs / 1000)} s`,
      differences.length === 0 ? '?' : Math.max(...differences),
    ];
  };
