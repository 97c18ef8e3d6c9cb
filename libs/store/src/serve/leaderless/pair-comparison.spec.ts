import { REPLICA_PLACES } from '@holdfast/catalog';
import { copyBytes, EMPTY_BYTES, type KeyspaceId, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { Tree, type WriteBatch } from '@holdfast/lsm';
import { Pacer } from '@holdfast/expression';
import { SimDisk } from '@holdfast/sim';
import { LeaderlessKind, StoredRowsBuilder } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { compareVersions, exchangeVersions, repairVersions } from './comparison-answers.ts';
import type { LeaderlessKeyspace } from './keyspace-replicas.ts';
import { KeyspaceVersions } from './keyspace-versions.ts';
import { versionOfState } from './merged-state.ts';
import { type SendRequest, EXCHANGED_BYTES, PairComparison } from './pair-comparison.ts';

const KEYS = 8;
const STATE_BYTES = 300_000;

async function replica(seed: number): Promise<LeaderlessKeyspace> {
  const tree = await Tree.open({ disk: new SimDisk({ seed }), directory: 'tree', wal: true });
  const leaderlessTree = {
    tree,
    read: async (key: Uint8Array) => {
      const found = await tree.get(key);
      return found && { revision: found.revision, value: copyBytes(found.value) };
    },
    write: (batch: WriteBatch) => tree.write(batch, { sync: true }),
    pacing: new Pacer(() => Promise.resolve()),
  };
  const id = 2 as KeyspaceId;
  const opening = { isNew: true, values: 'concurrent', observe: () => undefined } as const;
  const versions = await KeyspaceVersions.open(leaderlessTree as never, id, opening);
  return { id, versions, replication: { placesGiven: 2 } as LeaderlessKeyspace['replication'] };
}

it('replicas compare large states in several messages', FULL_SCALE_ONLY, async () => {
  const [a, b] = [await replica(1), await replica(2)];
  for (const [place, { versions }] of [a, b].entries()) {
    for (let i = 0; i < KEYS; i++) {
      const revision = (i + 1) * REPLICA_PLACES + place;
      const dots = [{ revision, value: new Uint8Array(STATE_BYTES).fill(place, 2) }];
      const { stored } = versionOfState({ dots, seen: [revision] }, 'concurrent');
      const rows = new StoredRowsBuilder(STATE_BYTES);
      rows.add(utf8(`k${i}`), stored, revision);
      await versions.write(rows.bytes);
    }
  }
  let largest = 0;
  const send: SendRequest = async (kind, content) => {
    largest = Math.max(largest, content.length);
    if (kind === LeaderlessKind.compare) return compareVersions(b, content, () => Promise.resolve());
    if (kind === LeaderlessKind.exchange) return exchangeVersions(b.versions, content);
    await repairVersions(b.versions, content);
    return EMPTY_BYTES;
  };
  const comparison = new PairComparison(a, 0, send);
  expect(await comparison.run()).toBe(true);
  expect(comparison.differences).toBe(KEYS);
  expect(largest).toBeLessThan(EXCHANGED_BYTES + 2 * STATE_BYTES);
  const again = new PairComparison(a, 0, send);
  expect(await again.run()).toBe(true);
  expect(again.differences).toBe(0);
});
