import {
  ApiKeyRing,
  ApiKeyStore,
  Auditor,
  bindStatements,
  Caller,
  type Grant,
  SystemRecords,
} from '@holdfast/access';
import { createBackup, DirectoryStore, restoreBackup } from '@holdfast/backup';
import { bytes, type FeedEvent, HoldfastError } from '@holdfast/client';
import { SchemaCache } from '@holdfast/control';
import { decodeUtf8, keyspaceId, Prng, randomChance, randomInteger, randomPick, utf8 } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { QueryCoordinator, type StatementRequest, type StatementRunner } from '@holdfast/query';
import { ChangeRunner } from '@holdfast/transactions';
import { SimDisk } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import { createLogger } from '@holdfast/telemetry';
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
  /** The requests by the revisions of their writes, which differ between the stores. */
  readonly #writers = new Map<number | undefined, string>();
  #auditor: Auditor;
  #auditCursor: number | undefined;
  /** The id that the keyspace had before the latest disturbance. */
  #earlierId = 0;

  constructor(plans: 'best' | 'general') {
    super(1, new DirectoryStore(new SimDisk({ seed: 1 }), '/backups'), { memtableBytes: 1 << 20 });
    const { clock } = this.backups;
    const submit: Transport['submit'] = (operation, sink, tag) => {
      this.client.submit(operation, sink, tag);
    };
    const transport = { clock, submit, deadlineMs: 5_000, parts: () => undefined } as unknown as Transport;
    this.#runner = new QueryCoordinator(transport, clock, {
      plans,
      schemas: new SchemaCache(transport),
      committer: new ChangeRunner(transport, new Prng(1)),
    });
    this.#auditor = this.#startAuditor();
  }

  async create(): Promise<void> {
    await this.client.keyspaces.create('t', { defaultTtlMs: 86_400_000, valueBytesMax: 70_000 });
    await this.client.cluster.split('t', 'm');
    await this.client.keyspace('t').feeds.put('all', { queue: 'events' });
    await this.#auditor.configure({ data_access: { t: 'all' } });
  }

  /** Runs a statement as a gateway does, and returns what its caller can see. @param id of the request and of its principal */
  async observe(id: string, request: StatementRequest, rights: Rights): Promise<unknown> {
    const principal = { id, tenant: 'shop', grants: rights(this.#earlierId), limits: {} };
    const described = { id, method: 'POST', route: '/v1/query', address: '::1', headers: {} };
    const caller = this.#auditor.observe(new Caller(principal), () => described);
    const noteRefusal = (error: HoldfastError): void => void this.#auditor.refused(described, caller, error);
    const work = { caller, noteRefusal, spendOperations: () => undefined };
    const result = await bindStatements(this.#runner, work, () => undefined)
      .page(request)
      .then(
        ({ rows, changes, cursor, revision }) => {
          if (changes !== undefined && changes.changed > 0) this.#writers.set(revision, id);
          return { rows, changes, continues: cursor !== undefined };
        },
        (error: unknown) => {
          if (error instanceof HoldfastError) noteRefusal(error);
          return describeError(error);
        },
      );
    const record =
      request.idempotencyKey && (await this.client.operation(decodeUtf8(request.idempotencyKey) ?? ''));
    return { result, hasEnded: record?.succeeded, rows: await this.#readRows() };
  }

  async disturb(disturbance: (store: Store) => Promise<unknown>): Promise<void> {
    this.#earlierId = (await this.client.keyspaces.describe('t'))?.id ?? 0;
    await disturbance(this).catch(describeError);
  }

  async restore(): Promise<void> {
    await restoreBackup(this.backups, { part: { keyspace: 't' }, rollback: true });
    const { feeds } = this.client.keyspace('t');
    await feeds.delete('all');
    await feeds.put('all', { queue: 'events' });
  }

  /** The events of the change feed since the last call. */
  async takeEvents(): Promise<readonly unknown[]> {
    const queue = this.client.keyspace('t').queue<FeedEvent>('events');
    const events: FeedEvent[] = [];
    for (;;) {
      const messages = await queue.receive({ maxMessages: 100, waitMs: 3000 });
      if (messages.length === 0) break;
      events.push(...messages.map(({ body }) => body));
      await Promise.all(messages.map((message) => message.acknowledge()));
    }
    const withWriter = <T extends { readonly revision: number }>(part: T | null | undefined) =>
      part && { ...part, revision: this.#writers.get(part.revision) };
    // The queue keeps the order of each key only.
    return events
      .toSorted((a, b) => String(a.key).localeCompare(String(b.key)))
      .map((event) => ({ ...withWriter(event), old: withWriter(event.old), new: withWriter(event.new) }));
  }

  /** The records of requests in the audit log since the last call. */
  async takeAuditRecords(): Promise<readonly { readonly outcome: string }[]> {
    // A process summarizes its events after the first 500 of a minute.
    await this.#auditor.close();
    this.#auditor = this.#startAuditor();
    await this.#auditor.readSettings();
    const page = await this.#auditor.read({ order: 'asc', limit: 1000, cursor: this.#auditCursor });
    this.#auditCursor = page.cursor;
    return page.records
      .filter(({ actor }) => actor.type === 'principal')
      .map(({ sequence: _s, time: _t, revision: _r, hash: _h, previous_hash: _p, ...record }) => record)
      .toSorted((a, b) => `${a.request_id} ${a.action}`.localeCompare(`${b.request_id} ${b.action}`));
  }

  #startAuditor(): Auditor {
    const { client, backups } = this;
    const { clock } = backups;
    const store = new ApiKeyStore(new SystemRecords(client));
    const log = createLogger({ app: 'gateway', level: 'silent' });
    return new Auditor({
      client,
      keys: { store, ring: new ApiKeyRing(store, clock) },
      clock,
      log,
      process: 'test',
    });
  }

  async #readRows(): Promise<unknown> {
    const rows = await Array.fromAsync(this.client.keyspace('t', bytes).scan());
    return rows.map(({ key, value, contentType, revision, expiresAtMs }) => ({
      key,
      value: decodeUtf8(value),
      contentType,
      writer: this.#writers.get(revision),
      expires: expiresAtMs !== undefined,
    }));
  }
}

type Rights = (earlierId: number) => readonly Grant[];

function grant(role: Grant['role'], start = '', end = ''): Grant {
  return { role, keyspace: 't', start: utf8(start), end: utf8(end) };
}

const RIGHTS: readonly Rights[] = [
  () => [grant('write', 'b', 'y')],
  () => [grant('read'), grant('write', 'a', 'c')],
  () => [grant('read')],
  (earlierId) => [{ ...grant('write'), keyspaceId: keyspaceId(earlierId) }],
  ...Array.from({ length: 7 }, () => () => [grant('write')]),
];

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
    (store) => store.restore(),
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
  const seen = { events: 0, allowed: 0, denied: 0 };
  const compareLogs = async (): Promise<void> => {
    const events = await inBoth((store) => store.takeEvents());
    expect(events[0], 'events of the feed').toEqual(events[1]);
    const records = await inBoth((store) => store.takeAuditRecords());
    expect(records[0], 'audit records').toEqual(records[1]);
    seen.events += events[0].length;
    for (const { outcome } of records[0]) seen[outcome === 'denied' ? 'denied' : 'allowed']++;
  };
  const statements = scaled(2000);
  for (let i = 0; i < statements; i++) {
    if (randomChance(random, 0.08)) {
      await compareLogs();
      const disturbance = drawDisturbance(random);
      await inBoth((store) => store.disturb(disturbance));
      for (const [n, text] of SELECTS.entries()) {
        const request = { text, parameters: [`"${KEYS[i % KEYS.length]}"`] };
        const rights = randomPick(random, RIGHTS);
        const [best, general] = await inBoth((store) => store.observe(`select-${i}-${n}`, request, rights));
        expect(best, `${i}: ${text}`).toEqual(general);
      }
    }
    const idempotencyKey = randomChance(random, 0.7) ? utf8(`request ${i}`) : undefined;
    const request = {
      ...drawStatement(random),
      idempotencyKey,
      rowsMax: randomPick(random, [2, 1000, 1000]),
    };
    const rights = randomPick(random, RIGHTS);
    for (let copies = idempotencyKey ? randomInteger(random, 1, 2) : 1; copies > 0; copies--) {
      const [best, general] = await inBoth((store) => store.observe(`change-${i}`, request, rights));
      expect(
        best,
        `${i}: ${request.text} with ${request.parameters.map((one) => one.slice(0, 30)).join()}`,
      ).toEqual(general);
    }
  }
  await compareLogs();
  for (const count of Object.values(seen)) expect(count).toBeGreaterThan(statements / 20);
}, 600_000);
