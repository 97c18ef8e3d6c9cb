import { assert } from '@holdfast/io';
import { OrderedRecords } from '../memtable/ordered-records.ts';
import { Merge } from '../read/merge.ts';
import { TABLE_BYTES_MAX } from '../table/table-format.ts';
import type { CompactionResult, CompactionWorld, FlushJob } from './compaction-job.ts';
import { VersionFilter } from './version-filter.ts';
import { writeRun } from './write-run.ts';

/** Writes the same tables as a flush on the tree's own thread. @throws DiskError; new files are then orphans. */
export function runFlush(job: FlushJob, world: CompactionWorld): Promise<CompactionResult> {
  const { disk, kernels, codecs, onWritten, onBlock, rateLimit } = world;
  const merge = new Merge([new OrderedRecords(job.records, job.order)]);
  let number = job.numberFirst;
  return writeRun(merge, new VersionFilter(job, job.rangeTombstones, () => false), {
    disk,
    kernels,
    directory: job.directory,
    table: { ...job, codec: codecs.find(({ name }) => name === job.compression), onBlock },
    fileBytesTarget: TABLE_BYTES_MAX / 2,
    nextNumber: () => {
      assert(number < job.numberFirst + job.numberCount, 'a job has numbers enough for its tables');
      return number++;
    },
    getBinding: (fileNumber) => job.bindingBase + fileNumber,
    pace: (bytes) => {
      onWritten?.(bytes);
      if (job.bytesPerSecond > 0) rateLimit?.spend((bytes * 1_000) / job.bytesPerSecond);
      return undefined;
    },
  });
}
