import { setTimeout as sleep } from 'node:timers/promises';
import type { Operation, OpResult, OpSink, WatchHandle } from '@holdfast/client';
import { EMPTY_BYTES, revision, utf8 } from '@holdfast/io';
import { Consistency, HoldfastError, ScanRowsBuilder, ScanRowsReader } from '@holdfast/wire';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import request from 'supertest';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { HeldBytes, MemoryRefusal } from '../../core/exchange/held-bytes.ts';
import { createApp, type KeyStore } from '../../../test/create-app.ts';

type Answer =
  | {
      readonly count: number;
      readonly resume?: string;
      readonly rows?: ScanRowsBuilder;
      readonly level?: Consistency;
      readonly replayed?: true;
    }
  | HoldfastError;

/** A store with a sequence of predefined results. */
class Script implements KeyStore {
  readonly asked: string[] = [];
  answers: Answer[] = [];
  /** The time that each operation takes, in milliseconds. */
  delayMs = 0;
  /** The id of the keyspace that the last operation required. */
  required: number | undefined;

  watch(): WatchHandle {
    throw new Error('no watch is expected');
  }

  inOrder(): this {
    return this;
  }

  cancel(): void {}

  submit(operation: Operation, sink: OpSink): undefined {
    this.execute(operation).then(
      (result) => sink.done(result, 0),
      (error: unknown) => sink.failed(error as HoldfastError, 0),
    );
  }

  async execute({ key, keyspaceId }: Operation): Promise<OpResult> {
    this.required = keyspaceId;
    this.asked.push(new TextDecoder().decode(key));
    if (this.delayMs > 0) await sleep(this.delayMs);
    const answer = this.answers.shift() ?? new HoldfastError('HF_INTERNAL');
    if (answer instanceof HoldfastError) throw answer;
    const { rows } = answer;
    return {
      outcome: 'applied',
      keyspaceId: 42,
      found: false,
      revision: revision(7),
      context: new Uint8Array(0),
      contentType: EMPTY_BYTES,
      value: EMPTY_BYTES,
      replayed: answer.replayed ?? false,
      servedLevel: answer.level ?? Consistency.strong,
      stalenessMs: 0,
      role: 'leader',
      expiresAtMs: 0,
      count: answer.count,
      succeeded: false,
      rowCount: rows?.count ?? 0,
      resumeKey: answer.resume === undefined ? undefined : utf8(answer.resume),
      transaction: () => ({ failedCheck: undefined, results: [] }),
      record: () => {
        throw new Error('no record here');
      },
      rows: () => new ScanRowsReader(rows?.bytes ?? EMPTY_BYTES, rows?.count ?? 0),
    };
  }
}

const store = new Script();
let app: NestFastifyApplication;
let http: ReturnType<typeof request>;
beforeAll(async () => {
  app = await createApp(store);
  await app.listen(0, '127.0.0.1');
  http = request(await app.getUrl());
});
afterAll(() => app.close());
beforeEach(() => {
  store.answers = [];
  store.asked.length = 0;
  store.delayMs = 0;
});

const KEYS = '/v1/keyspaces/default/keys';
const late = new HoldfastError('HF_NO_QUORUM', { outcome: 'not_applied' });

describe('a listing that meets many deleted keys', () => {
  it('goes on behind empty pages', async () => {
    store.answers = [{ count: 0, resume: 'b' }, { count: 0, resume: 'c' }, { count: 0 }];
    const { body } = await http.get(`${KEYS}?start=a&limit=1`).expect(200);
    expect(body).toEqual({ rows: [], count: 0, revision: 7 });
    expect(store.asked).toEqual(['a', 'b', 'c']);
  });

  it('returns a cursor when its time is over, and continues from it', async () => {
    store.answers = [{ count: 0, resume: 'b' }, late];
    const { body } = await http.get(`${KEYS}?start=a&limit=1`).expect(200);
    expect(body).toMatchObject({ rows: [], count: 0 });
    const { cursor } = body as { readonly cursor: string };
    store.answers = [{ count: 0 }];
    await http.get(`${KEYS}?start=a&limit=1&cursor=${cursor}`).expect(200);
    expect(store.asked).toEqual(['a', 'b', 'b']);
  });

  it('fails when its deadline passes before any row was read', async () => {
    store.answers = [late];
    await http.get(`${KEYS}?start=a`).expect(503);
  });

  it('returns a cursor with an incomplete count that has a limit', async () => {
    store.answers = [{ count: 70, resume: 'b' }, late];
    const { body } = await http.get(`${KEYS}?start=a&count_only&limit=500`).expect(200);
    expect(body).toMatchObject({ count: 70, cursor: expect.any(String) as string });
  });
});

it.each(['end=', 'start=', 'start=&end=', 'start=a&end=', 'start=&end=b'])(
  'a deletion rejects the empty bound in %s',
  async (bounds) => {
    store.answers = [{ count: 0 }];
    await http.delete(`${KEYS}?${bounds}`).expect(400);
  },
);

describe('a cursor', () => {
  async function cursorOf(method: 'get' | 'delete'): Promise<string> {
    store.answers = [{ count: 1, resume: 'b' }, late];
    const { body } = await http[method](`${KEYS}?start=a&limit=100`).expect(200);
    store.answers = [{ count: 0 }];
    return (body as { readonly cursor: string }).cursor;
  }

  it.each(['get', 'delete'] as const)(
    'of a %s continues only in the keyspace of its first page',
    async (method) => {
      const cursor = await cursorOf(method);
      await http[method](`${KEYS}?start=a&cursor=${cursor}`).expect(200);
      expect(store.required).toBe(42);
      store.answers = [{ count: 0 }];
      await http[method](`${KEYS}?start=b`).set('holdfast-keyspace-id', '41').expect(200);
      expect(store.required).toBe(41);
    },
  );

  it.each(['get', 'delete'] as const)('of a %s is rejected in another keyspace', async (method) => {
    const cursor = await cursorOf(method);
    await http[method](`/v1/keyspaces/other/keys?start=a&cursor=${cursor}`).expect(400);
  });

  it.each(['get', 'delete'] as const)('of a %s is replaced by its position on request', async (method) => {
    store.answers = [{ count: 1, resume: 'b' }, late];
    const { body } = await http[method](`${KEYS}?start=a&limit=100&with_position`).expect(200);
    expect(body).toMatchObject({ position: { key_base64url: 'Yg', keyspace_id: 42 } });
    expect(body).not.toHaveProperty('cursor');
  });

  it('ends a page before the rows for which there is no memory', async () => {
    const rows = new ScanRowsBuilder();
    rows.add(utf8('a'), utf8('1'), 7, EMPTY_BYTES);
    store.answers = [
      { count: 1, rows, resume: 'b' },
      { count: 1, rows },
    ];
    using take = vi.spyOn(HeldBytes.prototype, 'take');
    take.mockReturnValueOnce().mockThrowOnce(new MemoryRefusal('full'));
    const { body } = await http.get(`${KEYS}?start=a&with_position`).expect(200);
    expect(body).toMatchObject({ count: 1, position: { key_base64url: 'Yg' } });
  });

  it('is rejected with another revision, or with a minimum above its own', async () => {
    const next = `${KEYS}?start=a&cursor=${await cursorOf('get')}`;
    await http.get(`${next}&revision=8`).expect(400);
    await http.get(`${next}&consistency=eventual`).set('holdfast-min-revision', '8').expect(400);
    await http.get(`${next}&revision=7`).expect(200);
  });
});

describe.each([
  { name: 'count', method: 'get', path: `${KEYS}?start=a&count_only`, member: 'count', size: 200_000 },
  { name: 'deletion', method: 'delete', path: `${KEYS}?start=a`, member: 'deleted', size: 1000 },
] as const)('a $name without a limit', ({ method, path, member, size }) => {
  const pages = (length: number): Answer[] =>
    Array.from({ length }, (_, i) => ({ count: size, resume: `k${i}` }));

  it('continues until it is done', async () => {
    store.answers = [...pages(12), { count: 3 }];
    const { body } = await http[method](path).expect(200);
    expect(body).toMatchObject({ [member]: 12 * size + 3 });
    expect(body).not.toHaveProperty('cursor');
  });

  it('has its deadline for each page', async () => {
    store.answers = [...pages(4), { count: 0 }];
    store.delayMs = 40;
    const { body } = await http[method](path).set('holdfast-deadline-ms', '100').expect(200);
    expect(body).toMatchObject({ [member]: 4 * size });
    expect(store.answers).toEqual([]);
  });

  it('fails with its progress, and continues from there in batches', async () => {
    store.answers = [...pages(2), late];
    const { body } = await http[method](path).expect(503);
    const outcome = method === 'get' ? 'not_applied' : 'unknown';
    expect(body).toMatchObject({ code: 'HF_NO_QUORUM', outcome, [member]: 2 * size });
    store.answers = [{ count: 3, resume: 'z' }, late];
    const rest = await http[method](`${path}&cursor=${(body as { cursor: string }).cursor}`).expect(200);
    expect(rest.body).toMatchObject({ [member]: 3, cursor: expect.any(String) as string });
    expect(store.asked).toEqual(['a', 'k0', 'k1', 'k1', 'z']);
  });

  it('that fails after empty pages has a position, and no effect', async () => {
    store.answers = [{ count: 0, resume: 'b' }, late];
    const { body } = await http[method](`${path}&with_position`).expect(503);
    expect(body).toMatchObject({ outcome: 'not_applied', [member]: 0, position: { key_base64url: 'Yg' } });
  });

  it('ends when the caller leaves', async () => {
    store.answers = pages(1000);
    store.delayMs = 5;
    const leave = new AbortController();
    const options = { method: method.toUpperCase(), signal: leave.signal };
    const response = fetch(`${await app.getUrl()}${path}`, options).catch(() => undefined);
    await expect.poll(() => store.asked.length).toBeGreaterThan(12);
    leave.abort();
    await response;
    await expect
      .poll(async () => {
        const before = store.asked.length;
        await sleep(100);
        return store.asked.length - before;
      })
      .toBe(0);
    expect(store.answers).not.toEqual([]);
  });
});

it('the Python client of 0.1.0 counts in batches, and other programs with its HTTP library do not', async () => {
  const count = (headers: Record<string, string>) => {
    store.answers = [{ count: 70, resume: 'b' }, late];
    const common = { 'user-agent': 'python-httpx/0.28.1', 'holdfast-deadline-ms': '4500' };
    return http.get(`${KEYS}?start=a&count_only=true`).set({ ...common, ...headers });
  };
  await count({ 'holdfast-value-encoding': 'base64' }).expect(200);
  await count({ 'holdfast-value-encoding': 'base64', 'user-agent': 'holdfast-kv' }).expect(200);
  await count({ 'holdfast-value-encoding': 'base64', 'user-agent': 'curl/8.5.0' }).expect(503);
  await count({}).expect(503);
});

describe('the removal of a part', () => {
  it('that fails halfway reports its progress, and continues from there', async () => {
    store.answers = [
      { count: 1000, resume: 'm' },
      new HoldfastError('HF_DISK_FULL', { outcome: 'not_applied' }),
    ];
    const { body } = await http.delete(`${KEYS}?start=a&limit=5000`).expect(200);
    expect(body).toMatchObject({ deleted: 1000 });
    const { cursor } = body as { readonly cursor: string };
    store.answers = [{ count: 3 }];
    const rest = await http.delete(`${KEYS}?start=a&limit=5000&cursor=${cursor}`).expect(200);
    expect(rest.body).toEqual({ deleted: 3 });
    expect(store.asked).toEqual(['a', 'm', 'm']);
  });

  it('fails when a later part has an unknown outcome, because its count is unknown too', async () => {
    store.answers = [{ count: 1000, resume: 'm' }, new HoldfastError('HF_NO_QUORUM', { outcome: 'unknown' })];
    const { body } = await http.delete(`${KEYS}?start=a&limit=5000`).expect(503);
    expect(body).toMatchObject({
      outcome: 'unknown',
      deleted: 1000,
      cursor: expect.any(String) as string,
      detail: expect.stringContaining('1000 keys were deleted') as string,
    });
  });

  it('has the level that it has reached, which is not strong without a leader', async () => {
    store.answers = [{ count: 1 }, { count: 1, level: Consistency.one }];
    const served: (string | undefined)[] = [];
    for (let i = 0; i < 2; i++) {
      const { headers } = await http.delete(`${KEYS}?start=a`).expect(200);
      served.push(/served=\w+/.exec(headers['holdfast-consistency'] ?? '')?.[0]);
    }
    expect(served).toEqual(['served=strong', 'served=one']);
  });

  it.each([
    [{ count: 5 }, undefined],
    [{ count: 5, replayed: true }, 'true'],
  ] as const)('is a replay only if it deletes nothing more, after %o', async (last, header) => {
    store.answers = [{ count: 1000, resume: 'b', replayed: true }, last];
    const { headers } = await http.delete(`${KEYS}?prefix=`).set('idempotency-key', 'k').expect(200);
    expect(headers['idempotent-replayed']).toBe(header);
  });

  it('fails when nothing was deleted', async () => {
    store.answers = [new HoldfastError('HF_DISK_FULL', { outcome: 'not_applied' })];
    const { body } = await http.delete(`${KEYS}?start=a`).expect(507);
    expect(body).toMatchObject({ outcome: 'not_applied' });
  });
});

it('rows as lines hold nothing else that readers take for the end of a line', async () => {
  const rows = new ScanRowsBuilder();
  const text = 'one\u2028two\u0085three\u2029four';
  rows.add(utf8(`key ${text}`), utf8(JSON.stringify(text)), 7, utf8('application/json'));
  rows.add(utf8('text'), utf8(text), 7, utf8('text/plain'));
  store.answers = [{ count: 2, rows }];
  const response = await fetch(`${await app.getUrl()}${KEYS}`, {
    headers: { accept: 'application/x-ndjson' },
  });
  const body = await response.text();
  expect(body).not.toMatch(/[\u0085\u2028\u2029]/);
  const lines = body
    .split('\n')
    .slice(0, 2)
    .map((line) => JSON.parse(line) as unknown);
  expect(lines).toMatchObject([
    { key: `key ${text}`, value: text },
    { key: 'text', text },
  ]);
});
