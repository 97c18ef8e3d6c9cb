import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { createLogger } from '../log/logger.ts';
import { openSpanExport } from './open-span-export.ts';
import type { SpanRecord } from './span.ts';
import { newSpanId, newTraceId } from './trace-context.ts';

const lines: string[] = [];
const log = createLogger({
  app: 'test',
  level: 'info',
  destination: { write: (line) => void lines.push(line) },
});
let server: Server;
let onRequest: Parameters<typeof createServer>[1] & object;

beforeEach(async () => {
  lines.length = 0;
  server = createServer((request, response) => onRequest(request, response));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
});
afterEach(() => {
  vi.unstubAllEnvs();
  server.closeAllConnections();
  server.close();
});

const span = (): SpanRecord => ({
  traceId: newTraceId(),
  spanId: newSpanId(),
  name: 'work',
  kind: 'internal',
  startMs: 1,
  endMs: 2,
  attributes: {},
});

async function open(url: string) {
  // The exporter reads the environment of the process.
  vi.stubEnv('OTEL_EXPORTER_OTLP_ENDPOINT', url);
  const spans = await openSpanExport({ service: 'test', version: '1', environment: process.env, log });
  if (spans === undefined) throw new Error('an endpoint is set');
  return spans;
}
const serverUrl = (): string => `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

it('is off without an endpoint, and when OpenTelemetry is disabled', async () => {
  const parts = { service: 'test', version: '1', log };
  const endpoint = { OTEL_EXPORTER_OTLP_ENDPOINT: serverUrl() };
  expect(await openSpanExport({ ...parts, environment: {} })).toBeUndefined();
  for (const off of [{ OTEL_SDK_DISABLED: 'true' }, { OTEL_TRACES_EXPORTER: 'none' }])
    expect(await openSpanExport({ ...parts, environment: { ...endpoint, ...off } })).toBeUndefined();
});

it('rejects an endpoint without a scheme', async () => {
  await expect(open('collector:4318')).rejects.toThrow('does not begin with http');
});

it('sends what waits when it is closed', async () => {
  const paths: (string | undefined)[] = [];
  onRequest = (request, response) => {
    paths.push(request.url);
    response.end();
  };
  const spans = await open(serverUrl());
  spans.add(span());
  await spans.close();
  expect(paths).toEqual(['/v1/traces']);
  expect(spans.counts).toEqual({ exported: 1, failed: 0, dropped: 0 });
});

it('closes soon although the collector does not respond', FULL_SCALE_ONLY, async () => {
  const asked = new Promise<void>((resolve) => (onRequest = () => resolve()));
  const spans = await open(serverUrl());
  spans.add(span());
  const closed = spans.close();
  await asked;
  // It ends although the collector never does.
  await closed;
});

it('logs once that the collector rejects its spans, and drops those beyond the limit', async () => {
  onRequest = (_, response) => response.writeHead(400).end();
  const spans = await open(serverUrl());
  for (let i = 0; i < 5000; i++) spans.add(span());
  await spans.close();
  expect(spans.counts.dropped).toBeGreaterThan(0);
  expect(spans.counts.failed + spans.counts.dropped).toBe(5000);
  expect(lines.map((line) => (JSON.parse(line) as { msg: string }).msg)).toEqual([
    'traces cannot be sent to the collector',
  ]);
});
