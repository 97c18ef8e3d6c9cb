/** The steps of the changelog for the data of commit d559513b, whose log has entries that no release can apply. */
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { prepareBuild } from '../../../tools/release/prepare-build.ts';
import { command, commandOfBuild } from '../../framework/command.ts';
import { LaunchedCluster } from '../../framework/launched-cluster.ts';
import { freePortSettings, Script, START } from '../../framework/npm-start.ts';
import { LAUNCHED_KEY } from '../../framework/patient-client.ts';

const WRITTEN = { 'b/row': 1, 'y/row': 2 };
const root = mkdtempSync(join(tmpdir(), 'holdfast-unreleased-'));
const [migrations, data, backups] = ['migrations', 'data', 'backups'].map((name) => join(root, name));
let build: string;

const variablesOf = ({ gatewayUrl, adminUrl, rootKey }: LaunchedCluster): Record<string, string> => ({
  HOLDFAST_URL: gatewayUrl,
  HOLDFAST_ADMIN: adminUrl,
  HOLDFAST_TOKEN: rootKey,
});

async function runOldCommand(cluster: LaunchedCluster, ...args: string[]): Promise<void> {
  const { code, out, err } = await commandOfBuild(build, args, {
    ...variablesOf(cluster),
    HOLDFAST_CLIENT_TOKEN: cluster.rootKey,
  });
  expect(code, out + err).toBe(0);
}

function startOnData(servers?: string): Promise<LaunchedCluster> {
  return LaunchedCluster.start({
    build: servers,
    prepare(directory) {
      cpSync(data, directory, { recursive: true });
      return () => undefined;
    },
  });
}

async function stopAndKeepData(cluster: LaunchedCluster): Promise<void> {
  for (const name of ['admin', 'gateway', ...cluster.nodes]) await cluster.end(name, 'SIGTERM');
  rmSync(data, { recursive: true, force: true });
  for (const name of [...cluster.nodes, 'cluster-id'])
    cpSync(join(cluster.directory, name), join(data, name), { recursive: true });
}

async function expectData(cluster: LaunchedCluster): Promise<void> {
  const migrated = await command(['migrate', migrations], variablesOf(cluster));
  expect(migrated.code, migrated.err).toBe(0);
  await using db = await cluster.connect('http://');
  expect(await db.keyspace('shop').get('tea')).toMatchObject({ value: { amount: 4501 } });
  const rows = await db.keyspace('default').getMany(Object.keys(WRITTEN));
  expect(rows.map((row) => row?.value)).toEqual(Object.values(WRITTEN));
  await cluster.checkReplicas();
}

beforeAll(async () => {
  build = prepareBuild('d559513bd13a1f24c6cf83b0c265d69ec797d5ad').servers;
  await using cluster = await LaunchedCluster.start({ build });
  const add = (name: string, text: string): void => writeFileSync(join(migrations, name), text);
  mkdirSync(migrations);
  add('1_create.sql', "CREATE KEYSPACE shop; INSERT INTO shop (_key, amount) VALUES ('tea', 45);");
  add('2_cents.sql', 'UPDATE shop SET amount = amount * 100 WHERE TRUE;');
  await runOldCommand(cluster, 'migrate', migrations);
  add('3_tax.sql', 'UPDATE shop SET amount = amount + 1 WHERE TRUE;');
  const steps = Object.entries(WRITTEN).map(([key, value]) => ({
    op: 'put',
    keyspace: 'default',
    key,
    value,
  }));
  // oxlint-disable-next-line unicorn/no-thenable -- the name of a list in the API
  await cluster.call(cluster.gatewayUrl, 'POST', '/v1/transactions', { then: steps });
  await runOldCommand(cluster, 'backup', 'create', '--to', backups);
  await stopAndKeepData(cluster);
});
afterAll(() => rmSync(root, { recursive: true }));

it('npm start is not ready on its directories, names the cause, and keeps running', async () => {
  const script = new Script([START], {
    HOLDFAST_DATA_DIR: data,
    HOLDFAST_FINALIZE: 'manual',
    ...(await freePortSettings()),
  });
  onTestFinished(async () => {
    script.process.kill();
    await script.ended;
  });
  await expect.poll(() => script.output).toMatch(/Holdfast is (not )?ready/);
  expect(script.output).toMatch(/is not ready\..*\n +node-\d: .*range \d+ cannot apply entry \d+ of its log/);
  expect(script.output).toContain('The processes keep running');
});

it('neither is a single process', async () => {
  const ports = await freePortSettings();
  const settings = { HOLDFAST_DATA_DIR: join(root, 'single'), HOLDFAST_ROOT_KEY: LAUNCHED_KEY, ...ports };
  const start = async (entry) => {
    const script = new Script([entry, '--single'], settings);
    const stop = async () => {
      script.process.kill();
      await script.ended;
    };
    onTestFinished(stop);
    await expect.poll(() => script.output).toMatch(/Holdfast is (not )?ready/);
    return { script, stop };
  };
  const old = await start(join(build, 'dist', 'start.js'));
  const variables = {
    HOLDFAST_URL: `http://127.0.0.1:${ports.HOLDFAST_GATEWAY_PORT}`,
    HOLDFAST_TOKEN: LAUNCHED_KEY,
  };
  for (const args of [
    ['range', 'split', 'default', 'm'],
    ['query', "INSERT INTO default (_key, n) VALUES ('a', 1), ('z', 2)"],
  ]) {
    const { code, err } = await commandOfBuild(build, args, variables);
    expect(code, err).toBe(0);
  }
  await old.stop();
  const { script } = await start(START);
  expect(script.output).toMatch(/is not ready: .*range \d+ cannot apply entry \d+ of its log/);
});

it('the same directories open after the old build has compacted them, and migrations continue', async () => {
  {
    await using old = await startOnData(build);
    await runOldCommand(old, 'compact');
    await stopAndKeepData(old);
  }
  await using cluster = await startOnData();
  await expectData(cluster);
});

it('its backups are restored, and migrations continue', async () => {
  await using cluster = await LaunchedCluster.start({ isSingle: true });
  const [identity] = /\b[0-9a-f]{16}\b/.exec((await command(['backup', 'list', backups], {})).out) ?? [];
  const restored = await command(
    ['backup', 'restore', backups, '--from-cluster', identity],
    variablesOf(cluster),
  );
  expect(restored.code, restored.err).toBe(0);
  await expectData(cluster);
});
