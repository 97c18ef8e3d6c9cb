import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { open } from '@holdfast/client/node';
import { Child, findEntryPoint, freePorts } from '@holdfast/launcher';
import { Client, type Dispatcher } from 'undici';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { TestAuthority } from '../../../libs/base/io-node/testing/certificates.ts';
import { BUNDLES } from '../../framework/launched-cluster.ts';
import { command } from '../../framework/command.ts';

const WAIT = { timeout: 60_000 };
const ROOT_KEY = randomBytes(32).toString('hex');
const AS_ROOT = { authorization: `Bearer ${ROOT_KEY}` };
const KEYS = '/v1/keyspaces/default/keys';
const KEYS_AT_REST = {
  ENCRYPTION_KEY: [1, 2].map(() => randomBytes(32).toString('hex')).join('\n'),
  BACKUP_KEY: randomBytes(32).toString('hex'),
};
const GRANTS = {
  billing: { grants: [{ role: 'write', keyspace: 'default', prefix: 'bills/' }] },
  operator: { grants: [{ role: 'admin', keyspace: '*' }] },
};

const [cluster, servers, callers] = ['cluster', 'servers', 'callers'].map((name) => new TestAuthority(name));
const ca = servers.certificate;
const folder = mkdtempSync(join(tmpdir(), 'holdfast-https-'));
const lines: string[] = [];
let single: Child;
let gateway: string;
let admin: string;

type Identity = { readonly cert: string; readonly key: string };
const [billing, operator] = ['billing', 'operator'].map((name): Identity => {
  const { cert, key } = callers.issue(name);
  return { cert, key };
});

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

/** Replaces files, and waits until the process has read them. @returns its verdict */
async function reload(files: Readonly<Record<string, string>>): Promise<string | undefined> {
  for (const [name, text] of Object.entries(files)) write(name, text);
  lines.length = 0;
  single.signal('SIGHUP');
  const verdict = (): string | undefined => /reload (complete|failed)/.exec(lines.join())?.[1];
  await vi.waitUntil(verdict, WAIT);
  return verdict();
}

beforeAll(async () => {
  const [gatewayPort, adminPort, nodePort, nodeHttpPort] = await freePorts(4);
  [gateway, admin] = [gatewayPort, adminPort].map((port) => `https://127.0.0.1:${port}`);
  const [node, server] = [cluster.issue('node'), servers.issue('server')];
  const files = {
    TLS_CERT: node.cert,
    TLS_KEY: node.key,
    TLS_CA: node.ca,
    HTTPS_CERT: server.cert,
    HTTPS_KEY: server.key,
    HTTPS_CLIENT_CA: callers.certificate,
    HTTPS_CLIENT_GRANTS: JSON.stringify(GRANTS),
    ROOT_KEY,
    ...KEYS_AT_REST,
    WRAPPING_KEY: randomBytes(32).toString('hex'),
    NODE_TOKEN: randomBytes(32).toString('hex'),
  };
  const settings = {
    ...Object.fromEntries(
      Object.entries(files).map(([name, text]) => [`HOLDFAST_${name}_FILE`, write(name, text)]),
    ),
    HOLDFAST_ENV: 'production',
    HOLDFAST_ALLOW_INSECURE: 'open-metrics',
    HOLDFAST_DATA_DIR: join(folder, 'data'),
    HOLDFAST_GATEWAY_PORT: String(gatewayPort),
    HOLDFAST_ADMIN_PORT: String(adminPort),
    HOLDFAST_NODE_1_PORT: String(nodePort),
    HOLDFAST_NODE_1_HTTP_PORT: String(nodeHttpPort),
  };
  single = new Child({ name: 'single', entry: findEntryPoint(BUNDLES, 'single'), settings }, (line) =>
    lines.push(line),
  );
  await vi.waitFor(() => expect(lines.join('\n')).toContain('Holdfast is ready'), WAIT);
});

afterAll(async () => {
  const ending = await single.stop(60_000);
  rmSync(folder, { recursive: true });
  expect(ending.code).toBe(0);
});

describe.each([
  ['HTTP/1.1', false],
  ['HTTP/2', true],
])('over %s', (_version, allowH2) => {
  /** Sends all its requests over one connection. */
  function connect(origin: string, identity?: Identity) {
    const client = new Client(origin, { allowH2, connect: { ca, ...identity } });
    onTestFinished(() => client.destroy());
    const request = (path: string, options: Partial<Dispatcher.RequestOptions> = {}) =>
      client.request({ method: 'GET', path, ...options });
    const status = async (...args: Parameters<typeof request>): Promise<number> => {
      const { statusCode, body } = await request(...args);
      await body.dump();
      return statusCode;
    };
    return { request, status };
  }
  const PUT = { method: 'PUT', body: '1' } as const;

  async function createToken(identity: Identity) {
    const { body } = await connect(gateway, identity).request('/v1/tokens', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ ...GRANTS.billing, expiresInSeconds: 3600 }),
    });
    const { token, expires_at: end } = (await body.json()) as { token: string; expires_at: string };
    return { headers: { authorization: `Bearer ${token}` }, endMs: Date.parse(end) };
  }

  it('stores and returns small and large values', async () => {
    const { request, status } = connect(gateway);
    for (const bytes of [1, 10, 5000, 20_000, 1_000_000, 10]) {
      const body = randomBytes(bytes);
      expect(await status(`${KEYS}/value`, { method: 'PUT', body, headers: AS_ROOT })).toBeLessThan(300);
      const read = await request(`${KEYS}/value`, { headers: AS_ROOT });
      expect(body.equals(await read.body.bytes())).toBe(true);
    }
    expect(await status(`${KEYS}/value`)).toBe(401);
  });

  it('gives a certificate the grants of its name, and no others', async () => {
    const { status } = connect(gateway, billing);
    // From its second request on, a connection takes the fast path.
    for (const key of ['bills/1', 'bills/2']) expect(await status(`${KEYS}/${key}`, PUT)).toBeLessThan(300);
    expect(await status(`${KEYS}/wages/1`, PUT)).toBe(403);
    expect(await connect(admin, billing).status('/v1/nodes')).toBe(403);
    expect(await connect(admin, operator).status('/v1/nodes')).toBe(200);
  });

  it('prefers a token to the certificate, even an invalid one', async () => {
    const { status } = connect(gateway, billing);
    expect(await status(`${KEYS}/wages/1`, { ...PUT, headers: AS_ROOT })).toBeLessThan(300);
    expect(await status(`${KEYS}/bills/1`, { ...PUT, headers: { authorization: 'Bearer x' } })).toBe(401);
  });

  it.each([{ origin: 'https://other.example' }, { 'sec-fetch-site': 'cross-site' }])(
    'ignores the certificate of a browser: %o',
    async (headers) => {
      const { status } = connect(gateway, billing);
      expect(await status(`${KEYS}/bills/1`, PUT)).toBeLessThan(300);
      expect(await status(`${KEYS}/bills/1`, { ...PUT, headers })).toBe(401);
      expect(await connect(admin, operator).status('/v1/nodes', { headers })).toBe(401);
    },
  );

  it.each([
    ['of the authority of the cluster', () => cluster.issue('operator')],
    ['of another authority with the same name', () => new TestAuthority('callers').issue('operator')],
    ['that has expired', () => callers.issue('operator', { notAfter: new Date(Date.now() - 60_000) })],
    ['whose name has no grants', () => callers.issue('stranger')],
  ])('gives no rights to a certificate %s', async (_kind, issue) => {
    const { cert, key } = issue();
    const { status } = connect(gateway, { cert, key });
    expect(await status(`${KEYS}/bills/1`)).toBe(401);
    expect(await status(`${KEYS}/bills/1`, { ...PUT, headers: AS_ROOT })).toBeLessThan(300);
  });

  it.each([
    ['its grants are removed', { HTTPS_CLIENT_GRANTS: '{}' }],
    ['its authority is replaced', { HTTPS_CLIENT_CA: new TestAuthority('next').certificate }],
  ])('ends watches, temporary tokens and the rights of an open connection when %s', async (_when, files) => {
    onTestFinished(async () => {
      await reload({ HTTPS_CLIENT_GRANTS: JSON.stringify(GRANTS), HTTPS_CLIENT_CA: callers.certificate });
    });
    const { status } = connect(gateway, billing);
    expect(await status(`${KEYS}/bills/1`, PUT)).toBeLessThan(300);
    const watch = await connect(gateway, billing).request('/v1/keyspaces/default/watch?prefix=bills/');
    expect(watch.statusCode).toBe(200);
    const { headers } = await createToken(billing);
    expect(await status(`${KEYS}/bills/1`, { headers })).toBe(200);
    expect(await reload(files)).toBe('complete');
    expect(await status(`${KEYS}/bills/1`, { headers })).toBe(401);
    expect(await status(`${KEYS}/bills/1`, PUT)).toBe(401);
    expect(await watch.body.text()).toContain('HF_UNAUTHENTICATED');
  });

  it('tells an untrusted certificate from a missing one in the audit log', async () => {
    const { cert, key } = cluster.issue('operator');
    for (const [identity, reason] of [
      [{ cert, key }, 'invalid'],
      [undefined, 'missing'],
    ] as const) {
      const id = randomBytes(8).toString('hex');
      expect(await connect(admin, identity).status('/v1/nodes', { headers: { 'x-request-id': id } })).toBe(
        401,
      );
      const { request } = connect(gateway);
      await expect
        .poll(
          async () => (await request(`/v1/audit?request_id=${id}`, { headers: AS_ROOT })).body.json(),
          WAIT,
        )
        .toMatchObject({ records: [{ details: { reason } }] });
    }
  });

  // Both versions share this code, and the test has to wait for the end of a certificate.
  if (allowH2) {
    it('ends them when the certificate expires', async () => {
      const notAfter = new Date((Math.floor(Date.now() / 1000) + 15) * 1000);
      const { cert, key } = callers.issue('billing', { notAfter });
      const { request, status } = connect(gateway, { cert, key });
      const watch = await request('/v1/keyspaces/default/watch?prefix=bills/');
      const { headers, endMs } = await createToken({ cert, key });
      expect([watch.statusCode, endMs]).toEqual([200, notAfter.getTime()]);
      expect(await watch.body.text()).toContain('HF_UNAUTHENTICATED');
      expect(await status(`${KEYS}/bills/1`)).toBe(401);
      expect(await status(`${KEYS}/bills/1`, { headers })).toBe(401);
    });
  }

  it('accepts a certificate of an intermediate authority', async () => {
    const intermediate = new TestAuthority('department', callers);
    const { cert, key } = intermediate.issue('billing');
    const { headers } = await createToken({ cert: cert + intermediate.certificate, key });
    expect(await connect(gateway).status(`${KEYS}/bills/1`, { ...PUT, headers })).toBeLessThan(300);
  });

  it('trusts an intermediate authority without its root, and no other one of that root', async () => {
    onTestFinished(async () => void (await reload({ HTTPS_CLIENT_CA: callers.certificate })));
    const [trusted, sibling] = ['trusted', 'sibling'].map((name) => new TestAuthority(name, callers));
    expect(await reload({ HTTPS_CLIENT_CA: trusted.certificate })).toBe('complete');
    const put = (issuer: TestAuthority, chain: string): Promise<number> => {
      const { cert, key } = issuer.issue('billing');
      return connect(gateway, { cert: cert + chain, key }).status(`${KEYS}/bills/1`, PUT);
    };
    for (const chain of ['', trusted.certificate, trusted.certificate + callers.certificate])
      expect(await put(trusted, chain)).toBeLessThan(300);
    expect(await put(sibling, sibling.certificate + callers.certificate)).toBe(401);
    expect(await put(callers, callers.certificate)).toBe(401);
  });

  it('binds a certificate to the authority that has signed it, whatever else its client sends', async () => {
    onTestFinished(async () => void (await reload({ HTTPS_CLIENT_CA: callers.certificate })));
    const next = new TestAuthority('next');
    await reload({ HTTPS_CLIENT_CA: callers.certificate + next.certificate });
    const unrelated = new TestAuthority('callers', new TestAuthority('next'));
    const { status } = connect(gateway, { ...billing, cert: billing.cert + unrelated.certificate });
    expect(await status(`${KEYS}/bills/1`, PUT)).toBeLessThan(300);
    await reload({ HTTPS_CLIENT_CA: next.certificate });
    expect(await status(`${KEYS}/bills/1`, PUT)).toBe(401);
  });

  it('reads the body of a sign-in, which has no token', async () => {
    const body = JSON.stringify({ response: 'code=1', verifier: 'v'.repeat(43) });
    const headers = { 'content-type': 'application/json' };
    const answer = await connect(admin).request('/auth/session', { method: 'POST', body, headers });
    expect(await answer.body.text()).toContain('single sign-on is not configured');
  });

  it('serves the admin app, which reaches the gateway over HTTPS', async () => {
    const { request, status } = connect(admin);
    expect(await status('/healthz')).toBe(200);
    const path = '/v1/gateway/keyspaces/default/keys/proxied';
    const headers = { ...AS_ROOT, 'content-type': 'text/plain' };
    expect(await status(path, { method: 'PUT', body: 'through', headers })).toBeLessThan(300);
    expect(await (await request(path, { headers: AS_ROOT })).body.text()).toBe('through');
  });
});

async function handshake(origin: string, ALPNProtocols: string[] = []) {
  const socket = connectTls({ host: '127.0.0.1', port: Number(new URL(origin).port), ca, ALPNProtocols });
  await once(socket, 'secureConnect');
  const found = { protocol: socket.alpnProtocol, name: socket.getPeerCertificate().subject.CN };
  socket.destroy();
  return found;
}

describe('both servers', () => {
  it('prefer HTTP/2, and answer nothing in clear text', async () => {
    for (const origin of [gateway, admin]) {
      expect((await handshake(origin, ['http/1.1', 'h2'])).protocol).toBe('h2');
      await expect(fetch(`${origin.replace('https', 'http')}/healthz`)).rejects.toThrow('fetch failed');
    }
  });

  it('use a new certificate as soon as its key is there too', async () => {
    const { cert, key } = servers.issue('renewed');
    const names = () => Promise.all([gateway, admin].map(async (origin) => (await handshake(origin)).name));
    expect(await reload({ HTTPS_CERT: cert })).toBe('failed');
    expect(await names()).toEqual(['server', 'server']);
    expect(await reload({ HTTPS_KEY: key })).toBe('complete');
    expect(await names()).toEqual(['renewed', 'renewed']);
  });

  it('keep their certificate when the new one has expired, and warn of one for other names', async () => {
    const deploy = ({ cert, key }: Identity) => reload({ HTTPS_CERT: cert, HTTPS_KEY: key });
    expect(await deploy(servers.issue('old', { notAfter: new Date(Date.now() - 60_000) }))).toBe('failed');
    expect(lines.find((line) => line.includes('reload failed'))).toContain('expired');
    expect((await handshake(gateway)).name).not.toBe('old');
    expect(await deploy(servers.issue('other', { hosts: ['other.example'] }))).toBe('complete');
    expect(lines.join()).toContain('shares no name');
    await deploy(servers.issue('both', { hosts: ['other.example', '127.0.0.1'] }));
    expect(lines.join()).not.toContain('shares no name');
  });

  it('do not report a reload as complete while a new key needs a restart', async () => {
    const key = randomBytes(32).toString('hex');
    for (const [name, text] of Object.entries(KEYS_AT_REST)) {
      expect(await reload({ [name]: `${key}\n${text}` })).toBe('failed');
      expect(lines.join()).toMatch(new RegExp(`HOLDFAST_${name}: .*restart`));
      expect(await reload({ [name]: text })).toBe('complete');
    }
    // The end of a rotation.
    expect(await reload({ ENCRYPTION_KEY: KEYS_AT_REST.ENCRYPTION_KEY.slice(0, 64) })).toBe('complete');
  });

  it('refuse a truncated authority', async () => {
    expect(await reload({ HTTPS_CLIENT_CA: callers.certificate.slice(0, 300) })).toBe('failed');
    expect(await reload({ HTTPS_CLIENT_CA: callers.certificate })).toBe('complete');
  });

  it('keep the certificate of the node when the new one is for another host', async () => {
    const deploy = ({ cert, key }: Identity) => reload({ TLS_CERT: cert, TLS_KEY: key });
    expect(await deploy(cluster.issue('node', { hosts: ['127.0.0.2'] }))).toBe('failed');
    expect(await deploy(cluster.issue('node'))).toBe('complete');
  });

  it('refuse an authority that the cluster has got since the start as that of callers', async () => {
    const next = new TestAuthority('next').certificate;
    expect(await reload({ TLS_CA: cluster.certificate + next })).toBe('complete');
    expect(await reload({ HTTPS_CLIENT_CA: next })).toBe('failed');
    expect(await reload({ HTTPS_CLIENT_CA: callers.certificate })).toBe('complete');
  });

  it('refuse the authority of the cluster as that of callers', async () => {
    expect(await reload({ HTTPS_CLIENT_CA: cluster.certificate })).toBe('failed');
    expect(await reload({ HTTPS_CLIENT_CA: callers.certificate })).toBe('complete');
  });
});

describe('clients', () => {
  it('the library takes an authority and a certificate', async () => {
    await using db = open(gateway, { tls: { ca, ...billing }, deadlineMs: 30_000 });
    await db.keyspace('default').set('bills/library', 7);
    expect((await db.keyspace('default').get('bills/library'))?.value).toBe(7);
  });

  it('the library sends nothing to a server that it does not trust', async () => {
    await using db = open(gateway, { token: ROOT_KEY, deadlineMs: 300 });
    await expect(db.keyspace('default').set('untrusted', 7)).rejects.toMatchObject({
      outcome: 'not_applied',
    });
  });

  it('the command line takes them too, for gateways and the admin app', async () => {
    const environment = { HOLDFAST_URL: gateway, HOLDFAST_ADMIN: admin, HOLDFAST_CA_FILE: write('ca', ca) };
    const identity = [
      '--client-cert',
      write('cert', operator.cert),
      '--client-key',
      write('key', operator.key),
    ];
    for (const args of [
      ['put', 'a', 'b'],
      ['range', 'list'],
      ['job', 'list'],
    ])
      expect(await command([...args, ...identity], environment)).toMatchObject({ code: 0 });
    expect((await command(['doctor', ...identity], environment)).out).toMatch(/^ok /m);
    const { err } = await command(['job', 'list', '--admin', admin], { HOLDFAST_TOKEN: ROOT_KEY });
    expect(err).toContain('A private authority is read from --ca');
  });
});
