import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createAccess, tokenSettings } from '@holdfast/access';
import { SystemClock } from '@holdfast/io-node';
import { createLogger } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { SyntheticCluster } from '../../testing/synthetic-cluster.ts';
import type { CallerHandles } from '../access/caller-handles.ts';
import { createAdminApp } from '../admin-app.ts';
import { Collector } from './collector.ts';
import { WebConsole } from './web-console.ts';
import { GatewayConnections } from './gateway-connections.ts';

const rootKey = 'the-root-key-of-a-test-with-many-characters';
const headers = { authorization: `Bearer ${rootKey}` };
const webDirectory = mkdtempSync(join(tmpdir(), 'holdfast-web-'));
const collector = new Collector(new SyntheticCluster(3, 6));

interface Passed {
  readonly url: string | undefined;
  readonly method: string | undefined;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: string;
}
const permitBulkRead = vi.fn(async (_ids: readonly number[]) => undefined);
let passed: Passed;
let gateway: Server;
let app: NestFastifyApplication;
let webConsole: WebConsole;
let url: string;

beforeAll(async () => {
  mkdirSync(join(webDirectory, 'assets'));
  writeFileSync(join(webDirectory, 'index.html'), '<!doctype html>the page');
  writeFileSync(join(webDirectory, 'assets', 'main-1.js'), 'the script');
  gateway = createServer((request, response) => {
    let body = '';
    request.on('data', (chunk: Buffer) => (body += chunk.toString()));
    request.on('end', () => {
      passed = { url: request.url, method: request.method, headers: request.headers, body };
      response.setHeader('set-cookie', 'a=b').setHeader('etag', '"7"').setHeader('content-type', 'text/html');
      response.writeHead(412).end('<script>alert(1)</script>');
    });
  });
  await new Promise<void>((resolve) => gateway.listen(0, '127.0.0.1', resolve));
  const away = createServer().listen(0, '127.0.0.1');
  await once(away, 'listening');
  const gateways = [away, gateway].map((one) => `http://127.0.0.1:${(one.address() as AddressInfo).port}`);
  away.close();
  const log = createLogger({ app: 'admin', level: 'silent' });
  const client = { execute: () => Promise.reject(new HoldfastError('HF_UNAVAILABLE')) };
  const access = createAccess(z.object(tokenSettings).parse({ rootKey }), client, new SystemClock(), log);
  webConsole = new WebConsole({ collector, gateways, connections: new GatewayConnections(), webDirectory });
  app = await createAdminApp({
    nodes: { list: [] },
    access,
    metrics: [],
    handles: { forRequest: () => ({ permitBulkRead }) } as unknown as CallerHandles,
    webConsole,
    log,
  });
  await app.listen(0, '127.0.0.1');
  url = await app.getUrl();
  await collector.poll();
});

afterAll(async () => {
  webConsole.close();
  await app.close();
  gateway.close();
  rmSync(webDirectory, { recursive: true });
});

describe('the page', () => {
  it('is there without a token, under a strict policy', async () => {
    const page = await fetch(`${url}/`);
    expect(await page.text()).toContain('the page');
    const policy = page.headers.get('content-security-policy');
    expect(policy).toContain("default-src 'none'; script-src 'self'");
    expect(policy).toContain("require-trusted-types-for 'script'");
    expect(policy).not.toContain('unsafe');
    const script = await fetch(`${url}/assets/main-1.js`);
    expect(await script.text()).toBe('the script');
    expect(script.headers.get('cache-control')).toContain('immutable');
    expect((await fetch(`${url}/assets/..%2findex.html`)).status).toBe(404);
  });
});

describe('what it shows', () => {
  it('needs a token', async () => {
    for (const path of ['stream?last=60000', 'heatmap?last=60000&kind=reads']) {
      expect((await fetch(`${url}/v1/dashboard/${path}`)).status).toBe(401);
    }
    expect((await fetch(`${url}/v1/gateway/keyspaces`)).status).toBe(401);
  });

  it('sends the history as events first, and then the result of each poll', async () => {
    const abort = new AbortController();
    const answer = await fetch(`${url}/v1/dashboard/stream?last=60000`, { headers, signal: abort.signal });
    expect(answer.headers.get('content-type')).toContain('text/event-stream');
    const names: string[] = [];
    const decoder = new TextDecoder();
    for await (const chunk of answer.body!) {
      const text = decoder.decode(chunk as Uint8Array, { stream: true });
      names.push(...Array.from(text.matchAll(/^event: (\w+)$/gm), ([, name = '']) => name));
      if (names.length === 4) void collector.poll();
      if (names.length > 4) break;
    }
    expect(names.slice(0, 5)).toEqual(['history', 'events', 'state', 'ranges', 'state']);
    abort.abort();
  });

  it('ends after a minute, so that the key is checked again', async () => {
    const answer = await fetch(`${url}/v1/dashboard/stream?last=60000`, { headers });
    const text = answer.text();
    for (let second = 0; second < 60; second++) await collector.poll();
    expect((await text).match(/^event: state$/gm)).toHaveLength(61);
  });

  it('rejects a page beyond the limit', async () => {
    const abort = new AbortController();
    const open = (signal: AbortSignal): Promise<Response> =>
      fetch(`${url}/v1/dashboard/stream?last=60000`, { headers, signal });
    await Promise.all(Array.from({ length: 64 }, async () => open(abort.signal)));
    const refused = await open(abort.signal);
    expect(await refused.json()).toMatchObject({ code: 'HF_OVERLOADED' });
    abort.abort();
  });

  it('reports the keyspaces whose keys the heatmap shows to the handle of its caller', async () => {
    // A key of the tree begins with a tag and the id of its keyspace.
    const column = { atMs: 0, reads: new Map([['d\0\0\0\u0007k', 1]]), writes: new Map() };
    vi.spyOn(collector.heat, 'columns', 'get').mockReturnValueOnce([column]);
    const map = await fetch(`${url}/v1/dashboard/heatmap?from=0&to=10000&kind=reads`, { headers });
    expect(await map.json()).toMatchObject({ rows: [{ keyspace: 7, first: 'k' }] });
    expect(permitBulkRead).toHaveBeenLastCalledWith([7]);
  });

  it('names the invalid part of a request', async () => {
    for (const query of ['', '?last=5', '?from=5&to=1', '?last=60000']) {
      const answer = await fetch(`${url}/v1/dashboard/heatmap${query}`, { headers });
      expect(answer.status).toBe(400);
      expect(await answer.json()).toMatchObject({ code: 'HF_BAD_REQUEST', outcome: 'not_applied' });
    }
    const map = await fetch(`${url}/v1/dashboard/heatmap?last=60000&kind=reads`, { headers });
    expect(await map.json()).toMatchObject({ stepMs: 10_000, rows: expect.any(Array) });
  });
});

describe('the way to a gateway', () => {
  it('forwards requests unchanged, and responses do not count as documents of this origin', async () => {
    const answer = await fetch(`${url}/v1/gateway/keyspaces/a%20b/keys/YQ?key_encoding=base64url`, {
      method: 'PUT',
      headers: { ...headers, 'if-match': '"6"', 'content-type': 'application/json', cookie: 'secret' },
      body: '{"a": 1}',
    });
    expect(passed).toMatchObject({
      url: '/v1/keyspaces/a%20b/keys/YQ?key_encoding=base64url',
      method: 'PUT',
      headers: {
        authorization: headers.authorization,
        'if-match': '"6"',
        'content-type': 'application/json',
      },
      body: '{"a": 1}',
    });
    expect(passed.headers['cookie']).toBeUndefined();
    expect(answer.status).toBe(412);
    expect(answer.headers.get('etag')).toBe('"7"');
    expect(answer.headers.get('set-cookie')).toBeNull();
    expect(answer.headers.get('content-security-policy')).toBe("default-src 'none'; sandbox");
    expect(answer.headers.get('x-content-type-options')).toBe('nosniff');
  });
});
