import { CLUSTER, type DashboardText, JOBS, quantile, rate } from './dashboard-text.ts';

const REQUESTS = 'http_server_request_duration_seconds';
const API = `${CLUSTER}, ${JOBS}, http_route=~"/(v1/|kv/|dynamodb).*", http_route!~".*/watch"`;

export const OVERVIEW: DashboardText = {
  name: 'overview',
  title: 'Overview',
  description: 'Whether the cluster serves its users, and where to look when it does not.',
  rows: [
    {
      title: 'Now',
      panels: [
        {
          title: 'Nodes ready',
          description: 'Data nodes that serve all their ranges. A majority is needed for writes.',
          unit: 'short',
          isNumber: true,
          queries: [{ expr: `sum(holdfast_node_ready{${CLUSTER}})`, legend: 'ready' }],
        },
        {
          title: 'Ranges without a leader',
          description:
            'As the node sees it that knows most of them. Their keys accept no writes and no strong reads.',
          unit: 'short',
          isNumber: true,
          queries: [
            {
              expr: `max(holdfast_raft_ranges_leaderless{${CLUSTER}})`,
              legend: 'ranges',
            },
          ],
        },
        {
          title: 'Requests per second',
          description: 'Responses of gateways, without watches.',
          unit: 'reqps',
          isNumber: true,
          queries: [{ expr: rate(`${REQUESTS}_count`, API), legend: 'requests' }],
        },
        {
          title: 'Free disk space',
          description: 'Of the fullest node. Below a reserve, a node refuses writes.',
          unit: 'percentunit',
          isNumber: true,
          queries: [
            {
              expr: `min(holdfast_node_disk_free_bytes{${CLUSTER}} / holdfast_node_disk_size_bytes)`,
              legend: 'free',
            },
          ],
        },
      ],
    },
    {
      title: 'Users',
      panels: [
        {
          title: 'Requests by status',
          description: '4xx are refusals for a reason in the request; 429 is a limit; 5xx are failures.',
          unit: 'reqps',
          queries: [
            {
              expr: rate(`${REQUESTS}_count`, API, 'http_response_status_code'),
              legend: '{{http_response_status_code}}',
            },
          ],
        },
        {
          title: 'Latency of requests for single keys',
          description: 'From the arrival at the gateway to the end of the response.',
          unit: 's',
          queries: [0.5, 0.95, 0.99].map((q) => ({
            expr: quantile(q, REQUESTS, `${CLUSTER}, ${JOBS}, http_route="/v1/keyspaces/:keyspace/keys/*"`),
            legend: `p${q * 100}`,
          })),
        },
      ],
    },
    {
      title: 'Where the time goes',
      panels: [
        {
          title: 'Operations on the nodes, 99th percentile',
          description:
            'Compare it with the requests: the difference is spent in gateways and on the network.',
          unit: 's',
          queries: [
            {
              expr: quantile(0.99, 'holdfast_node_operation_duration_seconds', CLUSTER, 'kind'),
              legend: '{{kind}}',
            },
          ],
        },
        {
          title: 'Log sync by node, 99th percentile',
          description: 'A write waits for the disks of a majority. One slow disk of three does not matter.',
          unit: 's',
          queries: [
            {
              expr: quantile(0.99, 'holdfast_log_sync_duration_seconds', CLUSTER, 'instance'),
              legend: '{{instance}}',
            },
          ],
        },
        {
          title: 'Event loops',
          description: 'Share of time in which a process has work. Near 100 % it delays every request.',
          unit: 'percentunit',
          queries: [
            {
              expr: rate('nodejs_eventloop_active_seconds_total', `${CLUSTER}, ${JOBS}`, 'job', 'instance'),
              legend: '{{job}} {{instance}}',
            },
          ],
        },
        {
          title: 'New leaders',
          description: 'Each change delays the writes of a range for a part of a second.',
          unit: 'short',
          queries: [
            {
              expr: `sum by (instance) (increase(holdfast_raft_leaderships_total{${CLUSTER}}[$__rate_interval]))`,
              legend: '{{instance}}',
            },
          ],
        },
      ],
    },
    {
      title: 'Safety',
      panels: [
        {
          title: 'Age of the last backup',
          description: 'Writes since then are lost when all nodes are lost.',
          noValue: 'None known',
          unit: 's',
          isNumber: true,
          queries: [{ expr: `min(holdfast_backup_age_seconds{${CLUSTER}})`, legend: 'made' }],
        },
        {
          title: 'Last proven backup',
          description: 'Time since a backup was restored and compared, row by row.',
          noValue: 'None known',
          unit: 's',
          isNumber: true,
          queries: [{ expr: `min(holdfast_backup_proven_age_seconds{${CLUSTER}})`, legend: 'proven' }],
        },
        {
          title: 'Damaged parts',
          description: 'Data that a node cannot read until another replica has repaired it.',
          unit: 'short',
          isNumber: true,
          queries: [{ expr: `sum(holdfast_engine_damaged_spans{${CLUSTER}})`, legend: 'parts' }],
        },
        {
          title: 'Running jobs',
          description: 'Backups, drills, index builds and checks.',
          unit: 'short',
          isNumber: true,
          queries: [{ expr: `sum(holdfast_jobs_running{${CLUSTER}})`, legend: 'jobs' }],
        },
      ],
    },
  ],
};
