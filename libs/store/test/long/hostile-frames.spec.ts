import {
  type KeyspaceId,
  Prng,
  pureKernels,
  type Random,
  randomChance,
  randomInteger,
  randomPick,
  type RangeId,
  utf8,
} from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { RawClient } from '@holdfast/sim/testing/raw-client';
import {
  Condition,
  type Consistency,
  DataRequestBuilder,
  encodeFrame,
  encodeRangeMapRequest,
  encodeTransaction,
  encodeWatchCancel,
  encodeWatchCredit,
  encodeWatchStart,
  FrameDecoder,
  KEY_BYTES_MAX,
  OpKind,
  PROTOCOL_VERSION_MAX,
  type Transaction,
} from '@holdfast/wire';
import { describe, expect, it } from 'vitest';

/** Limits of bytes, days and safe integers. */
const NUMBERS = [
  0,
  1,
  255,
  4097,
  86_400_000,
  2 ** 31,
  2 ** 32 - 1,
  2 ** 41,
  2 ** 52,
  Number.MAX_SAFE_INTEGER,
];
const KEYS = ['a', 'b', 'counter', 'm', 'zz', 'k'.repeat(KEY_BYTES_MAX)].map(utf8);
const VALUES = ['', '5', '9007199254740991', 'text', 'v'.repeat(5000)].map(utf8);
const CONDITIONS = [
  Condition.none,
  Condition.none,
  Condition.absent,
  Condition.exists,
  Condition.revisionEquals,
];

/** Valid frames with requests that no real client sends. */
class Hostile {
  readonly #random: Random;
  readonly #batch = new DataRequestBuilder();
  #requestId = 1;

  constructor(random: Random) {
    this.#random = random;
  }

  next(): Uint8Array {
    const frame = randomChance(this.#random, 0.8) ? this.#data() : this.#other();
    return randomChance(this.#random, 0.3) ? this.#changed(frame) : frame;
  }

  #pick<T>(list: readonly T[]): T {
    return randomPick(this.#random, list);
  }

  #number(most = Number.MAX_SAFE_INTEGER): number {
    return Math.min(most, this.#pick(NUMBERS));
  }

  #place(): [RangeId, KeyspaceId, Uint8Array] {
    const range = this.#pick([1, 2, 3, 4, 5, 6, 99]) as RangeId;
    return [range, this.#pick([0, 1, 1, 1, 1, 2 ** 32 - 1]) as KeyspaceId, this.#pick(KEYS)];
  }

  #data(): Uint8Array {
    for (let op = randomInteger(this.#random, 1, 5); op > 0; op--) this.#op();
    const head = {
      deadlineMs: this.#pick([0, 1, 1000]),
      consistency: this.#pick([0, 1, 2]) as Consistency,
      maxStalenessMs: this.#number(2 ** 32 - 1),
      minRevision: this.#number(),
    };
    return this.#batch.toFrame(pureKernels, this.#requestId++, PROTOCOL_VERSION_MAX, head);
  }

  #op(): void {
    const [range, keyspace, key] = this.#place();
    const options = {
      ttlMs: this.#number(),
      condition: this.#pick(CONDITIONS),
      revision: this.#number(),
      returnExisted: randomChance(this.#random, 0.5),
      contentType: this.#pick([...VALUES.slice(0, 4), new Uint8Array(255).fill(200)]),
      ...(randomChance(this.#random, 0.2) ? { idempotencyKey: this.#pick(KEYS.slice(0, 4)) } : {}),
    };
    const scan = {
      limit: this.#number(2 ** 32 - 1),
      limitBytes: this.#number(2 ** 32 - 1),
      revision: this.#number(),
      reverse: randomChance(this.#random, 0.5),
      keysOnly: randomChance(this.#random, 0.5),
      countOnly: randomChance(this.#random, 0.5),
      pinned: randomChance(this.#random, 0.5),
    };
    const delta = this.#pick([1, -1, Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER]);
    const ops: readonly (() => unknown)[] = [
      () => this.#batch.put(range, keyspace, key, this.#pick(VALUES), options),
      () => this.#batch.get(range, keyspace, key, this.#number()),
      () => this.#batch.getRevision(range, keyspace, key),
      () => this.#batch.delete(range, keyspace, key, options),
      () => this.#batch.increment(range, keyspace, key, delta, options),
      () => this.#batch.scan(range, keyspace, key, this.#pick(KEYS), scan),
      () =>
        this.#batch.deleteRange(range, keyspace, key, this.#pick(KEYS), { limit: this.#number(2 ** 32 - 1) }),
      () => this.#batch.lookup(range, this.#pick(KEYS)),
      () => this.#batch.write(OpKind.transaction, range, keyspace, key, this.#transaction(keyspace), options),
    ];
    this.#pick(ops)();
  }

  #transaction(keyspace: KeyspaceId): Uint8Array {
    if (randomChance(this.#random, 0.1)) return utf8('no transaction');
    const step = (): Transaction['success'][number] => {
      const kind = this.#pick([OpKind.get, OpKind.put, OpKind.delete, OpKind.increment]);
      const value =
        kind === OpKind.put ? this.#pick(VALUES) : new Uint8Array(kind === OpKind.increment ? 8 : 0);
      return {
        kind,
        keyspace,
        key: this.#pick(KEYS),
        value,
        contentType: utf8(''),
        ttlMs: this.#number(),
      };
    };
    const condition = this.#pick([Condition.absent, Condition.exists, Condition.valueEquals]);
    const check = { keyspace, key: this.#pick(KEYS), condition, revision: 0, value: utf8('') };
    return encodeTransaction({ checks: [check], success: [step(), step()], failure: [step()] });
  }

  #other(): Uint8Array {
    const [range, keyspace, start] = this.#place();
    const id = randomInteger(this.#random, 1, 20);
    const version = PROTOCOL_VERSION_MAX;
    const watch = {
      range,
      keyspace,
      start,
      end: this.#pick(KEYS),
      after: this.#number(),
      credit: this.#number(2 ** 32 - 1),
      progressMs: this.#number(2 ** 32 - 1),
      tenant: this.#number(2 ** 32 - 1),
    };
    return this.#pick([
      () =>
        encodeRangeMapRequest(pureKernels, version, id, {
          generation: this.#number(),
          isLinearizable: id % 2 === 0,
        }),
      () => encodeWatchStart(pureKernels, version, this.#requestId++, watch),
      () => encodeWatchCredit(pureKernels, version, id, this.#number(2 ** 32 - 1)),
      () => encodeWatchCancel(pureKernels, version, id),
    ])();
  }

  /** Changes one or two bytes of the payload and corrects the checksums. */
  #changed(bytes: Uint8Array): Uint8Array {
    let changed = bytes;
    new FrameDecoder(pureKernels).push(bytes, ({ type, requestId, version, payload }) => {
      const mutant = payload.slice();
      if (mutant.length > 0) mutant[randomInteger(this.#random, 0, mutant.length - 1)] = this.#number(255);
      changed = encodeFrame(pureKernels, { type, requestId, version }, mutant);
    });
    return changed;
  }
}

describe('a client that asks for anything', () => {
  it.each([1, 2])('ends no node, and others are served: seed %i', async (seed) => {
    const cluster = new SimulatedCluster({ seed }).startAll();
    const good = cluster.connect(0).keyspace('default');
    await cluster.settle(good.set('good', 0));
    const hostile = new Hostile(new Prng(seed));
    const { network } = cluster.addClientMachine(1);
    let answered = 0;
    for (let round = 0; round < 45; round++) {
      const clients = cluster.addresses.map((address) => new RawClient(network, address));
      for (const client of clients) for (let i = 0; i < 10; i++) client.send(hostile.next());
      await cluster.pass(200);
      answered += clients.reduce((sum, { frames }) => sum + frames.length, 0);
      for (const client of clients) client.close();
    }
    expect(answered).toBeGreaterThan(375);
    await cluster.settle(good.set('good', 1));
    expect((await cluster.settle(good.get('good')))?.value).toBe(1);
    expect(cluster.servers.map(({ node, machine }) => `${node?.state} ${machine.lives}`)).toEqual([
      'serving 1',
      'serving 1',
      'serving 1',
    ]);
  });
});
