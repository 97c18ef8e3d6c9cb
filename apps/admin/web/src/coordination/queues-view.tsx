import { useSignal } from '@preact/signals';
import type { QueueFigures } from '../../../src/dashboard/messages.ts';
import { type Action, keyspacePath } from '../api/action.ts';
import { request } from '../api/request.ts';
import { useResource } from '../api/resource.ts';
import { maySome } from '../api/rights.ts';
import { navigate } from '../app/address.ts';
import { ActionButton } from '../parts/action-button.tsx';
import { filter, toQuery } from '../parts/filters.tsx';
import { count, dateTime, duration, NOTHING } from '../parts/format.ts';
import { splitElements, splitMembers } from '../parts/json-text.ts';
import { Loaded, Page, Panel, Problem } from '../parts/page.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { InKeyspace, NamedList } from './named-list.tsx';

const LETTERS_MAX = 20;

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
    cell: ({ name, dead }) =>
      dead > 0 && (
        <button
          type="button"
          aria-label={`Show dead letters of ${name}`}
          onClick={() => navigate({ queue: name })}
        >
          Show dead letters
        </button>
      ),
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
            {queue !== undefined && <DeadLetters key={queue} keyspace={keyspace} queue={queue} />}
          </>
        )}
      </InKeyspace>
    </Page>
  );
}

interface DeadLetter {
  readonly id: string;
  /** A JSON text. */
  readonly body: string;
  readonly attempts: number;
  readonly enqueued_at_ms: number;
  readonly error?: string;
}

async function readLetters(path: string, signal: AbortSignal): Promise<readonly DeadLetter[]> {
  const page = splitMembers(await (await request(path, { signal })).text());
  return splitElements(page?.get('messages') ?? '').map((json) => ({
    ...(JSON.parse(json) as DeadLetter),
    body: splitMembers(json)?.get('body') ?? '',
  }));
}

function DeadLetters({ keyspace, queue }: { readonly keyspace: string; readonly queue: string }) {
  const path = `${keyspacePath(keyspace)}/queues/${encodeURIComponent(queue)}`;
  const after = useSignal<string | undefined>(undefined);
  const query = toQuery({ limit: String(LETTERS_MAX), after: after.value });
  const page = useResource(`${path}:dead?${query}`, { read: readLetters });
  const toAction = (verb: string, id: string): Action => ({
    method: 'POST',
    path: `${path}:${verb}`,
    body: { ids: [id] },
  });
  const problem = useSignal('');
  const report = (result: unknown): void => {
    const isGone = (result as { readonly ids: readonly string[] }).ids.length === 0;
    problem.value = isGone
      ? 'Nothing was done: someone else has redriven or discarded this message meanwhile.'
      : '';
  };
  const actions = ({ id }: DeadLetter) => (
    <>
      <ActionButton
        action={toAction('redrive', id)}
        onDone={report}
        question={{
          title: 'Redrive this message?',
          text: `The message returns to the queue ${queue} with all its attempts, and a worker will process it again.`,
          action: 'Redrive',
        }}
      >
        Redrive …
      </ActionButton>
      <ActionButton
        class="destroy"
        action={toAction('discard', id)}
        onDone={report}
        question={{
          title: 'Discard this message?',
          text: `This permanently deletes the dead letter ${id} of the queue ${queue}.`,
          action: 'Discard',
        }}
      >
        Discard …
      </ActionButton>
    </>
  );
  return (
    <Panel title={`Dead letters of ${queue}`}>
      <Problem text={problem.value} />
      <Loaded resource={page}>
        {(letters) => (
          <>
            <Table
              label="List of dead letters"
              rows={letters}
              idOf={({ id }) => id}
              empty={
                after.value === undefined
                  ? 'There are no dead letters.'
                  : 'There are no further dead letters.'
              }
              columns={[
                { title: 'Enqueued', cell: ({ enqueued_at_ms: ms }) => dateTime(ms) },
                { title: 'Body', kind: 'wrap', cell: ({ body }) => <code class="clamped">{body}</code> },
                { title: 'Attempts', kind: 'number', cell: ({ attempts }) => attempts },
                { title: 'Last error', kind: 'wrap', cell: ({ error }) => error },
                {
                  title: 'Actions',
                  kind: 'actions',
                  cell: (letter) => maySome('write', keyspace) && actions(letter),
                },
              ]}
            />
            <div class="buttons">
              <button
                type="button"
                disabled={after.value === undefined}
                onClick={() => (after.value = undefined)}
              >
                First messages
              </button>
              {/* Large messages make short pages, so only an empty page is the end. */}
              <button
                type="button"
                disabled={letters.length === 0}
                onClick={() => (after.value = letters.at(-1)?.id)}
              >
                Next messages
              </button>
            </div>
          </>
        )}
      </Loaded>
    </Panel>
  );
}
