/** A block that enters the log as it is must behave like the transaction that it stands for. */
import { bytes, combinePuts, HoldfastError, toRowsTransaction } from '@holdfast/client';
import { Prng, randomChance, randomInteger, randomPick, utf8 } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { toChangedRows } from '@holdfast/transport';
import { Condition, FINGERPRINT_BYTES, OpKind, StepKind } from '@holdfast/wire';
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

/** The batch of a statement, which deletes some of the rows. A row without a value fails its check. */
async function toChange(db, keyspace, rows, idempotencyKey, round) {
  const checks = await Promise.all(
    rows.map(async ({ key }) => {
      const { found, revision } = await db.execute({ kind: OpKind.get, keyspace, key });
      return { key, condition: Condition.revisionEquals, revision: found ? revision : 1 };
    }),
  );
  const steps = rows.map((row, i) =>
    (i + round) % 4 === 0
      ? { kind: OpKind.delete, key: row.key }
      : { kind: OpKind.put, ...row, ttlMs: 'never' },
  );
  const result = { kind: StepKind.result, key: new Uint8Array(9).fill(0xff), value: utf8(`saved ${round}`) };
  return toChangedRows({
    kind: OpKind.transaction,
    keyspace,
    key: rows[0].key,
    transaction: { checks, success: [...steps, result], failure: [] },
    idempotencyKey,
    isStatement: true,
    fingerprint: new Uint8Array(FINGERPRINT_BYTES),
  })!;
}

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
    const expired = new Set<string>();
    let keys = new Set<string>();
    for (let round = 0; round < 120; round++) {
      const isChange = round % 3 === 2;
      const first = randomInteger(random, 0, 1100);
      // A change has the keys of the round before it.
      if (!isChange)
        keys = new Set(
          Array.from(
            { length: randomInteger(random, 1, 8) },
            () => `k${first + randomInteger(random, 0, 30)}`,
          ),
        );
      const rows = [...keys].map((key) => {
        const usual = [JSON_TYPE, `{"n":${randomInteger(random, 0, 2000)}}`];
        const [type, value] = randomChance(random, 0.05) ? randomPick(random, ODD_VALUES) : usual;
        return { key: utf8(key), contentType: utf8(type), value: utf8(value) };
      });
      const condition = randomChance(random, 0.5) ? Condition.absent : undefined;
      const before = randomPick(random, ['nothing', 'nothing', 'set', 'delete', 'expire']);
      if (before === 'expire') expired.add([...keys][0]);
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
        if (round === 75) await cluster.settle(db.cluster.split(keyspace, 'k515'));
        await cluster.pass(5);
        const idempotencyKey = utf8(`${keyspace}${round}`);
        const block = isChange
          ? await cluster.settle(toChange(db, keyspace, rows, idempotencyKey, round))
          : combinePuts(rows, { keyspace, condition, idempotencyKey });
        const operation =
          keyspace === 'steps' && block.kind === OpKind.putRows ? toRowsTransaction(block) : block;
        const send = () =>
          db.execute(operation).then((result) => {
            const { failedCheck, results } = result.transaction();
            return `${result.succeeded} ${failedCheck} ${isChange && results.at(-1)?.value.toHex()}`;
          }, describe);
        const outcome = await cluster.settle(send());
        expect(await cluster.settle(send())).toBe(outcome);
        outcomes.push(outcome);
      }
      expect(outcomes[0], `round ${round}`).toBe(outcomes[1]);
      seen.add(`${isChange ? 'change' : 'load'} ${outcomes[0].split(' ')[0]}`);
    }
    expect([...seen]).toEqual(
      expect.arrayContaining(['load true', 'load false', 'change true', 'change false']),
    );
    const read = async (name: string) => {
      const keyspace = db.keyspace(name, bytes);
      const stored = await Array.fromAsync(keyspace.scan(), (row) => [
        row.key,
        row.value,
        row.contentType,
        row.expiresAtMs === undefined,
      ]);
      await keyspace.set('end', utf8('{"n":-99}'), { contentType: JSON_TYPE });
      const events: string[] = [];
      for await (const event of keyspace.watch({ from })) {
        if (event.key === 'end') break;
        // The history has an expiry as a deletion, at the time of its sweep.
        if (event.type === 'put' || !expired.has(event.key))
          events.push(`${event.key} ${event.type === 'put' && event.value.toHex()}`);
      }
      const { missing = [], foreign = [] } = index ? await db.indexes.verify(name, 'by_n') : {};
      expect([...missing, ...foreign]).toEqual([]);
      return { stored, events };
    };
    expect(await cluster.settle(read('blocks'))).toEqual(await cluster.settle(read('steps')));
  },
);
