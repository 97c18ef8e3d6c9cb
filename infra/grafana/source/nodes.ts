import { type DashboardText, INSTANCE, JOBS, quantile, rate } from './dashboard-text.ts';

const OWN = `${INSTANCE}, ${JOBS}`;

export const NODES: DashboardText = {
  name: 'nodes',
  title: 'Nodes',
  description: 'Load, log, disk, clock and process of each data node.',
  filter: { label: 'instance', metric: 'holdfast_node_ready' },
  rows: [
    {
      title: 'Operations',
      panels: [
        {
          title: 'Operations',
          description: 'Of clients and gateways. Leaders have the most.',
          unit: 'ops',
          queries: [
            {
              expr: rate('holdfast_node_operation_duration_seconds_count', INSTANCE, 'instance', 'kind'),
              legend: '{{instance}} {{kind}}',
            },
          ],
        },
        {
          title: 'Latency, 99th percentile',
          description: 'From the arrival of an operation to its response.',
          unit: 's',
          queries: [
            {
              expr: quantile(0.99, 'holdfast_node_operation_duration_seconds', INSTANCE, 'instance', 'kind'),
              legend: '{{instance}} {{kind}}',
            },
          ],
        },
        {
          title: 'Refused operations',
          description: 'Clients send HF_NOT_LEADER and HF_WRONG_RANGE elsewhere.',
          unit: 'ops',
          queries: [
            {
              expr: rate('holdfast_node_operations_refused_total', INSTANCE, 'instance', 'code'),
              legend: '{{instance}} {{code}}',
            },
          ],
        },
        {
          title: 'In progress',
          description: 'Batches without a complete response, and watches.',
          unit: 'short',
          queries: [
            { expr: `holdfast_node_requests_in_flight{${INSTANCE}}`, legend: '{{instance}} batches' },
            { expr: `holdfast_node_watches{${INSTANCE}}`, legend: '{{instance}} watches' },
          ],
        },
      ],
    },
    {
      title: 'Log and disk',
      panels: [
        {
          title: 'Log sync',
          description: 'Waiting, writing and fsync. Local SSDs need about a millisecond.',
          unit: 's',
          queries: [0.5, 0.99].map((q) => ({
            expr: quantile(q, 'holdfast_log_sync_duration_seconds', INSTANCE, 'instance'),
            legend: `{{instance}} p${q * 100}`,
          })),
        },
        {
          title: 'Written to the log',
          description: 'Content of the entries. Each node has all of them.',
          unit: 'Bps',
          queries: [
            { expr: rate('holdfast_log_entry_bytes_total', INSTANCE, 'instance'), legend: '{{instance}}' },
          ],
        },
        {
          title: 'Free disk space',
          description: 'Below a reserve, a node refuses writes.',
          unit: 'bytes',
          queries: [{ expr: `holdfast_node_disk_free_bytes{${INSTANCE}}`, legend: '{{instance}}' }],
        },
        {
          title: 'Size of the log',
          description: 'It grows while a replica lags, or a flush waits.',
          unit: 'bytes',
          queries: [{ expr: `holdfast_log_size_bytes{${INSTANCE}}`, legend: '{{instance}}' }],
        },
      ],
    },
    {
      title: 'Process',
      panels: [
        {
          title: 'Processors',
          description: 'All threads: requests, log and compaction.',
          unit: 'short',
          queries: [{ expr: rate('process_cpu_seconds_total', OWN, 'instance'), legend: '{{instance}}' }],
        },
        {
          title: 'Delay of the event loop, 99th percentile',
          description: 'A process that is paused for a second loses its leaderships.',
          unit: 's',
          queries: [
            {
              expr: quantile(0.99, 'nodejs_eventloop_delay_seconds', OWN, 'instance'),
              legend: '{{instance}}',
            },
          ],
        },
        {
          title: 'Memory',
          description: 'The heap has a limit, at which the process ends.',
          unit: 'bytes',
          queries: [
            { expr: `process_resident_memory_bytes{${OWN}}`, legend: '{{instance}} in RAM' },
            { expr: `nodejs_heap_size_used_bytes{${OWN}}`, legend: '{{instance}} heap' },
          ],
        },
        {
          title: 'Garbage collection',
          description: 'Share of time in pauses.',
          unit: 'percentunit',
          queries: [
            {
              expr: rate('nodejs_gc_duration_seconds_sum', OWN, 'instance', 'kind'),
              legend: '{{instance}} {{kind}}',
            },
          ],
        },
        {
          title: 'Clock',
          description: 'Wall clock minus the time of the node. Jumps have no effect on data.',
          unit: 's',
          queries: [{ expr: `abs(holdfast_node_clock_offset_seconds{${INSTANCE}})`, legend: '{{instance}}' }],
        },
        {
          title: 'Refused connections',
          description: 'A wrong token, a missing certificate, or another protocol.',
          unit: 'cps',
          queries: [
            {
              expr: rate('holdfast_node_connections_refused_total', INSTANCE, 'instance', 'reason'),
              legend: '{{instance}} {{reason}}',
            },
          ],
        },
      ],
    },
  ],
};
