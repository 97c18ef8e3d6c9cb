import { type DashboardText, INSTANCE, JOBS, quantile, rate, WITHOUT_WAITS } from './dashboard-text.ts';

const REQUESTS = 'http_server_request_duration_seconds';
const OWN = `${INSTANCE}, ${JOBS}`;

export const GATEWAYS: DashboardText = {
  name: 'gateways',
  title: 'Gateways',
  description: 'Requests by route, their problems, and the way to the data nodes.',
  filter: { label: 'instance', metric: 'holdfast_client_operations_in_flight' },
  rows: [
    {
      title: 'Requests',
      panels: [
        {
          title: 'Requests by route',
          description: 'Watches are counted when they end.',
          unit: 'reqps',
          queries: [
            {
              expr: rate(`${REQUESTS}_count`, OWN, 'http_request_method', 'http_route'),
              legend: '{{http_request_method}} {{http_route}}',
            },
          ],
        },
        {
          title: 'Latency by route, 99th percentile',
          description: 'Queries and scans take longer than single keys. Without watches and long polls.',
          unit: 's',
          queries: [
            {
              expr: quantile(0.99, REQUESTS, `${OWN}, ${WITHOUT_WAITS}`, 'http_route'),
              legend: '{{http_route}}',
            },
          ],
        },
        {
          title: 'Problems by code and outcome',
          description: 'docs/errors.md explains the codes. The outcome is the effect of the request.',
          unit: 'reqps',
          queries: [
            {
              expr: rate('holdfast_http_problems_total', INSTANCE, 'code', 'outcome'),
              legend: '{{code}} {{outcome}}',
            },
          ],
        },
        {
          title: 'Unexpected exceptions',
          description: 'Errors in Holdfast, with a stack in the log.',
          unit: 'reqps',
          queries: [{ expr: rate('holdfast_http_exceptions_total', INSTANCE, 'step'), legend: '{{step}}' }],
        },
      ],
    },
    {
      title: 'Way to the nodes',
      panels: [
        {
          title: 'Operations in flight',
          description: 'They pile up when nodes are slow or a range has no leader.',
          unit: 'short',
          queries: [{ expr: `holdfast_client_operations_in_flight{${INSTANCE}}`, legend: '{{instance}}' }],
        },
        {
          title: 'Retries by reason',
          description: 'HF_NOT_LEADER follows each change of a leader. Callers notice only the delay.',
          unit: 'reqps',
          queries: [
            { expr: rate('holdfast_client_retries_total', INSTANCE, 'code'), legend: '{{code}}' },
            { expr: rate('holdfast_client_hedged_reads_total', INSTANCE), legend: 'second replica asked' },
          ],
        },
        {
          title: 'Nodes',
          description: 'Suspended nodes get no requests after repeated failures.',
          unit: 'short',
          queries: [
            { expr: `holdfast_client_nodes_connected{${INSTANCE}}`, legend: '{{instance}} connected' },
            { expr: `holdfast_client_nodes_suspended{${INSTANCE}}`, legend: '{{instance}} suspended' },
            {
              expr: `holdfast_client_ranges_without_leader{${INSTANCE}}`,
              legend: '{{instance}} ranges without a leader',
            },
          ],
        },
        {
          title: 'Retry budget',
          description: 'At 0, failures reach the callers, because repetitions would only add load.',
          unit: 'short',
          queries: [{ expr: `holdfast_client_retry_budget{${INSTANCE}}`, legend: '{{instance}}' }],
        },
      ],
    },
  ],
};
