import { KEYSPACES_MAX } from '@holdfast/catalog';
import { keyspaceId, nodeId, rangeId } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import {
  ADDRESS_BYTES_MAX,
  FRAME_BYTES_MAX,
  KEY_BYTES_MAX,
  KEYSPACE_NAME_BYTES_MAX,
  LEADERLESS_REPLICAS_MAX,
  rangeMapPayload,
  REPLICAS_MAX,
} from '@holdfast/wire';
import { expect, it } from 'vitest';
import { hasRoomInMap, MAP_RANGE_BYTES_MAX } from './map-size.ts';

const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i + 1));

it.each([8, KEY_BYTES_MAX + 5])(
  'the largest map with bounds of %i bytes fits into a frame, with room for concurrent changes',
  FULL_SCALE_ONLY,
  (length) => {
    const key = new Uint8Array(length);
    const bounds = times(Math.floor(MAP_RANGE_BYTES_MAX / (128 + 2 * length)), () => ({
      start: key,
      end: key,
    }));
    expect([hasRoomInMap(bounds.slice(1), key), hasRoomInMap(bounds, key)]).toEqual([true, false]);
    const replicas = times(LEADERLESS_REPLICAS_MAX, nodeId);
    const settings = {
      defaultTtlMs: 1,
      keyBytesMax: 1,
      valueBytesMax: 1,
      nameFreedAt: 1,
      factor: replicas.length,
      replicas,
    };
    const payload = rangeMapPayload({
      generation: 1,
      nodes: times(REPLICAS_MAX, (i) => ({ nodeId: nodeId(i), address: 'a'.repeat(ADDRESS_BYTES_MAX) })),
      ranges: bounds.map((one, i) => ({
        ...one,
        rangeId: rangeId(i + 1),
        replicas,
        leaderHint: replicas[0],
        generation: 1,
      })),
      // Each can have a companion.
      keyspaces: times(2 * KEYSPACES_MAX, (i) => ({
        ...settings,
        keyspaceId: keyspaceId(i),
        name: 'k'.repeat(KEYSPACE_NAME_BYTES_MAX),
        replication: 'leaderless',
      })),
    });
    expect(payload.length).toBeLessThan(0.85 * FRAME_BYTES_MAX);
  },
);
