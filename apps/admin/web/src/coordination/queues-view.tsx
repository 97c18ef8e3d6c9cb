import type { QueueFigures } from '../../../src/dashboard/messages.ts';
import { mayCluster } from '../api/rights.ts';
import { navigate } from '../app/address.ts';
import { filter } from '../parts/filters.tsx';
import { count, duration, NOTHING } from '../parts/format.ts';
import { Page } from '../parts/page.tsx';
import type { Column } from '../parts/table.tsx';
import { MessagesPanel } from './messages-panel.tsx';
import { InKeyspace, NamedList } from './named-list.tsx';
import { SchedulesPanel } from './schedules-panel.tsx';
import { WebhooksPanel } from './webhooks-panel.tsx';

const COLUMNS: readonly Column<QueueFigures>[] = [
  { title: 'Ready', kind: 'number', cell: ({ ready }) => count(ready) },
  { title: 'Delayed', kind: 'number', cell: ({ delayed }) => count(delayed) },
  { title: 'Blocked', kind: 'number', cell: ({ blocked }) => count(blocked) },
  { title: 'In flight', kind: 'number', cell: ({ inFlight }) => count(inFlight) },
  { title: 'Dead letters', kind: 'number', cell: ({ dead }) => count(dead) },
  {
    title: 'Oldest ready message',
    kind: 'number',
    cell: ({ oldestAgeMs: ms }) => (ms === undefined ? NOTHING : duration(ms / 1000)),
  },
  {
    title: 'Actions',
    kind: 'actions',
    cell: ({ name, ready, delayed, dead }) => {
      const state = dead > 0 ? 'dead' : ready === 0 && delayed > 0 ? 'delayed' : 'ready';
      return (
        <button
          type="button"
          aria-label={`Show messages of ${name}`}
          onClick={() => navigate({ queue: name, state })}
        >
          Show messages
        </button>
      );
    },
  },
];

export function QueuesView() {
  const queue = filter('queue');
  return (
    <Page title="Queues" lead="A message becomes a dead letter when all its delivery attempts have failed.">
      <InKeyspace>
        {(keyspace) => (
          <>
            <NamedList
              kind="queues"
              keyspace={keyspace}
              columns={COLUMNS}
              empty="There is no matching queue. A queue is created by its first message."
            />
            {queue !== undefined && (
              <MessagesPanel key={`${keyspace}/${queue}`} keyspace={keyspace} queue={queue} />
            )}
            <SchedulesPanel keyspace={keyspace} />
            {mayCluster('admin') && <WebhooksPanel keyspace={keyspace} />}
          </>
        )}
      </InKeyspace>
    </Page>
  );
}
