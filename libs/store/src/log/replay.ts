import type { RangeId } from '@holdfast/io';
import type { BlockCodec, LogRecord } from '@holdfast/lsm';
import { LogRecordType, readBaseRecord, readEntriesRecord, readHardStateRecord } from './log-records.ts';
import { expandRecord } from './record-compression.ts';
import { RecoveredGroup } from './recovered-group.ts';
import type { SegmentContents } from './segment-contents.ts';

/**
 * Adds the next record of a log that is being recovered to its groups, and to the contents of its segment.
 * @throws Error for a record of a later release
 */
export function replay(
  record: LogRecord,
  groups: Map<RangeId, RecoveredGroup>,
  contents: SegmentContents,
  { codec }: { readonly codec?: BlockCodec | undefined },
): void {
  const getGroup = (id: RangeId): RecoveredGroup => {
    let group = groups.get(id);
    if (group === undefined) {
      group = new RecoveredGroup();
      groups.set(id, group);
    }
    return group;
  };
  let originalBytes = 0;
  for (const { type, payload } of expandRecord(record, codec)) {
    originalBytes += payload.length;
    switch (type) {
      case LogRecordType.entries:
      case LogRecordType.rewritten: {
        const { group, entries } = readEntriesRecord(payload);
        if (type === LogRecordType.entries) getGroup(group).append(entries);
        else getGroup(group).fillIn(entries);
        contents.addEntry(record.segment, group, entries.at(-1)!.index);
        break;
      }
      case LogRecordType.hardState: {
        const { group, hardState } = readHardStateRecord(payload);
        getGroup(group).hardState = hardState;
        break;
      }
      case LogRecordType.base: {
        const { group, index, term, isNew, isFirstReplica } = readBaseRecord(payload);
        if (isNew === true) {
          getGroup(group).clear();
          contents.forgetGroup(group);
        } else getGroup(group).rebase(index, term);
        getGroup(group).isFirstReplica = isFirstReplica === true;
        break;
      }
      default:
        throw new Error(`record type ${type} is of a later version`);
    }
  }
  contents.addSavedBytes(record.segment, Math.max(0, originalBytes - record.payload.length));
}
