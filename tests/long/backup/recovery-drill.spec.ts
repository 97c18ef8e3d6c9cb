import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { StreamViewType } from '@aws-sdk/client-dynamodb';
import { expect, it, onTestFinished, vi } from 'vitest';
import { LaunchedCluster, ROOT } from '../../framework/launched-cluster.ts';
import { startReceiver } from '../../framework/webhook-receiver.ts';
import { type Deployment, DrillApplication } from './drill-application.ts';

const WEEKEND_MS = 64 * 3_600_000;
const OPTIONS = {
  gatewaySettings: { HOLDFAST_WEBHOOK_ALLOW: '127.0.0.1', HOLDFAST_WRAPPING_KEY: '1'.repeat(64) },
};
/** The command line of AWS is not installed, so the SDK sends what it would. */
const PROGRAMS = `holdfast() { '${process.execPath}' '${join(ROOT, 'apps/cli/bin/holdfast.js')}' "$@"; }; aws() { echo "$@"; }`;

/** Runs a script as the administrator of a cluster, and returns its output. */
async function operate(
  { gatewayUrl, adminUrl, rootKey }: LaunchedCluster,
  cwd: string,
  script: string,
): Promise<string> {
  const env = {
    PATH: process.env['PATH'],
    HOME: cwd,
    HOLDFAST_URL: gatewayUrl,
    HOLDFAST_ADMIN: adminUrl,
    HOLDFAST_TOKEN: rootKey,
    AWS_ENDPOINT_URL_DYNAMODB: `${gatewayUrl}/dynamodb`,
  };
  return (await promisify(execFile)('bash', ['-ec', `${PROGRAMS}\n${script}`], { cwd, env })).stdout;
}

function readSecrets(output: string): Pick<Deployment, 'token' | 'credentials'> {
  const [token, accessKeyId, secretAccessKey] = [
    /^(hf\w?_\S+)$/m,
    /AWS_ACCESS_KEY_ID='?([^'\s]+)/,
    /AWS_SECRET_ACCESS_KEY='?([^'\s]+)/,
  ].map((pattern) => pattern.exec(output)![1]);
  return { token, credentials: { accessKeyId, secretAccessKey } };
}

it('an application works unchanged after a weekend, a rollback, and restores into new clusters', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-drill-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const receiver = await startReceiver();

  // Friday.
  vi.stubEnv('NODE_OPTIONS', `--require "${join(ROOT, 'tools/stages/shifted-clock.cjs')}"`);
  vi.stubEnv('CLOCK_OFFSET_MS', String(Number(process.env['CLOCK_OFFSET_MS'] ?? 0) - WEEKEND_MS));
  let cluster = await LaunchedCluster.start(OPTIONS).finally(() => vi.unstubAllEnvs());
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const run = (script: string): Promise<string> => operate(cluster, directory, script);
  const secrets =
    await run(`export HOLDFAST_TOKEN=$(holdfast api-key create --tenant shop --name "Ada's" --grant 'admin:*')
    echo $HOLDFAST_TOKEN; holdfast dynamodb env; holdfast job schedule set tidy compaction --every 30d`);
  const application = new DrillApplication(
    { url: cluster.gatewayUrl, ...readSecrets(secrets), clockOffsetMs: -WEEKEND_MS },
    directory,
    receiver,
  );
  const expectWorking = async (cents: number): Promise<void> => {
    expect(await application.start()).toBe('running');
    await application.serve();
    await using db = await application.connect();
    expect((await db.keyspace('shop').get('price'))?.value).toEqual({ cents });
  };
  /** @returns the printed commands */
  const restore = async (options: string): Promise<readonly string[]> =>
    (await run(`holdfast backup restore backups ${options}`))
      .split('\n')
      .slice(1)
      .filter((line) => /^(?!#|The restore has added)./.test(line));
  await application.start();
  await run(`holdfast webhook set mail ${receiver.url} -k shop; holdfast put session '{}' --ttl 1d`);
  await expectWorking(3);

  // Monday.
  const processes = ['gateway', 'admin', ...cluster.nodes];
  await Promise.all(processes.map((name) => cluster.end(name, 'SIGTERM')));
  await cluster.restart(...processes);
  application.deployment.clockOffsetMs = 0;
  await expectWorking(3);
  await expect(run('holdfast get session')).rejects.toMatchObject({ code: 3 });

  // A release is deployed, and its data are rolled back.
  await run('holdfast backup create --to backups');
  application.addMigration('2_cents.sql', "UPDATE shop SET cents = cents * 100 WHERE _key = 'price'");
  application.addMigration('3_index.sql', 'CREATE INDEX by_price ON shop (cents)');
  await expectWorking(300);
  const ofShop = await restore('--keyspace shop --rollback');
  expect(ofShop).toEqual(['holdfast migrate --dry-run', 'holdfast feed restart search --keyspace shop']);
  expect((await run(ofShop[0])).match(/in doubt \(shop\)/g)).toHaveLength(3);
  await expect(application.start()).rejects.toThrow('in doubt: 1_create.sql, 2_cents.sql, 3_index.sql');
  await run('holdfast migrate resolve --applied 1 --pending 2-3');
  expect(await run('holdfast migrate')).toMatch(/^2_cents.sql applied.*\n3_index.sql applied\n$/);
  expect(await application.start()).toBe('failed');
  await run(ofShop[1]);
  expect(await restore('--keyspace carts --rollback')).toEqual([]);
  const ofTable = await run((await restore('--keyspace items --rollback')).join('\n'));
  const [, TableName, viewType] =
    /^dynamodb update-table .* --table-name (\S+) --stream-specification StreamEnabled=true,StreamViewType=(\w+)\n$/.exec(
      ofTable,
    )!;
  await application.withTables((tables) =>
    tables.updateTable({
      TableName,
      StreamSpecification: { StreamEnabled: true, StreamViewType: viewType as StreamViewType },
    }),
  );
  await expectWorking(300);

  // The cluster is lost while a process holds a lock, and a message is in flight.
  {
    await using db = await application.connect();
    await db.queue('refunds').enqueue('open');
    await db.queue('refunds').receive({ visibilityMs: 5000 });
    await cluster.call(cluster.gatewayUrl, 'POST', '/v1/keyspaces/shop/locks/checkout:acquire', {
      ttl_ms: 5000,
    });
  }
  const backup = (await run('holdfast backup create --to backups')).trim();
  for (const option of ['--api-keys', '']) {
    await cluster[Symbol.asyncDispose]();
    cluster = await LaunchedCluster.start(OPTIONS);
    application.deployment.url = cluster.gatewayUrl;
    const commands = await restore(`--backup ${backup} ${option}`);
    // The key, the webhook, the credential, two schedules and the feed. The stream has missed nothing.
    expect(commands).toHaveLength(option === '' ? 6 : 0);
    if (option === '') Object.assign(application.deployment, readSecrets(await run(commands.join('\n'))));
    expect(await run('holdfast schedule list -k shop; holdfast job schedule list')).not.toMatch(
      /stopped|root/,
    );
    await expectWorking(300);
    await using db = await application.connect();
    expect(await db.queue('refunds').receive({ waitMs: 20_000 })).toMatchObject([{ body: 'open' }]);
  }

  // A keyspace is deleted by mistake, and with it its webhook and the grants that name it.
  await run(
    'holdfast api-key create --tenant reports --grant read:shop; holdfast backup create --to backups',
  );
  await cluster.http.request('DELETE', '/v1/keyspaces/shop?confirm=shop');
  const [reader] = (await run((await restore('--keyspace shop')).join('\n'))).split('\n');
  await run('holdfast migrate resolve --applied 1-3');
  expect(await run(`HOLDFAST_TOKEN=${reader} holdfast get price -k shop`)).toContain('300');
  await expectWorking(300);
});
