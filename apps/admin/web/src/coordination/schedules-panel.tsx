import type { GetQueueScheduleResult } from '@holdfast/transport/http-api';
import { isSuspended, Suspended } from '../access/suspension.tsx';
import { keyspacePath } from '../api/action.ts';
import { readAll, useResource } from '../api/resource.ts';
import { may } from '../api/rights.ts';
import { ActionButton } from '../parts/action-button.tsx';
import { filter } from '../parts/filters.tsx';
import { dateTime, NOTHING } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { Loaded, Panel } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';

const POLL_MS = 10_000;
/** The largest page of the route. */
const PAGE_SCHEDULES = 100;

type Schedule = GetQueueScheduleResult;

/** The schedules of a keyspace that enqueue messages. Those of jobs have a view of their own. */
export function SchedulesPanel({ keyspace }: { readonly keyspace: string }) {
  const path = `${keyspacePath(keyspace)}/schedules`;
  const schedules = useResource(path, {
    pollMs: POLL_MS,
    read: (_, abort) => readAll<Schedule>(path, 'schedules', abort, PAGE_SCHEDULES),
  });
  const actions = ({ name, paused }: Schedule) =>
    may('write', keyspace) && (
      <>
        <ActionButton
          label={`Run now: ${name}`}
          action={{ method: 'POST', path: `${path}/${encodeURIComponent(name)}:run` }}
          question={{
            title: `Run the schedule ${name} now?`,
            text: 'It enqueues one additional message.',
            action: 'Run',
          }}
        >
          Run now …
        </ActionButton>
        <ActionButton
          label={`${paused ? 'Resume' : 'Pause'} the schedule ${name}`}
          action={{
            method: 'POST',
            path: `${path}/${encodeURIComponent(name)}:${paused ? 'resume' : 'pause'}`,
          }}
        >
          {paused ? 'Resume' : 'Pause'}
        </ActionButton>
        <ActionButton
          class="destroy"
          label={`Delete the schedule ${name}`}
          action={{ method: 'DELETE', path: `${path}/${encodeURIComponent(name)}` }}
          question={{
            title: `Delete the schedule ${name}?`,
            text: 'It enqueues nothing more. Its queue keeps the messages that it has.',
            action: 'Delete',
          }}
        >
          Delete …
        </ActionButton>
      </>
    );
  return (
    <Panel title="Schedules" lead="Each enqueues one message for every occurrence of its cron expression.">
      <Loaded resource={schedules}>
        {(rows) => (
          <Table
            label="List of schedules"
            rows={rows.filter(({ name }) => name.startsWith(filter('prefix') ?? ''))}
            idOf={({ name }) => name}
            empty={
              rows.length > 0
                ? 'There is no matching schedule.'
                : 'This keyspace has no schedule. Create one with: holdfast schedule set'
            }
            columns={[
              { title: 'Name', cell: ({ name }) => name },
              { title: 'Cron', cell: ({ cron }) => <code>{cron}</code> },
              { title: 'Time zone', cell: ({ time_zone: zone }) => zone },
              { title: 'Queue', cell: ({ queue }) => queue },
              { title: 'Last', cell: ({ last_at_ms: ms }) => (ms === undefined ? NOTHING : dateTime(ms)) },
              {
                title: 'Next',
                kind: 'wrap',
                cell: (schedule) => <NextRun {...schedule} />,
              },
              {
                title: 'Skipped',
                cell: ({ skipped }) =>
                  skipped === undefined ? (
                    NOTHING
                  ) : (
                    <span>
                      {dateTime(skipped.from_ms)} to
                      <br />
                      {dateTime(skipped.until_ms)}
                    </span>
                  ),
              },
              { title: 'Owner', kind: 'wrap', cell: ({ owner }) => owner?.id },
              { title: 'Actions', kind: 'actions', cell: actions },
            ]}
          />
        )}
      </Loaded>
    </Panel>
  );
}

function NextRun({ next_at_ms: ms, paused, failure, owner }: GetQueueScheduleResult) {
  if (failure !== undefined)
    return (
      <>
        <Icon name="critical" /> Stopped: {failure}
      </>
    );
  if (paused) return <>Paused</>;
  return isSuspended(owner?.id) ? <Suspended /> : <>{dateTime(ms)}</>;
}
