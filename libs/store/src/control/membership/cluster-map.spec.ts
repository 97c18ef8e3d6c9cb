import type { RangeRecord } from '@holdfast/catalog';
import { EMPTY_BYTES, nodeId, type NodeId, type RangeId, rangeId, toHex, utf8 } from '@holdfast/io';
import { createConfState } from '@holdfast/raft';
import { readRangeMap } from '@holdfast/wire';
import { beforeEach, describe, expect, it } from 'vitest';
import type { RangeDescriptor } from '../../range/state/descriptor.ts';
import type { Replica } from '../../range/replica.ts';
import { DATA_KEYS_END, dataKey } from '../../base/tree-keys.ts';
import { ClusterMap } from './cluster-map.ts';

const NODES = [1, 2, 3].map(nodeId);
const KEYSPACES = { list: [], revision: 5, listChanges: () => undefined };

describe('ClusterMap', () => {
  let replicas: {
    descriptor: Pick<RangeDescriptor, 'id' | 'start' | 'end' | 'generation' | 'conf'>;
    leader: NodeId;
  }[];
  let changes: number;
  let nowMs: number;
  let dead: readonly number[];
  let recorded: Map<RangeId, RangeRecord>;
  let map: ClusterMap;

  const range = (
    id: number,
    start: Uint8Array,
    end: Uint8Array,
    generation = 1,
  ): (typeof replicas)[number] => ({
    descriptor: { id: rangeId(id), start, end, generation, conf: createConfState(NODES) },
    leader: NODES[0]!,
  });
  const key = (text: string): Uint8Array => dataKey(7, utf8(text));
  const ask = (known: number): ReturnType<typeof readRangeMap> => readRangeMap(map.payload(KEYSPACES, known));

  beforeEach(() => {
    const first = dataKey(0, EMPTY_BYTES);
    replicas = [range(1, first, key('a')), range(2, key('a'), key('m')), range(3, key('m'), DATA_KEYS_END)];
    changes = 0;
    nowMs = 0;
    dead = [];
    recorded = new Map();
    const ranges = {
      values: () => (replicas as unknown as Replica[]).values(),
      get changes() {
        return changes;
      },
    };
    const members = NODES.map((id) => ({ id, address: `10.0.0.${id}:1` as const }));
    map = new ClusterMap(
      { monotonicMs: () => nowMs },
      {
        ranges,
        memberList: { members, revision: 10 },
        records: { ranges: recorded, rangesRevision: 0 },
        isDead: (node) => dead.includes(node),
      },
    );
  });

  it('sends a whole map once, and then what has changed', () => {
    const whole = ask(0);
    expect(whole).toMatchObject({ generation: 18, ranges: [{ rangeId: 1 }, { rangeId: 2 }, { rangeId: 3 }] });
    expect(whole.base).toBeUndefined();
    expect(ask(18)).toEqual({ generation: 18, nodes: [], ranges: [], keyspaces: [] });
    // A split.
    replicas.splice(1, 1, range(2, key('a'), key('f'), 2), range(4, key('f'), key('m'), 2));
    changes++;
    const split = ask(18);
    expect(split).toMatchObject({ generation: 21, base: 18, ranges: [{ rangeId: 2 }, { rangeId: 4 }] });
    expect(split.nodes).toHaveLength(3);
    // A client that was never told this generation here.
    expect(ask(20).base).toBeUndefined();
  });

  it('sends another leader to clients that have the map from before', () => {
    ask(0);
    replicas[2]!.leader = NODES[1]!;
    changes++;
    expect(ask(18)).toMatchObject({ generation: 18, base: 18, ranges: [{ rangeId: 3, leaderHint: 2 }] });
  });

  it('lists a dead node last within a second, and in its place again when it returns', () => {
    const orders = (known: number): readonly string[] =>
      ask(known).ranges.map((listed) => listed.replicas.join());
    expect(orders(0)).toEqual(['1,2,3', '1,2,3', '1,2,3']);
    dead = [1];
    nowMs += 1000;
    expect(orders(18)).toEqual(['2,3,1', '2,3,1', '2,3,1']);
    dead = [];
    nowMs += 1000;
    expect(orders(0)).toEqual(['1,2,3', '1,2,3', '1,2,3']);
  });

  it('has the recorded leader of a range on other nodes, and its dead voters after the learners', () => {
    const { id, start, end } = replicas.pop()!.descriptor;
    const members = { leader: nodeId(6), voters: [4, 5, 6].map(nodeId), learners: [nodeId(7)] };
    recorded.set(id, {
      id,
      start: toHex(start),
      end: toHex(end),
      generation: 1,
      confRevision: 0,
      ...members,
    });
    dead = [4];
    expect(ask(0).ranges.find((listed) => listed.rangeId === id)).toMatchObject({
      leaderHint: 6,
      replicas: [5, 6, 7, 4],
    });
  });

  it('refuses while it does not know all ranges', () => {
    replicas.pop();
    expect(() => ask(0)).toThrow('this node is still joining');
  });
});
