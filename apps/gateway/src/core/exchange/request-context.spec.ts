import { once } from 'node:events';
import type { Server } from 'node:http';
import { connect, type Socket } from 'node:net';
import {
  type Accounts,
  Caller,
  toGrant,
  type Limits,
  TokenAuthenticator,
  type UsageCounts,
} from '@holdfast/access';
import type {
  Change,
  Operation,
  OpResult,
  OpSink,
  WatchHandle,
  WatchQuery,
  WatchSink,
  StatementRequest,
} from '@holdfast/client';
import { EMPTY_BYTES, type NodeId, type RangeId, revision, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { Consistency, OpKind, ScanRowsBuilder, ScanRowsReader } from '@holdfast/wire';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { managementOver } from '../../../test/access-management.ts';
import type { StoreClient } from '../store-client.ts';
import { createApp, type KeyStore } from '../../../test/create-app.ts';

const KEYS = '/v1/keyspaces/default/keys';
const MIB = 1024 * 1024;

/** Every key has a value of 1 MiB, listings never end, and some writes get no response. */
class EndlessStore implements KeyStore {
  readonly topology = {
    cluster: '',
    connected: [],
    relayed: [],
    suspended: [],
    leaders: Array.from({ length: 500 }, (_, i) => ({ range: (i + 1) as RangeId, leader: 1 as NodeId })),
    ranges: [],
    leaderless: [],
    retriesLeft: 0,
  };
  operations = 0;
  sink: WatchSink | undefined;

  watch(_query: WatchQuery, sink: WatchSink): WatchHandle {
    this.sink = sink;
    setImmediate(() => sink.progress(5));
    return { taken: () => undefined, cancel: () => undefined };
  }

  inOrder(): this {
    return this;
  }

  cancel(): void {}

  submit(operation: Operation, sink: OpSink, tag = 0): undefined {
    this.operations++;
    if (operation.kind === OpKind.put && operation.value?.length === 0) return;
    setImmediate(() => sink.done(answerTo(operation), tag));
  }

  execute(operation: Operation): Promise<OpResult> {
    return new Promise((resolve, reject) => {
      this.submit(operation, { done: resolve, failed: reject });
    });
  }
}

/** A query reads a million rows and finds none. */
const keyspaces = {
  keyspaces: {},
  indexes: {},
  statements: {
    async page({ onReads }: StatementRequest) {
      onReads?.(1_000_000);
      return { rows: ['{"n":0}'], revision: revision(7) };
    },
  },
  purger: { wake: () => undefined },
} as unknown as Pick<StoreClient, 'statements'>;

const VALUE = new Uint8Array(MIB).fill(0x76);
const rows = new ScanRowsBuilder();
for (let i = 0; i < 1000; i++) rows.add(utf8(`key-${i}`), VALUE.subarray(0, 100), 7, utf8('text/plain'));

/** The keyspace has only deleted rows. */
let isEmpty: boolean;

function answerTo({ kind, countOnly, limit = 0 }: Operation): OpResult {
  const isRange = kind === OpKind.scan || kind === OpKind.deleteRange;
  return {
    outcome: kind === OpKind.get ? 'not_applied' : 'applied',
    found: true,
    revision: revision(7),
    context: new Uint8Array(0),
    contentType: EMPTY_BYTES,
    value: kind === OpKind.get ? VALUE : EMPTY_BYTES,
    replayed: false,
    servedLevel: Consistency.strong,
    stalenessMs: 0,
    role: 'leader',
    expiresAtMs: 0,
    count: countOnly === true || kind === OpKind.deleteRange ? limit : 0,
    succeeded: true,
    rowCount: kind === OpKind.scan && countOnly !== true && !isEmpty ? rows.count : 0,
    reads: kind === OpKind.scan && isEmpty ? 200_000 : 0,
    resumeKey: isRange ? utf8('next') : undefined,
    transaction: () => ({ failedCheck: undefined, results: [] }),
    record: () => {
      throw new Error('no record here');
    },
    rows: () => new ScanRowsReader(isEmpty ? EMPTY_BYTES : rows.bytes, isEmpty ? 0 : rows.count),
  };
}

let valid: boolean;
/** Tokens are checked when it resolves; undefined: at once. */
let lookup: Promise<void> | undefined;
let lookups: number;
let limits: Limits;
let nowMs: number;
let ticks: (() => void)[];
const clock = {
  wallMs: () => 1_900_000_000_000 + nowMs,
  monotonicMs: () => nowMs,
  schedule: (_delayMs: number, task: () => void) => {
    ticks.push(task);
    return () => undefined;
  },
  defer: () => undefined,
};
/** Advances the time of the gateway by one second. */
async function tick(): Promise<void> {
  nowMs += 1000;
  for (const task of ticks.splice(0)) task();
  // Waits for token lookups and the ends of responses.
  await new Promise((resolve) => setImmediate(resolve));
}

let store: EndlessStore;
let accounts: Accounts;
let app: NestFastifyApplication;
let port: number;
const sockets: Socket[] = [];

async function start(): Promise<void> {
  store = new EndlessStore();
  const management = managementOver(store, clock);
  ({ accounts } = management);
  const callers = new Map<string, Caller>();
  const source = {
    find: (token: string) => {
      if (!valid) return undefined;
      const grants = [toGrant({ role: 'write', keyspace: 'default', prefix: '' })];
      const caller = callers.get(token) ?? new Caller({ id: token, tenant: token, grants, limits });
      callers.set(token, caller);
      lookups++;
      return lookup?.then(() => caller) ?? caller;
    },
  };
  const authenticator = new TokenAuthenticator([source]);
  app = await createApp(Object.assign(store, keyspaces), { authenticator, management });
  await app.listen(0, '127.0.0.1');
  port = Number(new URL(await app.getUrl()).port);
}

beforeEach(() => {
  valid = true;
  isEmpty = false;
  lookup = undefined;
  lookups = 0;
  limits = {};
  nowMs = 0;
  ticks = [];
});
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await app.close();
});

const counts = (tenant = 'acme'): UsageCounts => accounts.getUsage(tenant).counts();

interface Asked {
  readonly socket: Socket;
  /** The received text. */
  readonly text: () => string;
}

/** Sends a request exactly as given. The response is read only if `reads`. */
function ask(head: string, { body = '', token = 'acme', reads = true } = {}): Asked {
  const socket = connect(port, '127.0.0.1');
  sockets.push(socket);
  socket.on('error', () => undefined);
  let text = '';
  if (reads) socket.on('data', (chunk) => (text += chunk.toString('latin1')));
  const length = body === '' ? '' : `Content-Length: ${Buffer.byteLength(body)}\r\n`;
  const [line, ...fields] = head.split('\n');
  socket.write(
    [`${line} HTTP/1.1`, 'Host: x', `Authorization: Bearer ${token}`, ...fields, `${length}\r\n`].join(
      '\r\n',
    ) + body,
  );
  return { socket, text: () => text };
}

const LINES = `GET ${KEYS}\nAccept: application/x-ndjson`;
const WATCH_PATH = '/v1/keyspaces/default/watch';
const WATCH = `GET ${WATCH_PATH}`;
const batchOf = (count: number): string =>
  JSON.stringify({ operations: Array.from({ length: count }, (_, i) => ({ op: 'get', key: `k${i}` })) });
const writesOf = (count: number): string =>
  JSON.stringify({ operations: Array.from({ length: count }, () => ({ op: 'put', key: 'k', text: 'v' })) });
const BATCH = 'POST /v1/batch\nContent-Type: application/json';

describe('an exchange that lasts ends with its token', () => {
  it.each([
    ['a listing as lines', LINES, '"code":"HF_UNAUTHENTICATED"'],
    ['a watch', WATCH, 'event: end'],
    ['a write that waits', `PUT ${KEYS}/k\nContent-Length: 0`, '"outcome":"unknown"'],
  ])('%s', async (_what, head, last) => {
    await start();
    const { socket, text } = ask(head);
    await expect.poll(() => store.operations + (store.sink === undefined ? 0 : 1)).toBeGreaterThan(0);
    await tick();
    await tick();
    expect(socket.closed).toBe(false);
    valid = false;
    await tick();
    await expect.poll(text).toContain(last);
    expect(text()).toContain('HF_UNAUTHENTICATED');
  });

  it('and reads nothing more of the store', async () => {
    await start();
    const { socket } = ask(LINES);
    await expect.poll(() => store.operations).toBeGreaterThan(3);
    await tick();
    valid = false;
    await tick();
    await once(socket, 'close');
    const { operations } = store;
    await tick();
    expect(store.operations).toBe(operations);
  });
});

it('a watch that was closed before its token was checked is not counted', async () => {
  limits = { watchers: 1 };
  await start();
  let checked = (): void => undefined;
  lookup = new Promise((resolve) => (checked = resolve));
  const { socket } = ask(WATCH);
  await expect.poll(() => lookups).toBe(1);
  socket.destroy();
  const server = app.getHttpServer() as Server;
  const connections = (): Promise<number> =>
    new Promise((resolve) => server.getConnections((_error, count) => resolve(count)));
  await expect.poll(connections).toBe(0);
  checked();
  lookup = undefined;
  await expect.poll(ask(WATCH).text).toContain('event: progress');
});

describe('bytes count when they move', () => {
  it('of an upload that names no length', async () => {
    limits = { bytesPerSecond: 1000 };
    await start();
    const chunked = `PUT ${KEYS}/k\nTransfer-Encoding: chunked\nConnection: close`;
    const { socket, text } = ask(chunked);
    socket.write(`7d0\r\n${'x'.repeat(2000)}\r\n0\r\n\r\n`);
    await once(socket, 'close');
    expect(text()).toContain('200 OK');
    expect(counts()).toMatchObject({ requests: 1, bytes_in: 2000 });
    const next = ask(`GET ${KEYS}/k\nConnection: close`);
    await once(next.socket, 'close');
    expect(next.text()).toContain('HF_QUOTA_EXCEEDED');
  });

  it('of an upload and of a listing that break off', async () => {
    await start();
    const upload = ask(`PUT ${KEYS}/k\nContent-Length: 100000`);
    upload.socket.write('x'.repeat(50_000));
    const listing = ask(LINES);
    await expect.poll(() => listing.text().length).toBeGreaterThan(500_000);
    upload.socket.destroy();
    listing.socket.destroy();
    await expect
      .poll(async () => {
        await tick();
        return counts().requests;
      })
      .toBe(2);
    expect(counts().bytes_in).toBe(50_000);
    expect(counts().bytes_out).toBeGreaterThan(500_000);
  });

  it(
    'of many watches, which get a large value only while their token has memory',
    FULL_SCALE_ONLY,
    async () => {
      await start();
      const sinks: WatchSink[] = [];
      const readers: Asked[] = [];
      for (let i = 0; i < 40; i++) {
        readers.push(ask(WATCH));
        await expect.poll(readers[i].text, { interval: 1 }).toContain('event: progress');
        sinks.push(store.sink!);
      }
      const record = {
        kind: 1,
        revision: 6,
        key: utf8('k'),
        contentType: utf8('text/plain'),
        value: VALUE,
      } as const;
      for (const sink of sinks) sink.change({ record, resume: 6 });
      await expect.poll(readers[0].text).toContain('id: 6');
      await expect.poll(readers[39].text).toContain('HF_WATCH_OVERRUN');
    },
  );

  it('of a watch, which gets no more than it may', FULL_SCALE_ONLY, async () => {
    limits = { bytesPerSecond: 1000 };
    await start();
    const { text } = ask(WATCH);
    await expect.poll(text).toContain('event: progress');
    const record = {
      kind: 1,
      revision: 6,
      key: utf8('k'),
      contentType: EMPTY_BYTES,
      value: new Uint8Array(600),
    } as const;
    for (let i = 0; i < 4; i++) store.sink?.change({ record, resume: 6 + i } satisfies Change);
    await expect.poll(() => text().match(/event: put/g)?.length).toBe(2);
    const { bytes_out: bytes } = counts();
    expect(bytes).toBeGreaterThan(1000);
    // Events are paid for every second. Changes keep their order, and progress follows them.
    store.sink?.progress(20);
    await expect
      .poll(async () => {
        await tick();
        return text().includes('{"revision":20}');
      })
      .toBe(true);
    expect(text().match(/event: put/g)).toHaveLength(4);
  });
});

describe('operations cost what they are', () => {
  const last = async (head: string, body = ''): Promise<string> => {
    const { socket, text } = ask(`${head}\nConnection: close`, { body });
    await once(socket, 'close');
    return text().slice(0, 1000);
  };

  it('in a batch', async () => {
    limits = { requestsPerSecond: 10 };
    await start();
    expect(await last(BATCH, writesOf(3))).toContain('200 OK');
    expect(await last(BATCH, writesOf(20))).toContain('HF_QUOTA_EXCEEDED');
    expect(store.operations).toBe(3);
    nowMs += 1000;
    // An amount above the limit per second needs a full budget, and the rest becomes a debt.
    expect(await last(BATCH, writesOf(20))).toContain('200 OK');
    nowMs += 900;
    expect(await last(`GET ${KEYS}/k`)).toContain('HF_QUOTA_EXCEEDED');
    nowMs += 1200;
    expect(await last(`GET ${KEYS}/k`)).toContain('200 OK');
  });

  it('in a deletion of many keys, which goes on later', async () => {
    limits = { requestsPerSecond: 100 };
    await start();
    const answer = await last(`DELETE ${KEYS}?prefix=k&limit=10000`);
    expect(answer).toContain('"deleted":1000,"cursor":');
    nowMs += 8000;
    expect(await last(`GET ${KEYS}/k`)).toContain('HF_QUOTA_EXCEEDED');
  });

  it.each([`DELETE ${KEYS}?prefix=k`, `GET ${KEYS}?count_only`])(
    'in %s, which waits for them',
    async (head) => {
      limits = { requestsPerSecond: 100 };
      await start();
      const { socket, text } = ask(head);
      await expect.poll(() => last(`GET ${KEYS}?prefix=k&limit=1`)).toContain('HF_QUOTA_EXCEEDED');
      const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 300));
      await pause();
      const before = store.operations;
      await pause();
      expect([store.operations, text()]).toEqual([before, '']);
      nowMs += 60_000;
      await expect.poll(() => store.operations).toBeGreaterThan(before);
      socket.destroy();
    },
  );

  it('in a search for a write, which can be in any range', async () => {
    limits = { requestsPerSecond: 100 };
    await start();
    await last('GET /v1/operations/order-1');
    nowMs += 3000;
    expect(await last(`GET ${KEYS}/k`)).toContain('HF_QUOTA_EXCEEDED');
    nowMs += 3000;
    expect(await last(`GET ${KEYS}/k`)).toContain('200 OK');
  });

  it('in a query, by the rows that the nodes read for it', async () => {
    limits = { requestsPerSecond: 100 };
    await start();
    const body = '{"query":"SELECT count(*) AS n FROM default WHERE x = 1"}';
    const counted = await last('POST /v1/query\nContent-Type: application/json', body);
    expect(counted).toContain('"rows":[{"n":0}]');
    nowMs += 8000;
    expect(await last(`GET ${KEYS}/k`)).toContain('HF_QUOTA_EXCEEDED');
  });

  it('in a watch of the past, by the versions that the nodes read for it', async () => {
    limits = { requestsPerSecond: 100 };
    await start();
    const { text } = ask(`GET ${WATCH_PATH}?from=3`);
    await expect.poll(text).toContain('event: progress');
    expect(await last(`GET ${KEYS}/k`)).toContain('200 OK');
    store.sink?.reads?.(1_000_000);
    nowMs += 8000;
    expect(await last(`GET ${KEYS}/k`)).toContain('HF_QUOTA_EXCEEDED');
    nowMs += 3000;
    expect(await last(`GET ${KEYS}/k`)).toContain('200 OK');
  });

  it('in a listing of deleted rows, which nodes have to read', async () => {
    limits = { requestsPerSecond: 100 };
    isEmpty = true;
    await start();
    const { socket, text } = ask(LINES);
    await expect.poll(() => store.operations).toBeGreaterThan(3);
    socket.destroy();
    expect(text()).toBe('');
    nowMs += 5000;
    expect(await last(`GET ${KEYS}/k`)).toContain('HF_QUOTA_EXCEEDED');
  });

  it('in a count and in a listing', async () => {
    limits = { requestsPerSecond: 100 };
    await start();
    expect(await last(`GET ${KEYS}?count_only&limit=1000000`)).toContain('"count":1000000');
    nowMs += 8000;
    expect(await last(`GET ${KEYS}/k`)).toContain('HF_QUOTA_EXCEEDED');
  });
});

describe('memory', () => {
  it('is lent to readers up to a bound, and comes back', FULL_SCALE_ONLY, async () => {
    await start();
    const slow = Array.from({ length: 60 }, () => ask(`GET ${KEYS}/k`, { reads: false }));
    const batches = Array.from({ length: 20 }, () => ask(BATCH, { body: batchOf(10), reads: false }));
    await expect.poll(() => store.operations).toBeGreaterThan(60);
    // Other callers still get memory.
    const other = ask(`GET ${KEYS}/k\nConnection: close`, { token: 'other' });
    await once(other.socket, 'close');
    expect(other.text().slice(0, 15)).toBe('HTTP/1.1 200 OK');
    const refused = ask(BATCH, { body: batchOf(10) });
    await expect.poll(() => refused.text().includes('HF_OVERLOADED')).toBe(true);
    for (const { socket } of [...slow, ...batches]) socket.destroy();
    await expect
      .poll(async () => {
        await tick();
        const again = ask(`${BATCH}\nConnection: close`, { body: batchOf(10) });
        await once(again.socket, 'close');
        return again.text().slice(0, 15);
      })
      .toBe('HTTP/1.1 200 OK');
  });

  it('is not lent for long to a reader that takes nothing', async () => {
    await start();
    const { socket } = ask(BATCH, { body: batchOf(10), reads: false });
    await expect.poll(() => store.operations).toBe(10);
    let closed = false;
    socket.on('close', () => (closed = true));
    for (let seconds = 0; seconds < 60; seconds++) await tick();
    socket.resume();
    await expect.poll(() => closed).toBe(true);
  });
});
