import type { KeyHeat } from '@holdfast/service';
import { HEAT_STEP_MS } from './heat-history.ts';
import { parseTreeKey } from './heatmap.ts';
import { rounded } from './history.ts';
import type { KeyspaceLoad } from './messages.ts';

/**
 * Divides the load of each range among its keyspaces, by the keys that the nodes have sampled. A range can span many
 * keyspaces, so its first key says nothing about which of them is busy.
 *
 * @param heats the latest window of each node
 * @returns by the id of the range, the busiest keyspace first
 */
export function computeKeyspaceLoads(heats: Iterable<KeyHeat>): ReadonlyMap<number, readonly KeyspaceLoad[]> {
  const sums = new Map<number, Map<number, { reads: number; writes: number }>>();
  for (const range of [...heats].flatMap(({ ranges }) => ranges)) {
    const keyspaces = sums.get(range.id) ?? new Map<number, { reads: number; writes: number }>();
    sums.set(range.id, keyspaces);
    for (const kind of ['reads', 'writes'] as const) {
      const { count, keys } = range[kind];
      for (const key of keys) {
        const { keyspace } = parseTreeKey(Buffer.from(key, 'base64url').toString('latin1'));
        const sum = keyspaces.get(keyspace) ?? { reads: 0, writes: 0 };
        sum[kind] += count / keys.length / (HEAT_STEP_MS / 1000);
        keyspaces.set(keyspace, sum);
      }
    }
  }
  return new Map(
    Array.from(sums, ([id, keyspaces]) => [
      id,
      Array.from(keyspaces, ([keyspace, { reads, writes }]): KeyspaceLoad => [
        keyspace,
        rounded(reads),
        rounded(writes),
      ]).toSorted((a, b) => b[1] + b[2] - (a[1] + a[2])),
    ]),
  );
}
