import type { StatementPage, StatementRequest } from '@holdfast/client';
import { revision } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import request from 'supertest';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { createApp } from '../../../test/create-app.ts';

const COUNT = { query: 'SELECT COUNT(*) AS n FROM default' };
const PAGES = 4;

/** The number of the page that fails. */
let failing: number | undefined;

/** An aggregate that has its result on its last page. */
async function page({ cursor = '0' }: StatementRequest): Promise<StatementPage> {
  if (Number(cursor) === failing) throw new HoldfastError('HF_NO_QUORUM', { outcome: 'not_applied' });
  const common = { revision: revision(7), columns: [{ name: 'n', type: 'number' }] } as const;
  const next = Number(cursor) + 1;
  return next < PAGES
    ? { ...common, rows: [], cursor: String(next).padStart(4, '0') }
    : { ...common, rows: ['{"n":9}'] };
}

let app: NestFastifyApplication;
let http: ReturnType<typeof request>;
beforeAll(async () => {
  app = await createApp({ statements: { page }, keyspaces: {}, indexes: {} });
  await app.listen(0, '127.0.0.1');
  http = request(await app.getUrl());
});
afterAll(() => app.close());
beforeEach(() => {
  failing = undefined;
});

describe('an aggregate that needs several pages', () => {
  const unfinished = { rows: [], cursor: expect.any(String) as string };

  it('continues until it has its result', async () => {
    const { body } = await http.post('/v1/query').send(COUNT).expect(200);
    expect(body).toMatchObject({ rows: [{ n: 9 }] });
    expect(body).not.toHaveProperty('cursor');
  });

  it('returns each page to a caller that has set a limit or a deadline', async () => {
    const limited = await http
      .post('/v1/query')
      .send({ ...COUNT, limit: 10 })
      .expect(200);
    const timed = await http.post('/v1/query').set('holdfast-deadline-ms', '900').send(COUNT).expect(200);
    expect([limited.body, timed.body]).toMatchObject([unfinished, unfinished]);
  });

  it('fails with the cursor at which it continues', async () => {
    failing = PAGES - 1;
    const { cursor } = (await http.post('/v1/query').send(COUNT).expect(503)).body as { cursor: string };
    failing = undefined;
    const { body } = await http
      .post('/v1/query')
      .send({ ...COUNT, cursor })
      .expect(200);
    expect(body).toMatchObject({ rows: [{ n: 9 }] });
  });
});
