import { type CallOptions, HoldfastError } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { IndexAdmin, IndexStatements } from '@holdfast/control';
import type { Clock } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import type { Transport } from '@holdfast/transport';
import { beforeAll, expect, it } from 'vitest';

const cluster = new SimulatedCluster();
let client: DirectClient;

beforeAll(async () => {
  cluster.startAll();
  client = cluster.connect(0);
  await cluster.pass(2_000);
});

async function failureOf(work: PromiseLike<unknown>): Promise<HoldfastError | undefined> {
  try {
    await work;
    return undefined;
  } catch (error) {
    if (error instanceof HoldfastError) return error;
    throw error;
  }
}

/** Cancels the nth operation of a call before it is sent. */
function cancelledAt(n: number): CallOptions {
  let left = n;
  const signal = {
    aborted: false,
    reason: undefined,
    addEventListener: (_: string, listener: () => void): void => {
      if (--left > 0) return;
      signal.aborted = true;
      listener();
    },
    removeEventListener: (): void => undefined,
  };
  return { signal };
}

const staged = async (name: string): Promise<{ name: string; id: number }> =>
  (await client.keyspaces.describe(`${name}-staged`)) ?? expect.unreachable();

const CALLS: Readonly<Record<string, (name: string, options: CallOptions) => Promise<unknown>>> = {
  'create an index': (name, options) => client.indexes.create(name, 'new', ['b'], options),
  'rebuild an index': (name, options) => client.indexes.rebuild(name, 'old', options),
  'delete an index': (name, options) => client.indexes.delete(name, 'old', options),
  'create a keyspace': (name, options) => client.keyspaces.create(`${name}-new`, {}, options),
  'update a keyspace': (name, options) => client.keyspaces.update(name, { keyBytesMax: 99 }, options),
  'delete a keyspace': (name, options) => client.keyspaces.delete(name, options),
  'fence a keyspace': async (name, options) => {
    const { id = 0 } = (await client.keyspaces.describe(name)) ?? {};
    await client.keyspaceAdmin.fence(await staged(name), id, options);
  },
  'replace a keyspace': async (name, options) => {
    const { id } = (await client.keyspaces.describe(name)) ?? {};
    await client.keyspaceAdmin.publish(await staged(name), name, id, options);
  },
};

it.each(Object.entries(CALLS))(
  'an interrupted call to %s is `not_applied` only if it has changed nothing',
  async (title, call) => {
    const outcomes = new Set<string>();
    for (let step = 1; !outcomes.has('applied'); step++) {
      const name = `${title.replaceAll(' ', '-')}-${step}`;
      const state = async (): Promise<unknown> => [
        await client.keyspaces.list(),
        await client.indexes.list(name).catch(() => 'no keyspace'),
      ];
      const attempt = async (): Promise<void> => {
        await client.keyspaces.create(name);
        await client.keyspaceAdmin.stage(`${name}-staged`, {}, 'restore');
        await client.query(`CREATE INDEX old ON "${name}" (a)`);
        // A rebuild counts the rows again.
        await client.keyspace(name).set('k', { a: 1 });
        const before = await state();
        const { outcome = 'applied' } = (await failureOf(call(name, cancelledAt(step)))) ?? {};
        outcomes.add(outcome);
        if (outcome === 'not_applied') expect(await state(), `step ${step}`).toEqual(before);
      };
      await cluster.settle(attempt());
    }
    expect(outcomes).toContain('not_applied');
  },
);

it('CREATE INDEX is `not_applied` only without an index, whenever its client is closed', async () => {
  await cluster.settle(client.keyspaces.create('late'));
  const outcomes = new Set<string>();
  for (let ms = 0; !outcomes.has('applied'); ms += 3) {
    const closing = cluster.connect(1 + ms);
    await cluster.settle(closing.ready());
    const failure = failureOf(closing.query('CREATE UNIQUE INDEX u ON late (a)'));
    await cluster.pass(ms);
    await closing.close();
    const { outcome = 'applied' } = (await cluster.settle(failure)) ?? {};
    outcomes.add(outcome);
    await cluster.pass(100);
    const [dropped] = await cluster.settle(client.query('DROP INDEX IF EXISTS u ON late').all());
    if (outcome === 'not_applied') expect(dropped, `${ms} ms`).toMatchObject({ state: 'absent' });
  }
  expect(outcomes).toContain('not_applied');
});

it('concurrent statements about one index end as they would one after the other', async () => {
  const thrice = (text: string): Promise<readonly string[]> =>
    cluster.settle(
      Promise.all([1, 2, 3].map(async () => (await failureOf(client.query(text)))?.code ?? 'ok')),
    );
  await cluster.settle(client.keyspaces.create('twins'));
  await cluster.settle(client.query("INSERT INTO twins (_key, e) VALUES ('a', 1), ('b', 1)").changes());
  expect(await thrice('CREATE INDEX e ON twins (e)')).toEqual(['ok', 'ok', 'ok']);
  expect(await thrice('DROP INDEX IF EXISTS e ON twins')).toEqual(['ok', 'ok', 'ok']);
  expect(new Set(await thrice('CREATE UNIQUE INDEX e ON twins (e)'))).toEqual(new Set(['HF_NOT_UNIQUE']));
  expect(await cluster.settle(client.indexes.list('twins'))).toEqual([]);
});

it.each([false, true])(
  'a waiting CREATE INDEX does not take a successor for its own index: unique %s',
  async (unique) => {
    await cluster.settle(client.keyspaces.create('succeeded'));
    await cluster.settle(client.query("INSERT INTO succeeded (_key, a) VALUES ('a', 1), ('b', 1)").changes());
    // The statement stays in its first pause until the index has been replaced.
    let paused: (resume: () => void) => void;
    const pausing = new Promise<() => void>((resolve) => (paused = resolve));
    const clock = { monotonicMs: () => 0, schedule: (_: number, task: () => void) => paused(task) };
    const submit = client.submit.bind(client);
    const transport = {
      ...client.world,
      submit,
      deadlineMs: 5000,
      parts: () => undefined,
    } as unknown as Transport;
    const statements = new IndexStatements(
      client.statements,
      new IndexAdmin(transport, client.keyspaceAdmin),
      client.recordedCalls,
      { clock: clock as unknown as Clock, deadlineMs: 5000 },
    );
    const failure = failureOf(
      statements.page({ text: 'CREATE UNIQUE INDEX i ON succeeded (a)', parameters: [] }),
    );
    const resume = await cluster.settle(pausing);
    await cluster.settle(client.indexes.delete('succeeded', 'i'));
    await cluster.settle(client.indexes.create('succeeded', 'i', ['a'], { unique }));
    await cluster.pass(2_000);
    resume();
    expect(await cluster.settle(failure)).toMatchObject({ code: 'HF_INDEX_NOT_FOUND', outcome: 'unknown' });
    expect(await cluster.settle(client.indexes.list('succeeded'))).toMatchObject([
      { unique, state: unique ? 'failed' : 'ready' },
    ]);
    await cluster.settle(client.keyspaces.delete('succeeded'));
  },
);

it('a unique index over a row with too many values fails as the write of that row would', async () => {
  await cluster.settle(client.keyspaces.create('wide'));
  await cluster.settle(client.keyspace('wide').set('a', { tags: Array.from({ length: 101 }, (_, i) => i) }));
  expect(await cluster.settle(failureOf(client.query('CREATE UNIQUE INDEX t ON wide (tags)')))).toMatchObject(
    {
      code: 'HF_VALUE_NOT_INDEXABLE',
      outcome: 'not_applied',
    },
  );
});
