import { once } from 'node:events';
import type { Server } from 'node:http';
import { connect, type Socket } from 'node:net';
import { type Accounts, Caller, toGrant, RootKey, TokenAuthenticator } from '@holdfast/access';
import type { Operation, OpResult, OpSink, WatchHandle } from '@holdfast/client';
import { EMPTY_BYTES, revision } from '@holdfast/io';
import { createLogger } from '@holdfast/telemetry';
import { Consistency, HoldfastError, isWrite, OpKind } from '@holdfast/wire';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { managementOver } from '../../../test/access-management.ts';
import { FastPath } from './fast-path.ts';
import { createApp, type KeyStore } from '../../../test/create-app.ts';

const KEYS = '/v1/keyspaces/default/keys';
const ROOT = 'root-key-of-this-test-0123456789abcdef';
const limitedCaller = (): Caller =>
  new Caller({
    id: 'limited',
    tenant: 'limited',
    grants: [toGrant({ role: 'write', keyspace: 'default', prefix: 'mine/' })],
    limits: { requestsPerSecond: 100, bytesPerSecond: 1e6 },
  });

/** Responds according to the key. */
class KeyedStore implements KeyStore {
  readonly seen: Operation[] = [];
  /** Operations on the key `held` wait here. */
  readonly held: (() => void)[] = [];

  watch(): WatchHandle {
    throw new Error('no watch is expected');
  }

  inOrder(): this {
    return this;
  }

  cancel(): void {}

  submit(operation: Operation, sink: OpSink, tag = 0): undefined {
    const key = Buffer.from(operation.key).toString();
    this.seen.push(operation);
    if (key === 'broken') throw new Error('planted');
    if (key === 'at-once') {
      sink.failed(new HoldfastError('HF_UNAVAILABLE', { retryAfterMs: 1500 }), tag);
      return;
    }
    const answer = (): void => {
      if (key === 'late') sink.failed(new HoldfastError('HF_TIMEOUT', { outcome: 'unknown' }), tag);
      else sink.done(resultOf(operation.kind, key), tag);
    };
    if (key === 'held') this.held.push(answer);
    else setImmediate(answer);
  }

  execute(operation: Operation): Promise<OpResult> {
    return new Promise((resolve, reject) => {
      this.submit(operation, { done: resolve, failed: reject });
    });
  }
}

const VALUES: Readonly<Record<string, Uint8Array>> = {
  bytes: Buffer.from([0, 255, 128, 10, 13]),
  large: Buffer.alloc(600_000, 'v'),
};
const resultOf = (kind: OpKind, key: string): OpResult => ({
  outcome: isWrite(kind) ? 'applied' : 'not_applied',
  found: key !== 'absent',
  revision: revision(7),
  context: new Uint8Array(0),
  contentType: key === 'odd-type' ? Buffer.from('a\r\nb: c') : Buffer.from('text/plain'),
  value: kind === OpKind.get ? (VALUES[key] ?? Buffer.from('value')) : EMPTY_BYTES,
  replayed: key === 'replayed',
  servedLevel: Consistency.strong,
  stalenessMs: 0,
  role: 'leader',
  expiresAtMs: key === 'expiring' ? 1_900_000_000_000 : 0,
  count: 0,
  succeeded: true,
  rowCount: 0,
  resumeKey: undefined,
  transaction: () => ({ failedCheck: undefined, results: [] }),
  record: () => {
    throw new Error('no record here');
  },
  rows: () => {
    throw new Error('no rows here');
  },
});

const log = createLogger({ app: 'gateway', level: 'silent' });
const clock = {
  wallMs: () => 1_900_000_000_000,
  monotonicMs: () => 0,
  schedule: () => () => undefined,
  defer: () => undefined,
};
let store: KeyedStore;
let accounts: Accounts;
let app: NestFastifyApplication;
let port: number;
const sockets: Socket[] = [];

async function start(): Promise<void> {
  store = new KeyedStore();
  const rootKey = new RootKey(ROOT);
  const management = managementOver(store, clock, rootKey);
  ({ accounts } = management);
  const limited = limitedCaller();
  app = await createApp(store, {
    log,
    authenticator: new TokenAuthenticator([
      rootKey,
      { find: (token) => (token === 'limited' ? limited : undefined) },
    ]),
    management,
  });
  await app.listen(0, '127.0.0.1');
  port = (app.getHttpServer().address() as { readonly port: number }).port;
}

async function stop(): Promise<void> {
  for (const socket of sockets.splice(0)) socket.destroy();
  await app.close();
}

interface Answer {
  readonly status: string;
  readonly fields: ReadonlyMap<string, string>;
  readonly body: Buffer;
}

/** Sends texts over one connection and reads the responses in order. */
class Connection {
  readonly socket: Socket;
  #input = Buffer.alloc(0);
  #wake: () => void = () => undefined;

  constructor() {
    this.socket = connect({ port, host: '127.0.0.1', noDelay: true });
    this.socket.on('data', (chunk: Buffer) => {
      this.#input = Buffer.concat([this.#input, chunk]);
      this.#wake();
    });
    this.socket.on('error', () => undefined).on('close', () => this.#wake());
    sockets.push(this.socket);
  }

  async ask(request: string | Buffer): Promise<Answer> {
    this.socket.write(request);
    return this.answer();
  }

  async answer(): Promise<Answer> {
    for (;;) {
      const headEnd = this.#input.indexOf('\r\n\r\n');
      if (headEnd >= 0) {
        const [status, ...lines] = this.#input.toString('latin1', 0, headEnd).split('\r\n');
        const fields = new Map(lines.map((line) => line.split(/: (.*)/s, 2) as [string, string]));
        const end = headEnd + 4 + Number(fields.get('Content-Length') ?? 0);
        if (this.#input.length >= end) {
          const body = this.#input.subarray(headEnd + 4, end);
          this.#input = this.#input.subarray(end);
          return { status, fields, body };
        }
      }
      if (this.socket.destroyed) throw new Error(`closed after ${this.#input.toString('latin1')}`);
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }
}

interface Parts {
  readonly fields?: readonly string[];
  readonly body?: string;
  readonly token?: string;
}
function request(line: string, { fields = [], body = '', token = ROOT }: Parts = {}): string {
  const length = body === '' ? [] : [`Content-Length: ${body.length}`];
  const all = ['Host: x', `Authorization: Bearer ${token}`, ...fields, ...length];
  return `${line} HTTP/1.1\r\n${all.join('\r\n')}\r\n\r\n${body}`;
}

/** Without what differs between two equal requests. */
function comparable({ status, fields, body }: Answer): object {
  const rest = [...fields].filter(([name]) => !['X-Request-Id', 'Date', 'RateLimit'].includes(name));
  const text = body.toString('latin1').replace(/"request_id":"[^"]+"/, '');
  return { status, fields: Object.fromEntries(rest), body: text };
}
/** Both paths have their own prefix. */
const prefixOf = ({ fields }: Answer): string => (fields.get('X-Request-Id') ?? '').slice(0, 8);

const TYPE = 'Content-Type: text/plain';
const SERVED: readonly (readonly [string, Parts?])[] = [
  [`GET ${KEYS}/k`],
  [`GET ${KEYS}/bytes`],
  [`GET ${KEYS}/large`],
  [`GET ${KEYS}/odd-type`],
  [`GET ${KEYS}/expiring`],
  [`GET ${KEYS}/absent`],
  [`GET ${KEYS}/late`],
  [`GET ${KEYS}/at-once`],
  [`GET ${KEYS}/a%2Fb/c%20d`],
  [`GET ${KEYS}/k?consistency=bounded&max_staleness=5s`],
  [`GET ${KEYS}/YQ?key_encoding=base64url`],
  [`GET ${KEYS}/k`, { fields: ['If-None-Match: "7"'] }],
  [`GET ${KEYS}/k`, { fields: ['X-Odd:   caf\u00e9  ', 'Connection: keep-alive', 'Empty:'] }],
  [`GET ${KEYS}/mine/a`, { token: 'limited' }],
  [`GET ${KEYS}/yours/a`, { token: 'limited' }],
  [`PUT ${KEYS}/yours/a`, { token: 'limited', body: 'x' }],
  [`PUT ${KEYS}/k`, { body: 'value', fields: [TYPE] }],
  [`PUT ${KEYS}/k`],
  [`PUT ${KEYS}/k?ttl=90s`, { body: '{"a":1}', fields: ['Content-Type: application/json'] }],
  [`PUT ${KEYS}/replayed`, { body: 'x', fields: ['Idempotency-Key: a', 'Holdfast-Return-Existed: true'] }],
  [`DELETE ${KEYS}/k`, { fields: ['If-Match: "7"'] }],
];
const PASSED_ON: readonly (readonly [string, Parts?])[] = [
  [`HEAD ${KEYS}/k`],
  [`POST ${KEYS}/k:increment`],
  [`GET ${KEYS}/k?tll=5`],
  [`GET ${KEYS}/k?consistency=odd`],
  [`GET ${KEYS}/%zz`],
  [`GET ${KEYS}/k?`],
  [`GET /v1/nowhere`],
  [`GET ${KEYS}/k`, { token: 'unknown' }],
  [`GET ${KEYS}/k`, { fields: ['If-Match: "7"'] }],
  [`GET ${KEYS}/k`, { fields: ['Origin: https://app.example'] }],
  [`GET ${KEYS}/k`, { fields: ['Host: y'] }],
  [`PUT ${KEYS}/k`, { body: 'x', fields: ['Content-Type: text'] }],
  [`DELETE ${KEYS}/k`, { fields: ['Content-Type: a b/c'] }],
  [`DELETE ${KEYS}/k`, { fields: ['Holdfast-Keyspace-Id: 9'] }],
  [`DELETE ${KEYS}/k`, { body: '{"if_revision":5}' }],
  [`PUT ${KEYS}/k`, { body: 'x'.repeat(20_000) }],
  [`GET ${KEYS}/k`, { fields: ['Connection: close'] }],
];

interface Case {
  readonly line: string;
  readonly parts: Parts | undefined;
}
const casesOf = (list: typeof SERVED): readonly Case[] => list.map(([line, parts]) => ({ line, parts }));

/** The response of the framework, and that to the same request behind another one. */
async function both({ line, parts }: Case): Promise<readonly [Answer, Answer]> {
  const connection = new Connection();
  const text = request(line, parts);
  if (line.startsWith('HEAD')) {
    // Has a length without a body.
    const [first, second] = [new Connection(), connection];
    await second.ask(request(`GET ${KEYS}/k`));
    for (const one of [first, second]) one.socket.write(text);
    const [a, b] = await Promise.all([first, second].map(headOf));
    return [a, b];
  }
  const first = await new Connection().ask(text);
  await connection.ask(request(`GET ${KEYS}/k`));
  return [first, await connection.ask(text)];
}
async function headOf({ socket }: Connection): Promise<Answer> {
  const [chunk] = (await new Promise((resolve) => {
    socket.once('data', (data: Buffer) => resolve([data]));
  })) as [Buffer];
  const [status, ...lines] = chunk.toString('latin1').trimEnd().split('\r\n');
  return {
    status,
    fields: new Map(lines.map((l) => l.split(/: (.*)/s, 2) as [string, string])),
    body: EMPTY,
  };
}
const EMPTY = Buffer.alloc(0);

describe('a request behind another one on its connection', () => {
  beforeAll(start);
  afterAll(stop);
  beforeEach(() => {
    store.seen.length = 0;
  });

  it.each(casesOf(SERVED))('$line gets the response of the framework without it', async (asked) => {
    const [framework, fast] = await both(asked);
    expect(comparable(fast)).toEqual(comparable(framework));
    expect(prefixOf(fast)).not.toBe(prefixOf(framework));
    const [theirs, ours] = [store.seen[0], store.seen.at(-1)];
    expect(ours).toEqual(theirs);
  });

  it.each(casesOf(PASSED_ON))('$line needs the framework', async (asked) => {
    const [framework, second] = await both(asked);
    expect(comparable(second)).toEqual(comparable(framework));
    expect(prefixOf(second)).toBe(prefixOf(framework));
  });
});

describe('a request on the fast path', () => {
  beforeEach(start);
  afterEach(stop);

  it('counts as usage, and takes from the budget, like any other', async () => {
    const usage = (): unknown => accounts.getUsage('limited').counts();
    const text = request(`PUT ${KEYS}/mine/a`, { token: 'limited', body: 'value' });
    const connection = new Connection();
    const first = await connection.ask(text);
    expect(usage()).toMatchObject({ requests: 1, puts: 1, bytes_in: 5, bytes_out: 14 });
    const second = await connection.ask(text);
    expect(usage()).toMatchObject({ requests: 2, puts: 2, bytes_in: 10, bytes_out: 28 });
    const left = ({ fields }: Answer): string => fields.get('RateLimit') ?? '';
    expect([left(first), left(second)]).toEqual([
      expect.stringMatching(/"requests";r=99;/),
      expect.stringMatching(/"requests";r=98;/),
    ]);
    for (let i = 0; i < 98; i++) await connection.ask(text);
    expect((await connection.ask(text)).status).toBe('HTTP/1.1 429 Too Many Requests');
    expect(store.seen).toHaveLength(100);
    expect(usage()).toMatchObject({ requests: 101, puts: 100, bytes_in: 500 });
  });

  it('that throws is an internal error, and the connection continues', async () => {
    const connection = new Connection();
    await connection.ask(request(`GET ${KEYS}/k`));
    expect((await connection.ask(request(`GET ${KEYS}/broken`))).status).toContain('500');
    expect((await connection.ask(request(`GET ${KEYS}/k`))).status).toContain('200');
  });
});

describe('a connection', () => {
  beforeEach(start);
  afterEach(stop);

  const GET = request(`GET ${KEYS}/k`);
  const PUT = request(`PUT ${KEYS}/k`, { body: 'value' });

  it('is authenticated by a request on the fast path', async () => {
    const accepted = new Promise<Socket>((resolve) => app.getHttpServer().once('connection', resolve));
    const connection = new Connection();
    const { connections } = app.getHttpAdapter().getInstance();
    await connection.ask(request('GET /healthz'));
    expect(connections?.isUnauthenticated(await accepted)).toBe(true);
    await connection.ask(GET);
    expect(connections?.isUnauthenticated(await accepted)).toBe(false);
  });

  it('returns to the fast path after requests of any kind, cut anywhere', async () => {
    const connection = new Connection();
    const framework = prefixOf(await connection.ask(GET));
    const others = [
      request('GET /healthz'),
      request(`GET ${KEYS}`),
      request('POST /v1/batch', { body: '{' }),
    ];
    for (const other of others) {
      await connection.ask(other);
      expect(prefixOf(await connection.ask(GET))).not.toBe(framework);
    }
    for (let cut = 1; cut < PUT.length; cut += 7) {
      connection.socket.write(PUT.slice(0, cut));
      await new Promise((resolve) => setTimeout(resolve, 2));
      const { status, body } = await connection.ask(PUT.slice(cut));
      expect([status, body.toString()]).toEqual(['HTTP/1.1 200 OK', '{"revision":7}']);
      expect(store.seen.at(-1)?.value).toEqual(Buffer.from('value'));
      expect(prefixOf(await connection.ask(GET))).not.toBe(framework);
    }
  });

  it('serves a small value that follows the head in a second write, as from Python', async () => {
    const connection = new Connection();
    const framework = prefixOf(await connection.ask(GET));
    connection.socket.write(PUT.slice(0, -5));
    await new Promise((resolve) => setTimeout(resolve, 5));
    const answer = await connection.ask(PUT.slice(-5));
    expect([prefixOf(answer) === framework, answer.body.toString()]).toEqual([false, '{"revision":7}']);
    expect(store.seen.at(-1)?.value).toEqual(Buffer.from('value'));
  });

  it('answers pipelined requests in order', async () => {
    const connection = new Connection();
    await connection.ask(GET);
    connection.socket.write(request(`GET ${KEYS}/held`));
    await expect.poll(() => store.held).toHaveLength(1);
    connection.socket.write(request(`GET ${KEYS}/bytes`) + PUT + GET.slice(0, 20));
    await new Promise((resolve) => setTimeout(resolve, 5));
    expect(store.seen).toHaveLength(2);
    store.held[0]();
    const bodies = [await connection.answer(), await connection.answer(), await connection.answer()];
    expect(bodies.map(({ body }) => body.toString('latin1'))).toEqual([
      'value',
      Buffer.from(VALUES['bytes']).toString('latin1'),
      '{"revision":7}',
    ]);
    expect((await connection.ask(GET.slice(20))).body.toString()).toBe('value');
  });

  it('that is closed before a response drops what was sent behind the request', async () => {
    const accepted = once(app.getHttpServer() as Server, 'connection');
    const connection = new Connection();
    const [socket] = (await accepted) as [Socket & { readonly parser: { execute(data: Buffer): unknown } }];
    await connection.ask(GET);
    connection.socket.write(request(`GET ${KEYS}/held`));
    await expect.poll(() => store.held).toHaveLength(1);
    connection.socket.write(GET);
    await expect.poll(() => socket.isPaused()).toBe(true);
    const parsed = vi.spyOn(socket.parser, 'execute');
    socket.destroy();
    await once(socket, 'close');
    expect(parsed).not.toHaveBeenCalled();
    parsed.mockRestore();
  });

  it('ends when an exception breaks its request, and the process continues', async () => {
    const connection = new Connection();
    await connection.ask(GET);
    vi.spyOn(FastPath.prototype, 'begin').mockImplementationOnce(() => {
      throw new Error('planted');
    });
    await expect(connection.ask(GET)).rejects.toThrow('closed');
    expect((await new Connection().ask(GET)).status).toContain('200');
  });

  it('that ends leaves nothing behind, and the gateway closes after the last response', async () => {
    const [gone, waiting] = [new Connection(), new Connection()];
    for (const one of [gone, waiting]) {
      await one.ask(GET);
      one.socket.write(request(`PUT ${KEYS}/held`, { body: 'x' }));
    }
    await expect.poll(() => store.held).toHaveLength(2);
    gone.socket.destroy();
    const closed = app.close();
    for (const answer of store.held) setTimeout(answer, 5);
    expect((await waiting.answer()).status).toBe('HTTP/1.1 200 OK');
    await closed;
  });
});
