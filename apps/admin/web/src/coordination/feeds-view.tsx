import type { FeedInfo } from '@holdfast/client';
import type { PutFeedResult as FeedJson } from '@holdfast/transport/http-api';
import type { Listed } from '../../../src/console/messages.ts';
import { OwnerField } from '../access/owner-field.tsx';
import { isSuspended, Suspended } from '../access/suspension.tsx';
import { keyspacePath } from '../api/action.ts';
import { may } from '../api/rights.ts';
import { ActionButton } from '../parts/action-button.tsx';
import { Choice, Field, FormButton } from '../parts/form.tsx';
import { count, duration } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { Link, Page } from '../parts/page.tsx';
import { readStored } from '../parts/stored-fields.ts';
import type { Column } from '../parts/table.tsx';
import { InKeyspace, NamedList } from './named-list.tsx';

const ICONS = {
  copying: 'note',
  running: 'healthy',
  blocked: 'warning',
  paused: 'warning',
  failed: 'critical',
} as const;
const FAILURES = {
  lag_exceeded: 'it was too far behind',
  history_lost: 'the nodes no longer have its changes',
  restored: 'a restore has replaced the keyspace',
} as const;

type Feed = Listed & FeedInfo;

function feedPath(keyspace: string, name: string): string {
  return `${keyspacePath(keyspace)}/feeds/${encodeURIComponent(name)}`;
}

const COLUMNS: readonly Column<Feed>[] = [
  { title: 'State', kind: 'wrap', cell: (feed) => <FeedState {...feed} /> },
  {
    title: 'Queue',
    cell: ({ keyspace, queue }) => (
      <Link view="queues" parameters={{ keyspace, prefix: queue, queue }}>
        {queue}
      </Link>
    ),
  },
  {
    title: 'Changes',
    kind: 'wrap',
    cell: ({ prefix, where }) => (
      <span>
        {prefix === '' ? 'all keys' : <code>{prefix}</code>}{' '}
        {where !== undefined && <code>where {where}</code>}
      </span>
    ),
  },
  { title: 'Events', kind: 'number', cell: ({ events }) => count(events) },
  { title: 'Lag', kind: 'number', cell: ({ lagMs }) => duration(lagMs / 1000) },
  { title: 'Owner', kind: 'wrap', cell: ({ owner }) => owner?.id },
  {
    title: 'Actions',
    kind: 'actions',
    cell: (feed) =>
      may('admin', feed.keyspace) && (
        <>
          {['paused', 'failed'].includes(feed.state) && <RestartFeed {...feed} />}
          <DeleteFeed {...feed} />
        </>
      ),
  },
];

export function FeedsView() {
  return (
    <Page title="Feeds" lead="A change feed adds a message to a queue for every change of a keyspace.">
      <InKeyspace
        all={
          <NamedList
            kind="feeds"
            columns={COLUMNS}
            empty="There is no matching feed. Choose a keyspace to create one."
          />
        }
        tools={(keyspace) =>
          keyspace !== undefined && may('admin', keyspace) && <CreateFeed keyspace={keyspace} />
        }
      >
        {(keyspace) => (
          <NamedList kind="feeds" keyspace={keyspace} columns={COLUMNS} empty="There is no matching feed." />
        )}
      </InKeyspace>
    </Page>
  );
}

function FeedState({ state, failure, pauseReason, owner }: Feed) {
  if (failure === undefined && state !== 'paused' && isSuspended(owner?.id)) return <Suspended />;
  return (
    <>
      <Icon name={ICONS[state]} /> {state}
      {state === 'blocked' && ': its queue is full'}
      {state === 'paused' && `: ${pauseReason}`}
      {failure !== undefined && <span class="problem">: {FAILURES[failure]}</span>}
    </>
  );
}

function RestartFeed({ keyspace, name, state, owner }: Feed) {
  return (
    <FormButton
      button="Restart …"
      label={`Restart ${name}`}
      title={`Restart the feed ${name}`}
      submit="Restart feed"
      stored={{
        before: { owner: owner?.id ?? '' },
        read: () =>
          readStored(feedPath(keyspace, name), (feed: FeedJson) => ({ owner: feed.owner?.id ?? '' })),
      }}
      toAction={(values) => ({
        method: 'POST',
        path: `${feedPath(keyspace, name)}:restart`,
        body: { owner_key: values.text('owner') },
      })}
    >
      {() => (
        <>
          <p>
            {state === 'paused'
              ? 'It continues where it has stopped.'
              : 'It starts at the present, without the changes that it has missed. If it was created with the existing rows, it sends them again.'}
          </p>
          <OwnerField noun="feed" keyspace={keyspace} initial={owner?.id} />
        </>
      )}
    </FormButton>
  );
}

function DeleteFeed({ keyspace, name, queue }: Feed) {
  return (
    <ActionButton
      class="destroy"
      label={`Delete ${name}`}
      action={{ method: 'DELETE', path: feedPath(keyspace, name) }}
      question={{
        title: `Delete the feed ${name}?`,
        text: `Further changes of ${keyspace} no longer reach the queue ${queue}, which keeps its messages. A new feed cannot continue where this one ends.`,
        action: 'Delete feed',
      }}
    >
      Delete …
    </ActionButton>
  );
}

/** Without the state, which changes by itself. */
function toDefinition(feed: FeedJson): object {
  const { queue, prefix, where, include_existing, omit_unchanged, max_backlog, max_lag_ms } = feed;
  const { max_attempts, backoff_ms, owner } = feed;
  const limits = { max_backlog, max_lag_ms, max_attempts, backoff_ms };
  return { queue, prefix, where, include_existing, omit_unchanged, ...limits, owner_key: owner?.id };
}

function CreateFeed({ keyspace }: { readonly keyspace: string }) {
  return (
    <FormButton
      button="Create feed"
      class="primary"
      title={`Create a feed of ${keyspace}`}
      submit="Create"
      stored={{ read: (values) => readStored(feedPath(keyspace, values.text('name') ?? ''), toDefinition) }}
      toAction={(values) => ({
        method: 'PUT',
        path: feedPath(keyspace, values.text('name') ?? 'NAME'),
        body: {
          queue: values.text('queue'),
          prefix: values.text('prefix'),
          where: values.text('where'),
          include_existing: values.isChecked('existing') || undefined,
          omit_unchanged: values.isChecked('unchanged') || undefined,
          owner_key: values.text('owner'),
        },
      })}
    >
      {() => (
        <>
          <Field label="Name" name="name" required placeholder="search" />
          <Field
            label="Queue"
            name="queue"
            required
            placeholder="to-index"
            hint="A queue of the same keyspace."
          />
          <Field label="Prefix" name="prefix" hint="Optional. Only keys that begin with this." />
          <Field
            label="Condition"
            name="where"
            placeholder="status = 'open'"
            hint="Optional. Only changes whose old or new value satisfies it."
          />
          <OwnerField noun="feed" keyspace={keyspace} />
          <Choice label="Include existing rows" name="existing" hint="Begins with one event for each row." />
          <Choice
            label="Omit unchanged values"
            name="unchanged"
            hint="No event for a write of the same value."
          />
        </>
      )}
    </FormButton>
  );
}
