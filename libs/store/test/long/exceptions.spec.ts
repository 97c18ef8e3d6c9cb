import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import type { StoreBuggifyPoint } from '@holdfast/store';
import { HoldfastError, type Outcome } from '@holdfast/wire';
import { expect, it } from 'vitest';

/** A cluster with one planted exception at a chosen point and time. */
class World {
  /** Calls of the point until the exception; 0: none is planned. */
  #left = 0;
  #point: StoreBuggifyPoint | undefined;
  readonly cluster = new SimulatedCluster({
    settings: { buggify: (point) => point === this.#point && this.#left > 0 && --this.#left === 0 },
  }).startAll();
  readonly client = this.cluster.connect(0);
  readonly keys = this.client.keyspace('default');

  plant(point: StoreBuggifyPoint, pass = 1): void {
    this.#point = point;
    this.#left = pass;
  }

  outcomesOf(...work: readonly Promise<unknown>[]): Promise<readonly string[]> {
    const outcomeOf = (error: unknown): string => {
      if (!(error instanceof HoldfastError)) throw error;
      return `${error.code} ${error.outcome}`;
    };
    return this.cluster.settle(Promise.all(work.map((one) => one.then(() => 'done', outcomeOf))));
  }

  /** How the next watch begins: established, or with an error. */
  beginningOfWatch(): Promise<string> {
    const query = { keyspace: 'default', start: utf8('a'), end: utf8('b'), after: 0 };
    const begun = new Promise<string>((resolve) => {
      this.client.watch(query, {
        change: () => undefined,
        progress: () => resolve('stands'),
        ended: ({ code }) => resolve(code),
      });
    });
    return this.cluster.settle(begun);
  }

  /** Exceptions that ended a request, and the number of serving nodes. */
  get state(): { readonly ended: readonly string[]; readonly serving: number } {
    const { coverage } = this.cluster;
    const prefix = 'exception ended a request: ';
    const names = coverage.entries().filter(([name]) => name.startsWith(prefix));
    return {
      ended: names.map(([name, count]) => `${count} ${name.slice(prefix.length)}`),
      serving: this.cluster.servers.filter(({ node }) => node?.state === 'serving').length,
    };
  }
}

it.each<['put' | 'get', StoreBuggifyPoint, string, Outcome, found: boolean]>([
  ['put', 'request-breaks', 'request', 'not_applied', false],
  ['get', 'request-breaks', 'request', 'not_applied', false],
  ['get', 'read-breaks', 'read', 'not_applied', false],
  ['put', 'verdict-breaks', 'verdict', 'applied', true],
  ['put', 'reply-breaks', 'reply', 'unknown', true],
  ['get', 'reply-breaks', 'reply', 'not_applied', false],
])('a %s ends where an exception meets it at %s, and nothing else does', async (...one) => {
  const [kind, point, step, outcome, found] = one;
  const world = new World();
  await world.cluster.settle(world.keys.set('other', 1));
  world.plant(point);
  const failed = kind === 'put' ? world.keys.set('k', 1) : world.keys.get('k');
  expect(await world.outcomesOf(failed)).toEqual([`HF_INTERNAL ${outcome}`]);
  expect((await world.cluster.settle(world.keys.get('k')))?.value).toBe(found ? 1 : undefined);
  expect(world.state).toEqual({ ended: [`1 ${step}`], serving: 3 });
});

it('a write that an exception ends leaves those around it in its batch as they are', async () => {
  const world = new World();
  await world.cluster.settle(world.keys.set('a', 0));
  world.plant('request-breaks', 2);
  const written = ['a', 'b', 'c', 'd'].map((key) => world.keys.set(key, key));
  expect(await world.outcomesOf(...written)).toEqual(['done', 'HF_INTERNAL not_applied', 'done', 'done']);
  const found = await world.cluster.settle(
    Promise.all(['a', 'b', 'c', 'd'].map((key) => world.keys.get(key))),
  );
  expect(found.map((item) => item?.value)).toEqual(['a', undefined, 'c', 'd']);
});

it('a transaction over several ranges that an exception ends is not applied later', async () => {
  const world = new World();
  await world.cluster.settle(world.keys.setMany([['ant', 0] as const, ['yak', 0] as const]));
  world.plant('request-breaks');
  const failed = world.keys.atomic().set('ant', 1).set('yak', 1).commit();
  expect(await world.outcomesOf(failed)).toEqual(['HF_INTERNAL not_applied']);
  await world.cluster.pass(1000);
  const found = await world.cluster.settle(world.keys.getMany(['ant', 'yak']));
  expect(found.map((item) => item?.value)).toEqual([0, 0]);
});

it('a merge with nothing to do ends at an exception, and its node does not', async () => {
  const world = new World();
  await world.cluster.settle(world.keys.set('k', 1));
  world.plant('read-breaks');
  expect(await world.outcomesOf(world.client.cluster.merge('default', 'm'))).toEqual([
    'HF_INTERNAL not_applied',
  ]);
  expect(world.state).toEqual({ ended: ['1 read'], serving: 3 });
});

it('an exception at a range map sends the client to another node', async () => {
  const world = new World();
  world.plant('map-breaks');
  expect(await world.outcomesOf(world.keys.set('k', 1))).toEqual(['done']);
  expect(world.state).toEqual({ ended: ['1 map'], serving: 3 });
});

it('an exception at the start of a watch ends it, and the next one stands', async () => {
  const world = new World();
  await world.cluster.settle(world.keys.set('a', 1));
  world.plant('watch-breaks');
  expect(await world.beginningOfWatch()).toBe('HF_INTERNAL');
  expect(await world.beginningOfWatch()).toBe('stands');
  expect(world.state).toEqual({ ended: ['1 watch'], serving: 3 });
});

it('watches go on with every change when an exception has met the feed of their range', async () => {
  const world = new World();
  await world.cluster.settle(world.keys.set('a', 0));
  const heard: number[] = [];
  const watching = world.cluster.connect(1).watch(
    { keyspace: 'default', start: utf8('a'), end: EMPTY_BYTES, after: 0 },
    {
      change: (change) => {
        heard.push(Number(new TextDecoder().decode(change.record.value)));
        watching.taken(change);
      },
      progress: () => undefined,
      ended: ({ message }) => expect.fail(message),
    },
  );
  await world.cluster.pass(2000);
  for (let i = 1; i <= 10; i++) {
    world.plant('feed-breaks');
    await world.cluster.settle(world.keys.set('a', i));
  }
  await world.cluster.pass(5000);
  expect(heard).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
  expect(world.state.serving).toBe(3);
  expect(world.state.ended).toHaveLength(1);
});
