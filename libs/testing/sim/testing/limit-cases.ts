/** Requests that go to the limits of docs/limits.md and one beyond. Each case has a keyspace, and all are in one range. */
import { companionName } from '@holdfast/catalog';
import { bytes, HoldfastError, type Keyspace, type KeyspaceSettings, text } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { decodeUtf8, EMPTY_BYTES, utf8 } from '@holdfast/io';
import { keyWithRevision, OpKind, REVISION_SUFFIX_BYTES } from '@holdfast/wire';
import { expect } from 'vitest';

export interface CaseContext {
  readonly db: DirectClient;
  readonly name: string;
  readonly keys: Keyspace<unknown>;
  /** Resolves when the index is built. */
  readonly index: (name: string, ...rest: IndexArguments) => Promise<void>;
}

type IndexArguments =
  Parameters<DirectClient['indexes']['create']> extends [unknown, unknown, ...infer Rest] ? Rest : never;

export interface LimitCase {
  /** Ids for `limitOf`. Their values are passed to `run` in this order. */
  readonly limits: readonly string[];
  readonly settings?: KeyspaceSettings;
  run(context: CaseContext, values: readonly number[]): Promise<void>;
}

/** The request must fail as a request beyond a limit does: with a status of 4xx, and without an effect. */
export async function refused(request: () => Promise<unknown>): Promise<void> {
  const error: unknown = await Promise.resolve()
    .then(request)
    .then(
      () => 'no error',
      (thrown: unknown) => thrown,
    );
  expect(error).toBeInstanceOf(HoldfastError);
  const { code, outcome, info } = error as HoldfastError;
  expect({ code, outcome, status: Math.floor(info.status / 100) }).toEqual({
    code,
    outcome: 'not_applied',
    status: 4,
  });
}

/** The request must fail with one more than the limit, and then succeed at the limit. */
async function edge(limit: number, request: (size: number) => Promise<unknown>): Promise<void> {
  await refused(() => request(limit + 1));
  await request(limit);
}

/** For a limit that also counts an overhead: finds the largest size that is accepted, which must be near the limit. */
async function nearEdge(limit: number, request: (size: number) => Promise<unknown>): Promise<void> {
  let [accepted, rejected] = [Math.floor(0.9 * limit), limit + 1];
  await refused(() => request(rejected));
  await request(accepted);
  while (rejected - accepted > Math.max(1, limit / 256)) {
    const middle = Math.floor((accepted + rejected) / 2);
    if (
      await request(middle).then(
        () => true,
        () => false,
      )
    )
      accepted = middle;
    else await refused(() => request((rejected = middle)));
  }
}

export const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
/** Distinct for each `i`. */
const pad = (i: number | string, length: number): string => String(i).padEnd(length, '_');
/** Half of the keys are on each side of the split. */
const keyOf = (i: number, length: number): string => pad(`${i % 2 === 0 ? 'a' : 'z'}${i}`, length);

const leaderless = (values: 'concurrent' | 'set' | 'counter'): KeyspaceSettings => ({
  replication: { mode: 'leaderless', factor: 3, values },
});

/** Eight paths and a condition of the greatest length, in characters of three bytes. */
export function longestDefinition(pathChars: number, conditionChars: number): IndexArguments {
  const where = `c IN (${times(32, (i) => `'${String(i).padEnd(28, '€')}'`).join()})`.padEnd(conditionChars);
  return [times(8, (i) => `"${String(i).padEnd(pathChars - 2, '€')}"`), { where }];
}

export const LIMIT_CASES: Readonly<Record<string, LimitCase>> = {
  row: {
    limits: [
      'wire/ KEY_BYTES_MAX',
      'wire/ VALUE_BYTES_MAX',
      'wire/ CONTENT_TYPE_BYTES_MAX',
      'wire/ IDEMPOTENCY_KEY_BYTES_MAX',
      'wire/ TTL_MS_MAX',
      'wire/ EXPIRES_AT_MS_MAX',
    ],
    async run({ db, name, keys }, [key, value, type, idempotency, ttlMs, expiresAtMs]) {
      const largest = { key, value, type, idempotency, ttlMs };
      const put = (first: string, size: typeof largest): Promise<unknown> =>
        keys.with(bytes).set(pad(first, size.key), new Uint8Array(size.value), {
          contentType: pad('a/b', size.type),
          idempotencyKey: pad(first, size.idempotency),
          ttlMs: size.ttlMs,
        });
      for (const [field, limit] of Object.entries(largest))
        await refused(() => put('b', { ...largest, [field]: limit + 1 }));
      for (const first of ['a', 'z']) await put(first, largest);
      await edge(expiresAtMs, (atMs) =>
        db.execute({
          kind: OpKind.put,
          keyspace: name,
          key: utf8('late'),
          value: EMPTY_BYTES,
          ttlMs: { atMs },
        }),
      );
    },
  },
  keyspace: {
    limits: ['wire/ KEYSPACE_NAME_BYTES_MAX', 'catalog/ RETENTION_MS_MAX', 'wire/ LEADERLESS_REPLICAS_MAX'],
    async run({ db }, [name, retentionMs, factor]) {
      await refused(() => db.keyspaces.create(pad('n', name + 1)));
      await edge(retentionMs, (size) => db.keyspaces.create(pad('n', name), { retentionMs: size }));
      await db.keyspace(pad('n', name)).set('a', 1);
      await refused(() =>
        db.keyspaces.create('wide', { replication: { mode: 'leaderless', factor: factor + 1 } }),
      );
    },
  },
  transaction: {
    limits: [
      'wire/ TRANSACTION_STEPS_MAX',
      'wire/ TRANSACTION_KEY_BYTES_MAX',
      'wire/ TRANSACTION_BYTES_MAX',
      'wire/ RECORD_PAYLOAD_BYTES_MAX',
    ],
    async run({ keys }, [steps, keyBytes, allBytes, payloadBytes]) {
      const commit = (count: number, keyLength: number, valueLength: number): Promise<unknown> => {
        const atomic = keys.atomic();
        for (let i = 0; i < count; i++) atomic.set(keyOf(i, keyLength), pad(i, valueLength));
        return atomic.commit();
      };
      const keyLength = Math.floor(keyBytes / steps);
      await refused(() => commit(steps + 1, 10, 10));
      await refused(() => commit(steps, keyLength + 1, 10));
      await commit(steps, keyLength, 10);
      await nearEdge(Math.floor(allBytes / 1000), (size) => commit(1000, keyLength, size - keyLength));
      for (const size of [payloadBytes - 200, payloadBytes]) {
        await keys.set('read', pad('', size));
        await keys
          .atomic()
          .get('read')
          .set('a', size)
          .commit({ idempotencyKey: `payload${size}` });
      }
    },
  },
  definitions: {
    limits: [
      'catalog/ INDEX_NAME_BYTES_MAX',
      'index/ INDEX_FIELDS_MAX',
      'index/ FUNCTIONS_MAX',
      'index/ WILDCARDS_MAX',
      'index/ PATH_STEPS_MAX',
      'index/ PATH_CHARS_MAX',
      'index-condition INDEX_CONDITION_CHARS_MAX',
      'index/ CONDITION_SPANS_MAX',
      'index/ CONDITION_PATHS_MAX',
      'index-condition CONSTANT_BYTES_MAX',
      'catalog/ KEYSPACE_INDEXES_MAX',
    ],
    async run(
      { db, name, keys, index },
      [nameBytes, fields, functions, wildcards, steps, chars, conditionChars, spans, paths, constant, count],
    ) {
      await keys.setMany(times(4, (i) => [keyOf(i, 10), { a: 'A', c: i, f0: i }]));
      await edge(nameBytes, (size) => index(pad('n', size), ['a']));
      await edge(fields, (size) =>
        index(
          'fields',
          times(size, (i) => `f${i}`),
        ),
      );
      await edge(functions, (size) => index('functions', [`${'LOWER('.repeat(size)}a${')'.repeat(size)}`]));
      await edge(wildcards, (size) => index('wildcards', [`a${'[*]'.repeat(size)}`]));
      await edge(steps, (size) => index('steps', [times(size, () => 'a').join('.')]));
      await edge(chars, (size) => index('chars', [pad('a', size)]));
      await edge(conditionChars, (size) =>
        index('condition', ['a'], { where: `c = ${'1'.padStart(size - 4)}` }),
      );
      await edge(spans, (size) =>
        index('spans', ['a'], { where: `c IN (${times(size, (i) => 2 * i).join()})` }),
      );
      await edge(paths, (size) =>
        index('paths', ['a'], { where: times(size, (i) => `f${i} = 0`).join(' AND ') }),
      );
      await nearEdge(constant, (size) =>
        index(`constant${size}`, ['a'], { where: `a = '${pad('', size)}'` }),
      );
      // Concurrent requests must not pass the limit together.
      const free = count - (await db.indexes.list(name)).length;
      const results = await Promise.allSettled(
        times(free + 3, (i) => index(`long${i}`, ...longestDefinition(chars, conditionChars))),
      );
      expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(free);
      expect(await db.indexes.list(name)).toHaveLength(count);
      await refused(() => index('more', ['a']));
    },
  },
  entries: {
    limits: [
      'index/ ELEMENTS_MAX',
      'index/ ORDERED_BYTES_MAX',
      'wire/ KEY_BYTES_MAX',
      'json/ JSON_DEPTH_MAX',
      'json/ JSON_EXPONENT_DIGITS_MAX',
      'index/ ELEMENT_GROWTH_MAX',
    ],
    // The limits of indexes refuse nothing: what exceeds them is indexed coarsely.
    async run({ keys, index }, [elements, ordered, key, depth, exponent]) {
      await index('wide', ['tags[*]', ...times(7, (i) => `f${i}`)]);
      for (const more of [0, 1]) {
        const fields = Object.fromEntries(times(7, (i) => [`f${i}`, pad(i, ordered + more)]));
        await keys.set(keyOf(more, key), {
          ...fields,
          tags: times(elements + more, (i) => pad(i, ordered + more)),
        });
        await keys.set(keyOf(more, 10), { tags: times(elements + more, (i) => i) });
      }
      const json = { contentType: 'application/json' };
      await edge(depth, (size) =>
        keys.with(text).set(keyOf(0, 11), `{"f0":${'['.repeat(size - 1)}${']'.repeat(size - 1)}}`, json),
      );
      await edge(exponent, (size) => keys.with(text).set(keyOf(1, 11), `{"f0":1e${'9'.repeat(size)}}`, json));
    },
  },
  unique: {
    limits: [
      'index/ UNIQUE_VALUES_MAX',
      'index/ UNIQUE_COMPOUND_BYTES_MAX',
      'store/ CLAIMS_MAX',
      'wire/ KEY_BYTES_MAX',
    ],
    async run({ keys, index }, [values, compound, claims, key]) {
      await index('tags', ['tags[*]'], { unique: true });
      await index('object', ['object'], { unique: true });
      await edge(values, (size) => keys.set(keyOf(0, key), { tags: times(size, (i) => pad(i, 600)) }));
      await nearEdge(compound, (size) => keys.set(keyOf(1, key), { object: [pad('', size)] }));
      await edge(claims, (size) => {
        const atomic = keys.atomic();
        for (let i = 0; i < size; i++) atomic.set(keyOf(i, 90), { object: i });
        return atomic.commit();
      });
    },
  },
  global: {
    limits: ['index/ GLOBAL_ELEMENTS_MAX', 'wire/ KEY_BYTES_MAX'],
    async run({ keys, index }, [elements, key]) {
      await index('tags', ['tags'], { global: true });
      await index('text', ['text'], { global: true });
      // One more element is accepted too, and replaces their entries by one.
      for (const count of [elements, elements + 1])
        await keys.set(keyOf(count, key), { text: pad('', 100_000), tags: times(count, (i) => pad(i, 600)) });
    },
  },
  patches: {
    limits: [
      'expression/ JSON_PATCH_OPERATIONS_MAX',
      'expression/ MERGE_PATCH_MEMBERS_MAX',
      'expression/ JSON_PATCH_TOKENS_MAX',
      'query/ FIELD_CONDITION_BYTES_MAX',
      'wire/ VALUE_BYTES_MAX',
      'expression/ DOCUMENT_STEPS_MAX',
    ],
    async run({ keys }, [operations, members, tokens, condition, value]) {
      await keys.setMany([
        ['a', {}],
        ['z', {}],
        ['b', { s: '' }],
      ]);
      await edge(operations, (size) =>
        keys.patch(
          'a',
          times(size, (i) => ({ op: 'add', path: `/m${i}`, value: i })),
        ),
      );
      await edge(members, (size) => keys.update('z', Object.fromEntries(times(size, (i) => [`m${i}`, i]))));
      await keys.set(
        'c',
        times(100, () => 0).reduce<unknown>((inner) => ({ n: inner }), 1),
      );
      await edge(tokens / 100, (size) =>
        keys.patch(
          'c',
          times(size, () => ({ op: 'replace', path: '/n'.repeat(100), value: 2 })),
        ),
      );
      await nearEdge(condition, (size) =>
        keys.set('b', { s: '' }, { where: { text: 's <> $1', parameters: [pad('', size)] } }),
      );
      // A small patch that doubles its document until it is too large.
      await keys.set('d', { s: pad('', value / 4) });
      await keys.patch(
        'd',
        ['t', 'u'].map((to) => ({ op: 'copy', from: '/s', path: `/${to}` })),
      );
      await refused(() => keys.patch('d', [{ op: 'copy', from: '/s', path: '/v' }]));
      // Each of these operations takes a pass over the document.
      await refused(() =>
        keys.patch(
          'd',
          times(operations, () => ({ op: 'add', path: '/w', value: 1 })),
        ),
      );
    },
  },
  lease: {
    limits: [
      'coordination/ LEASE_TTL_MS_MAX',
      'coordination/ LEASE_KEYS_MAX',
      'coordination/ LEASE_KEY_BYTES_MAX',
    ],
    async run({ db, keys }, [ttlMs, count, keyBytes]) {
      await refused(() => db.lease({ ttlMs: ttlMs + 1 }));
      for (const isRevoked of [true, false]) {
        const lease = await db.lease({ ttlMs });
        const attach = (size: number, length: number): Promise<unknown> => {
          const atomic = keys.atomic();
          for (let i = 0; i < size; i++) atomic.set(keyOf(i, length), i, { lease });
          return atomic.commit();
        };
        await refused(() => attach(count, Math.floor(keyBytes / count) + 1));
        await attach(count, Math.floor(keyBytes / count));
        await refused(() => keys.set('more', 1, { lease }));
        if (isRevoked) await lease.revoke();
      }
    },
  },
  lock: {
    limits: [
      'coordination/ NAME_BYTES_MAX',
      'coordination/ LOCK_VALUE_BYTES_MAX',
      'coordination/ LOCK_REQUESTS_MAX',
      'coordination/ LEASE_TTL_MS_MAX',
    ],
    async run({ db, name: keyspace }, [nameBytes, valueBytes, requests, ttlMs]) {
      const name = pad('l', nameBytes);
      const acquire = (changes: object = {}): Promise<unknown> =>
        db.coordination.acquire({
          keyspace,
          name,
          mode: 'shared',
          ttlMs,
          value: `"${pad('', valueBytes - 2)}"`,
          ...changes,
        });
      await refused(() => acquire({ name: `${name}_` }));
      await refused(() => acquire({ value: `"${pad('', valueBytes - 1)}"` }));
      await acquire();
      // Each request reads all others, so most are written directly, as copies of the first one with earlier tokens.
      const companion = companionName((await db.keyspaces.describe(keyspace))!);
      const rows = db.internalKeyspace<object>(companion);
      const [first] = await Array.fromAsync(rows.scan());
      const prefix = first.key!.slice(0, -REVISION_SUFFIX_BYTES);
      await Promise.all(
        times(requests - 2, (i) =>
          rows.set(prefix + decodeUtf8(keyWithRevision(EMPTY_BYTES, i + 1))!, { ...first.value, id: `${i}` }),
        ),
      );
      await acquire();
      await refused(() => acquire());
    },
  },
  queue: {
    limits: [
      'coordination/ NAME_BYTES_MAX',
      'coordination/ MESSAGES_MAX',
      'coordination/ MESSAGE_BYTES_MAX',
      'coordination/ PRIORITY_MAX',
      'coordination/ ATTEMPTS_MAX',
      'coordination/ DELAY_MS_MAX',
      'coordination/ BACKOFF_MS_MAX',
      'coordination/ VISIBILITY_MS_MAX',
    ],
    async run(
      { db, name: keyspace },
      [nameBytes, count, bodyBytes, priority, maxAttempts, delayMs, backoffMs, visibilityMs],
    ) {
      const queue = db.queue(pad('q', nameBytes), { keyspace });
      // A quote doubles in each JSON text that contains the body.
      const body = (size: number): string => '"'.repeat(Math.floor(size / 2) - 1) + '_'.repeat(size % 2);
      await edge(count, (size) =>
        db.coordination.enqueue(
          { keyspace, name: queue.name },
          times(size, () => ({ body: JSON.stringify(body(Math.floor(bodyBytes / (count + 1)))) })),
        ),
      );
      const largest = { priority, maxAttempts, delayMs, backoffMs };
      for (const [field, limit] of Object.entries(largest))
        await refused(() => queue.enqueue(1, { [field]: limit + 1 }));
      await edge(bodyBytes, (size) => queue.enqueue(body(size), { ...largest, group: pad('g', nameBytes) }));
      await queue.enqueue(body(bodyBytes), { priority });
      await edge(visibilityMs, (size) => queue.receive({ maxMessages: count, visibilityMs: size }));
    },
  },
  schedule: {
    limits: [
      'coordination/ CRON_CHARS_MAX',
      'coordination/ SCHEDULE_BODY_BYTES_MAX',
      'coordination/ KEYSPACE_SCHEDULES_MAX',
      'coordination/ CLUSTER_SCHEDULES_MAX',
    ],
    async run({ db, name: keyspace }, [cronChars, bodyBytes, inKeyspace, inCluster]) {
      const put = (name: string, changes: object = {}): Promise<unknown> =>
        db.keyspace(keyspace).schedules.put(name, { cron: '@yearly', queue: 'q', ...changes });
      await edge(cronChars, (size) => put('a', { cron: '0 0 1 1 *'.padEnd(size) }));
      await edge(bodyBytes, (size) => put('a', { body: pad('', size - 2) }));
      // Only the counters limit the numbers, so they are written directly.
      const companion = companionName((await db.keyspaces.describe(keyspace))!);
      for (const [rows, limit] of [
        [db.internalKeyspace<number>(companion), inKeyspace],
        [db.internalKeyspace<number>('_producers'), inCluster],
      ] as const) {
        const added = limit - 1 - (await rows.get('nschedule'))!.value;
        await rows.increment('nschedule', added);
        await put(`last of ${limit}`);
        await refused(() => put('more'));
        await put('a');
        await rows.increment('nschedule', -added);
      }
    },
  },
  feed: {
    limits: [
      'coordination/ FEED_PREFIX_BYTES_MAX',
      'coordination/ FEED_BACKLOG_MAX',
      'coordination/ FEED_LAG_MS_MAX',
      'coordination/ FEEDS_PER_KEYSPACE_MAX',
      'coordination/ FEEDS_PER_CLUSTER_MAX',
    ],
    async run({ db, name: keyspace }, [prefixBytes, backlog, lagMs, inKeyspace, inCluster]) {
      const { feeds } = db.keyspace(keyspace);
      const put = (name: string, changes: object = {}): Promise<unknown> =>
        feeds.put(name, { queue: name, ...changes });
      await edge(prefixBytes, (size) => put('0', { prefix: pad('', size) }));
      await edge(backlog, (maxBacklog) => put('1', { maxBacklog }));
      await edge(lagMs, (maxLagMs) => put('2', { maxLagMs }));
      const registry = db.internalKeyspace<number>('_producers');
      const added = inCluster - 1 - (await registry.get('nfeed'))!.value;
      await registry.increment('nfeed', added);
      await put('3');
      await refused(() => put('more'));
      await registry.increment('nfeed', -added);
      const concurrent = await Promise.allSettled(
        Array.from({ length: inKeyspace }, (_, i) => put(String(4 + i))),
      );
      expect(concurrent.filter(({ status }) => status === 'fulfilled')).toHaveLength(inKeyspace - 4);
      await refused(() => put('more'));
      // A running feed keeps changing its checkpoint, so its rows cannot be compared later.
      for (let i = 0; i < inKeyspace + 4; i++) await feeds.delete(String(i));
    },
  },
  concurrent: {
    limits: ['leaderless/ CONCURRENT_VALUES_MAX', 'leaderless/ CONCURRENT_BYTES_MAX'],
    settings: leaderless('concurrent'),
    async run({ keys }, [count, allBytes]) {
      const all = { consistency: 'all' } as const;
      for (let i = 0; i < count; i++) await keys.set('a', pad(i, allBytes / count - 100), all);
      await refused(() => keys.set('a', 'more', all));
      await nearEdge(allBytes, (size) => keys.set(`z${size}`, pad('', size), all));
    },
  },
  set: {
    limits: [
      'leaderless/ SET_ELEMENTS_MAX',
      'leaderless/ SET_BYTES_MAX',
      'wire/ ELEMENT_BYTES_MAX',
      'wire/ CHANGED_ELEMENTS_MAX',
    ],
    settings: leaderless('set'),
    async run({ keys }, [count, allBytes, elementBytes, changed]) {
      const add = (key: string, elements: readonly string[]): Promise<unknown> =>
        keys.change(key, { add: elements }, { consistency: 'all' });
      const elements = times(count + 1, (i) => pad(i, allBytes / count - 4));
      await refused(() => add('a', elements.slice(0, changed + 1)));
      for (let from = 0; from < count; from += changed)
        await add('a', elements.slice(from, Math.min(count, from + changed)));
      await refused(() => add('a', elements.slice(count)));
      await refused(() => add('b', [pad('', elementBytes + 1)]));
      await edge(Math.floor(allBytes / (elementBytes + 3)), (size) =>
        add(
          'z',
          times(size, (i) => pad(i, elementBytes)),
        ),
      );
    },
  },
  schema: {
    limits: ['schema/ SCHEMA_BYTES_MAX', 'schema/ SCHEMA_UNICODE_PROPERTIES_MAX', 'wire/ KEY_BYTES_MAX'],
    async run({ db, name, keys }, [schemaBytes, properties, keyBytes]) {
      // The record of a schema lists the keys of invalid rows.
      await keys.setMany(times(100, (i) => [pad(i, keyBytes), 1]));
      await db.schemas.set(name, { const: '\\'.repeat(schemaBytes / 2 - 10) });
      // Each backslash doubles again in the records and marks.
      const title = (size: number): string => '\\'.repeat(size >> 1) + 'x'.repeat(size % 2);
      await edge(schemaBytes - '{"title":""}'.length, (size) => db.schemas.set(name, { title: title(size) }));
      const names = 'L Lu Ll Lo M Mn N Nd P Po S So Cn Assigned Alphabetic Grapheme_Base ID_Continue'.split(
        ' ',
      );
      const toPattern = (size: number): string =>
        names
          .slice(0, size)
          .map((one) => `\\p{${one}}`)
          .join('|');
      await edge(properties, (size) => db.schemas.set(name, { pattern: toPattern(size) }));
      await keys.set('z', 'é');
    },
  },
  counter: {
    limits: ['leaderless/ COUNTER_MAX'],
    settings: leaderless('counter'),
    async run({ keys }, [amount]) {
      const all = { consistency: 'all' } as const;
      await edge(amount, (size) => keys.increment('a', size, all));
      await edge(amount, (size) => keys.increment('z', -size, all));
      await refused(() => keys.increment('a', 1, all));
    },
  },
};
