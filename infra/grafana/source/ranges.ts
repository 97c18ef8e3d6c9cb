import { CLUSTER, type DashboardText } from './dashboard-text.ts';

const RANGE = `${CLUSTER}, range=~"$range"`;
const busiest = (metric: string): string =>
  `topk(10, sum by (range) (rate(${metric}{${RANGE}}[$__rate_interval])))`;

export const RANGES: DashboardText = {
  name: 'ranges',
  title: 'Ranges',
  description:
    'Leaders, replicas and load of the ranges. Each range is a Raft group. Each node reports its 100 busiest ones.',
  filter: { label: 'range', metric: 'holdfast_range_leader' },
  rows: [
    {
      title: 'Leaders',
      panels: [
        {
          title: 'Led ranges by node',
          description: 'With HOLDFAST_LEADERS=together, one node leads all of them.',
          unit: 'short',
          queries: [{ expr: `holdfast_raft_ranges_led{${CLUSTER}}`, legend: '{{instance}}' }],
        },
        {
          title: 'Elections',
          description: 'Started by a node that has not received messages of a leader.',
          unit: 'short',
          queries: [
            {
              expr: `sum by (instance) (increase(holdfast_raft_elections_total{${CLUSTER}}[$__rate_interval]))`,
              legend: '{{instance}}',
            },
          ],
        },
      ],
    },
    {
      title: 'Replicas',
      panels: [
        {
          title: 'Entries without a majority',
          description:
            'In the log of a replica and not known to be committed. They grow when followers do not answer.',
          unit: 'short',
          queries: [
            {
              expr: `topk(10, holdfast_range_last_index{${RANGE}} - holdfast_range_commit_index)`,
              legend: 'range {{range}} on {{instance}}',
            },
          ],
        },
        {
          title: 'Entries behind the leader',
          description:
            'What the slowest replica lacks, as the leader counts it. Without replicas on nodes that are down.',
          unit: 'short',
          queries: [
            {
              // Nodes are scraped at different moments, so the indexes of two of them cannot be compared.
              expr: `topk(10, holdfast_range_lag_entries{${RANGE}})`,
              legend: 'range {{range}}, led by {{instance}}',
            },
          ],
        },
        {
          title: 'Entries written',
          description: 'Proposed as a leader, or received from one.',
          unit: 'wps',
          queries: [
            {
              expr: `sum by (instance, origin) (rate(holdfast_raft_entries_total{${CLUSTER}}[$__rate_interval]))`,
              legend: '{{instance}} {{origin}}',
            },
          ],
        },
        {
          title: 'Replaced replicas',
          description: 'By a snapshot, because they lagged too far or were damaged.',
          unit: 'short',
          queries: [
            {
              expr: `sum by (instance) (increase(holdfast_raft_snapshots_installed_total{${CLUSTER}}[$__rate_interval]))`,
              legend: '{{instance}}',
            },
          ],
        },
      ],
    },
    {
      title: 'Load',
      panels: [
        {
          title: 'Ranges with most reads',
          description: 'The heatmap of the admin app shows the keys.',
          unit: 'ops',
          queries: [{ expr: busiest('holdfast_range_reads_total'), legend: 'range {{range}}' }],
        },
        {
          title: 'Ranges with most writes',
          description: 'The heatmap of the admin app shows the keys.',
          unit: 'ops',
          queries: [{ expr: busiest('holdfast_range_writes_total'), legend: 'range {{range}}' }],
        },
        {
          title: 'Largest ranges',
          description: 'On one node, with old versions and indexes.',
          unit: 'bytes',
          queries: [
            {
              expr: `topk(10, max by (range) (holdfast_range_size_bytes{${RANGE}}))`,
              legend: 'range {{range}}',
            },
          ],
        },
      ],
    },
  ],
};
