import { isSuspended, Suspended } from '../access/suspension.tsx';
import { ActionButton } from '../parts/action-button.tsx';
import { ago, dateTime, duration } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { Table } from '../parts/table.tsx';
import type { Schedule } from './jobs.ts';

interface ScheduleTableProps {
  readonly schedules: readonly Schedule[];
  readonly empty: string;
}

export function ScheduleTable({ schedules, empty }: ScheduleTableProps) {
  return (
    <Table
      label="List of schedules"
      rows={schedules}
      idOf={({ name }) => name}
      empty={empty}
      columns={[
        { title: 'Name', cell: ({ name }) => name },
        { title: 'Job', kind: 'wrap', cell: describeJob },
        {
          title: 'Runs',
          cell: ({ cron, time_zone: zone, every_seconds: seconds }) =>
            cron === undefined ? (
              `every ${duration(seconds)}`
            ) : (
              <>
                <code>{cron}</code> {zone}
              </>
            ),
        },
        {
          title: 'Next run',
          kind: 'wrap',
          cell: ({ next_at, failure, owner }) =>
            failure === undefined ? (
              isSuspended(owner?.id) ? (
                <Suspended />
              ) : (
                dateTime(next_at)
              )
            ) : (
              <>
                <Icon name="critical" /> Stopped: {failure}
              </>
            ),
        },
        { title: 'Last run', cell: ({ last_at }) => ago(last_at) },
        { title: 'Owner', kind: 'wrap', cell: ({ owner }) => owner?.id },
        {
          title: 'Actions',
          kind: 'actions',
          cell: ({ name, kind }) => (
            <ActionButton
              class="destroy"
              label={`Delete ${name}`}
              action={{ method: 'DELETE', path: `v1/schedules/${name}` }}
              question={{
                title: `Delete the schedule ${name}?`,
                text: `It will start no further ${kind} jobs. Existing jobs and backups stay.`,
                action: 'Delete schedule',
              }}
            >
              Delete …
            </ActionButton>
          ),
        },
      ]}
    />
  );
}

function describeJob({ kind, parameters }: Schedule): string {
  if (kind !== 'backup')
    return Object.keys(parameters).length === 0 ? kind : `${kind} ${JSON.stringify(parameters)}`;
  const rules = Object.entries(parameters['keep'] ?? {}).map(([rule, kept]) => `${String(kept)} ${rule}`);
  const backup = parameters['incremental'] === true ? 'incremental backup' : 'full backup';
  return rules.length === 0 ? backup : `${backup}, keeps ${rules.join(', ')}`;
}
