import { createBackup, DirectoryStore, restoreBackup } from '@holdfast/backup';
import { bytes, HoldfastError } from '@holdfast/client';
import { SchemaCache } from '@holdfast/control';
import { decodeUtf8, Prng, randomChance, randomInteger, randomPick, utf8 } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { QueryCoordinator, type StatementRequest, type StatementRunner } from '@holdfast/query';
import { SimDisk } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import type { Transport } from '@holdfast/transport';
import { expect, it } from 'vitest';

const KEYS = ['a', 'b', 'c', 'x', 'y', 'z'];
const VALUES = [
  '0',
  '1',
  '2.50',
  '"s"',
  '"2026-01-01T01:00:00+01:00"',
  'null',
  '[1]',
  '{"k":1}',
  `"${'p'.repeat(40_000)}"`,
];
const CONDITIONS = [
  'n > 0',
  'n = ?',
  'u IS NULL',
  "t > '2026-01-01T00:30:00Z'",
  "UPPER(u) = 'S'",
  '_revision > 0',
  "_key <> 'b'",
  '(? IS NULL OR n = 1)',
];
const ASSIGNMENTS = [
  'n = n + 1',
  'n = COALESCE(n, 0) + ?',
  'n = ?',
  'u = ?',
  't = ?',
  'd.k = ?',
  '_value = ?',
  'u = UPPER(u)',
  'n = 1 REMOVE u',
  'u = _key',
];
const COLUMNS = ['*', 'n', '_key, u', 'n + 1 AS m', '_content_type, d.k', '_expires_at IS NULL AS stays'];
const SCHEMAS = [
  { properties: { n: { type: 'number' } } },
  { properties: { t: { type: 'string', format: 'date-time' } } },
  { properties: { n: {}, u: {} }, additionalProperties: false },
];

/** One cluster, whose statements take the best plans or the general ones. */
class Store extends BackupCluster {
  readonly #runner: StatementRunner;
  #revisions = new Map<string | undefined, number>();

  constructor(plans: 'best' | 'general') {
    super(1, new DirectoryStore(new SimDisk({ seed: 1 }), '/backups'), { memtableBytes: 1 << 20 });
    const { clock } = this.backups;
    const submit: Transport['submit'] = (operation, sink, tag) => {
      this.client.submit(operation, sink, tag);
    };
    const transport = { clock, submit, deadlineMs: 5_000, parts: () => undefined } as unknown as Transport;
    this.#runner = new QueryCoordinator(transport, clock, { plans, schemas: new SchemaCache(transport) });
  }

  async create(): Promise<void> {
    await this.client.keyspaces.create('t', { defaultTtlMs: 86_400_000, valueBytesMax: 70_000 });
    await this.client.cluster.split('t', 'm');
  }

  /** All that a caller, a change feed and the audit log see of a statement. */
  async observe(request: StatementRequest, grant: Grant): Promise<unknown> {
    let denials = 0;
    const permit = () => ({ keyspace: 't', keys: undefined, ...grant, onDenied: () => void denials++ });
    const result = await this.#runner
      .page({ ...request, permit })
      .then(
        ({ rows, changes, cursor }) => ({ rows, changes, continues: cursor !== undefined }),
        describeError,
      );
    const record =
      request.idempotencyKey && (await this.client.operation(decodeUtf8(request.idempotencyKey) ?? ''));
    return { result, denials, hasEnded: record?.succeeded, rows: await this.readRows() };
  }

  async readRows(): Promise<unknown> {
    const before = this.#revisions;
    const rows = await Array.fromAsync(this.client.keyspace('t', bytes).scan());
    this.#revisions = new Map(rows.map(({ key, revision }) => [key, revision]));
    return rows.map(({ key, value, contentType, revision, expiresAtMs }) => ({
      key,
      value: decodeUtf8(value),
      contentType,
      isWritten: before.get(key) !== revision,
      expires: expiresAtMs !== undefined,
    }));
  }
}

const span = (start: string, end: string) => [{ start: utf8(start), end: utf8(end) }];
const GRANTS = [{}, {}, {}, {}, { keys: span('b', 'y') }, { writable: span('a', 'c') }] as const;
type Grant = (typeof GRANTS)[number];

function describeError(error: unknown): unknown {
  if (!(error instanceof HoldfastError)) throw error;
  return { code: error.code, outcome: error.outcome, detail: error.detail };
}

function drawStatement(random: Prng): Pick<StatementRequest, 'text' | 'parameters'> {
  const pick = <T>(items: readonly T[]): T => randomPick(random, items);
  const maybe = (chance: number, text: string): string => (randomChance(random, chance) ? text : '');
  const parameters: string[] = [];
  const keys = Array.from({ length: pick([1, 1, 2, 3]) }, () => pick(KEYS));
  const named = pick([
    () => `_key = ${bind(JSON.stringify(keys[0]))}`,
    () => `_key IN (${keys.map((key) => `'${key}'`).join()})`,
    () => `_key = ANY(${bind(JSON.stringify(keys))})`,
  ]);
  function bind(json: string): string {
    return `$${parameters.push(json)}`;
  }
  const where = (): string =>
    `WHERE ${named()}${maybe(0.4, ` AND ${pick(CONDITIONS)}`)}${maybe(0.1, `${maybe(0.5, ' ORDER BY n DESC')} LIMIT 2`)}`;
  const onConflict = pick([
    '',
    ' ON CONFLICT DO NOTHING',
    ` ON CONFLICT DO UPDATE SET ${pick([...ASSIGNMENTS, 'n = excluded.n'])}${maybe(0.3, ' WHERE n > 0')}`,
  ]);
  const insert = (): string =>
    `INSERT INTO t (_key, n, u) VALUES ${keys.map((key) => `(${bind(`"${key}"`)}, ${pick(['0', '1', '?'])}, ?)`).join()}${onConflict}`;
  const update = (): string => `UPDATE t SET ${pick(ASSIGNMENTS)} ${where()}`;
  const head = pick([insert, insert, update, update, update, () => `DELETE FROM t ${where()}`])();
  const text = head.replaceAll('?', () => bind(pick(VALUES))) + maybe(0.4, ` RETURNING ${pick(COLUMNS)}`);
  return { text, parameters };
}

/** They are few, so that their plans are cached when a disturbance comes. */
const SELECTS = [
  'SELECT * FROM t WHERE _key = $1',
  "SELECT _key, n FROM t WHERE _key IN ($1, 'y') AND t > '2026-01-01T00:30:00Z'",
  'SELECT _key, u FROM t WHERE u IN (0, 1) AND _key <> $1 ORDER BY _key',
];

/** Changes what the plans depend on, in the same way for each store. */
function drawDisturbance(random: Prng): (store: Store) => Promise<unknown> {
  const [key, schema, unique] = [
    randomPick(random, KEYS),
    randomPick(random, SCHEMAS),
    randomChance(random, 0.5),
  ];
  const disturbances: readonly ((store: Store) => Promise<unknown>)[] = [
    ({ client }) => client.keyspace('t', bytes).set(key, utf8('text'), { contentType: 'text/plain' }),
    ({ client }) =>
      client.keyspace('t').set(key, { n: 1, t: '2026-01-01T01:00:00+01:00' }, { ttlMs: 'never' }),
    ({ client }) => client.schemas.set('t', schema),
    ({ client }) => client.schemas.delete('t'),
    async (store) => {
      await store.client.indexes.create('t', 'by_u', ['u'], { unique });
      while ((await store.client.indexes.describe('t', 'by_u')).state === 'building');
    },
    ({ client }) => client.indexes.delete('t', 'by_u'),
    async (store) => {
      await store.client.keyspaces.delete('t');
      await store.create();
    },
    (store) => createBackup(store.backups),
    (store) => restoreBackup(store.backups, { part: { keyspace: 't' }, rollback: true }),
  ];
  return randomPick(random, disturbances);
}

it('gives a statement that names its keys the results and the effects of its general plan', async () => {
  const random = new Prng(89);
  const stores = [new Store('best'), new Store('general')];
  const inBoth = async <T>(work: (store: Store) => Promise<T>): Promise<readonly T[]> => [
    await stores[0].settle(work(stores[0]), 600_000),
    await stores[1].settle(work(stores[1]), 600_000),
  ];
  await inBoth((store) => store.create().then(() => createBackup(store.backups)));
  for (let i = 0; i < scaled(3000); i++) {
    if (randomChance(random, 0.08)) {
      const disturb = drawDisturbance(random);
      await inBoth((store) =>
        disturb(store)
          .catch(describeError)
          .then(() => store.readRows()),
      );
      for (const text of SELECTS) {
        const request = { text, parameters: [`"${KEYS[i % KEYS.length]}"`] };
        const [best, general] = await inBoth((store) => store.observe(request, GRANTS[i % 5]));
        expect(best, `${i}: ${text}`).toEqual(general);
      }
    }
    const idempotencyKey = randomChance(random, 0.7) ? utf8(`request ${i}`) : undefined;
    const request = {
      ...drawStatement(random),
      idempotencyKey,
      rowsMax: randomPick(random, [2, 1000, 1000]),
    };
    const grant = randomPick(random, GRANTS);
    for (let copies = idempotencyKey ? randomInteger(random, 1, 2) : 1; copies > 0; copies--) {
      const [best, general] = await inBoth((store) => store.observe(request, grant));
      expect(
        best,
        `${i}: ${request.text} with ${request.parameters.map((one) => one.slice(0, 30)).join()}`,
      ).toEqual(general);
    }
  }
}, 600_000);
