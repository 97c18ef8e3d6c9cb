import { SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import type { AbortSignalLike, Client } from '@holdfast/client';
import { EMPTY_BYTES, type KeyspaceId, type RangeId } from '@holdfast/io';
import { encodeRestoreRequest, OpKind } from '@holdfast/wire';
import { each } from '../ahead.ts';
import type { BackupWorld } from '../task.ts';
import { execute, isGone } from './patience.ts';

const RANGES_AT_ONCE = 16;
const SYSTEM = SYSTEM_KEYSPACE_ID as KeyspaceId;

/**
 * Makes the ranges of a keyspace refuse its writes with `HF_CONFLICT`. A range passes its fences on when it is split or merged.
 * One that the map of the client does not have yet is missed, so call this again after reading the keyspace.
 *
 * @param leaseMs how long, in milliseconds; 0 lifts the fence
 */
export async function fenceWrites(
  world: Pick<BackupWorld, 'client' | 'clock'>,
  keyspace: number,
  leaseMs: number,
  signal: AbortSignalLike | undefined,
): Promise<void> {
  const { client } = world;
  const value = encodeRestoreRequest({ step: 'fence', revision: 0, fence: { keyspace, leaseMs } });
  const step = { kind: OpKind.restoreStep, keyspace: SYSTEM, key: EMPTY_BYTES, value };
  for (let isComplete = false; !isComplete;) {
    isComplete = true;
    await each(rangesOf(client, keyspace), RANGES_AT_ONCE, async (range) => {
      try {
        await execute(world, { ...step, range }, signal);
      } catch (error) {
        if (!isGone(client, range)) throw error;
        isComplete = false;
      }
    });
  }
}

function rangesOf(client: Client, keyspace: number): readonly RangeId[] {
  return client.cluster
    .ranges()
    .filter(({ start }) => start.keyspace <= keyspace)
    .filter(
      ({ end }) =>
        end === undefined || end.keyspace > keyspace || (end.keyspace === keyspace && end.key.length > 0),
    )
    .map(({ id }) => id);
}
