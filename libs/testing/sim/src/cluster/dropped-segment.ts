import { pureKernels } from '@holdfast/io';
import { readRecords, parseSegmentNumber } from '@holdfast/lsm';
import { expandRecord, LogRecordType, type Node, readEntriesRecord } from '@holdfast/store';
import type { FoundFile } from '../world/disk-image.ts';
import { runLengthCodec } from '../world/run-length-codec.ts';

/**
 * An entry in a segment of the log that a replica of the node still has in its own log, as text: after a restart it
 * would be missing. Undefined when the segment can be dropped.
 */
export function neededEntryIn({ path, inode }: FoundFile, { ranges }: Node): string | undefined {
  const segment = parseSegmentNumber(path.slice(path.lastIndexOf('/') + 1));
  if (segment === undefined) return undefined;
  const records = [...readRecords(pureKernels, segment, inode.content())];
  for (const { type, payload } of records.flatMap((record) => expandRecord(record, runLengthCodec))) {
    if (type !== LogRecordType.entries) continue;
    const { group, entries } = readEntriesRecord(payload);
    const { log, applier } = ranges.get(group) ?? {};
    // The entries of a stopped replica are copied to a later segment.
    if (log === undefined || applier?.failure !== undefined) continue;
    // Entries that a later leader has replaced have another term.
    const needed = entries.find(({ index, term }) => index >= log.firstIndex() && log.term(index) === term);
    if (needed !== undefined) return `${path} with entry ${needed.index} of range ${group}`;
  }
  return undefined;
}
