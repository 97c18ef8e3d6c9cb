import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { bytes, type GatewayClient } from '@holdfast/client';
import { MESSAGE_BYTES_MAX } from '@holdfast/coordination';
import { FULL_SCALE_ONLY, IS_FULL_SCALE } from '@holdfast/io/test-scale';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '@holdfast/wire';
import { Webhook } from 'standardwebhooks';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { ROOT, LaunchedCluster, sharedProcess, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { createApiKey } from '../../framework/api-keys.ts';
import { command } from '../../framework/command.ts';
import { connectToGateway } from '../../framework/patient-client.ts';
import { pythonSkipReason, runPython } from '../../framework/python.ts';
import { type Received, startReceiver } from '../../framework/webhook-receiver.ts';

const POLL = { timeout: WAIT_MS_MAX };

let cluster: LaunchedCluster;
let db: GatewayClient;
beforeAll(async () => {
  cluster = await sharedProcess();
  db = await cluster.connect('http://');
});
afterAll(() => db.close());

/** The body that the library returns, or null if it refuses the request. */
type Verify = (secret: string, request: Received) => unknown;

const verifyInJavaScript: Verify = (secret, { body, headers }) => {
  try {
    return new Webhook(secret).verify(body, headers);
  } catch {
    return null;
  }
};

const PYTHON_RECEIVER = `
import json, sys
from standardwebhooks import Webhook, WebhookVerificationError
try:
    print(json.dumps(Webhook(sys.argv[1]).verify(sys.argv[2].encode(), json.loads(sys.argv[3]))))
except WebhookVerificationError:
    print("null")`;

const verifyInPython: Verify = async (secret, { body, headers }) =>
  JSON.parse(await runPython(['-c', PYTHON_RECEIVER, secret, body, JSON.stringify(headers)])) as unknown;

it.for([
  { language: 'JavaScript', verify: verifyInJavaScript },
  // `npm test` needs no Python.
  ...(IS_FULL_SCALE
    ? [{ language: 'Python', verify: verifyInPython, skipReason: pythonSkipReason('standardwebhooks') }]
    : []),
])(
  'standardwebhooks for $language verifies deliveries before, during and after a rotation',
  async ({ language, verify, skipReason }, { skip }) => {
    skip(skipReason !== undefined, skipReason);
    const { url, next } = await startReceiver();
    const body = { text: 'Zoë 🦊' };
    /** The first request with this number of signatures, because a change takes a moment. */
    const deliver = async (signatures: number): Promise<Received> => {
      await db.queue(language).enqueue(body);
      const request = await next();
      return request.headers['webhook-signature'].split(' ').length === signatures
        ? request
        : deliver(signatures);
    };
    const verifyAll = (request: Received, ...secrets: readonly string[]) =>
      Promise.all(secrets.map(async (secret) => await verify(secret, request)));

    const { secret: first = '' } = await db.webhooks.set('default', language, { url });
    const before = await deliver(1);
    const { secret: second, overlapEndsAtMs } = await db.webhooks.rotate('default', language);
    expect(overlapEndsAtMs).toBeGreaterThan(Date.now() + 86_000_000);
    const during = await deliver(2);
    const { secret: third } = await db.webhooks.rotate('default', language, { overlapMs: 0 });
    const after = await deliver(1);

    expect(await verifyAll(before, first, second)).toEqual([body, null]);
    expect(await verifyAll(during, first, second, third)).toEqual([body, body, null]);
    expect(await verifyAll(after, first, second, third)).toEqual([null, null, body]);
    expect(await verifyAll({ ...after, body: '{}' }, third)).toEqual([null]);
  },
);

it('sends a CloudEvent as the reference shows it, with every digit of the body', async () => {
  const { url, next } = await startReceiver();
  const { secret = '' } = await db.webhooks.set('default', 'orders/paid', { url, format: 'cloudevents' });
  const message = { body: '{"order":9007199254740993}', group: 'customer/7' };
  await db.coordination.enqueue({ keyspace: 'default', name: 'orders/paid' }, [message]);
  const request = await next();
  const guide = readFileSync(join(ROOT, 'docs', 'reference', 'webhooks.md'), 'utf8');
  expect(verifyInJavaScript(secret, request)).toEqual({
    ...(JSON.parse(/```json\n([^`]+)/.exec(guide)?.[1] ?? '') as object),
    id: request.headers['webhook-id'],
    time: expect.stringMatching(/^[\d-]{10}T[\d:]{8}\.\d{3}Z$/) as string,
    data: { group: 'customer/7', body: { order: 2 ** 53 } },
  });
  expect(request.body).toContain(message.body);
  expect(request.headers['content-type']).toBe('application/cloudevents+json');
});

it('delivers the largest message with its length', async () => {
  const { url, next } = await startReceiver();
  const { secret = '' } = await db.webhooks.set('default', 'large', { url });
  const body = 'é'.repeat(MESSAGE_BYTES_MAX / 2 - 1);
  await db.queue('large').enqueue(body);
  const request = await next();
  expect(request.headers['content-length']).toBe(String(MESSAGE_BYTES_MAX));
  expect(verifyInJavaScript(secret, request)).toBe(body);
});

it(
  'pushes the largest events of a change feed completely, and in order after a failure',
  FULL_SCALE_ONLY,
  async () => {
    const statuses = [500];
    const { url, next } = await startReceiver(({ response }) =>
      response.writeHead(statuses.shift() ?? 200).end(),
    );
    await db.keyspaces.create('files');
    const files = db.keyspace('files', bytes);
    const { secret = '' } = await db.webhooks.set('files', 'changes', { url });
    await files.feeds.put('all', { queue: 'changes', backoffMs: 1 });
    const key = 'k'.repeat(KEY_BYTES_MAX);
    const values = [0xfe, 0xff].map((byte) => Buffer.alloc(VALUE_BYTES_MAX, byte));
    for (const value of values) await files.set(key, value);
    await files.delete(key);

    type Side = { readonly base64: string } | null;
    const identify = (side: Side) =>
      side && values.findIndex((value) => value.toString('base64') === side.base64);
    const events = [];
    for (let i = 0; i < 4; i++) {
      const event = verifyInJavaScript(secret, await next()) as { key: string; old: Side; new: Side };
      events.push([event.key === key, identify(event.old), identify(event.new)]);
    }
    expect(events).toEqual([
      [true, null, 0],
      [true, null, 0],
      [true, 0, 1],
      [true, 1, null],
    ]);
  },
);

it('sends over HTTPS only if it trusts the certificate', FULL_SCALE_ONLY, async () => {
  // Two authorities with a certificate each. The gateway trusts the first.
  const setups = mkdtempSync(join(tmpdir(), 'holdfast-webhooks-'));
  onTestFinished(() => rmSync(setups, { recursive: true }));
  for (const name of ['trusted', 'unknown']) await command(['init', join(setups, name), '127.0.0.1'], {});
  const gatewaySettings = {
    HOLDFAST_WEBHOOK_ALLOW: '127.0.0.1',
    NODE_EXTRA_CA_CERTS: join(setups, 'trusted', 'ca.pem'),
  };
  await using own = await LaunchedCluster.start({ isSingle: true, gatewaySettings });
  await using db = await own.connect('http://');
  const push = async (name: string) => {
    const [cert, key] = ['https.pem', 'https.key'].map((file) =>
      readFileSync(join(setups, name, 'node-1', 'credentials', file)),
    );
    const receiver = await startReceiver(undefined, { cert, key });
    await db.webhooks.set('default', name, { url: receiver.url });
    await db.queue(name).enqueue(1, { maxAttempts: 1 });
    return receiver;
  };
  expect(await (await push('trusted')).next()).toMatchObject({ body: '1' });
  const { requests } = await push('unknown');
  await expect
    .poll(() => Array.fromAsync(db.queue('unknown').messages('dead')), POLL)
    .toMatchObject([{ error: expect.stringMatching(/CERT|SIGNATURE/) as string }]);
  expect(requests).toEqual([]);
});

it('follows no redirect, keeps the id through retries and a redrive, and counts the requests', async () => {
  const statuses = [301, 307, 200];
  const { url, requests } = await startReceiver(({ response }) =>
    response.writeHead(statuses.shift() ?? 200, { location: '/moved' }).end(),
  );
  await db.webhooks.set('default', 'moved', { url: `${url}/hook?token=t` });
  const queue = db.queue('moved');
  await queue.enqueue(1, { maxAttempts: 2, backoffMs: 1 });
  await expect
    .poll(() => Array.fromAsync(queue.messages('dead')), POLL)
    .toMatchObject([{ error: 'the response has the status 307, and redirects are not followed' }]);
  await queue.redrive();
  await expect.poll(() => queue.stats(), POLL).toMatchObject({ waiting: 0, inFlight: 0, dead: 0 });
  expect(
    requests.map(({ method, path, body, headers }) => [method, path, body, headers['webhook-id']]),
  ).toEqual(Array(3).fill(['POST', '/hook?token=t', '1', requests[0].headers['webhook-id']]));
  const metrics = (await cluster.http.request('GET', '/metrics')).body.toString();
  for (const sample of ['outcome="failed"} 2', 'outcome="delivered"} 1'])
    expect(metrics).toContain(`holdfast_webhook_requests_total{keyspace="default",queue="moved",${sample}`);
});

it('returns a secret once, and neither logs nor audits it', async () => {
  const settings = { url: 'http://127.0.0.1:1/path-token', paused: true };
  expect((await db.webhooks.set('default', 'once', settings)).secret).toMatch(/^whsec_[\w+/]{64}$/);
  await db.webhooks.rotate('default', 'once');
  const shown = [
    await db.webhooks.set('default', 'once', settings),
    await db.webhooks.describe('default', 'once'),
    await db.webhooks.list('default'),
  ];
  expect(shown[1]).toMatchObject({ ...settings, format: 'plain', timeoutMs: 15_000, concurrency: 4 });
  const readAudit = async (): Promise<string> =>
    String((await cluster.http.request('GET', '/v1/audit?limit=1000')).body);
  await expect.poll(readAudit, POLL).toContain('"origin":"http://127.0.0.1:1"');
  const recorded = (await readAudit()) + cluster.log;
  expect(recorded + JSON.stringify(shown)).not.toContain('whsec_');
  expect(recorded).not.toContain('path-token');
});

it('is closed to administrators of the keyspace', async () => {
  const { key } = await db.access.createKey({
    tenant: 'a',
    grants: [{ role: 'admin', keyspace: 'default' }],
  });
  await using other = await connectToGateway(cluster.gatewayUrl, { token: key });
  const { webhooks } = other;
  const results = await Promise.allSettled([
    webhooks.set('default', 'once', { url: 'http://127.0.0.1:1' }),
    webhooks.describe('default', 'once'),
    webhooks.list('default'),
    webhooks.rotate('default', 'once'),
    webhooks.delete('default', 'once'),
  ]);
  expect(results).toMatchObject(Array(5).fill({ reason: { code: 'HF_FORBIDDEN' } }));
});

it.each([
  { url: 'http://169.254.169.254/latest' },
  { url: 'https://93.184.215.14' },
  { url: 'file:///etc/passwd' },
  { url: 'http://user:password@127.0.0.1' },
  { url: 'http://127.0.0.1/#fragment' },
  { url: `http://127.0.0.1/${'é'.repeat(400)}` },
  { url: 'nowhere' },
  { url: 'http://127.0.0.1', concurrency: 65 },
  { url: 'http://127.0.0.1', timeoutMs: 60_001 },
])('refuses invalid settings, and stores nothing: %#', async (settings) => {
  await expect(db.webhooks.set('default', 'invalid', settings)).rejects.toMatchObject({
    code: 'HF_BAD_REQUEST',
  });
  await expect(db.webhooks.describe('default', 'invalid')).rejects.toMatchObject({ code: 'HF_NOT_FOUND' });
});

it('holdfast webhook takes a webhook through its life', async () => {
  const environment = { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey };
  const run = async (...args: readonly string[]): Promise<string> => {
    const { code, out, err } = await command(['webhook', ...args, '-k', 'cli'], environment);
    expect(code, err).toBe(0);
    return out.trim();
  };
  const { url, next } = await startReceiver();
  await db.keyspaces.create('cli');
  const first = await run('set', 'a/b', url, '--paused', '--request-timeout', '30s', '--concurrency', '2');
  expect(await run('list')).toMatch(/a\/b +http:\S+ +plain +2 +30,?000 +paused/);
  const second = await run('rotate', 'a/b', '--revoke');
  await db.keyspace('cli').queue('a/b').enqueue(7);
  expect(await run('resume', 'a/b')).toBe('');
  const request = await next();
  expect([first, second].map((secret) => verifyInJavaScript(secret, request))).toEqual([null, 7]);
  expect(JSON.parse(await run('pause', 'a/b', '--json'))).toMatchObject({ paused: true, timeout_ms: 30_000 });
  await run('delete', 'a/b');
  expect(await run('list', '--json')).toBe('');
});

it('sends nothing after the revocation of its API key, and the waiting messages for its next owner', async () => {
  const { url, next } = await startReceiver();
  const { id, key } = await createApiKey(cluster, { role: 'admin', keyspace: '*' });
  await using owner = await connectToGateway(cluster.gatewayUrl, { token: key });
  await owner.webhooks.set('default', 'owned', { url });
  await db.queue('owned').enqueue('before');
  await next();
  await cluster.call(cluster.gatewayUrl, 'DELETE', `/v1/api-keys/${id}`);
  await db.queue('owned').enqueue('after', { maxAttempts: 1 });
  const readMetrics = async () => (await cluster.http.request('GET', '/metrics')).body.toString();
  await expect.poll(readMetrics, POLL).toContain('holdfast_webhooks_without_owner 1');
  expect(await db.queue('owned').stats()).toMatchObject({ ready: 1 });
  await db.webhooks.set('default', 'owned', { url });
  expect((await next()).body).toBe('"after"');
});
