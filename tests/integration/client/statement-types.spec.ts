import { type Client, sql } from '@holdfast/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { WAYS } from '../../framework/gateway-cluster.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

const NINE = new Date('2026-03-01T09:00:00Z');
/** As text, `late` is before nine o'clock, and `early` after it. */
const ROWS = [
  ['early', { due: '2026-03-01T10:00:00+02:00', customer: 1 }],
  ['late', { due: '2026-03-01T08:00:00-05:00', customer: 2 }],
];

let cluster: InProcessCluster;
beforeAll(async () => {
  cluster = await InProcessCluster.start();
});
afterAll(() => cluster[Symbol.asyncDispose]());

describe.each(WAYS)('types of statements through %s', (way) => {
  let db: Client;
  let count = 0;
  beforeAll(async () => {
    db = await cluster.connect(way);
  });
  afterAll(() => db.close());

  async function create() {
    const name = `types_${way.replace('://', '')}_${count++}`;
    await db.keyspaces.create(name);
    await db.cluster.split(name, 'f');
    await db.keyspace(name).setMany(ROWS);
    return name;
  }

  it('a Date is a time in a query, a list and a transaction', async () => {
    const text = `SELECT _key FROM ${await create()} WHERE due < $1`;
    const early = [{ _key: 'early' }];
    expect(await db.query(text, [NINE])).toEqual(early);
    expect(await db.query(text, [NINE.toISOString()])).toEqual([{ _key: 'late' }]);
    expect(await db.query(text.replace('< $1', 'IN $1'), [[new Date('2026-03-01T08:00:00Z')]])).toEqual(
      early,
    );
    expect((await db.transact([{ text, parameters: [NINE] }])).results[0].rows).toEqual(early);
    expect(await db.transaction((tx) => tx.query(text, [NINE]).all())).toEqual(early);
  });

  it('a Date is a time in the condition of a write', async () => {
    const rows = db.keyspace(await create());
    const where = sql`due < ${NINE}`;
    for (const [key, committed] of Object.entries({ late: false, early: true }))
      expect(await rows.atomic().check(key, { where }).set('mark', 1).commit()).toMatchObject({ committed });
    const writes = [
      (key) => rows.update(key, { seen: true }, { where }),
      (key) => rows.set(key, ROWS[0][1], { where }),
      (key) =>
        db
          .batch()
          .set(rows, key, ROWS[0][1], { where })
          .get(rows, 'mark')
          .send()
          .catch((error) => Promise.reject(error.results[0])),
      (key) => rows.delete(key, { where }),
    ];
    for (const write of writes) {
      await expect(write('late')).rejects.toMatchObject({ code: 'HF_PRECONDITION_FAILED' });
      await write('early');
    }
  });

  it('a schema refuses mistakes at once, and gives the columns their types', async () => {
    const name = await create();
    const model = z.object({ due: z.iso.datetime({ offset: true }), customer: z.int() });
    await db.schemas.set(name, z.toJSONSchema(model, { io: 'input' }));
    for (const [where, reason, ...parameters] of [
      ['customer NOT IN $1', 'customer is a number', ['1', '2']],
      ['custmer IS NULL', 'did you mean customer?'],
    ]) {
      const refusal = { code: 'HF_QUERY_INVALID', detail: expect.stringContaining(reason) };
      await expect(db.query(`DELETE FROM ${name} WHERE ${String(where)}`, parameters)).rejects.toMatchObject(
        refusal,
      );
      await expect(
        db.keyspace(name).delete('late', { where: { text: where, parameters } }),
      ).rejects.toMatchObject(refusal);
    }
    const query = db.query(`SELECT _value.gone, due, NOW() - due AS age FROM ${name}`);
    expect(await query).toHaveLength(2);
    expect(query.columns).toEqual([
      { name: 'gone', type: 'unknown' },
      { name: 'due', type: 'time' },
      { name: 'age', type: 'duration' },
    ]);
  });
});
