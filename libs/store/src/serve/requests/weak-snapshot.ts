import { compareBytes, EMPTY_BYTES } from '@holdfast/io';
import { type DataRequestReader, revisionOfWallMs } from '@holdfast/wire';
import { toTreeInterval } from '../../range/state/indexes/row-bounds.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import { reachesNextRange } from './shows-other-ranges.ts';
import { hasVersionsAt } from '../../range/local-entry-space.ts';

/** A replica that has a leader and is further behind than this leaves weak snapshots to it, in milliseconds. */
const LAG_MS_MAX = 10_000;

/**
 * Chooses the revision of an eventual read that shows one snapshot: the latest one that this node has closed in all ranges
 * where the read may continue. So the node can serve the whole read, even without any leader.
 *
 * @param nowMs milliseconds since 1970
 * @param horizon of the tree
 * @param retained the oldest revision in the retention window of the keyspace
 * @returns undefined when the leader has to choose it
 */
export function chooseWeakSnapshot(
  reader: DataRequestReader,
  op: number,
  replica: Replica,
  ranges: Pick<Ranges, 'values'>,
  {
    nowMs,
    horizon,
    retained,
  }: { readonly nowMs: number; readonly horizon: number; readonly retained: number },
): number | undefined {
  // At least half of a short retention window is left for the read.
  const recent = Math.max(revisionOfWallMs(nowMs - LAG_MS_MAX), (retained + revisionOfWallMs(nowMs)) / 2);
  const isLeftToLeader = ({ leader, closedRevision }: Replica): boolean =>
    leader !== 0 && closedRevision < recent;
  if (isLeftToLeader(replica)) return undefined;
  const replicas = [replica];
  if (reachesNextRange(reader, op, replica)) {
    // The request ends with this range, so the end of the whole read is unknown.
    const { start, end } = reader.reverse(op)
      ? toTreeInterval(reader.keyspaceId(op), EMPTY_BYTES, reader.endKey(op))
      : toTreeInterval(reader.keyspaceId(op), reader.key(op), EMPTY_BYTES);
    for (const other of ranges.values()) {
      const { descriptor } = other;
      const follows = compareBytes(descriptor.start, end) < 0 && compareBytes(start, descriptor.end) < 0;
      if (follows && other.isVoter && !isLeftToLeader(other)) replicas.push(other);
    }
  }
  const common = replicas.reduce((least, one) => Math.min(least, one.closedRevision), replica.closedRevision);
  const revision = Math.max(common, reader.minRevision);
  const isReadable = replicas.every((one) => hasVersionsAt(one, revision, horizon));
  return revision > 0 && revision <= replica.closedRevision && isReadable ? revision : undefined;
}
