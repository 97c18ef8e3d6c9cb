import type { GetUsageResult } from '@holdfast/transport/http-api';
import { useResource } from '../api/resource.ts';
import { caller, mayCluster } from '../api/rights.ts';
import { filter, Filters, toQuery } from '../parts/filters.tsx';
import { Field } from '../parts/form.tsx';
import { bytes, count } from '../parts/format.ts';
import { Facts, Loaded, Page, Panel } from '../parts/page.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { useApiKeys } from './api-keys.ts';

/** Gateways store their counts at this interval. */
const POLL_MS = 10_000;

const COUNTS = {
  requests: 'Requests',
  bytes_in: 'Received',
  bytes_out: 'Sent',
  bytes_written: 'Written',
  gets: 'Gets',
  puts: 'Puts',
  deletes: 'Deletes',
  scans: 'Scans',
  increments: 'Increments',
  transactions: 'Transactions',
  lookups: 'Lookups',
  watches: 'Watches',
} as const;
type Counts = { readonly [name in keyof typeof COUNTS]: number };
const NAMES = Object.keys(COUNTS) as readonly (keyof Counts)[];

/** The response to `GET /v1/usage`. */
type Usage = GetUsageResult;

function format(counts: Counts, name: keyof Counts): string {
  return name.startsWith('bytes') ? bytes(counts[name]) : count(counts[name]);
}

export function UsageView() {
  const query = toQuery({ tenant: filter('tenant'), from: filter('first'), to: filter('until') });
  const usage = useResource<Usage>(`v1/gateway/usage?${query}`, { pollMs: POLL_MS });
  return (
    <Page
      title="Usage"
      lead="The requests and bytes of a tenant by day (UTC), as the gateways have counted them."
    >
      <Filters>
        {mayCluster('admin') && <TenantField />}
        <Field label="First day" name="first" type="date" initial={filter('first')} />
        <Field label="Last day" name="until" type="date" initial={filter('until')} />
      </Filters>
      <Loaded resource={usage}>{(data) => <UsagePanel {...data} />}</Loaded>
    </Page>
  );
}

function TenantField() {
  const tenants = new Set(useApiKeys().data?.map(({ tenant }) => tenant));
  return (
    <Field
      label="Tenant"
      name="tenant"
      initial={filter('tenant')}
      placeholder={caller.value?.tenant ?? ''}
      suggestions={[...tenants].toSorted()}
    />
  );
}

function UsagePanel({ tenant, from, to, total, days }: Usage) {
  const peak = Math.max(1, ...days.map(({ requests }) => requests));
  const columns = NAMES.map((name): Column<Counts> => ({
    title: COUNTS[name],
    kind: 'number',
    cell: (day) => (
      <>
        {name === 'requests' && <progress value={day.requests} max={peak} aria-hidden="true" />}{' '}
        {format(day, name)}
      </>
    ),
  }));
  return (
    <Panel title={`Tenant ${tenant}`} lead={`From ${from} to ${to}.`}>
      <Facts
        facts={Object.fromEntries(NAMES.slice(0, 3).map((name) => [COUNTS[name], format(total, name)]))}
      />
      <Table
        label="Usage by day"
        rows={days.toSorted((a, b) => b.day.localeCompare(a.day))}
        idOf={({ day }) => day}
        empty="This tenant has sent no request in this period. New requests appear within ten seconds."
        columns={[{ title: 'Day', cell: ({ day }) => day }, ...columns]}
      />
    </Panel>
  );
}
