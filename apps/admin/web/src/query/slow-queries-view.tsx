import type { GatewaySlowQueries, SlowQueryList } from '../../../src/console/messages.ts';
import { useResource } from '../api/resource.ts';
import { ago, count, milliseconds } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { Facts, Link, Loaded, Page } from '../parts/page.tsx';
import { PlanTree } from './plan-tree.tsx';

const POLL_MS = 5000;

type SlowQuery = SlowQueryList['queries'][number];

export function SlowQueriesView() {
  const logs = useResource<readonly GatewaySlowQueries[]>('v1/dashboard/slow-queries', { pollMs: POLL_MS });
  return (
    <Page
      title="Slow queries"
      lead="The statements that have taken long since the gateways started, by their total time."
    >
      <Loaded resource={logs}>{(gateways) => <Logs gateways={gateways} />}</Loaded>
    </Page>
  );
}

/** One entry for each statement, with the plan of the gateway that has seen it last. */
function merge(logs: readonly SlowQueryList[]): readonly SlowQuery[] {
  const merged = new Map<string, SlowQuery>();
  const byTime = logs
    .flatMap(({ queries }) => queries)
    .toSorted((a, b) => a.last_at.localeCompare(b.last_at));
  for (const next of byTime) {
    const {
      count: executions = 0,
      total_ms: total = 0,
      max_ms: max = 0,
      plan,
    } = merged.get(next.query) ?? {};
    merged.set(next.query, {
      ...(plan !== undefined && { plan }),
      ...next,
      count: executions + next.count,
      total_ms: total + next.total_ms,
      max_ms: Math.max(max, next.max_ms),
    });
  }
  return [...merged.values()].toSorted((a, b) => b.total_ms - a.total_ms);
}

function Logs({ gateways }: { readonly gateways: readonly GatewaySlowQueries[] }) {
  const logs = gateways.flatMap((gateway) => ('log' in gateway ? [gateway.log] : []));
  const queries = merge(logs);
  const thresholds = new Set(logs.map(({ threshold_ms: ms }) => (ms === 0 ? 'off' : milliseconds(ms))));
  return (
    <>
      {gateways.map(
        (gateway) =>
          'failure' in gateway && (
            <p key={gateway.url} class="notice">
              <Icon name="warning" /> The gateway {gateway.url} {gateway.failure}, so its queries are missing.
            </p>
          ),
      )}
      {queries.length === 0 && <p class="notice">No slow query has been recorded.</p>}
      {queries.map((query) => (
        <Entry key={query.query} {...query} />
      ))}
      {logs.length > 0 && (
        <p class="quiet-text">
          The threshold is {[...thresholds].join(' or ')}. Change it with{' '}
          <code>HOLDFAST_SLOW_REQUEST_MS</code> of the gateways.
        </p>
      )}
    </>
  );
}

function Entry({ query, count: executions, total_ms, max_ms, last_at, last_error, plan }: SlowQuery) {
  return (
    <article class="panel">
      <div class="heading">
        <code class="clamped statement">{query}</code>
        <Link view="query" parameters={{ q: query }} class="button">
          Open in the editor
        </Link>
      </div>
      <Facts
        facts={{
          'Slow executions': count(executions),
          Total: milliseconds(total_ms),
          Mean: milliseconds(total_ms / executions),
          Slowest: milliseconds(max_ms),
          'Last seen': ago(last_at),
          ...(last_error !== undefined && { 'Last error': last_error }),
        }}
      />
      {plan === undefined ? <p class="quiet-text">No plan was captured.</p> : <PlanTree plan={plan} />}
    </article>
  );
}
