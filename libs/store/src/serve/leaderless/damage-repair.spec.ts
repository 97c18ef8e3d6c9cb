import { compareBytes, EMPTY_BYTES, type KeyInterval, type KeyspaceId, nodeId } from '@holdfast/io';
import { LeaderlessKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { DamageRepair } from './damage-repair.ts';
import type { LeaderlessKeyspace } from './keyspace-replicas.ts';
import type { ReplicaRequests } from './replica-requests.ts';

const CARTS = 2;
/** A keyspace with a single replica, on node 1. */
const SINGLE = 3;
/** A keyspace that is created while a damaged table is repaired. */
const LATER = 1;

/**
 * Node 1 has a damaged table, and node 4 was removed from the cluster.
 * @param damaged keyspaces with keys in the table
 * @returns what node 1 does, when `whole` are the replicas that have everything
 */
async function repairWith(
  whole: readonly number[],
  areAllOpen = true,
  damaged: readonly number[] = [CARTS],
): Promise<readonly string[]> {
  const steps: string[] = [];
  const replicas = [1, 2, 3, 4].map((id, place) => ({ node: nodeId(id), place }));
  const versions = {
    lose: async () => void steps.push('lose'),
    rescue: (_spans: unknown, send: (rows: Uint8Array) => Promise<void>) => send(EMPTY_BYTES),
  };
  const keyspaceOf = (id: number) => ({
    id: id as KeyspaceId,
    replication: { replicas: id === SINGLE ? replicas.slice(0, 1) : replicas },
    versions: { ...versions, span: { start: Uint8Array.of(id), end: Uint8Array.of(id + 1) } },
  });
  const keyspaces = [CARTS, SINGLE].map(keyspaceOf);
  let isDamaged = true;
  const tree = {
    isDamaged: ({ start, end }: KeyInterval) => {
      const isBetween = (key: Uint8Array): boolean =>
        compareBytes(start, key) <= 0 && compareBytes(key, end) < 0;
      return isDamaged && damaged.some((id) => isBetween(Uint8Array.of(id)));
    },
    isolateDamaged: async () => void steps.push('isolate'),
    removeDamaged: async (_between: unknown, before?: (spans: readonly never[]) => Promise<void>) => {
      await before?.([]);
      steps.push('remove');
      isDamaged = before === undefined;
    },
    write: () => Promise.resolve(),
  };
  const requests = {
    canReach: (node: number) => node !== 4,
    send: (...[node, kind, , , done]: Parameters<ReplicaRequests['send']>) => {
      if (kind === LeaderlessKind.write) steps.push(`rescue to ${node}`);
      done(whole.includes(node) ? EMPTY_BYTES : undefined);
    },
  };
  let nowMs = 0;
  const context = { self: { nodeId: nodeId(1) }, clock: { monotonicMs: () => nowMs } };
  const repair = new DamageRepair(context as never, {
    tree,
    keyspaces: { areAllOpen, values: () => keyspaces as unknown as readonly LeaderlessKeyspace[] },
    requests,
    comparisons: { forget: () => undefined },
    stamps: {
      renew: async () => {
        steps.push('renew');
        if (damaged.includes(LATER) && keyspaces.length === 2) keyspaces.push(keyspaceOf(LATER));
      },
    },
    isMember: (node) => node !== 4,
  });
  for (; nowMs < 1000; nowMs += 250) {
    repair.tick();
    await new Promise((resolve) => setImmediate(resolve));
  }
  return steps;
}

it('a replica removes damaged parts when another one has everything, and has got what is left here', async () => {
  expect(await repairWith([3])).toEqual([
    'isolate',
    'lose',
    'remove',
    'lose',
    'renew',
    'rescue to 3',
    'remove',
  ]);
});

it('two replicas with damaged tables do not both remove their keys', async () => {
  expect(await repairWith([])).toEqual([]);
});

it('a table with keys of a keyspace without another copy stays', async () => {
  expect(await repairWith([3], true, [CARTS, SINGLE])).toEqual([]);
  expect(await repairWith([3], true, [SINGLE])).toEqual([]);
});

it('keys of a keyspace that was created meanwhile are not removed before it counts as a new replica', async () => {
  const steps = await repairWith([3], true, [CARTS, LATER]);
  const again = 'isolate, lose, lose, remove, lose, lose, renew, rescue to 3, rescue to 3, remove';
  expect(steps.join(', ')).toBe(`isolate, lose, remove, lose, renew, ${again}`);
});

it('nothing is removed before all keyspaces are open, which would take the keys for deleted ones', async () => {
  expect(await repairWith([2, 3], false)).toEqual([]);
});
