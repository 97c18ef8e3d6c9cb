import { type DashboardText, INSTANCE, rate } from './dashboard-text.ts';

const per = (above: string, below: string): string =>
  `${rate(above, INSTANCE, 'instance')} / ${rate(below, INSTANCE, 'instance')}`;

export const ENGINE: DashboardText = {
  name: 'engine',
  title: 'Engine',
  description: 'The LSM tree of each data node: levels, compaction, cache, amplification.',
  filter: { label: 'instance', metric: 'holdfast_node_ready' },
  rows: [
    {
      title: 'Writes',
      panels: [
        {
          title: 'Writes that wait',
          description: 'Share of time in which flushes or compaction hold up writes.',
          unit: 'percentunit',
          queries: [
            {
              expr: rate('holdfast_engine_stalled_seconds_total', INSTANCE, 'instance'),
              legend: '{{instance}}',
            },
          ],
        },
        {
          title: 'Tables in level 0',
          description: 'New tables wait here for a compaction. Many of them slow reads down.',
          unit: 'short',
          queries: [{ expr: `holdfast_engine_level_tables{${INSTANCE}, level="0"}`, legend: '{{instance}}' }],
        },
        {
          title: 'Written to tables',
          description: 'HOLDFAST_COMPACTION_BYTES_PER_SECOND limits the sum.',
          unit: 'Bps',
          queries: [
            {
              expr: rate('holdfast_engine_flushed_bytes_total', INSTANCE, 'instance'),
              legend: '{{instance}} flushed',
            },
            {
              expr: rate('holdfast_engine_compacted_bytes_total', INSTANCE, 'instance'),
              legend: '{{instance}} compacted',
            },
          ],
        },
        {
          title: 'Written to tables by keyspace',
          description: 'On all nodes together.',
          unit: 'Bps',
          queries: [
            { expr: rate('holdfast_engine_table_bytes_total', INSTANCE, 'keyspace'), legend: '{{keyspace}}' },
          ],
        },
      ],
    },
    {
      title: 'Reads',
      panels: [
        {
          title: 'Block cache, hit rate',
          description:
            'Blocks of mapped tables count too: their cache is the page cache. Empty while no table is read.',
          unit: 'percentunit',
          queries: [
            {
              expr: `${rate('holdfast_engine_cache_requests_total', `${INSTANCE}, result="hit"`, 'instance')} / ${rate('holdfast_engine_cache_requests_total', INSTANCE, 'instance')}`,
              legend: '{{instance}}',
            },
          ],
        },
        {
          title: 'Read amplification',
          description: 'Tables searched per read of a single key. Bloom filters keep it near 1.',
          unit: 'short',
          queries: [
            {
              expr: per('holdfast_engine_table_reads_total', 'holdfast_engine_gets_total'),
              legend: '{{instance}}',
            },
          ],
        },
      ],
    },
    {
      title: 'Space',
      panels: [
        {
          title: 'Size by level',
          description: 'Each level is about ten times as large as the one before.',
          unit: 'bytes',
          queries: [
            { expr: `holdfast_engine_level_bytes{${INSTANCE}}`, legend: '{{instance}} level {{level}}' },
          ],
        },
        {
          title: 'Amplification',
          description:
            'Space: all tables relative to the deepest level. Writes: bytes written per flushed byte.',
          unit: 'short',
          queries: [
            { expr: `holdfast_engine_space_amplification_ratio{${INSTANCE}}`, legend: '{{instance}} space' },
            {
              expr: `1 + ${per('holdfast_engine_compacted_bytes_total', 'holdfast_engine_flushed_bytes_total')}`,
              legend: '{{instance}} writes',
            },
          ],
        },
        {
          title: 'Memory of the engine',
          description: 'Memtables, indexes, filters and cache. It does not grow with the stored data.',
          unit: 'bytes',
          queries: [
            { expr: `holdfast_engine_memory_bytes{${INSTANCE}}`, legend: '{{instance}}' },
            { expr: `holdfast_engine_memtable_bytes{${INSTANCE}}`, legend: '{{instance}} memtables' },
          ],
        },
        {
          title: 'Damage and repair',
          description: 'Damaged parts are replaced from another replica within seconds.',
          unit: 'short',
          queries: [
            {
              expr: `increase(holdfast_engine_damages_total{${INSTANCE}}[$__rate_interval])`,
              legend: '{{instance}} found',
            },
            {
              expr: `increase(holdfast_engine_repairs_total{${INSTANCE}}[$__rate_interval])`,
              legend: '{{instance}} repaired',
            },
          ],
        },
      ],
    },
  ],
};
