import { until } from '@holdfast/launcher';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { WAIT_MS_MAX, LaunchedCluster } from '../../framework/launched-cluster.ts';
import { OtlpReceiver, type ReceivedSpan } from './otlp-receiver.ts';
import { connect } from '../../framework/patient-client.ts';

/** Requests that take longer are always traced. */
const SLOW_MS = 1000;

let receiver: OtlpReceiver;
let cluster: LaunchedCluster;

beforeAll(async () => {
  receiver = await OtlpReceiver.open();
  // The processes of the cluster inherit the environment.
  Object.assign(process.env, {
    OTEL_EXPORTER_OTLP_ENDPOINT: receiver.url,
    OTEL_BSP_SCHEDULE_DELAY: '20',
    OTEL_TRACES_SAMPLER: 'parentbased_always_off',
  });
  cluster = await LaunchedCluster.start({ gatewaySettings: { HOLDFAST_SLOW_REQUEST_MS: String(SLOW_MS) } });
});
afterAll(async () => {
  for (const name of Object.keys(process.env)) if (name.startsWith('OTEL_')) delete process.env[name];
  await cluster?.[Symbol.asyncDispose]();
  await receiver?.[Symbol.asyncDispose]();
});

const PARENT = '00f067aa0ba902b7';
let traces = 0;
function traceparent(isSampled = true): { readonly traceId: string; readonly header: string } {
  const traceId = (++traces).toString(16).padStart(32, 'a');
  return { traceId, header: `00-${traceId}-${PARENT}-0${Number(isSampled)}` };
}

/** Every span with the names of those above it. */
function paths(spans: readonly ReceivedSpan[]): readonly string[] {
  const pathOf = ({ name, parentSpanId }: ReceivedSpan): string => {
    const parent = spans.find(({ spanId }) => spanId === parentSpanId);
    return parent === undefined ? name : `${pathOf(parent)} > ${name}`;
  };
  return spans.map(pathOf).toSorted();
}

const PUT = 'PUT /v1/keyspaces/:keyspace/keys/*';
const WRITE = ['write log', 'wait for a majority', 'apply entry'];

it('a traced write shows every step, from the request to the logs of the followers', async () => {
  // The nodes know the place of an entry after the first one.
  await cluster.http.put('first', 'value');
  const { traceId, header } = traceparent();
  await cluster.http.put('traced', 'value', { traceparent: header, 'x-request-id': 'order-7' });
  const spans = await receiver.trace(traceId, [PUT, ...WRITE], WAIT_MS_MAX);
  const frame = `${PUT} > send frame`;
  const entry = `${frame} > execute frame > propose entry`;
  expect(paths(spans)).toEqual(
    expect.arrayContaining([
      PUT,
      frame,
      `${frame} > execute frame`,
      entry,
      `${entry} > write log`,
      `${entry} > wait for a majority`,
      `${entry} > apply entry`,
    ]),
  );
  const [request] = spans.filter(({ name }) => name === PUT);
  expect(request).toMatchObject({
    parentSpanId: PARENT,
    service: 'holdfast-gateway',
    attributes: { 'holdfast.request.id': 'order-7', 'http.response.status_code': 200 },
  });
  expect(spans.every(({ startNs, endNs }) => startNs <= endNs)).toBe(true);
  // The followers are asked by the leader.
  const below = 'wait for a majority > write log';
  await until('the followers have reported', WAIT_MS_MAX, () =>
    Promise.resolve(
      paths(receiver.spans.filter((span) => span.traceId === traceId)).some((path) => path.endsWith(below)),
    ),
  );
  const writers = receiver.spans.filter((span) => span.traceId === traceId && span.name === 'write log');
  expect(new Set(writers.map(({ instance }) => instance)).size).toBeGreaterThan(1);
});

it('requests of one frame have links to each other', async () => {
  const requests = Array.from({ length: 20 }, (_, i) => ({ key: `shared-${i}`, ...traceparent() }));
  await Promise.all(
    requests.map(({ key, header }) => cluster.http.put(key, 'value', { traceparent: header })),
  );
  const traced = await Promise.all(
    requests.map(({ traceId }) => receiver.trace(traceId, [PUT, 'send frame'], WAIT_MS_MAX)),
  );
  const frames = traced.flat().filter(({ name }) => name === 'send frame');
  const roots = new Set(traced.flat().flatMap(({ name, spanId }) => (name === PUT ? [spanId] : [])));
  for (const { attributes, links, parentSpanId } of frames) {
    const others = frames.filter((other) => links.includes(other.parentSpanId ?? ''));
    expect(others.filter((other) => other.links.includes(parentSpanId ?? ''))).toHaveLength(links.length);
    expect(attributes['server.address']).toBe('127.0.0.1');
    expect(Number(attributes['server.port'])).toBeGreaterThan(0);
    // The background work of the gateway has no spans, and can share a frame with the requests.
    expect(links.length).toBeLessThan(Number(attributes['holdfast.frame.operations']));
    expect(links.every((link) => roots.has(link))).toBe(true);
  }
  expect(frames.some(({ links }) => links.length > 0)).toBe(true);
});

it('a request with several operations has them all', async () => {
  const { traceId, header } = traceparent();
  await cluster.http.request('GET', '/v1/keyspaces/default/keys?prefix=shared', {
    headers: { traceparent: header },
  });
  const spans = await receiver.trace(traceId, ['send frame', 'execute frame'], WAIT_MS_MAX);
  expect(paths(spans)[0]).toMatch(/^GET \/v1\/keyspaces\/:keyspace\/keys/);
});

it('an application continues its trace with the client library, over a gateway and without', async () => {
  for (const [target, first] of [
    [cluster.nodesUrl, 'execute frame'],
    [cluster.gatewayUrl, PUT],
  ] as const) {
    const { traceId, header } = traceparent();
    await using db = await connect(target, { token: cluster.rootKey, traceparent: () => header });
    await db.keyspace('default').set('of-client', 1);
    const spans = await receiver.trace(traceId, [first, 'propose entry'], WAIT_MS_MAX);
    expect(spans.find(({ name }) => name === first)).toMatchObject({ parentSpanId: PARENT });
  }
});

it('a slow request is traced although nothing has sampled it, and an ordinary one is not', async () => {
  // On a busy machine, any request can be slow.
  const fast = await until('a request is fast', WAIT_MS_MAX, async () => {
    const [parent, sentMs] = [traceparent(false), performance.now()];
    await cluster.http.put('fast', 'value', { traceparent: parent.header });
    return performance.now() - sentMs < SLOW_MS / 2 && parent;
  });
  const slow = traceparent(false);
  const leader = await cluster.leader();
  const others = cluster.nodes.filter((name) => name !== leader);
  for (const name of others) cluster.signal(name, 'SIGSTOP');
  const written = cluster.http.put('slow', 'value', {
    traceparent: slow.header,
    // The leader can lose its role meanwhile. Without a key, the gateway would not repeat the write, and report `unknown`.
    'idempotency-key': 'slow',
    'holdfast-deadline-ms': String(WAIT_MS_MAX),
  });
  // The end of a request that came later and has this deadline shows that the first one has exceeded the limit.
  const late = await cluster.http.put('late', 'value', { 'holdfast-deadline-ms': String(SLOW_MS + 100) });
  expect(late.status).toBe(503);
  for (const name of others) cluster.signal(name, 'SIGCONT');
  expect((await written).status).toBe(200);
  const spans = await receiver.trace(slow.traceId, [PUT, 'send frame', 'execute frame'], WAIT_MS_MAX);
  const [request] = spans.filter(({ name }) => name === PUT);
  expect(request?.attributes).toMatchObject({ 'holdfast.trace.reason': 'slow' });
  expect(cluster.log).toMatch(new RegExp(`"trace":"${slow.traceId}".*"msg":"slow request"`));
  expect(receiver.spans.filter(({ traceId }) => traceId === fast.traceId)).toEqual([]);
});

it('a signal turns on debug lines, which have ids but no key, value or secret', async () => {
  const processes = ['gateway', ...cluster.nodes];
  for (const name of processes) cluster.signal(name, 'SIGUSR2');
  const changed = (): boolean =>
    processes.every((name) =>
      new RegExp(`^${name} .*"now":"debug","msg":"log level changed"`, 'm').test(cluster.log),
    );
  await until('every process has changed its level', WAIT_MS_MAX, () => Promise.resolve(changed()));
  const id = 'request-of-debug';
  await cluster.http.put('secret-key', 'secret-value', { 'x-request-id': id });
  await cluster.http.get('secret-key');
  await cluster.http.request('GET', '/v1/keyspaces/default/keys/x', {
    headers: { authorization: 'Bearer secret-token' },
  });
  await until('the request is logged', WAIT_MS_MAX, () => Promise.resolve(cluster.log.includes(id)));
  const line = cluster.log.split('\n').find((one) => one.includes(id)) ?? '';
  expect(JSON.parse(line.slice(line.indexOf('{')))).toMatchObject({
    level: 'debug',
    request: id,
    method: 'PUT',
    route: '/v1/keyspaces/:keyspace/keys/*',
    status: 200,
    msg: 'request',
  });
  expect(cluster.log).not.toMatch(/secret-(key|value|token)/);
  expect(cluster.log).not.toContain(cluster.rootKey);
});
