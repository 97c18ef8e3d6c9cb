import type { Metric } from '@holdfast/telemetry';
import { KEYSPACES_MAX } from './keyspace-bytes.ts';
import type { NodeReading } from './node-reading.ts';

/** The LSM tree of the node. */
export const ENGINE_METRICS: readonly Metric<NodeReading>[] = [
  {
    kind: 'gauge',
    name: 'holdfast_engine_level_bytes',
    help: 'Tables of each level on disk.',
    labels: ['level'],
    read: ({ engine }) => engine.levels.map(({ bytes }, level) => [bytes, level]),
  },
  {
    kind: 'gauge',
    name: 'holdfast_engine_level_tables',
    help: 'Number of tables of each level. Many in level 0 slow reads down, then writes stall.',
    labels: ['level'],
    read: ({ engine }) => engine.levels.map(({ tables }, level) => [tables, level]),
  },
  {
    kind: 'gauge',
    name: 'holdfast_engine_memtable_bytes',
    help: 'Data in memory that no table has yet.',
    read: ({ engine }) => engine.memtableBytes,
  },
  {
    kind: 'gauge',
    name: 'holdfast_engine_memory_bytes',
    help: 'Memtables, indexes and filters of tables, and the block cache.',
    read: ({ engine }) => engine.memoryBytes,
  },
  {
    kind: 'counter',
    name: 'holdfast_engine_stalled_seconds_total',
    help: 'Time in which writes waited for flushes and compaction.',
    read: ({ activity }) => activity.stalledMs / 1000,
  },
  {
    kind: 'counter',
    name: 'holdfast_engine_flushed_bytes_total',
    help: 'Written to tables from memory.',
    read: ({ engine }) => engine.flushedBytes,
  },
  {
    kind: 'counter',
    name: 'holdfast_engine_compacted_bytes_total',
    help: 'Written by compaction. Divided by the flushed bytes: the write amplification, minus 1.',
    read: ({ engine }) => engine.compaction.bytesWritten,
  },
  {
    kind: 'counter',
    name: 'holdfast_engine_skipped_versions_total',
    help: 'Versions that scans have read without returning them, because they were superseded, deleted, expired or too new.',
    read: ({ engine }) => engine.reads.versionsSkipped,
  },
  {
    kind: 'counter',
    name: 'holdfast_engine_table_bytes_total',
    help: `Written by flushes and compactions, by keyspace. The first ${KEYSPACES_MAX} have series; "other" has the rest.`,
    labels: ['keyspace'],
    read: ({ keyspaceBytes }) => keyspaceBytes.samples(),
  },
  {
    kind: 'gauge',
    name: 'holdfast_engine_space_amplification_ratio',
    help: 'Size of all tables relative to the deepest level: 1.1 means a tenth of obsolete data.',
    read: ({ engine }) => engine.spaceAmplification,
  },
  {
    kind: 'counter',
    name: 'holdfast_engine_gets_total',
    help: 'Reads of single keys.',
    read: ({ engine }) => engine.reads.gets,
  },
  {
    kind: 'counter',
    name: 'holdfast_engine_table_reads_total',
    help: 'Tables searched for them. Divided by the gets: the read amplification.',
    read: ({ engine }) => engine.reads.tableReads,
  },
  {
    kind: 'counter',
    name: 'holdfast_engine_cache_requests_total',
    help: 'Blocks of tables that were needed: found in the block cache or, of a mapped table, in the page cache (hit), or read from the file (miss).',
    labels: ['result'],
    read: ({ engine: { blockCache } }) => [
      [blockCache.hits, 'hit'],
      [blockCache.misses, 'miss'],
    ],
  },
  {
    kind: 'gauge',
    name: 'holdfast_engine_cache_bytes',
    help: 'Size of the cached blocks.',
    read: ({ engine }) => engine.blockCache.bytes,
  },
  {
    kind: 'counter',
    name: 'holdfast_engine_damages_total',
    help: 'Damaged parts of files that were found.',
    read: ({ counts }) => counts.damages,
  },
  {
    kind: 'counter',
    name: 'holdfast_engine_repairs_total',
    help: 'Damaged parts that were replaced from another replica.',
    read: ({ counts }) => counts.repairs,
  },
  {
    kind: 'gauge',
    name: 'holdfast_engine_damaged_spans',
    help: 'Parts of the data on this node that cannot be read until they are repaired.',
    read: ({ engine }) => engine.damagedSpans,
  },
];
