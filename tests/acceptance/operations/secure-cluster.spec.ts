import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { openText } from '@holdfast/service';
import { PeerRole } from '@holdfast/wire';
import { Client } from 'undici';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { command } from '../../framework/command.ts';
import { RawPeer } from '../../framework/raw-peer.ts';
import { PageSession } from '../../framework/page-session.ts';
import { type LoadTarget, RotationLoad } from './rotation-load.ts';

const HOSTS = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];
const KEYSPACES = '/v1/keyspaces';
/** Not the third machine, which the page restarts. */
const TARGETS: readonly LoadTarget[] = [
  { origin: 'https://127.0.0.1:7700', base: KEYSPACES, credential: 'root key', allowH2: false },
  { origin: 'https://127.0.0.2:7700', base: KEYSPACES, credential: 'root key', allowH2: true },
  { origin: 'https://127.0.0.1:7700', base: KEYSPACES, credential: 'certificate', allowH2: true },
  { origin: 'https://127.0.0.2:7700', base: KEYSPACES, credential: 'certificate', allowH2: false },
  { origin: 'https://127.0.0.2:7800', base: '/v1/gateway/keyspaces', credential: 'root key', allowH2: true },
];

const session = new PageSession('setup.md', 'tls.md', 'rotation.md');
beforeAll(() => session.prepare());
afterAll(() => session.remove());

/** The directory of `holdfast init` now, and its copy from before the rotations. */
type Age = 'cluster' | 'old';
const read = (...path: string[]): string => readFileSync(join(session.directory, ...path), 'utf8').trim();
const credential = (age: Age, name: string): string => read(age, 'node-1', 'credentials', name);

it('sets a cluster up, and rotates every credential without a failed request', async () => {
  let load: RotationLoad | undefined;
  let isChecked = false;
  onTestFinished(() => load?.stop());
  await session.check(async (title) => {
    if (title === 'Client certificates') {
      cpSync(join(session.directory, 'cluster'), join(session.directory, 'old'), { recursive: true });
      load = new RotationLoad(join(session.directory, 'cluster'), TARGETS);
    }
    if (load === undefined || isChecked) return;
    const { counts, failures } = load;
    const before = [...counts];
    const hasAdvanced = (): boolean => counts.every((count, i) => count > before[i]);
    await vi.waitUntil(() => failures.length > 0 || hasAdvanced(), { timeout: 60_000 });
    expect(failures, title).toEqual([]);
    if (title === 'The authority of client certificates') await expectOldCredentialsRefused();
    if (title !== 'After a leak') return;
    await load.stop();
    expect(failures).toEqual([]);
    await expectOwnProcessesAccepted();
    await expectGatewaysInConsole();
    await expect.poll(findChecklistFailures).toEqual([]);
    isChecked = true;
  });
  expect(isChecked).toBe(true);
});

/** The names of the items that `holdfast doctor` rejects. */
async function findChecklistFailures(): Promise<readonly string[]> {
  const { out } = await command(['doctor', '--production', '--json'], {
    HOLDFAST_URL: 'https://127.0.0.1:7700',
    HOLDFAST_ADMIN: 'https://127.0.0.1:7800',
    HOLDFAST_TOKEN: read('cluster', 'root.key'),
    HOLDFAST_CA_FILE: join(session.directory, 'cluster', 'ca.pem'),
  });
  const findings = JSON.parse(out) as { readonly ok: boolean; readonly text: string }[];
  return findings.filter(({ ok }) => !ok).map(({ text }) => text.split(':')[0]);
}

/** No process has been restarted at this point. */
async function expectOldCredentialsRefused(): Promise<void> {
  for (const host of HOSTS) {
    for (const url of [`https://${host}:7700${KEYSPACES}`, `https://${host}:7800/v1/job-kinds`]) {
      const asRoot = (age: Age) => findStatus(url, {}, { authorization: `Bearer ${read(age, 'root.key')}` });
      const asBilling = (age: Age) =>
        findStatus(
          url,
          { cert: read(age, 'clients/billing.pem'), key: read(age, 'clients/billing.key') },
          {},
        );
      expect([await asRoot('cluster'), await asRoot('old'), await asBilling('old')]).toEqual([200, 401, 401]);
      expect(await asBilling('cluster')).not.toBe(401);
    }
    for (const url of [`https://${host}:7700`, `https://${host}:7800`, `http://${host}:7721`]) {
      const scrape = (age: Age) =>
        findStatus(`${url}/metrics`, {}, { authorization: `Bearer ${read(age, 'metrics.token')}` });
      expect([await scrape('cluster'), await scrape('old')]).toEqual([200, 401]);
    }
    for (const [role, file] of [
      [PeerRole.client, 'client.token'],
      [PeerRole.node, 'node.token'],
    ] as const) {
      // The greeting names another cluster, which a node says only after it has accepted the token.
      expect(await greet(host, 'cluster', role, credential('cluster', file))).toBe('HF_WRONG_CLUSTER');
      expect(await greet(host, 'cluster', role, credential('old', file))).toBe('HF_UNAUTHENTICATED');
    }
    const token = credential('cluster', 'client.token');
    await expect(greet(host, 'old', PeerRole.client, token)).rejects.toThrow('the connection has ended');
    const { sealed } = (await (await fetch(`http://${host}:7721/key-heat`)).json()) as { sealed: string };
    expect(openText(sealed, token)).toContain('ranges');
    expect(openText(sealed, credential('old', 'client.token'))).toBeUndefined();
  }
}

/** The processes that were never restarted open new connections to the third node, with the current credentials. */
async function expectOwnProcessesAccepted(): Promise<void> {
  const headers = { authorization: `Bearer ${read('cluster', 'root.key')}` };
  const client = new Client('https://127.0.0.1:7700', { connect: { ca: read('cluster', 'ca.pem') } });
  onTestFinished(() => client.close());
  await vi.waitFor(
    async () => {
      const node: unknown = await (await fetch('http://127.0.0.3:7721/status')).json();
      expect(node).toHaveProperty('connected.length', 2);
      const { body } = await client.request({ method: 'GET', path: '/v1/cluster', headers });
      expect(await body.json()).toMatchObject({ members: HOSTS.map(() => ({ connected: true })) });
    },
    { timeout: 60_000, interval: 200 },
  );
}

/** The admin app reads the metrics of every gateway, with the current authority and token. */
async function expectGatewaysInConsole(): Promise<void> {
  const headers = { authorization: `Bearer ${read('cluster', 'root.key')}` };
  const client = new Client('https://127.0.0.1:7800', { connect: { ca: read('cluster', 'ca.pem') } });
  const { body } = await client.request({ method: 'GET', path: '/v1/dashboard/stream?last=10000', headers });
  let events = '';
  const listUp = () => HOSTS.filter((host) => events.includes(`"url":"https://${host}:7700","isUp":true`));
  // The server ends the stream after a minute.
  for await (const chunk of body) {
    events += String(chunk);
    if (listUp().length === HOSTS.length) break;
  }
  await client.destroy();
  expect(listUp()).toEqual(HOSTS);
}

async function findStatus(url: string, identity: object, headers: Record<string, string>): Promise<number> {
  const { origin, pathname: path } = new URL(url);
  const client = new Client(origin, { connect: { ca: read('cluster', 'ca.pem'), ...identity } });
  const { statusCode } = await client.request({ method: 'GET', path, headers });
  await client.destroy();
  return statusCode;
}

/** @returns why the node refuses a greeting */
async function greet(
  host: string,
  certificate: Age,
  role: PeerRole,
  token: string,
): Promise<string | undefined> {
  const [cert, key] = ['node.pem', 'node.key'].map((name) => credential(certificate, name));
  const peer = await RawPeer.open(`${host}:7711`, { cert, key, ca: read('cluster', 'ca.pem') });
  try {
    return (await peer.greet({ role, token, clusterId: new Uint8Array(16).fill(1) })).refusal;
  } finally {
    peer.destroy();
  }
}
