import { generateKeyPairSync, randomUUID, sign } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FULL_SCALE_ONLY, IS_FULL_SCALE } from '@holdfast/io/test-scale';
import { until } from '@holdfast/launcher';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WAIT_MS_MAX, LaunchedCluster } from '../../framework/launched-cluster.ts';
import { Http, parseBody, keyPath } from '../../framework/http.ts';
import { connect } from '../../framework/patient-client.ts';

let cluster: LaunchedCluster;
const issuer = generateKeyPairSync('ed25519');
const folder = mkdtempSync(join(tmpdir(), 'holdfast-jwks-'));
beforeAll(async () => {
  const keys = join(folder, 'jwks.json');
  const jwk = { ...issuer.publicKey.export({ format: 'jwk' }), alg: 'EdDSA' };
  writeFileSync(keys, JSON.stringify({ keys: [jwk] }));
  cluster = await LaunchedCluster.start({
    // Only tests at the full scale end processes.
    isSingle: !IS_FULL_SCALE,
    gatewaySettings: {
      HOLDFAST_JWT_KEYS: keys,
      HOLDFAST_JWT_AUDIENCE: 'holdfast',
    },
  });
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true });
});

/** A token of the identity provider, issued now. */
function newJwt(claims: object): string {
  const seconds = Math.floor(Date.now() / 1000);
  const parts = [
    { alg: 'EdDSA' },
    { jti: randomUUID(), sub: 'ada', aud: 'holdfast', iat: seconds, exp: seconds + 600, ...claims },
  ];
  const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  return `${text}.${sign(null, Buffer.from(text), issuer.privateKey).toString('base64url')}`;
}

interface ApiKey {
  readonly id: string;
  readonly key: string;
  readonly prefix: string;
  readonly state: string;
}

const JSON_HEADERS = { 'content-type': 'application/json' };

async function newKey(body: object): Promise<ApiKey> {
  const answer = await cluster.http.request('POST', '/v1/api-keys', {
    body: JSON.stringify(body),
    headers: JSON_HEADERS,
  });
  expect(answer.status).toBe(201);
  expect(answer.headers['cache-control']).toBe('no-store');
  return parseBody(answer) as ApiKey;
}

async function withKey<T>(key: string, work: (http: Http) => Promise<T>): Promise<T> {
  const http = new Http(cluster.gatewayUrl, key);
  try {
    return await work(http);
  } finally {
    await http.close();
  }
}

describe('an API key', () => {
  const grants = [{ role: 'write', keyspace: 'default', prefix: 'acme/' }];

  it('does what it is granted, and nothing beside', async () => {
    await cluster.http.put('beta/1', 'secret');
    const { key } = await newKey({ name: 'ci', tenant: 'acme', grants });
    await withKey(key, async (http) => {
      expect((await http.put('acme/1', 'mine')).status).toBe(200);
      expect((await http.get('acme/1')).body.toString()).toBe('mine');
      const foreign = await http.get('beta/1');
      const absent = await http.get('acme/absent');
      expect(foreign.status).toBe(404);
      expect(foreign.problem.code).toBe(absent.problem.code);
      expect((await http.put('beta/1', 'x')).problem).toMatchObject({ status: 403, code: 'HF_FORBIDDEN' });
      for (const path of ['/v1/api-keys', '/v1/api-keys/0000000000000000'])
        expect((await http.request('GET', path)).status).toBe(403);
      const more = await http.request('POST', '/v1/api-keys', {
        headers: JSON_HEADERS,
        body: JSON.stringify({ tenant: 'x', grants }),
      });
      expect(more.status).toBe(403);
    });
    expect((await cluster.http.get('beta/1')).body.toString()).toBe('secret');
  });

  it('ends with the keyspace that it was granted, whatever is made under the name', async () => {
    const path = '/v1/keyspaces/proj';
    const make = () =>
      cluster.http.request('POST', '/v1/keyspaces', { headers: JSON_HEADERS, body: '{"name":"proj"}' });
    const asked = { tenant: 'acme', grants: [{ role: 'admin', keyspace: 'proj' }] };
    const early = { headers: JSON_HEADERS, body: JSON.stringify(asked) };
    expect((await cluster.http.request('POST', '/v1/api-keys', early)).status).toBe(404);
    expect((await make()).status).toBe(201);
    const { key } = await newKey(asked);
    const put = (http: Http) => http.request('PUT', `${path}/keys/k`, { body: 'of the new owner' });
    await withKey(key, async (http) => {
      expect((await put(http)).status).toBe(200);
      expect((await cluster.http.request('DELETE', `${path}?confirm=proj`)).status).toBe(202);
      expect((await make()).status).toBe(201);
      expect((await put(cluster.http)).status).toBe(200);
      const post = (route: string, json: object | string) => {
        const body = typeof json === 'string' ? json : JSON.stringify(json);
        return http.request('POST', route, { headers: JSON_HEADERS, body });
      };
      const get = { op: 'get', keyspace: 'proj', key: 'k' };
      const answers = [
        await http.request('GET', `${path}/keys/k`),
        await put(http),
        await http.request('DELETE', `${path}/keys/k`),
        await http.request('GET', `${path}/keys?prefix=`),
        await http.request('DELETE', `${path}/keys?prefix=`),
        await http.request('GET', `${path}?settings`),
        await http.request('PATCH', path, { headers: JSON_HEADERS, body: '{"retention_ms":1}' }),
        await http.request('DELETE', `${path}?confirm=proj`),
        await post('/v1/transactions', `{"then":[${JSON.stringify(get)}]}`),
        await post('/v1/query', { query: 'SELECT * FROM proj' }),
        await http.request('GET', `${path}/indexes`),
      ];
      expect(answers.map(({ status }) => status)).toEqual(answers.map(() => 404));
      expect((await post('/v1/batch', { operations: [get] })).body.toString()).toContain('"status":404');
      expect((await http.request('GET', `${path}/watch`)).body.toString()).toContain('HF_KEYSPACE_NOT_FOUND');
      expect((await http.request('GET', '/v1/keyspaces')).body.toString()).not.toContain('proj');
    });
    await withKey((await newKey(asked)).key, async (http) => {
      expect((await http.request('GET', `${path}/keys/k`)).body.toString()).toBe('of the new owner');
    });
  });

  it('is shown once, listed without its secret, and stored hashed', async () => {
    const { id, key, prefix } = await newKey({ name: 'shown', tenant: 'acme', grants });
    expect(key.startsWith(prefix)).toBe(true);
    const list = await cluster.http.request('GET', '/v1/api-keys?limit=1000');
    expect(list.body.toString()).toContain(id);
    expect(list.body.toString()).not.toContain(key.slice(-20));
    expect(list.body.toString()).not.toContain('digest');
    const one = await cluster.http.request('GET', `/v1/api-keys/${id}`);
    expect(parseBody(one)).toMatchObject({
      id,
      prefix,
      name: 'shown',
      tenant: 'acme',
      state: 'active',
      grants,
    });
    expect((await cluster.http.request('GET', '/v1/api-keys/0000000000000000')).status).toBe(404);
  });

  it('is listed page by page', async () => {
    for (const name of ['a', 'b', 'c']) await newKey({ name, tenant: 'pages', grants: [] });
    const ids: string[] = [];
    for (let after = '', pages = 0; pages < 100; pages++) {
      const answer = await cluster.http.request('GET', `/v1/api-keys?limit=2${after}`);
      const page = parseBody(answer) as { keys: ApiKey[]; next?: string };
      ids.push(...page.keys.map(({ id }) => id));
      if (page.next === undefined) break;
      after = `&after=${page.next}`;
    }
    expect(ids).toEqual(ids.toSorted());
    expect(new Set(ids).size).toBe(ids.length);
    expect(ids.length).toBeGreaterThanOrEqual(3);
  });

  it('is refused once it is revoked, and stays listed', async () => {
    const { id, key } = await newKey({ tenant: 'acme', grants });
    await withKey(key, async (http) => {
      expect((await http.put('acme/2', 'x')).status).toBe(200);
      const revoked = await cluster.http.request('DELETE', `/v1/api-keys/${id}`);
      expect(parseBody(revoked)).toMatchObject({ id, state: 'revoked' });
      expect((await http.get('acme/2')).status).toBe(401);
      const again = await cluster.http.request('DELETE', `/v1/api-keys/${id}`);
      expect(parseBody(again)).toEqual(parseBody(revoked));
    });
  });

  it('takes its open watches with it', async () => {
    const { id, key } = await newKey({ tenant: 'acme', grants });
    const response = await fetch(`${cluster.gatewayUrl}/v1/keyspaces/default/watch?prefix=acme/`, {
      headers: { authorization: `Bearer ${key}` },
    });
    expect(response.status).toBe(200);
    await cluster.http.request('DELETE', `/v1/api-keys/${id}`);
    expect(await response.text()).toContain('HF_UNAUTHENTICATED');
  });

  it('ends when it expires', FULL_SCALE_ONLY, async () => {
    const { key, id } = await newKey({ tenant: 'acme', grants, expiresInSeconds: 5 });
    await withKey(key, async (http) => {
      expect((await http.put('acme/3', 'x')).status).toBe(200);
      await until('the key has ended', WAIT_MS_MAX, async () => (await http.get('acme/3')).status === 401);
    });
    expect(parseBody(await cluster.http.request('GET', `/v1/api-keys/${id}`))).toMatchObject({
      state: 'expired',
    });
  });

  it('is made of what is understood alone', async () => {
    for (const body of [
      '',
      '{',
      '[]',
      '{}',
      '{"tenant":"a/b","grants":[]}',
      '{"tenant":"x","grants":[{"role":"root","keyspace":"x"}]}',
      '{"tenant":"x","grants":[],"expiresInSeconds":0}',
      '{"tenant":"x","grants":[],"surprise":1}',
      '{"tenant":"x","tenant":"y","grants":[]}',
    ]) {
      const answer = await cluster.http.request('POST', '/v1/api-keys', { body, headers: JSON_HEADERS });
      expect(answer.problem).toMatchObject({ status: 400, code: 'HF_BAD_REQUEST' });
    }
  });

  it('works through the client library', async () => {
    const { key } = await newKey({ tenant: 'acme', grants });
    await using db = await connect(cluster.gatewayUrl, { token: key });
    await db.keyspace('default').set('acme/client', { by: 'client' });
    expect((await db.keyspace('default').get('acme/client'))?.value).toEqual({ by: 'client' });
    await expect(db.keyspace('default').set('beta/client', 1)).rejects.toMatchObject({
      code: 'HF_FORBIDDEN',
    });
  });

  it('lives on when a node dies', FULL_SCALE_ONLY, async () => {
    const { key } = await newKey({ tenant: 'acme', grants });
    await withKey(key, async (http) => {
      expect((await http.put('acme/4', 'x')).status).toBe(200);
      const leader = await cluster.findLeader(1);
      await cluster.end(leader, 'SIGKILL');
      await until('the key works', WAIT_MS_MAX, async () => (await http.put('acme/4', 'y')).status === 200);
      await cluster.restart(leader);
    });
  });
});

describe('a JWT', () => {
  it('ends with the keyspace that it names', async () => {
    const path = '/v1/keyspaces/ward';
    const renew = async (value: string): Promise<void> => {
      const body = JSON.stringify({ name: 'ward' });
      await cluster.http.request('POST', '/v1/keyspaces', { headers: JSON_HEADERS, body });
      expect((await cluster.http.request('PUT', `${path}/keys/k`, { body: value })).status).toBe(200);
    };
    const read = (token: string): Promise<string> =>
      withKey(token, async (http) => {
        const answer = await http.request('GET', `${path}/keys/k`);
        return answer.status === 200 ? answer.body.toString() : answer.problem.code;
      });
    const scope = 'holdfast:read:ward';
    await renew('of the first owner');
    const first = newJwt({ scope });
    expect(await read(first)).toBe('of the first owner');
    const last = newJwt({ scope });
    await cluster.http.request('DELETE', `${path}?confirm=ward`);
    await until('the name is free', WAIT_MS_MAX, async () => {
      return (await cluster.http.request('GET', path)).status === 404;
    });
    await renew('of the new owner');
    expect(await read(first)).toBe('HF_KEYSPACE_NOT_FOUND');
    expect(await read(last)).toBe('HF_KEYSPACE_NOT_FOUND');
    expect(await read(newJwt({ scope, iat: Math.floor(Date.now() / 1000) - 60 }))).toBe(
      'HF_KEYSPACE_NOT_FOUND',
    );
    expect(await read(newJwt({ scope }))).toBe('of the new owner');
  });
});

describe('usage', () => {
  interface Usage {
    readonly tenant: string;
    readonly total: Readonly<Record<string, number>>;
    readonly days: readonly unknown[];
  }

  it('is visible to the tenant, and survives a restart of the gateway', FULL_SCALE_ONLY, async () => {
    const { key } = await newKey({
      tenant: 'metered',
      grants: [{ role: 'write', keyspace: 'default', prefix: 'm/' }],
    });
    await withKey(key, async (http) => {
      for (let i = 0; i < 5; i++) await http.put(`m/${i}`, 'four');
      await http.get('m/1');
      const before = parseBody(await http.request('GET', '/v1/usage')) as Usage;
      expect(before).toMatchObject({
        tenant: 'metered',
        total: { puts: 5, gets: 1, bytes_in: 20, requests: 6 },
      });
      await cluster.end('gateway', 'SIGTERM');
    });
    await cluster.restart('gateway');
    await withKey(key, async (http) => {
      await http.put('m/6', 'four');
      const after = parseBody(await http.request('GET', '/v1/usage')) as Usage;
      // The question itself was the seventh request of the gateway before.
      expect(after).toMatchObject({
        tenant: 'metered',
        total: { puts: 6, gets: 1, bytes_in: 24, requests: 8 },
      });
      expect((await http.request('GET', '/v1/usage?tenant=acme')).status).toBe(403);
      expect((await http.request('GET', '/v1/usage?from=yesterday')).status).toBe(400);
    });
    const answer = await cluster.http.request('GET', '/v1/usage?tenant=metered');
    expect(parseBody(answer)).toMatchObject({ tenant: 'metered', total: { puts: 6 } });
  });
});

describe('limits', () => {
  it('turn away what comes too fast, and let in what waits', async () => {
    const { key } = await newKey({
      tenant: 'slow',
      grants: [{ role: 'write', keyspace: 'default' }],
      limits: { requestsPerSecond: 2 },
    });
    await withKey(key, async (http) => {
      const answers = await Promise.all(Array.from({ length: 20 }, () => http.put('limited', 'x')));
      const refused = answers.filter(({ status }) => status === 429);
      expect(answers.filter(({ status }) => status === 200).length).toBeGreaterThanOrEqual(2);
      expect(refused.length).toBeGreaterThanOrEqual(10);
      expect(refused[0]?.problem).toMatchObject({ code: 'HF_QUOTA_EXCEEDED', outcome: 'not_applied' });
      expect(refused[0]?.headers).toMatchObject({
        'retry-after': '1',
        'ratelimit-policy': '"requests";q=2;w=1',
      });
      await until('it is let in', WAIT_MS_MAX, async () => (await http.put('limited', 'x')).status === 200);
    });
  });
});

describe('without a key', () => {
  it('nothing is revealed', async () => {
    const http = new Http(cluster.gatewayUrl);
    for (const path of [keyPath('k'), '/v1/api-keys']) {
      const { status, headers, problem } = await http.request('GET', path);
      expect({ status, code: problem.code }).toEqual({ status: 401, code: 'HF_UNAUTHENTICATED' });
      expect(headers['www-authenticate']).toBe('Bearer');
    }
    await http.close();
  });
});
