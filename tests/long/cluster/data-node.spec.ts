import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findEntryPoint, freeClusterPorts, freePorts, until } from '@holdfast/launcher';
import { afterAll, expect, it } from 'vitest';
import { TestAuthority } from '../../../libs/base/io-node/testing/certificates.ts';
import { BUNDLES, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { ServerProcesses } from '../../framework/server-processes.ts';
import { connect } from '../../framework/patient-client.ts';

const directory = mkdtempSync(join(tmpdir(), 'holdfast-node-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const ports = await freeClusterPorts();

interface NodeProcess {
  readonly ended: Promise<number | null>;
  /** The messages of its log. */
  readonly said: string[];
  stop(): void;
}

function start(
  settings: Readonly<Record<string, string>>,
  app: 'data-node' | 'gateway' = 'data-node',
): NodeProcess {
  const child = spawn(process.execPath, [findEntryPoint(BUNDLES, app)], {
    env: { PATH: process.env['PATH'], ...settings },
  });
  const said: string[] = [];
  let text = '';
  child.stdout.on('data', (chunk: Buffer) => {
    const lines = (text + chunk.toString()).split('\n');
    text = lines.pop() ?? '';
    said.push(...lines.map((line) => (JSON.parse(line) as { msg: string }).msg));
  });
  return {
    said,
    ended: new Promise((resolve) => {
      child.once('close', (code) => resolve(code));
    }),
    stop: () => child.kill('SIGTERM'),
  };
}

function settings(node: 0 | 1, change: Readonly<Record<string, string>> = {}): Record<string, string> {
  const [id, tcp, http] = [node + 1, ports.nodes[node]?.tcp, ports.nodes[node]?.http];
  return {
    HOLDFAST_NODE_ID: String(id),
    HOLDFAST_CLUSTER_ID: 'a'.repeat(32),
    HOLDFAST_MEMBERS: `${id}=127.0.0.1:${tcp}`,
    HOLDFAST_HTTP_PORT: String(http),
    HOLDFAST_DATA_DIRECTORY: join(directory, 'data'),
    ...change,
  };
}

it('lists everything that is wrong with its configuration', async () => {
  const node = start({ HOLDFAST_HTTP_PORT: '99999', HOLDFAST_CLUSTER_ID: 'short' });
  expect(await node.ended).toBe(1);
  expect(node.said).toHaveLength(1);
  for (const name of ['HTTP_PORT', 'CLUSTER_ID', 'NODE_ID', 'DATA_DIRECTORY']) {
    expect(node.said[0]).toContain(`HOLDFAST_${name}`);
  }
});

it('rejects a directory that is in use, and one of another node', async () => {
  const owner = start(settings(0));
  await until('the owner serves', WAIT_MS_MAX, () => owner.said.includes('serving'));

  const second = start(settings(0, { HOLDFAST_HTTP_PORT: String(ports.nodes[1]?.http) }));
  expect(await second.ended).toBe(1);
  expect(second.said.at(-1)).toContain('could not start: ELOCKED');

  owner.stop();
  expect(await owner.ended).toBe(0);

  const other = start(settings(1));
  expect(await other.ended).toBe(1);
  expect(other.said.at(-1)).toMatch(/could not start: .* belongs to node 1/);
  const foreign = start(settings(0, { HOLDFAST_CLUSTER_ID: 'b'.repeat(32) }));
  expect(await foreign.ended).toBe(1);
  expect(foreign.said.at(-1)).toMatch(/could not start: .* belongs to cluster a+/);
});

it('joins a cluster by the DNS name of a member, although another seed is gone', async () => {
  await using processes = new ServerProcesses();
  const founder = await processes.startNode(1);
  const [gone] = await freePorts(1);
  const seeds = `127.0.0.1:${gone},${founder.address.replace('127.0.0.1', 'localhost')}`;
  await processes.startNode(2, { HOLDFAST_SEEDS: seeds });
  await until('node 2 joins', WAIT_MS_MAX, () =>
    processes.log.some((line) => line.includes('joins the cluster')),
  );
  await using db = await connect(`holdfast://${founder.address}`);
  await db.cluster.settled();
  expect(await db.cluster.members()).toMatchObject([
    { id: 1, state: 'voter' },
    { id: 2, state: 'voter' },
  ]);
});

it('requires TLS and a token when configured, and accepts a gateway that has both', async () => {
  const authority = new TestAuthority();
  const write = (name: string, text: string): string => {
    const path = join(directory, name);
    writeFileSync(path, text);
    return path;
  };
  const secretsOf = (owner: string): Record<string, string> => {
    const { cert, key, ca } = authority.issue(owner);
    return {
      HOLDFAST_TLS_CERT_FILE: write(`${owner}.crt`, cert),
      HOLDFAST_TLS_KEY_FILE: write(`${owner}.key`, key),
      HOLDFAST_TLS_CA_FILE: write('ca.crt', ca),
      HOLDFAST_NODE_TOKEN_FILE: write('token', 'a-token-of-this-test\n'),
    };
  };
  const { HOLDFAST_TLS_KEY_FILE, ...half } = secretsOf('node');
  const refused = start(settings(0, { ...half, HOLDFAST_DATA_DIRECTORY: join(directory, 'secure') }));
  expect(await refused.ended).toBe(1);
  expect(refused.said[0]).toContain('HOLDFAST_TLS_KEY: is missing');

  const secure = { ...half, HOLDFAST_TLS_KEY_FILE: HOLDFAST_TLS_KEY_FILE! };
  const node = start(settings(0, { ...secure, HOLDFAST_DATA_DIRECTORY: join(directory, 'secure') }));
  await until('the node serves', WAIT_MS_MAX, () => node.said.includes('serving'));
  const seeds = `127.0.0.1:${ports.nodes[0]?.tcp}`;
  const edge = {
    HOLDFAST_SEEDS: seeds,
    HOLDFAST_HTTP_PORT: String(ports.gateway),
    HOLDFAST_AUTH: 'off',
    HOLDFAST_LEAVE_MS: '0',
  };
  const { HOLDFAST_NODE_TOKEN_FILE: _token, ...tokenless } = secretsOf('gateway');
  for (const [secrets, gotThrough] of [
    [{}, false],
    [tokenless, false],
    [secretsOf('gateway'), true],
  ] as const) {
    const gateway = start({ ...edge, ...secrets }, 'gateway');
    await until('the gateway listens', WAIT_MS_MAX, () => gateway.said.includes('serving'));
    const url = `http://127.0.0.1:${ports.gateway}/v1/keyspaces/default/keys/k`;
    // Who has nobody to speak to says so at the deadline; who has gets the time of a first handshake.
    const headers = { 'holdfast-deadline-ms': gotThrough ? '20000' : '1000' };
    const answer = await fetch(url, { method: 'PUT', headers, body: 'v' });
    // The caller did nothing wrong: that the gateway lacks a secret is no 401.
    expect(answer.status).toBe(gotThrough ? 200 : 503);
    gateway.stop();
    expect(await gateway.ended).toBe(0);
  }
  const metrics = await (await fetch(`http://127.0.0.1:${ports.nodes[0]?.http}/metrics`)).text();
  expect(metrics).toMatch(/connections_refused_total\{reason="tls"\} [1-9]/);
  expect(metrics).toMatch(/connections_refused_total\{reason="HF_UNAUTHENTICATED"\} [1-9]/);
  node.stop();
  expect(await node.ended).toBe(0);
});

it('creates private files, and warns about a directory that others can read', async () => {
  const data = join(directory, 'private');
  for (const isOpen of [false, true]) {
    rmSync(data, { recursive: true, force: true });
    if (isOpen) mkdirSync(data, 0o755);
    const node = start(settings(0, { HOLDFAST_DATA_DIRECTORY: data }));
    await until('the node serves', WAIT_MS_MAX, () => node.said.includes('serving'));
    const names = readdirSync(data, { recursive: true, encoding: 'utf8' });
    expect(names).toContain(join('tree', 'MANIFEST'));
    const open = names.filter((name) => (statSync(join(data, name)).mode & 0o077) !== 0);
    expect(open).toEqual([]);
    expect(node.said.some((line) => line.includes(`chmod -R go= ${data}`))).toBe(isOpen);
    node.stop();
    expect(await node.ended).toBe(0);
  }
});

it('names the address that is in use', async () => {
  const owner = start(settings(0));
  await until('the owner serves', WAIT_MS_MAX, () => owner.said.includes('serving'));
  const late = start(settings(0, { HOLDFAST_DATA_DIRECTORY: join(directory, 'other') }));
  expect(await late.ended).toBe(1);
  expect(late.said.at(-1)).toContain('EADDRINUSE');
  owner.stop();
  expect(await owner.ended).toBe(0);
});
