import type { WatchEvent } from '@holdfast/client';
import { DirectClient } from '@holdfast/client/direct';
import { expect } from 'vitest';
import { CLUSTER_ID } from '../src/cluster/store-cluster.ts';
import type { Server } from '../src/cluster/server.ts';
import { SimulatedCluster } from '../src/cluster/simulated-cluster.ts';

/** Nodes that were away get a snapshot, because the others drop their log soon. */
export const SHORT_LOG = {
  memtableBytes: 16 * 1024,
  segmentBytes: 64 * 1024,
  logKeepBytes: 0,
  logBytesMax: 1024,
};

/** Keys of one test, all in one range of a new cluster. */
export const keysOf = (name: string): readonly string[] =>
  Array.from({ length: 40 }, (_, i) => `m/${name}/${String(i).padStart(2, '0')}`);

export async function collect<T>(rows: AsyncIterable<T>): Promise<readonly T[]> {
  const all: T[] = [];
  for await (const row of rows) all.push(row);
  return all;
}

/** A running cluster for tests that change its ranges while their keys are in use. */
export class RangesCluster extends SimulatedCluster {
  readonly client: DirectClient;

  constructor() {
    super();
    this.startAll();
    this.client = this.connect(0);
  }

  /** Number of ranges on each node. */
  get ranges(): readonly number[] {
    return this.servers.map(({ node }) => node?.status().ranges.length ?? 0);
  }

  /**
   * Cuts the node that leads most ranges off from the others, which elect new leaders. It notices that only after seconds.
   * @returns that node, and a client that knows the others only
   */
  async replaceLeaderUnnoticed(): Promise<{ readonly old: Server; readonly other: DirectClient }> {
    const { servers, network } = this;
    const led = (server: Server): number =>
      [...server.node!.ranges.values()].filter(({ isLeader }) => isLeader).length;
    const [old, ...others] = servers.toSorted((a, b) => led(b) - led(a));
    for (const { machine, node } of others) {
      network.link(machine.host, old.machine.host).sever();
      network.link(old.machine.host, machine.host).sever();
      node!.ranges.linkLost(old.id);
    }
    await this.pass(1000);
    const seeds = others.map(({ address }) => address);
    return { old, other: new DirectClient({ ...this.addClientMachine(1), seeds, clusterId: CLUSTER_ID }) };
  }

  /** Keys with a time to live are watched while their range changes: each expires, and no event is lost or repeated. */
  async expireDuring(keys: readonly string[], change: () => Promise<void>): Promise<void> {
    const numbers = this.client.keyspace<number>('default');
    const events: WatchEvent<number>[] = [];
    const stop = new AbortController();
    const watching = (async () => {
      const prefix = keys[0].slice(0, -2);
      for await (const event of numbers.watch({ prefix, signal: stop.signal })) events.push(event);
    })();
    await this.pass(200);
    for (const key of keys) await this.settle(numbers.set(key, 1, { ttlMs: 3_000 }));
    await this.settle(change());
    await this.settle(numbers.set(keys[39], 2));
    await this.pass(8_000);
    expect(await this.settle(numbers.get(keys[39]))).toMatchObject({ value: 2 });
    expect(await this.settle(numbers.get(keys[38]))).toBeUndefined();
    stop.abort();
    await this.settle(watching);
    const count = (type: string): number => events.filter((event) => event.type === type).length;
    expect([count('put'), count('expire') + count('delete')]).toEqual([keys.length + 1, keys.length - 1]);
  }
}
