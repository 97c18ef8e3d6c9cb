import type { ApiKey, Grant, RevokedApiKey } from '@holdfast/client';
import type { Command } from 'commander';
import { columns } from '../columns.ts';
import { connectionOptions, type ConnectionOptions, openGateway } from '../connection.ts';
import { grants } from '../grant-option.ts';
import type { Output } from '../output.ts';
import { duration, wholeNumber } from '../usage-error.ts';

interface NewKeyOptions extends ConnectionOptions {
  readonly tenant: string;
  readonly name?: string;
  readonly grant?: readonly Grant[];
  readonly expiresIn?: number;
  readonly requestsPerSecond?: number;
  readonly bytesPerSecond?: number;
  readonly watchers?: number;
}
interface UsageOptions extends ConnectionOptions {
  readonly tenant?: string;
  readonly from?: string;
  readonly to?: string;
}

const many = wholeNumber(0, 1e9);
const ID = [
  '<id>',
  'id of the key, or its beginning hf_<id>_',
  (text: string): string => /^hf_([0-9a-f]{16})_/.exec(text)?.[1] ?? text,
] as const;

/** `api-key` and `usage`, which need a gateway. */
export function addAccessCommands(program: Command, output: Output): void {
  const keys = program
    .command('api-key')
    .description('create, list, rotate and revoke API keys (administrators)');

  connectionOptions(keys.command('create'))
    .description('create a key; it is shown only once')
    .requiredOption('--tenant <tenant>', 'whom usage belongs to')
    .option('--name <name>', 'for people')
    .option('--grant <grant...>', 'role:keyspace[:prefix], as in write:users:acme/', grants)
    .option('--expires-in <time>', 'it ends after this long: 12h, 90d', duration)
    .option('--requests-per-second <n>', 'limit', many)
    .option('--bytes-per-second <n>', 'limit', many)
    .option('--watchers <n>', 'limit', many)
    .action(async (options: NewKeyOptions) => {
      const { tenant, name, grant = [], expiresIn, requestsPerSecond, bytesPerSecond, watchers } = options;
      await using gateway = await openGateway(options);
      const made = await gateway.access.createKey({
        tenant,
        name,
        grants: grant,
        limits: { requestsPerSecond, bytesPerSecond, watchers },
        expiresInSeconds: toSeconds(expiresIn),
      });
      if (options.json === true) output.json(made);
      else output.line(made.key);
    });

  connectionOptions(keys.command('list'))
    .description('list the keys, without their secrets')
    .action(async (options: ConnectionOptions) => {
      await using gateway = await openGateway(options);
      const all = await gateway.access.listKeys();
      if (options.json === true) output.json(all);
      else output.line(formatTable(all));
    });

  connectionOptions(keys.command('rotate'))
    .description('print a new secret for a key, which keeps its id and all that it owns')
    .argument(...ID)
    .option('--overlap <time>', 'the earlier secrets stay valid for so long (default: 1d)', duration)
    .option(
      '--expires-in <time>',
      'the key ends after this long (default: its lifetime begins anew)',
      duration,
    )
    .action(
      async (id: string, options: ConnectionOptions & Partial<Record<'overlap' | 'expiresIn', number>>) => {
        const overlapSeconds = options.overlap === undefined ? undefined : Math.ceil(options.overlap / 1000);
        await using gateway = await openGateway(options);
        const rotated = await gateway.access.rotateKey(id, {
          overlapSeconds,
          expiresInSeconds: toSeconds(options.expiresIn),
        });
        if (options.json === true) output.json(rotated);
        else output.line(rotated.key);
      },
    );

  connectionOptions(keys.command('revoke'))
    .description('revoke a key; every gateway rejects it within seconds, and its jobs and schedules stop')
    .argument(...ID)
    .action(async (id: string, options: ConnectionOptions) => {
      await using gateway = await openGateway(options);
      const revoked = await gateway.access.revokeKey(id);
      if (options.json === true) output.json(revoked);
      else output.line([`${revoked.id} ${revoked.state}`, ...listOwned(revoked)].join('\n'));
    });

  connectionOptions(keys.command('resume'))
    .description('accept the keys and other stored credentials again, which `cluster recover` has suspended')
    .action(async (options: ConnectionOptions) => {
      await using gateway = await openGateway(options);
      const resumed = await gateway.access.resumeKeys();
      if (options.json === true) output.json({ resumed });
      else output.line(resumed ? 'resumed' : 'not suspended');
    });

  connectionOptions(program.command('usage'))
    .description('what a tenant has used, by day')
    .option('--tenant <tenant>', 'another tenant than the own one (administrators)')
    .option('--from <day>', 'first day, as in 2026-11-01')
    .option('--to <day>', 'last day')
    .action(async (options: UsageOptions) => {
      await using gateway = await openGateway(options);
      const { tenant, from, to } = options;
      const usage = await gateway.access.usage({ tenant, from, to });
      if (options.json === true) {
        output.json(usage);
        return;
      }
      const fields = Object.keys(usage.total);
      const counts = (of: Readonly<Record<string, string | number>>) => fields.map((field) => of[field] ?? 0);
      const days = usage.days.map((day) => [day['day'] ?? '', ...counts(day)]);
      output.line(columns(['day', ...fields], [...days, ['total', ...counts(usage.total)]]));
    });
}

function listOwned(key: RevokedApiKey): readonly string[] {
  return (['schedule', 'feed', 'stream', 'webhook'] as const).flatMap((kind) =>
    key[`${kind}s`].map(({ keyspace, name }) => {
      const what =
        keyspace === undefined ? `job ${kind} ${name}` : `${kind} ${name} of the keyspace ${keyspace}`;
      return `The ${what} ${{ schedule: 'has stopped', feed: 'is paused', stream: 'continues', webhook: 'is paused' }[kind]}.`;
    }),
  );
}

function toSeconds(lifeMs: number | undefined): number | undefined {
  return lifeMs === undefined ? undefined : Math.max(1, Math.floor(lifeMs / 1000));
}

function formatTable(keys: readonly ApiKey[]): string {
  return columns(
    ['id', 'name', 'tenant', 'state', 'grants', 'expires', 'created by', 'last used'],
    keys.map(({ id, name, tenant, state, grants: granted, expires_at: expires = 'never', ...key }) => {
      const texts = granted.map(
        ({ role, keyspace, prefix, ended }) =>
          [role, keyspace, prefix].join(':').replace(/:$/, '') + (ended === true ? ' (ended)' : ''),
      );
      return [
        id,
        name,
        tenant,
        key.suspended === true ? 'suspended' : state,
        texts.join(','),
        expires,
        key.created_by ?? '',
        key.last_used_at ?? 'never',
      ];
    }),
  );
}
