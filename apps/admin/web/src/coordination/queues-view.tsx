import type { MessageState } from '@holdfast/client';
import type { ListedQueue, QueueFigures, QueueList } from '../../../src/console/messages.ts';
import { useResource } from '../api/resource.ts';
import { mayCluster } from '../api/rights.ts';
import { navigate } from '../app/address.ts';
import { state } from '../live/live.ts';
import { filter, toQuery } from '../parts/filters.tsx';
import { count, duration, NOTHING, quantity } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { Link, Loaded, Page } from '../parts/page.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { MessagesPanel } from './messages-panel.tsx';
import { InKeyspace, KEYSPACE, NamedList } from './named-list.tsx';
import { SchedulesPanel } from './schedules-panel.tsx';
import { WebhooksPanel } from './webhooks-panel.tsx';

const POLL_MS = 2000;

const COLUMNS: readonly Column<QueueFigures>[] = [
  { title: 'Ready', kind: 'number', cell: ({ ready }) => count(ready) },
  { title: 'Delayed', kind: 'number', cell: ({ delayed }) => count(delayed) },
  { title: 'Blocked', kind: 'number', cell: ({ blocked }) => count(blocked) },
  { title: 'In flight', kind: 'number', cell: ({ inFlight }) => count(inFlight) },
  {
    title: 'Dead letters',
    kind: 'number',
    cell: ({ dead }) => <Figure text={count(dead)} warns={dead > 0} />,
  },
  { title: 'In/s', kind: 'number', cell: ({ enqueuedPerSecond }) => count(enqueuedPerSecond) },
  { title: 'Out/s', kind: 'number', cell: ({ finishedPerSecond }) => count(finishedPerSecond) },
  {
    title: 'Oldest ready',
    kind: 'number',
    cell: ({ oldestAgeMs: ms }) =>
      ms === undefined ? (
        NOTHING
      ) : (
        <Figure text={duration(ms / 1000)} warns={ms > (state.value?.backlogWarningMs ?? ms)} />
      ),
  },
];

const ACTIONS: Column<QueueFigures> = {
  title: 'Actions',
  kind: 'actions',
  cell: (queue) => (
    <button
      type="button"
      aria-label={`Show messages of ${queue.name}`}
      onClick={() => navigate({ queue: queue.name, state: pickState(queue) })}
    >
      Show messages
    </button>
  ),
};

const LINKS: readonly Column<ListedQueue>[] = [
  {
    title: 'Name',
    cell: (queue) => (
      <Link
        view="queues"
        parameters={{ keyspace: queue.keyspace, queue: queue.name, state: pickState(queue) }}
      >
        {queue.name}
      </Link>
    ),
  },
  KEYSPACE,
];

/** The messages that are shown first. */
function pickState({ ready, delayed, dead }: QueueFigures): MessageState {
  return dead > 0 ? 'dead' : ready === 0 && delayed > 0 ? 'delayed' : 'ready';
}

/** @param warns the health of the cluster reports this figure */
function Figure({ text, warns }: { readonly text: string; readonly warns: boolean }) {
  return (
    <span>
      {warns && <Icon name="warning" label="Warning" />} {text}
    </span>
  );
}

export function QueuesView() {
  const queue = filter('queue');
  return (
    <Page title="Queues" lead="A message becomes a dead letter when all its delivery attempts have failed.">
      <InKeyspace all={mayCluster('monitor') ? <AllQueues /> : undefined}>
        {(keyspace) => (
          <>
            <NamedList
              kind="queues"
              keyspace={keyspace}
              columns={[...COLUMNS, ACTIONS]}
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

/** The queues of all keyspaces that the caller may read, those with a warning first. */
function AllQueues() {
  const query = toQuery({ prefix: filter('prefix') });
  const list = useResource<QueueList>(`v1/dashboard/queues?${query}`, { pollMs: POLL_MS });
  return (
    <div class="panel">
      <Loaded resource={list}>
        {({ queues, total, isComplete }) => (
          <>
            <Table
              label="List of queues"
              rows={queues}
              idOf={({ keyspace, name }) => `${keyspace}/${name}`}
              columns={[...LINKS, ...COLUMNS]}
              empty={
                isComplete
                  ? 'There is no matching queue in the keyspaces that you may read.'
                  : 'No matching queue has been checked yet.'
              }
            />
            <p class="quiet-text">
              {total > queues.length && `These are ${queues.length} of ${quantity(total, 'queue')}. `}
              {!isComplete && queues.length > 0 && 'Some queues have not been checked. '}
              Choose a keyspace to see all its queues, schedules and webhooks.
            </p>
          </>
        )}
      </Loaded>
    </div>
  );
}
