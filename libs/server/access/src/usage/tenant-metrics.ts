import { BoundedNames, type Metric, type MetricSource, type MetricsText } from '@holdfast/telemetry';
import type { Accounts } from './accounts.ts';
import { OPERATION_FIELDS, sumOfUsage, type Usage, type UsageCounts } from './usage.ts';

/** Most tenants with series of their own. The others are counted together. */
const TENANTS_MAX = 100;

interface Total {
  readonly usage: UsageCounts;
  readonly limited: number;
}

type Totals = ReadonlyMap<string, Total>;

/** The usage of tenants in this process since its start. */
export class TenantMetrics implements MetricSource {
  readonly #accounts: Pick<Accounts, 'days'>;
  readonly #names: BoundedNames;
  /** Counters begin anew each day. */
  #today: ReadonlyMap<string, Usage> = new Map();
  #before: Totals = new Map();

  /** @param tenantsMax most tenants with series of their own */
  constructor(accounts: Pick<Accounts, 'days'>, tenantsMax = TENANTS_MAX) {
    this.#accounts = accounts;
    this.#names = new BoundedNames(tenantsMax);
  }

  addTo(metrics: MetricsText): void {
    const today = this.#accounts.days().at(-1)?.usage ?? this.#today;
    if (today !== this.#today) {
      this.#before = this.#totals();
      this.#today = today;
    }
    metrics.add(TENANT_METRICS, this.#totals());
  }

  #totals(): Totals {
    const totals = new Map(this.#before);
    // The busiest first, as long as there are series.
    const tenants = [...this.#today].toSorted(([, a], [, b]) => b.changes - a.changes);
    for (const [tenant, usage] of tenants) {
      const label = this.#names.getLabel(tenant);
      const earlier = totals.get(label);
      totals.set(label, {
        usage: sumOfUsage([earlier?.usage ?? {}, usage.counts()]),
        limited: (earlier?.limited ?? 0) + usage.limited,
      });
    }
    return totals;
  }
}

export const TENANT_METRICS: readonly Metric<Totals>[] = [
  {
    kind: 'counter',
    name: 'holdfast_tenant_requests_total',
    help: `Requests of a tenant. The first ${TENANTS_MAX} tenants of a gateway have series; "other" has the rest.`,
    labels: ['tenant'],
    read: (totals) => Array.from(totals, ([tenant, { usage }]) => [usage.requests, tenant]),
  },
  {
    kind: 'counter',
    name: 'holdfast_tenant_operations_total',
    help: 'Operations of a tenant. A request can have many.',
    labels: ['tenant', 'operation'],
    read: (totals) =>
      Array.from(totals).flatMap(([tenant, { usage }]) =>
        OPERATION_FIELDS.filter((field) => usage[field] > 0).map(
          (field) => [usage[field], tenant, field] as const,
        ),
      ),
  },
  {
    kind: 'counter',
    name: 'holdfast_tenant_received_bytes_total',
    help: 'Bodies of the requests of a tenant.',
    labels: ['tenant'],
    read: (totals) => Array.from(totals, ([tenant, { usage }]) => [usage.bytes_in, tenant]),
  },
  {
    kind: 'counter',
    name: 'holdfast_tenant_sent_bytes_total',
    help: 'Bodies of the responses to a tenant.',
    labels: ['tenant'],
    read: (totals) => Array.from(totals, ([tenant, { usage }]) => [usage.bytes_out, tenant]),
  },
  {
    kind: 'counter',
    name: 'holdfast_tenant_written_bytes_total',
    help: 'Keys and values that the writes of a tenant have stored, including their copies in change feeds.',
    labels: ['tenant'],
    read: (totals) => Array.from(totals, ([tenant, { usage }]) => [usage.bytes_written, tenant]),
  },
  {
    kind: 'counter',
    name: 'holdfast_tenant_requests_limited_total',
    help: 'Requests that were rejected because of a limit of the caller.',
    labels: ['tenant'],
    read: (totals) => Array.from(totals, ([tenant, { limited }]) => [limited, tenant]),
  },
];
