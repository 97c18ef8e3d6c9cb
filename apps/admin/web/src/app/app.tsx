import type { FunctionComponent } from 'preact';
import { ApiKeysView } from '../access/api-keys-view.tsx';
import { AuditView } from '../access/audit-view.tsx';
import { SecretLayer } from '../access/new-secrets.tsx';
import { UsageView } from '../access/usage-view.tsx';
import { caller, isLockedOut, mayCluster } from '../api/rights.ts';
import { BackupsView } from '../backups/backups-view.tsx';
import { FeedsView } from '../coordination/feeds-view.tsx';
import { LocksView } from '../coordination/locks-view.tsx';
import { QueuesView } from '../coordination/queues-view.tsx';
import { DataView } from '../data/data-view.tsx';
import { HeatmapView } from '../heatmap/heatmap-view.tsx';
import { JobsView } from '../jobs/jobs-view.tsx';
import { KeyspacesView } from '../keyspaces/keyspaces-view.tsx';
import { connection, lastFailure, state } from '../live/live.ts';
import { NodeView } from '../nodes/node-view.tsx';
import { OverviewView } from '../overview/overview-view.tsx';
import { FormLayer } from '../parts/form.tsx';
import { timeOfDay } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { LateProblems } from '../parts/late-problems.tsx';
import { Forbidden, Page } from '../parts/page.tsx';
import { QuestionLayer } from '../parts/question.tsx';
import { TipLayer } from '../parts/term.tsx';
import { QueryView } from '../query/query-view.tsx';
import { SlowQueriesView } from '../query/slow-queries-view.tsx';
import { RangesView } from '../ranges/ranges-view.tsx';
import { view } from './address.ts';
import { HelpLayer } from './help.tsx';
import { Navigation } from './navigation.tsx';
import { SignIn } from './sign-in.tsx';
import { TopBar } from './top-bar.tsx';
import { CLUSTER_ROLES, TITLES, type View } from './views.ts';

const CONTENT: { readonly [name in View]: FunctionComponent } = {
  overview: OverviewView,
  ranges: RangesView,
  heatmap: HeatmapView,
  data: DataView,
  query: QueryView,
  keyspaces: KeyspacesView,
  queues: QueuesView,
  locks: LocksView,
  feeds: FeedsView,
  backups: BackupsView,
  jobs: JobsView,
  'slow-queries': SlowQueriesView,
  'api-keys': ApiKeysView,
  usage: UsageView,
  audit: AuditView,
  node: NodeView,
};

/** Views without a visible heading, because they need the space. */
const UNTITLED: readonly View[] = ['ranges', 'heatmap', 'data', 'query'];

export function App() {
  return (
    <>
      {(!isLockedOut.value || caller.value !== undefined) && (
        // It stays mounted, so that its drafts survive the next sign-in.
        <div hidden={isLockedOut.value}>
          <Console />
        </div>
      )}
      {isLockedOut.value && <SignIn />}
      {/* A secret cannot be shown again, so it stays even if the user's key stops working. */}
      <SecretLayer />
    </>
  );
}

function Console() {
  const isLoading =
    caller.value === undefined || (state.value === undefined && connection.value === 'connecting');
  return (
    <>
      <TopBar />
      <div class="frame">
        <Navigation />
        <main class={connection.value === 'lost' ? 'stale' : ''} aria-busy={isLoading}>
          {connection.value === 'lost' && <LostConnection />}
          <LateProblems />
          {isLoading ? <p class="empty loading">Loading the state of the cluster …</p> : <Content />}
        </main>
      </div>
      <TipLayer />
      <FormLayer />
      <QuestionLayer />
      <HelpLayer />
    </>
  );
}

function LostConnection() {
  const atMs = state.value?.atMs;
  return (
    <p class="notice lost-connection" role="status">
      <Icon name="critical" /> <b>The health of the cluster is unknown.</b> {lastFailure.value}.{' '}
      {atMs !== undefined && `The figures are those of ${timeOfDay(atMs)}.`}
    </p>
  );
}

function Content() {
  const { value: name } = view;
  const role = CLUSTER_ROLES[name];
  if (role !== undefined && !mayCluster(role)) {
    return (
      <Page title={TITLES[name]}>
        <Forbidden needs={`the role ${role} for the whole cluster`} />
      </Page>
    );
  }
  const Shown = CONTENT[name];
  return (
    <>
      {UNTITLED.includes(name) && <h1 class="hidden-text">{TITLES[name]}</h1>}
      <Shown />
    </>
  );
}
