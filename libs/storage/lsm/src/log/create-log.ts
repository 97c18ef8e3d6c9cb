import { type Disk, joinPath, type Kernels } from '@holdfast/io';
import { encodeSegmentHeader, SEGMENT_HEADER_BYTES, segmentName } from './log-format.ts';
import type { LogTail } from './log-recovery.ts';

/** The name of a spare, so that an opening removes the file after a crash. */
const DRAFT_NAME = 'spare-0.log';

/** What a recovery finds after {@link createLog}. */
export const CREATED_TAIL: LogTail = {
  segment: 1,
  offset: SEGMENT_HEADER_BYTES,
  group: 0,
  sealed: false,
  torn: false,
};

/**
 * Creates an empty log, whose first segment has `bytes` and is written at once: for small segments. Durable when it
 * resolves. The directory must not have a log.
 */
export async function createLog(
  disk: Disk,
  directory: string,
  kernels: Kernels,
  bytes: number,
): Promise<void> {
  await disk.makeDirectory(directory);
  const segment = new Uint8Array(bytes);
  segment.set(encodeSegmentHeader(kernels, CREATED_TAIL.segment));
  const draft = joinPath(directory, DRAFT_NAME);
  const file = await disk.open(draft, 'exclusive');
  try {
    await file.write([segment], 0, true);
  } finally {
    await file.close();
  }
  await disk.rename(draft, joinPath(directory, segmentName(CREATED_TAIL.segment)));
  await disk.syncDirectory(directory);
}
