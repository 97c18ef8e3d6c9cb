import type { Operation, ReplicaState } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { type Clock, type KeyspaceId, nodeId, type NodeId } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { listed, mergeReplicas } from './leaderless-rows.ts';

const KEYSPACE = 7 as KeyspaceId;
const IDS = [1, 2, 3].map(nodeId);
const [FIRST, SECOND, THIRD] = IDS;

/** Time passes while replicas compare, and in pauses. */
class World {
  nowMs = 5000;
  repairs = 0;
  readonly clock = {
    monotonicMs: () => this.nowMs,
    schedule: (delayMs: number, task: () => void) => {
      this.nowMs += delayMs;
      queueMicrotask(task);
      return () => undefined;
    },
  } as unknown as Clock;
  readonly client: DirectClient;

  /** @param states after so many repairs */
  constructor(states: (repairs: number) => readonly ReplicaState[]) {
    const replication = { replicas: IDS.map((node) => ({ node })) };
    const keyspaces = {
      list: async () => [{ id: KEYSPACE, name: 'carts', state: 'active', replication }],
      repair: async () => {
        this.repairs++;
        this.nowMs += 100;
      },
      replicas: async () => states(this.repairs),
    };
    this.client = { keyspaces } as unknown as DirectClient;
  }
}

/** A replica with its last comparisons, and how long ago they began. */
function replica(node: NodeId, beganAgoMs: Readonly<Record<number, number>>): ReplicaState {
  const others = IDS.filter((other) => other !== node).map((other) => {
    const agoMs = beganAgoMs[other];
    const compared = agoMs === undefined ? undefined : { agoMs: agoMs - 10, tookMs: 10, differences: 0 };
    return { node: other, isConnected: compared !== undefined, compared };
  });
  return { node, report: { isComplete: true, keys: 1, others }, failure: undefined };
}

const away = (node: NodeId): ReplicaState => ({ node, report: undefined, failure: undefined });

describe('merged replicas', () => {
  it('have compared with all others that run, since the merge began', async () => {
    const world = new World((repairs) => [
      // It has no connection to the second one yet, which was compared before the merge.
      replica(FIRST, repairs === 1 ? { 2: 1000, 3: 50 } : { 2: 50, 3: 50 }),
      replica(SECOND, { 3: 50 }),
      away(THIRD),
    ]);
    expect(await mergeReplicas(world, KEYSPACE, undefined)).toEqual([FIRST]);
    expect(world.repairs).toBe(2);
  });

  it.each([
    ['2 of 3 replicas of carts cannot be reached', [replica(FIRST, {}), away(SECOND), away(THIRD)]],
    ['the replicas of carts cannot compare', [replica(FIRST, {}), replica(SECOND, {}), away(THIRD)]],
  ])('are none when %s', async (detail, states) => {
    await expect(mergeReplicas(new World(() => states), KEYSPACE, undefined)).rejects.toMatchObject({
      code: 'HF_NO_QUORUM',
      detail: expect.stringContaining(detail) as string,
    });
  });
});

it('only merged replicas list keys, another one after a failure', async () => {
  const asked: unknown[] = [];
  const world = new World(() => []);
  const page = (resumeKey?: Uint8Array) => ({ resumeKey, rows: () => ({ next: () => false }) });
  const execute = async ({ node }: Operation) => {
    asked.push(node);
    if (node === FIRST) throw new HoldfastError('HF_UNAVAILABLE');
    return page(asked.length === 2 ? Uint8Array.of(1) : undefined);
  };
  const client = { execute } as unknown as DirectClient;
  const section = { keyspace: KEYSPACE, replicas: [FIRST, THIRD] };
  for await (const { count } of listed({ clock: world.clock, client }, section, undefined, undefined)) {
    expect(count).toBe(0);
  }
  expect(asked).toEqual([FIRST, THIRD, THIRD]);
});
