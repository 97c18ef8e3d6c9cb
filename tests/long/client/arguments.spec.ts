import {
  bytes,
  type Client,
  type GatewayClient,
  HoldfastError,
  json,
  OpKind,
  sql,
  text,
} from '@holdfast/client';
import { DirectClient } from '@holdfast/client/direct';
import { open as openOverHttp } from '@holdfast/client/http';
import { connect, open } from '@holdfast/client/node';
import { SyncClient } from '@holdfast/client/sync';
import { startTestCluster, type TestCluster } from '@holdfast/testing';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

/** A parameter of a method: a valid argument, and which values are certainly invalid. */
interface Parameter {
  readonly example: unknown;
  readonly invalid: fc.Arbitrary<unknown>;
}

const anyValue = fc.oneof(
  fc.anything({
    withBigInt: true,
    withDate: true,
    withMap: true,
    withSet: true,
    withTypedArray: true,
    withNullPrototype: true,
    withSparseArray: true,
    maxDepth: 2,
  }),
  fc.constantFrom<unknown>(undefined, null, Number.NaN, -1, 0.5, 42, '', 'log/', true, ['users', 'ada']),
  fc.constantFrom<unknown>(
    Symbol('any'),
    () => 1,
    new ArrayBuffer(2),
    /a/,
    new Error('any'),
    Promise.resolve(),
  ),
);

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;
const isRecord = (value: unknown): boolean => Object.prototype.toString.call(value) === '[object Object]';
const isCount = (value: unknown): boolean => Number.isInteger(value) && (value as number) >= 0;

/** Every value for which `mayBeValid` is false is invalid, and so are `others`. */
function parameter(
  example: unknown,
  mayBeValid: (value: unknown) => boolean,
  ...others: unknown[]
): Parameter {
  const invalid = anyValue.filter((value) => !mayBeValid(value));
  return { example, invalid: others.length === 0 ? invalid : fc.oneof(invalid, fc.constantFrom(...others)) };
}

const ofType = (example: unknown): Parameter =>
  parameter(example, (value) => typeof value === typeof example);
const optional = ({ example, invalid }: Parameter): Parameter => ({
  example,
  invalid: invalid.filter((value) => value !== undefined),
});

/** An object. It is invalid with an invalid or unknown property, or if it is no object at all. */
function record(fields: Readonly<Record<string, Parameter>>, example: object = {}): Parameter {
  const unknownName = fc.constantFrom('ttl', 'ifMatch', 'timeout', 'Prefix', 'constructor');
  const withField = (name: string, value: unknown): object => ({ ...example, [name]: value });
  const invalid = fc.oneof(
    anyValue.filter((value) => !isRecord(value)),
    fc.tuple(unknownName, anyValue).map(([name, value]) => withField(name, value ?? 1)),
    ...Object.entries(fields).map(([name, field]) =>
      optional(field).invalid.map((value) => withField(name, value)),
    ),
  );
  return { example, invalid };
}

/** An instance of an interface. No arbitrary value has its methods. */
const instance = (example: unknown): Parameter => parameter(example, () => false);
const list = (example: unknown[], ...others: unknown[]): Parameter =>
  parameter(example, Array.isArray, ...others);

const key = parameter('a', (value) => typeof value === 'string' || value instanceof Uint8Array, '\ud800');
const name = ofType('default');
const nameOrId = parameter('default', (value) => typeof value === 'string' || isCount(value));
const count = parameter(1, isCount);
const flag = ofType(true);
const delta = optional(parameter(1, Number.isInteger));
const milliseconds = parameter(1000, (value) => typeof value === 'number' && value >= 0);
const unsupported = instance(undefined);
const value: Parameter = {
  example: 1,
  invalid: fc.constantFrom<unknown>(
    undefined,
    Number.NaN,
    1n,
    Symbol('any'),
    () => 1,
    new Map([[1, 2]]),
    { a: new Set([1]) },
    [new Float32Array([0.5])],
    new Date(Number.NaN),
    { a: Promise.resolve(1) },
    new Error('any'),
  ),
};

const CALL = { deadlineMs: milliseconds, signal: instance(undefined) };
const LEVEL = { consistency: instance('strong'), minRevision: count };
const BOUNDS = { prefix: key, start: key, end: key };
const READ = { ...LEVEL, maxStalenessMs: count };
const WRITE = { ...LEVEL, idempotencyKey: name, fence: instance(undefined) };
const where = parameter('TRUE', (given) => typeof given === 'string', { text: 'TRUE' });
const changes = parameter({}, (given) => isObject(given) && !Array.isArray(given));
const operations = list([], [{ op: 'add' }], [{ op: 'add', path: '/a', value: Number.NaN }]);
const PATCH = { create: flag, returning: instance('new'), ttlMs: count };
const lease = parameter(undefined, (given) => typeof given === 'number');
const SET = { ...WRITE, lease, where, keepTtl: flag, ttlMs: count, contentType: name, returnExisted: flag };
const SCAN = {
  ...READ,
  ...BOUNDS,
  revision: count,
  snapshot: flag,
  limit: parameter(1, (n) => isCount(n) || n === Infinity),
};
const options = (fields: Readonly<Record<string, Parameter>> = {}): Parameter => optional(record(fields));
const call = (fields: Readonly<Record<string, Parameter>> = {}): Parameter => options({ ...CALL, ...fields });
const compare = record({ ...SET, ifRevision: count, ifAbsent: flag }, { ifAbsent: true });

const operation = record(
  {
    kind: count,
    keyspace: parameter('', (given) => ['string', 'number'].includes(typeof given)),
    key: parameter('', (given) => given instanceof Uint8Array),
  },
  { kind: OpKind.delete, keyspace: 'default', key: Uint8Array.of(97) },
);
const sink = instance({ done: () => undefined, failed: () => undefined });
const steps = {
  get: [key],
  set: [key, value, options({ ttlMs: count, contentType: name, ifAbsent: unsupported })],
  update: [key, changes, options({ ...PATCH, where: unsupported })],
  patch: [key, operations, options(PATCH)],
  delete: [key],
  increment: [key, delta, options({ ttlMs: count })],
};

const HOUR_MS = 60 * 60 * 1000;
const amount = ofType(1000);
const IN_KEYSPACE = { keyspace: name };
const HOLD = { ttlMs: amount, lease: instance(undefined), waitMs: milliseconds };
const LOCK = { ...HOLD, ...IN_KEYSPACE, mode: instance('shared'), permits: amount };
const RATE = { limit: amount, periodMs: amount, burst: amount, cost: amount };
const MESSAGE = { delayMs: amount, priority: amount, group: name, maxAttempts: amount, backoffMs: amount };
const DEMAND = { maxMessages: amount, waitMs: amount, visibilityMs: amount };
const FAILURE = { delayMs: amount, dead: flag, error: name };
const SELECTION = { ids: list([], [1]), limit: amount };
const handle = [name, options({ ...IN_KEYSPACE, codec: instance(undefined) })];
const NAMED = { keyspace: 'default', name: 'a' };
const named = (fields: Readonly<Record<string, Parameter>> = {}, example: object = {}): Parameter =>
  record({ name, ...fields }, { ...NAMED, ...example });
const delivery = named({ receipt: name }, { receipt: 'a' });
/** The fences and messages of both kinds of transactions. */
const coordinatedParts = (db: Client) => ({
  fence: [instance({ ...NAMED, token: 1 })],
  enqueue: [instance(db.queue('a')), value, options({ ...MESSAGE, deduplicationId: name })],
  acknowledge: [instance({ ...NAMED, receipt: 'a' })],
  cancel: [instance(db.queue('a')), name, options({ ifWaiting: flag })],
  reschedule: [instance(db.queue('a')), name, amount, options({ ifWaiting: flag })],
});

/** Runs `work` with an object of the public API. */
type Visit = (db: Client, work: (target: object) => Promise<void>) => Promise<unknown>;

interface Surface {
  readonly visit: Visit;
  /** The parameters of every method. */
  readonly methods: (db: Client) => Readonly<Record<string, readonly Parameter[]>>;
  /** Methods that have no invalid arguments, or are not public. */
  readonly others?: readonly string[];
}

const keysOf = (db: Client) => db.keyspace('default');
const space = (db: Client): Parameter => instance(keysOf(db));
const ofKeyspace = [name, call()];
const ofIndex = [nameOrId, name, call()];
const settings = record({ defaultTtlMs: count, retentionMs: count, replication: instance('raft') });

/** A blocking call would stop the cluster of this thread. This client cannot call its thread, so a call that passes its checks fails. */
const blocking = new SyncClient({} as never, 1000);
const blockingScan = [options({ ...SCAN, signal: unsupported })];

const SURFACES: Readonly<Record<string, Surface>> = {
  client: {
    visit: (db, work) => work(db),
    others: [
      'close',
      'getBacklogMs',
      'reapLeases',
      'reapHolds',
      'monitorQuotas',
      'runProducers',
      'internalKeyspace',
    ],
    methods: (db) => ({
      ...(db instanceof DirectClient && {
        parts: [nameOrId],
        submit: [operation, sink, optional(ofType(0))],
        inOrder: [],
      }),
      ready: [optional(milliseconds)],
      keyspace: [name, optional(instance(text))],
      query: [
        ofType('DELETE FROM "default" WHERE TRUE'),
        optional(list([], [undefined], [() => 1], [new Map([[1, 2]])])),
        call({ ...READ, idempotencyKey: name, pageSize: count, bigint: flag }),
      ],
      transaction: [ofType(() => undefined), call()],
      transact: [
        list(['DELETE FROM "default" WHERE TRUE'], [], [1], [{ statement: 'SELECT 1', expect: -1 }]),
        call({ enqueue: list([], [1]), idempotencyKey: name, bigint: flag }),
      ],
      batch: [],
      operation: [name, call()],
      execute: [operation, optional(instance(undefined))],
      watch: [
        instance({ keyspace: 'default', start: new Uint8Array(), end: new Uint8Array(), after: 0 }),
        instance(undefined),
      ],
      lease: [record({ ...CALL, ttlMs: amount }, { ttlMs: 1000 })],
      lock: [name, call(LOCK)],
      tryLock: [name, call({ ...LOCK, waitMs: unsupported })],
      election: handle,
      queue: handle,
      queues: [call({ ...IN_KEYSPACE, prefix: name })],
      resetRateLimit: [name, call(IN_KEYSPACE)],
      inspectRateLimit: [name, record({ ...CALL, ...IN_KEYSPACE, ...RATE }, { limit: 1, periodMs: 1000 })],
      rateLimit: [name, record({ ...CALL, ...IN_KEYSPACE, ...RATE }, { limit: 1, periodMs: 1000 })],
    }),
  },
  lease: {
    async visit(db, work) {
      await using held = await db.lease({ ttlMs: HOUR_MS });
      await work(held);
    },
    methods: () => ({ inspect: [call()], revoke: [call()] }),
  },
  lock: {
    async visit(db, work) {
      await using lock = await db.lock('a', { ttlMs: HOUR_MS });
      await work(lock);
    },
    methods: () => ({ release: [call()] }),
  },
  election: {
    visit: (db, work) => work(db.election('a')),
    methods: () => ({
      campaign: [value, call({ ...HOLD, mode: unsupported })],
      leader: [call()],
      observe: [options({ signal: CALL.signal })],
    }),
  },
  feeds: {
    visit: (db, work) => work(keysOf(db).feeds),
    methods: () => ({
      put: [name, instance({ queue: 'a' }), call()],
      restart: [name, call()],
      get: [name, call()],
      delete: [name, call()],
      list: [call()],
    }),
  },
  queue: {
    visit: (db, work) => work(db.queue('a')),
    others: ['toStep', 'nameFor'],
    methods: () => ({
      enqueue: [value, call({ ...MESSAGE, deduplicationId: name, idempotencyKey: name })],
      message: [value, options({ ...MESSAGE, deduplicationId: name })],
      enqueueMany: [list([1], [undefined]), call({ ...MESSAGE, deduplicationId: unsupported })],
      receive: [call(DEMAND)],
      work: [ofType(() => undefined), options({ concurrency: count, visibilityMs: count })],
      replace: [value, record({ ...CALL, ...MESSAGE, deduplicationId: name }, { deduplicationId: 'a' })],
      stats: [call()],
      messages: [parameter('ready', (given) => given === 'ready'), call()],
      cancel: [name, call()],
      reschedule: [name, amount, call()],
      purge: [call()],
      delete: [call()],
      redrive: [call(SELECTION)],
      discard: [call(SELECTION)],
    }),
  },
  message: {
    async visit(db, work) {
      await db.queue('b').enqueue(1);
      const [message] = await db.queue('b').receive({ visibilityMs: HOUR_MS });
      await work(message);
      await message.acknowledge();
    },
    methods: () => ({
      acknowledge: [call()],
      extend: [amount, call()],
      retry: [call(FAILURE)],
      defer: [amount, call()],
    }),
  },
  schedules: {
    visit: (db, work) => work(db.keyspace('default').schedules),
    methods: () => ({
      put: [name, record({ timeZone: name, catchUpMs: amount }, { cron: '@yearly', queue: 'a' }), call()],
      get: [name, call()],
      delete: [name, call()],
      pause: [name, call()],
      resume: [name, call()],
      run: [name, call()],
      list: [call({ prefix: name })],
    }),
  },
  coordination: {
    visit: (db, work) => work(db.coordination),
    methods: () => ({
      grantLease: [amount, call()],
      renewLease: [amount, call()],
      inspectLease: [amount, call()],
      revokeLease: [amount, call()],
      acquire: [named({ ttlMs: amount, waitMs: amount, requestId: name, mode: LOCK.mode }), call()],
      renewLock: [named({ token: amount }, { token: 1 }), call()],
      release: [named({ token: amount }, { token: 1 }), call()],
      inspectLock: [named({ known: amount, waitMs: amount }), call()],
      enqueue: [named(), list([{ body: '1' }], [1], [{ body: 1 }], [{ body: '1', delay: 1 }]), call()],
      receive: [named(DEMAND), call()],
      extend: [delivery, amount, call()],
      acknowledge: [delivery, call()],
      retry: [named(FAILURE, { receipt: 'a' }), call()],
      redrive: [named(SELECTION), call()],
      discard: [named(SELECTION), call()],
      queueStats: [named(), call()],
      listMessages: [named({ cursor: name, limit: amount }, { state: 'ready' }), call()],
      listQueues: [instance({ keyspace: 'default' }), call()],
      cancelMessage: [named({}, { id: 'a' }), call()],
      reschedule: [named({}, { id: 'a' }), amount, call()],
      replaceMessage: [named(), instance({ body: '1' }), call()],
      purge: [named({ deletesQueue: flag }), call()],
      putSchedule: [named({ timeZone: name, catchUpMs: amount }, { cron: '@yearly', queue: 'a' }), call()],
      getSchedule: [named(), call()],
      pauseSchedule: [named(), call()],
      resumeSchedule: [named(), call()],
      runSchedule: [named(), call()],
      deleteSchedule: [named(), call()],
      listSchedules: [instance({ keyspace: 'default' }), call()],
      putFeed: [named({ where: name, maxBacklog: amount }, { queue: 'a' }), call()],
      restartFeed: [named(), call()],
      getFeed: [named(), call()],
      deleteFeed: [named(), call()],
      listFeeds: [instance({ keyspace: 'default' }), call()],
      inspectRateLimit: [named(RATE, { limit: 1, periodMs: 1000 }), call()],
      resetRateLimit: [named(), call()],
      take: [named(RATE, { limit: 1, periodMs: 1000 }), call()],
    }),
  },
  keyspace: {
    visit: (db, work) => work(keysOf(db)),
    others: ['requestsFor'],
    methods: () => ({
      with: [instance(text)],
      queue: [name, options({ codec: instance(text) })],
      get: [key, call({ ...READ, revision: count })],
      getConcurrent: [key, call(READ)],
      getMany: [
        parameter(['a'], (given) => isObject(given) && Symbol.iterator in given, [42], Uint8Array.of(1)),
        call(READ),
      ],
      set: [key, value, call({ ...SET, ifAbsent: unsupported, ifRevision: unsupported })],
      setMany: [
        parameter(
          [['a', 2]],
          (given) => isObject(given) && Symbol.iterator in given,
          ['ab'],
          [
            ['a', 2],
            [42, 2],
          ],
          [['a', 2, { ttlMs: 1 }]],
        ),
        call({ ...SET, idempotencyKey: unsupported }),
      ],
      update: [key, changes, call({ ...PATCH, where, ifRevision: count })],
      patch: [key, operations, call({ ...PATCH, where, ifRevision: count })],
      delete: [key, call({ ...WRITE, where, ifRevision: count })],
      compareAndSet: [key, value, compare],
      increment: [key, delta, call({ ...WRITE, ttlMs: count })],
      change: [
        key,
        record(
          { add: parameter([], (given) => isObject(given) && Symbol.iterator in given, [1]) },
          { add: ['x'] },
        ),
        call(LEVEL),
      ],
      scan: [call({ ...SCAN, reverse: flag, keysOnly: flag, pageSize: parameter(1, isCount, 0) })],
      count: [call(SCAN)],
      deleteRange: [record({ ...CALL, ...BOUNDS, limit: SCAN.limit, reverse: unsupported }, { prefix: '' })],
      atomic: [],
      watch: [options({ ...BOUNDS, key, from: count, progress: flag })],
    }),
  },
  'blocking client': {
    visit: (_, work) => work(blocking),
    others: ['close'],
    methods: () => ({ keyspace: [name, optional(instance(text))] }),
  },
  'blocking keyspace': {
    visit: (_, work) => work(blocking.keyspace('default')),
    methods: () => ({
      with: [instance(text)],
      get: [key, options(READ)],
      set: [key, value, options({ ...SET, ifAbsent: unsupported })],
      delete: [key, options(WRITE)],
      compareAndSet: [key, value, compare],
      increment: [key, delta, options(WRITE)],
      scan: blockingScan,
      scanPage: blockingScan,
    }),
  },
  batch: {
    visit: (db, work) => work(db.batch().delete(keysOf(db), 'a')),
    others: ['then'],
    methods: (db) => ({
      get: [space(db), key, options({ ...READ, deadlineMs: unsupported })],
      set: [space(db), key, value, options(SET)],
      update: [space(db), key, changes, options(PATCH)],
      patch: [space(db), key, operations, options(PATCH)],
      delete: [space(db), key, options({ ...WRITE, ifRevision: count })],
      increment: [space(db), key, delta, options(WRITE)],
      compareAndSet: [space(db), key, value, compare],
      send: [call()],
    }),
  },
  atomic: {
    visit: (db, work) => work(keysOf(db).atomic().delete('a')),
    others: ['then'],
    methods: (db) => ({
      ...steps,
      ...coordinatedParts(db),
      in: [space(db)],
      check: [
        key,
        parameter(
          { exists: true },
          () => false,
          { revision: undefined },
          { exists: 0 },
          { exists: true, revision: 1 },
        ),
      ],
      otherwise: [ofType(() => undefined)],
      commit: [call({ idempotencyKey: name, consistency: unsupported })],
    }),
  },
  otherwise: {
    visit: (db, work) =>
      new Promise(
        (resolve) =>
          void keysOf(db)
            .atomic()
            .otherwise((list) => resolve(work(list))),
      ),
    methods: () => steps,
  },
  transaction: {
    visit: (db, work) => db.transaction(work),
    methods: (db) => ({
      ...coordinatedParts(db),
      in: [space(db)],
      query: [
        ofType('DELETE FROM "default" WHERE _key = \'a\''),
        optional(list([], [undefined])),
        options({ bigint: flag }),
      ],
    }),
  },
  'keys in a transaction': {
    visit: (db, work) => db.transaction((tx) => work(tx.in(keysOf(db)))),
    others: ['update', 'patch', 'increment'],
    methods: () => ({
      get: steps.get,
      set: steps.set,
      delete: steps.delete,
      scan: [options({ ...BOUNDS, reverse: unsupported })],
    }),
  },
  'changes in a transaction, which abort it': {
    visit: (db, work) =>
      expect(db.transaction((tx) => work(tx.in(keysOf(db))))).rejects.toBeInstanceOf(HoldfastError),
    others: ['get', 'set', 'delete', 'scan'],
    methods: () => ({ update: steps.update, patch: steps.patch, increment: steps.increment }),
  },
  query: {
    visit: (db, work) => work(db.query('DELETE FROM "default" WHERE TRUE')),
    others: ['then', 'catch', 'finally'],
    methods: () => ({ all: [], first: [], page: [], plan: [], changes: [] }),
  },
  statements: {
    visit: (db, work) => work(db.statements),
    methods: () => ({
      page: [
        record(
          { text: name, parameters: list([], [1]), rowsMax: count },
          { text: 'DELETE FROM "default" WHERE TRUE', parameters: [] },
        ),
      ],
    }),
  },
  'ordered operations': {
    visit: (_, work) => work(direct.inOrder()),
    methods: () => ({
      submit: [operation, sink, optional(ofType(0))],
      cancel: [instance(undefined), ofType(0), value],
    }),
  },
  keyspaces: {
    visit: (db, work) => work(db.keyspaces),
    methods: (db) => ({
      create: [ofType('created'), optional(settings), call()],
      update: [name, settings, call()],
      list: [call()],
      describe: ofKeyspace,
      delete: ofKeyspace,
      replicas: ofKeyspace,
      repair: ofKeyspace,
      ...(db instanceof DirectClient && { deleted: [call()], purge: ofKeyspace }),
    }),
  },
  indexes: {
    visit: (db, work) => work(db.indexes),
    methods: (db) => ({
      create: [
        nameOrId,
        name,
        list(['n'], [1], [{ path: 'n', order: 'DESC' }], [{ path: 'n', unique: true }]),
        call({ unique: flag }),
      ],
      list: [nameOrId, call()],
      describe: ofIndex,
      delete: ofIndex,
      rebuild: ofIndex,
      verify: ofIndex,
      ...(db instanceof DirectClient && { settle: [call()], verifyPage: [nameOrId, name, name, call()] }),
    }),
  },
  schemas: {
    visit: (db, work) => work(db.schemas),
    methods: (db) => ({
      set: [
        nameOrId,
        parameter(
          {},
          (given) =>
            ['string', 'boolean'].includes(typeof given) ||
            (given instanceof Object
              ? given.constructor === Object
              : typeof given === 'object' && given !== null),
        ),
        call(),
      ],
      describe: [nameOrId, call()],
      delete: [nameOrId, call()],
      validate: [nameOrId, call()],
      check: [nameOrId, call({ after: name })],
      ...(db instanceof DirectClient && { settle: [call()] }),
    }),
  },
  cluster: {
    visit: (db, work) => work(db.cluster),
    methods: (db) => ({
      members: [],
      record: [],
      status: [],
      fetchRanges: [],
      explain: [count],
      ...(db instanceof DirectClient && { ranges: [], getPlacement: [count] }),
      split: [nameOrId, key, call()],
      merge: [nameOrId, key, call()],
      move: [count, list([1], ['1'])],
      addNode: [parameter(9, isCount), ofType('127.0.0.1:1')],
      removeNode: [count],
      change: [record({ remove: list([], ['1']), replicas: count })],
      cancelChange: [],
      settled: [optional(milliseconds)],
    }),
  },
  replicas: {
    visit: (_, work) => work(direct.replicas),
    methods: () => ({
      compare: [
        count,
        parameter(new Uint8Array(), (given) => given instanceof Uint8Array),
        list([1]),
        call(),
      ],
      compact: [count, count, name, call()],
      skipEntry: [count, count, call({ lostNodes: list([1]), acceptLoss: flag })],
    }),
  },
  access: {
    visit: (_, work) => work(overHttp.access),
    methods: () => ({
      createKey: [record({ tenant: name, expiresInSeconds: count }, { tenant: 'shop', grants: [] }), call()],
      listKeys: [call()],
      rotateKey: [name, call({ overlapSeconds: amount })],
      revokeKey: [name, call()],
      resumeKeys: [call()],
      usage: [options({ tenant: name, from: name }), call()],
      issueDynamoDbCredential: [options({ name }), call()],
      listDynamoDbCredentials: [call()],
      revokeDynamoDbCredential: [name, call()],
      rewrapSecrets: [call()],
    }),
  },
  migrations: {
    visit: (_, work) => work(overHttp.migrations),
    methods: () => {
      const files = list([], [{ name: '1.sql' }], ['1.sql']);
      const keyspaces = list([], [{}], [{ name: 'a', model: {} }]);
      return {
        apply: [files, options({ keyspace: name, onRequest: flag })],
        list: [call({ keyspace: name })],
        status: [files, call({ keyspace: name, acceptEdit: flag })],
        resolve: [files, record({ keyspace: name, applied: list([1], ['1']) })],
        compare: [files, record({ keyspaces, name, countViolations: flag }, { keyspaces: [] })],
      };
    },
  },
  webhooks: {
    visit: (_, work) => work(overHttp.webhooks),
    methods: () => ({
      set: [
        name,
        name,
        record(
          { url: name, timeoutMs: count, concurrency: count, paused: flag },
          { url: 'https://hooks.invalid' },
        ),
        call(),
      ],
      describe: [name, name, call()],
      list: [name, call()],
      rotate: [name, name, call({ overlapMs: count })],
      delete: [name, name, call()],
    }),
  },
};

/** The codes of wrong arguments. Any other code shows that the call got past its checks. */
const CODES = ['HF_BAD_REQUEST', 'HF_KEY_INVALID', 'HF_KEYSPACE_INVALID'];

function propertiesOf(target: object): readonly string[] {
  const inherited = Object.getPrototypeOf(target) as object;
  const names = [
    ...Object.getOwnPropertyNames(target),
    ...(inherited === Object.prototype ? [] : propertiesOf(inherited)),
  ];
  return [...new Set(names)].filter((property) => property !== 'constructor');
}

/** The valid arguments with one replaced by an invalid one, or with a surplus one. */
function invalidCalls(parameters: readonly Parameter[]): fc.Arbitrary<unknown[]> {
  const valid = parameters.map(({ example }) => example);
  const replaced = parameters.map(({ invalid }, i) => ({
    weight: 8,
    arbitrary: invalid.map((one) => valid.with(i, one)),
  }));
  return fc.oneof({ weight: 1, arbitrary: anyValue.map((one) => [...valid, one ?? 1]) }, ...replaced);
}

/** What a call throws, at once or later. Iterators do nothing before their first step. */
async function failureOf(run: () => unknown): Promise<unknown> {
  try {
    const result = await run();
    if (isObject(result) && 'next' in result) await (result as AsyncIterator<unknown>).next();
    return undefined;
  } catch (error) {
    return error;
  }
}

async function collect<T>(rows: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const row of rows) all.push(row);
  return all;
}

async function keysIn(rows: AsyncIterable<{ readonly key: string | undefined }>): Promise<unknown[]> {
  return (await collect(rows)).map((row) => row.key);
}

let cluster: TestCluster;
let gateway: string;
let direct: DirectClient;
let overHttp: GatewayClient;
beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1 });
  gateway = await cluster.listen();
  direct = cluster.connect();
  overHttp = openOverHttp(gateway);
});
afterAll(async () => {
  await overHttp.close();
  await cluster.close();
});

describe.each(['holdfast://', 'http://'])('over %s', (way) => {
  let db: Client;
  beforeAll(() => {
    db = way === 'http://' ? open(gateway) : cluster.connect();
  });
  afterAll(() => db.close());

  async function fill(...keys: string[]): Promise<void> {
    await keysOf(db).deleteRange({ prefix: '' });
    await keysOf(db).setMany(keys.map((one) => [one, { n: 1 }]));
  }

  const state = (): Promise<unknown> =>
    Promise.all([collect(keysOf(db).scan()), db.keyspaces.list(), db.indexes.list('default')]);

  it('has a surface for every part of the client', () => {
    const parts = Object.keys(db).filter((property) => isObject(Reflect.get(db, property)));
    expect(Object.keys(SURFACES)).toEqual(expect.arrayContaining(parts));
  });

  it.each(Object.entries(SURFACES))(
    'rejects invalid arguments of every method of %s, and changes nothing',
    async (_, { visit, methods, others = [] }) => {
      await fill('a', 'log/1');
      const before = await state();
      await visit(db, async (target) => {
        const found = propertiesOf(target).filter(
          (property) => typeof Reflect.get(target, property) === 'function',
        );
        expect(found.toSorted()).toEqual(
          [...Object.keys(methods(db)), ...others.filter((other) => other in target)].toSorted(),
        );
        for (const [method, parameters] of Object.entries(methods(db))) {
          const isRejected = async (given: unknown[]): Promise<void> => {
            const error = await failureOf(() =>
              Reflect.apply(Reflect.get(target, method) as () => unknown, target, given),
            );
            expect(error, method).toBeInstanceOf(HoldfastError);
            expect(CODES, method).toContain((error as HoldfastError).code);
          };
          await fc.assert(fc.property(invalidCalls(parameters), isRejected), {
            seed: 1,
            numRuns: 20 + 40 * parameters.length,
          });
        }
      });
      expect(await state()).toEqual(before);
      expect(db.pendingOps).toBe(0);
    },
  );

  it('stores only bytes with the codec `bytes`, and only strings with `text`', async () => {
    await fill();
    const careless = { ...text, encode: (given: string) => given as never };
    for (const given of [{}, 42, [1], new Float32Array([0.5, 2.5]), new ArrayBuffer(1), null]) {
      for (const codec of [bytes, text, careless]) {
        const written = db.keyspace<unknown>('default', codec).set('a', given);
        await expect(written).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
      }
    }
    expect(await keysOf(db).count()).toBe(0);
  });

  it('intersects prefix, start and end', async () => {
    await fill('a', 'log/1', 'log/2', 'log/3', 'z');
    const keys = keysOf(db);
    expect(await keysIn(keys.scan({ prefix: 'log/', start: 'log/2' }))).toEqual(['log/2', 'log/3']);
    expect(await keysIn(keys.scan({ prefix: 'log/', start: 'a', end: 'zz', reverse: true }))).toEqual([
      'log/3',
      'log/2',
      'log/1',
    ]);
    expect(await keysIn(keys.scan({ prefix: 'log/', start: 'm' }))).toEqual([]);
    expect(await keys.count({ prefix: 'log/', end: 'log/3' })).toBe(2);
    expect(await keys.deleteRange({ prefix: 'log/', end: 'b' })).toBe(0);
    expect(await keys.deleteRange({ prefix: 'log/', end: 'log/3' })).toBe(2);
    expect(await keysIn(keys.scan())).toEqual(['a', 'log/3', 'z']);
  });

  it('deletes all keys only for an empty prefix', async () => {
    await fill('a', 'z');
    for (const bounds of [{}, { prefix: undefined }, { start: '' }, { limit: 5 }, { start: 'a', end: '' }])
      await expect(keysOf(db).deleteRange(bounds)).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
    expect(await keysOf(db).deleteRange({ prefix: '' })).toBe(2);
  });

  it('runs an awaited query, once', async () => {
    await fill('a');
    const update = db.query(sql`UPDATE "default" SET n = n + ${1} WHERE TRUE`);
    await update;
    await update;
    await expect(update.plan()).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
    expect(await db.query('SELECT n FROM "default" WHERE TRUE')).toEqual([{ n: 2 }]);
  });

  it('inserts and returns rows, also inside a transaction', async () => {
    const upsert = `INSERT INTO "default" (_key, n) VALUES ('up/1', 1), ('up/2', 1)
      ON CONFLICT DO UPDATE SET n = n + excluded.n RETURNING n`;
    expect(await db.query(upsert)).toEqual([{ n: 1 }, { n: 1 }]);
    const twice = await db.transaction(async (tx) => [await tx.query(upsert), await tx.query(upsert)]);
    expect(twice.flat()).toEqual([{ n: 2 }, { n: 2 }, { n: 3 }, { n: 3 }]);
    const deleted = db.query(`DELETE FROM "default" WHERE _key LIKE 'up/%' RETURNING n`);
    expect([await deleted, await deleted.changes()]).toMatchObject([
      [{ n: 3 }, { n: 3 }],
      { changed: 2, atomic: true },
    ]);
  });

  it('throws when a statement could not change all of its rows', async () => {
    await fill('a');
    await keysOf(db).set('b', 'no document');
    const update = db.query('UPDATE "default" SET n = 5 WHERE TRUE');
    const failure = {
      name: 'StatementError',
      outcome: 'not_applied',
      changes: { changed: 0, failed: 1, atomic: true },
    };
    for (const run of [() => update.all(), () => update.first(), () => update.then()])
      await expect(run()).rejects.toMatchObject(failure);
    expect(await update.changes()).toMatchObject(failure.changes);
  });

  it('rejects a step that is added after the commit', async () => {
    const atomic = keysOf(db).atomic().delete('a');
    await atomic.commit();
    expect(() => atomic.set('a', 1)).toThrow('HF_BAD_REQUEST');
  });

  it('returns one content type for an untyped value, however it is read', async () => {
    await fill();
    const keys = db.keyspace('default', bytes);
    await cluster.connect().keyspace('default', bytes).set('a', Uint8Array.of(1), { contentType: '' });
    const { results } = await keys.atomic().get('a').commit();
    const reads = [
      await keys.get('a'),
      ...(await keys.getMany(['a', 'a'])),
      ...results,
      ...(await collect(keys.scan())),
    ];
    expect(reads).toMatchObject(
      Array.from({ length: 5 }, () => ({ contentType: 'application/octet-stream' })),
    );
  });
});

it('scans in a transaction with intersected bounds, and with keys of the greatest length', async () => {
  const db = cluster.connect();
  const longest = 'k'.repeat(4096);
  await keysOf(db).setMany(['ka', longest, 'l'].map((one) => [one, 1]));
  await db.transaction(async (tx) => {
    const keys = tx.in(keysOf(db));
    expect(await keysIn(keys.scan({ prefix: 'k', start: longest, limit: 1 }))).toEqual([longest]);
    expect(await keysIn(keys.scan({ prefix: 'k', end: 'kb' }))).toEqual(['ka']);
    expect(await keysIn(keys.scan({ prefix: 'k', start: 'l' }))).toEqual([]);
    keys.set('l', 2);
  });
  expect((await db.transaction((tx) => tx.in(keysOf(db)).get(longest)))?.value).toBe(1);
});

it('does not grant a whole keyspace for an undefined prefix', async () => {
  const db = overHttp;
  const grants = [{ role: 'write', keyspace: 'default', prefix: undefined as never }];
  await expect(db.access.createKey({ tenant: 'acme', grants })).rejects.toThrow('prefix is undefined');
  await db.close();
});

it('rejects invalid arguments of the exported functions', async () => {
  const calls = [
    () => connect({ url: gateway } as never),
    () => connect(gateway, { timeout: 5 } as never),
    () => open(gateway, { deadlineMs: Number.NaN }),
    () => open('holdfast://127.0.0.1:1', { clusterId: 'mine' }),
    () => open(gateway, { clusterId: '0'.repeat(32) }),
    () => cluster.connect().keyspace('default').deleteRange({ prefix: undefined, end: 'log/5' }),
    () => json({ bigInt: true } as never),
    () => sql('SELECT 1' as never),
    () => cluster.connect().query(sql`SELECT ${1}`, [2]),
    () => cluster.connect().query(sql`UPDATE t SET a = ${{ b: [sql`n + 1`] }} WHERE TRUE`),
  ];
  for (const run of calls) expect(await failureOf(run)).toMatchObject({ code: 'HF_BAD_REQUEST' });
});
