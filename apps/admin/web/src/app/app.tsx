import { key, isRefused } from '../api/session.ts';
import { DataView } from '../data/data-view.tsx';
import { HeatmapView } from '../heatmap/heatmap-view.tsx';
import { JobsView } from '../jobs/jobs-view.tsx';
import { connection, state } from '../live/live.ts';
import { OverviewView } from '../overview/overview-view.tsx';
import { QuestionLayer } from '../parts/question.tsx';
import { TipLayer } from '../parts/term.tsx';
import { QueryView } from '../query/query-view.tsx';
import { RangesView } from '../ranges/ranges-view.tsx';
import { type View, view } from './address.ts';
import { HelpLayer } from './help.tsx';
import { SignIn } from './sign-in.tsx';
import { TopBar } from './top-bar.tsx';

const CONTENT: { readonly [name in View]: () => preact.JSX.Element } = {
  overview: OverviewView,
  ranges: RangesView,
  heatmap: HeatmapView,
  data: DataView,
  query: QueryView,
  jobs: JobsView,
};

export function App() {
  if (isRefused.value) return <SignIn wasTried={key.value !== ''} />;
  const Content = CONTENT[view.value];
  return (
    <>
      <TopBar />
      <main class={connection.value === 'lost' ? 'stale' : ''} aria-busy={state.value === undefined}>
        {state.value === undefined && connection.value === 'connecting' ? (
          <p class="empty">Loading the state of the cluster …</p>
        ) : (
          <Content />
        )}
      </main>
      <TipLayer />
      <QuestionLayer />
      <HelpLayer />
    </>
  );
}
