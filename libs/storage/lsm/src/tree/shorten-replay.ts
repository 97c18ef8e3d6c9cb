import type { VersionSet } from '../version/version-set.ts';
import type { MemtableQueue } from './memtable-queue.ts';
import type { Wal } from './wal.ts';

/** Smaller memtables and segments stay when a tree is closed. Reading them takes a few milliseconds. */
const REPLAY_BYTES_MAX = 1024 * 1024;
const SEGMENT_BYTES_MAX = 4 * 1024 * 1024;

/**
 * For a tree that is being closed: waits for its writes, and replaces a long log by tables and a small, empty segment.
 * Never rejects: everything is in the log, so a failure only causes a replay at the next opening.
 */
export async function shortenReplay(wal: Wal, memtables: MemtableQueue, versions: VersionSet): Promise<void> {
  await wal.idle();
  if (memtables.bytes <= REPLAY_BYTES_MAX && wal.fileBytes <= SEGMENT_BYTES_MAX) return;
  try {
    memtables.checkWritable();
    // First, so that the manifest of the flush begins the replay in the new segment.
    await wal.shrink();
    await memtables.flushLast();
    await wal.truncateBefore(versions.state.walSegmentFirst);
  } catch {
    return;
  }
}
