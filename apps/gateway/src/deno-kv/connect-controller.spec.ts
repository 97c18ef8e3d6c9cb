import { once } from 'node:events';
import type { Server } from 'node:http';
import { type ClientHttp2Session, connect } from 'node:http2';
import { setImmediate as turn } from 'node:timers/promises';
import type { Operation, OpResult, OpSink, WatchHandle } from '@holdfast/client';
import { revision } from '@holdfast/io';
import { HoldfastError, OpKind } from '@holdfast/wire';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { Admission } from '../core/admission.ts';
import { serveHttp2 } from '../gateway-app.ts';
import { ConnectOperations } from './connect-operations.ts';
import { LostAnswers } from './lost-answers.ts';
import { createApp, type KeyStore } from '../../test/create-app.ts';

/** Answers transactions on request of the test. */
class HoldingClient implements KeyStore {
  /** The transactions that wait for a response. */
  readonly held: OpSink[] = [];
  #onHeld: (() => void) | undefined;

  inOrder(): this {
    return this;
  }

  watch(): WatchHandle {
    return { taken: () => undefined, cancel: () => undefined };
  }

  submit({ kind }: Operation, sink: OpSink): undefined {
    if (kind !== OpKind.transaction) {
      setImmediate(() => sink.failed(new HoldfastError('HF_KEYSPACE_NOT_FOUND'), 0));
      return;
    }
    this.held.push(sink);
    this.#onHeld?.();
  }

  cancel(): void {
    // Nothing is in progress elsewhere.
  }

  execute(operation: Operation): Promise<OpResult> {
    return new Promise((resolve, reject) => {
      this.submit(operation, { done: resolve, failed: reject });
    });
  }

  next(): Promise<void> {
    return new Promise((resolve) => (this.#onHeld = resolve));
  }

  answer(at: number): void {
    this.held.shift()?.done({ succeeded: true, revision: revision(at) } as OpResult, 0);
  }
}

const client = new HoldingClient();
let app: NestFastifyApplication;
let url: string;
beforeAll(async () => {
  app = await createApp(client);
  serveHttp2(app, 1000);
  await app.listen(0, '127.0.0.1');
  url = await app.getUrl();
});
afterAll(() => app.close());
afterEach(() => {
  vi.restoreAllMocks();
});

function connections(): Promise<number> {
  const server = app.getHttpServer() as Server;
  return new Promise((resolve) => server.getConnections((_error, count) => resolve(count)));
}

interface Answer {
  readonly status: number;
  readonly type: string;
  readonly retryAfter: string | undefined;
  readonly body: string;
}

async function post(session: ClientHttp2Session, path: string, body: Uint8Array): Promise<Answer> {
  const stream = session.request({
    ':method': 'POST',
    ':path': path,
    authorization: 'Bearer any',
    'content-type': path.endsWith('default') ? 'application/json' : 'application/x-protobuf',
    'user-agent': 'Deno/2.9.6',
  });
  stream.end(body);
  const [headers] = (await once(stream, 'response')) as [Record<string, string>];
  const parts = (await stream.toArray()) as Buffer[];
  return {
    status: Number(headers[':status']),
    type: headers['content-type'] ?? '',
    retryAfter: headers['retry-after'],
    body: Buffer.concat(parts).toString('hex'),
  };
}

/** `kv.atomic().sum(['k'], 1n).commit()`, as Deno sends it. */
const SUM = Buffer.from('12170a03026b00120c0a080100000000000000100218032000', 'hex');
/** The same with an unknown field of 20,000 bytes, so that the framework serves it. */
const LONG_SUM = Buffer.concat([SUM, Buffer.from('a206a09c01', 'hex'), Buffer.alloc(20_000)]);
const WRITE = '/kv/default/strong/one/atomic_write';

it.each([
  ['short', SUM],
  ['long', LONG_SUM],
])(
  'gives the response of a %s write to its repetition after the loss of the connection',
  async (_kind, sum) => {
    const first = connect(url);
    first.on('error', () => undefined);
    const arrived = client.next();
    void post(first, WRITE, sum);
    await arrived;
    first.destroy();

    await expect.poll(connections).toBe(0);

    // The repetition loses its connection, too, while it waits for the outcome.
    const taken = vi.spyOn(LostAnswers.prototype, 'take');
    const unlucky = connect(url);
    unlucky.on('error', () => undefined);
    void post(unlucky, WRITE, sum);
    await expect.poll(() => taken.mock.calls.length).toBe(1);
    unlucky.destroy();
    await expect.poll(connections).toBe(0);

    const second = connect(url);
    // The same bytes for another keyspace are another write.
    const arrivedToo = client.next();
    const other = post(second, WRITE.replace('default', 'other'), sum);
    await arrivedToo;
    const repeated = post(second, WRITE, sum);
    // It waits for the outcome of the first one.
    await expect.poll(connections).toBe(1);
    client.answer(7);
    expect((await repeated).body).toBe('080112' + '0a' + '0000000000000007' + '0000');
    client.answer(8);
    expect((await other).body).toContain('0000000000000008');
    expect(client.held).toEqual([]);
    second.close();
  },
);

it.each([
  ['short', SUM],
  ['long', LONG_SUM],
])('logs and counts the unexpected exception that ends a %s write', async (_kind, sum) => {
  const session = connect(url);
  const { faults } = app.getHttpAdapter().getInstance();
  const before = faults.counts.get('answer') ?? 0;
  vi.spyOn(client, 'execute').mockRejectedValueOnce(new TypeError('a bug'));
  expect((await post(session, WRITE, sum)).status).toBe(200);
  expect(faults.counts.get('answer')).toBe(before + 1);
  session.close();
});

it.each([
  ['short', SUM],
  ['long', LONG_SUM],
])('sends Retry-After with the refusal of a %s write', async (_kind, sum) => {
  const session = connect(url);
  const overload = new HoldfastError('HF_OVERLOADED', { retryAfterMs: 3000, outcome: 'not_applied' });
  vi.spyOn(client, 'execute').mockRejectedValueOnce(overload);
  expect(await post(session, WRITE, sum)).toMatchObject({ status: 503, retryAfter: '3' });
  session.close();
});

describe.each([
  ['short', SUM],
  ['long', LONG_SUM],
])('the admission of a %s write', (_kind, sum) => {
  it('sheds it without an effect', async () => {
    const session = connect(url);
    vi.spyOn(app.get(Admission).requests, 'admit').mockImplementation((queued) => queued.shed());
    const execute = vi.spyOn(client, 'execute').mockRejectedValue(new HoldfastError('HF_BAD_REQUEST'));
    expect(await post(session, WRITE, sum)).toMatchObject({ status: 503, retryAfter: '1' });
    expect(execute).not.toHaveBeenCalled();
    session.close();
  });

  it('holds a slot until the response', async () => {
    const session = connect(url);
    const release = vi.spyOn(app.get(Admission).requests, 'release');
    const arrived = client.next();
    const response = post(session, WRITE, sum);
    await arrived;
    expect(release).not.toHaveBeenCalled();
    client.answer(9);
    await response;
    await expect.poll(() => release).toHaveBeenCalled();
    session.close();
  });

  it('drops it if its client has left the queue', async () => {
    const session = connect(url).on('error', () => undefined);
    const admit = vi.spyOn(app.get(Admission).requests, 'admit').mockReturnValue();
    const write = vi.spyOn(app.get(ConnectOperations), 'write');
    void post(session, WRITE, sum);
    await expect.poll(() => admit).toHaveBeenCalled();
    session.destroy();
    await expect.poll(connections).toBe(0);
    admit.mock.calls[0][0].start(100);
    await turn();
    expect(write).not.toHaveBeenCalled();
  });
});

it('speaks HTTP/1.1 and HTTP/2 on one port', async () => {
  const response = await fetch(`${url}/healthz`);
  expect(response.status).toBe(200);
  const session = connect(url);
  const stream = session.request({ ':path': '/healthz' }).resume();
  const [headers] = (await once(stream, 'response')) as [Record<string, unknown>];
  expect(headers[':status']).toBe(200);
  session.close();
});

it('explains a refusal in plain text, with a status after which clients give up', async () => {
  const session = connect(url);
  const exchange = await post(session, '/kv/default', Buffer.from('{"supportedVersions":[9]}'));
  expect([exchange.status, exchange.type]).toEqual([400, 'text/plain; charset=utf-8']);
  const missing = await post(session, '/kv/default', Buffer.from('{"supportedVersions":[3]}'));
  expect(missing.status).toBe(404);
  const damaged = await post(session, WRITE, Buffer.from('0801', 'hex'));
  expect([damaged.status, Buffer.from(damaged.body, 'hex').toString()]).toEqual([
    400,
    'Bad request: field 1 has another type',
  ]);
  session.close();
});
