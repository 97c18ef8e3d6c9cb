/** A block that enters the log as it is must behave like the transaction that it stands for. */
import { bytes, combinePuts, HoldfastError, toRowsTransaction } from '@holdfast/client';
import { Prng, randomChance, randomInteger, randomPick, utf8 } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { Condition, OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';

const NAMES = ['blocks', 'steps'];
const JSON_TYPE = 'application/json';
const ODD_VALUES = [
  [JSON_TYPE, '{"n":"not a number"}'],
  [JSON_TYPE, `{"n":1,"text":"${'x'.repeat(300)}"}`],
  [JSON_TYPE, '{"n":[1,2]}'],
  [JSON_TYPE, '{\n"n":1}'],
  ['text/plain', '{"n":1}'],
  ['application/octet-stream', ''],
];

it.each([
  ['nothing', {}],
  ['an index', { index: 'INDEX' }],
  ['a unique index', { index: 'UNIQUE INDEX' }],
  ['a schema', { index: 'INDEX', schema: { type: 'object', properties: { n: { type: 'integer' } } } }],
  ['limits', { settings: { valueBytesMax: 200, keyBytesMax: 4 } }],
  ['a default time to live', { index: 'INDEX', settings: { defaultTtlMs: 3_600_000 } }],
])(
  'has the outcomes, rows and events of its transaction in a keyspace with %s',
  async (_, { index, schema, settings }) => {
    const cluster = new SimulatedCluster().startAll();
    const db = cluster.connect(0);
    const random = new Prng(7);
    for (const name of NAMES) {
      await cluster.settle(db.keyspaces.create(name, settings));
      if (index) await cluster.settle(db.query(`CREATE ${index} by_n ON ${name} (n)`).all());
      if (schema) await cluster.settle(db.schemas.set(name, schema));
    }
    const { revision: from } = await cluster.settle(db.keyspace('default').set('start', 1));
    const describe = (error: unknown): string => {
      if (!(error instanceof HoldfastError)) throw error;
      return `${error.code} ${error.outcome} ${error.detail?.replace(/blocks|steps/, '')}`;
    };
    const seen = new Set<string>();
    for (let round = 0; round < 80; round++) {
      const first = randomInteger(random, 0, 1100);
      const keys = new Set(
        Array.from({ length: randomInteger(random, 1, 8) }, () => `k${first + randomInteger(random, 0, 30)}`),
      );
      const rows = [...keys].map((key) => {
        const usual = [JSON_TYPE, `{"n":${randomInteger(random, 0, 2000)}}`];
        const [type, value] = randomChance(random, 0.05) ? randomPick(random, ODD_VALUES) : usual;
        return { key: utf8(key), contentType: utf8(type), value: utf8(value) };
      });
      const condition = randomChance(random, 0.5) ? Condition.absent : undefined;
      const before = randomPick(random, ['nothing', 'nothing', 'set', 'delete', 'expire']);
      const outcomes: string[] = [];
      for (const keyspace of NAMES) {
        const ttlMs = before === 'expire' ? 1 : undefined;
        if (before !== 'nothing')
          await cluster.settle(
            db
              .keyspace(keyspace)
              .set(rows[0].key, { n: -round - 1 }, { ttlMs })
              .catch(describe),
          );
        if (before === 'delete') await cluster.settle(db.keyspace(keyspace).delete(rows[0].key));
        if (round === 50) await cluster.settle(db.cluster.split(keyspace, 'k515'));
        await cluster.pass(5);
        const block = combinePuts(rows, { keyspace, condition, idempotencyKey: utf8(`${keyspace}${round}`) });
        const operation =
          keyspace === 'steps' && block.kind === OpKind.putRows ? toRowsTransaction(block) : block;
        const send = () =>
          db
            .execute(operation)
            .then((result) => `${result.succeeded} ${result.transaction().failedCheck}`, describe);
        const outcome = await cluster.settle(send());
        expect(await cluster.settle(send())).toBe(outcome);
        outcomes.push(outcome);
      }
      expect(outcomes[0], `round ${round}`).toBe(outcomes[1]);
      seen.add(outcomes[0].split(' ')[0]);
    }
    expect([...seen]).toEqual(expect.arrayContaining(['true', 'false']));
    const read = async (name: string) => {
      const keyspace = db.keyspace(name, bytes);
      const stored = await Array.fromAsync(keyspace.scan(), (row) => [
        row.key,
        row.value,
        row.contentType,
        row.expiresAtMs === undefined,
      ]);
      await keyspace.set('end', utf8('{"n":-99}'), { contentType: JSON_TYPE });
      const puts: string[] = [];
      for await (const event of keyspace.watch({ from })) {
        if (event.key === 'end') break;
        if (event.type === 'put') puts.push(`${event.key} ${event.value.toHex()}`);
      }
      const { missing = [], foreign = [] } = index ? await db.indexes.verify(name, 'by_n') : {};
      expect([...missing, ...foreign]).toEqual([]);
      return { stored, puts };
    };
    expect(await cluster.settle(read('blocks'))).toEqual(await cluster.settle(read('steps')));
  },
);
