import { EMPTY_BYTES, type KeyspaceId, nodeId } from '@holdfast/io';
import { MerkleTree, SettlingWatch } from '@holdfast/leaderless';
import { encodeVerdict, LeaderlessKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { AntiEntropy } from './anti-entropy.ts';

/** Node 1 compares its versions with those of nodes 2 and 3, which are the same. @returns its requests */
async function compare(whileAsked: (node: number, watch: SettlingWatch) => void): Promise<readonly string[]> {
  const asked: string[] = [];
  const watch = new SettlingWatch();
  const clock = {
    monotonicMs: () => 0,
    defer: (run: () => void) => run(),
    schedule: (_ms: number, run: () => void) => run(),
  };
  const context = {
    clock,
    time: { nowMs: () => Date.UTC(2026, 11, 1) },
    hybridClock: { observe: () => undefined },
    self: { nodeId: nodeId(1) },
    settings: { leaderless: { compareEveryMs: 1000, settledAfterMs: 0 } },
  };
  const requests = {
    canReach: () => true,
    send: (
      node: number,
      kind: LeaderlessKind,
      _keyspace: number,
      _content: Uint8Array,
      done: (answer: Uint8Array) => void,
    ) => {
      const isCompared = kind === LeaderlessKind.compare;
      asked.push(`${isCompared ? 'compare' : 'settle'} ${node}`);
      if (isCompared) whileAsked(node, watch);
      done(isCompared ? encodeVerdict({ horizon: 0, differing: [] }) : EMPTY_BYTES);
    },
  };
  const versions = {
    watch,
    digests: new MerkleTree(),
    horizon: 0,
    isComplete: true,
    refresh: () => Promise.resolve(),
    complete: () => Promise.resolve(),
    raiseHorizon: () => Promise.resolve(),
  };
  const replicas = [1, 2, 3].map((id, place) => ({ node: nodeId(id), place }));
  const replication = { mode: 'leaderless', factor: 3, write: 1, read: 1, placesGiven: 3, replicas } as const;
  const comparisons = new AntiEntropy(
    context as never,
    requests as never,
    () => true,
    () => Promise.resolve(),
  );
  await comparisons.repair({ id: 2 as KeyspaceId, replication, versions: versions as never });
  return asked;
}

it('replicas that are equal agree that everything up to a revision is settled', async () => {
  expect(await compare(() => undefined)).toEqual(['compare 2', 'compare 3', 'settle 2', 'settle 3']);
});

it('nothing is settled after a late version, which a replica that was compared before can lack', async () => {
  const asked = await compare((node, watch) => node === 3 && watch.received(1));
  expect(asked).toEqual(['compare 2', 'compare 3']);
});

it('a single replica settles its deletions, too, and soon after it has lost its records', async () => {
  let nowMs = 0;
  const settled: number[] = [];
  const clock = { monotonicMs: () => nowMs, defer: (run: () => void) => run() };
  const context = {
    clock,
    time: { nowMs: () => Date.UTC(2026, 11, 1) + nowMs },
    self: { nodeId: nodeId(1) },
    settings: { leaderless: { compareEveryMs: 10_000, settledAfterMs: 0 } },
  };
  const comparisons = new AntiEntropy(
    context as never,
    {} as never,
    () => true,
    () => Promise.resolve(),
  );
  const versions = {
    watch: new SettlingWatch(),
    horizon: 0,
    isComplete: true,
    refresh: () => Promise.resolve(),
    complete: () => Promise.resolve(),
    raiseHorizon: async () => void settled.push(nowMs),
  };
  const replication = { placesGiven: 1, replicas: [{ node: nodeId(1), place: 0 }] };
  const keyspace = { id: 2, replication, versions } as never;
  for (; nowMs < 20_000; nowMs += 1000) {
    if (nowMs === 14_000) comparisons.forget(keyspace);
    comparisons.tick([keyspace]);
    await new Promise((resolve) => setImmediate(resolve));
  }
  expect(settled).toEqual([3000, 13_000, 16_000]);
});
