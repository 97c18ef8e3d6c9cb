import { useSignal } from '@preact/signals';
import { JobTable } from '../jobs/job-table.tsx';
import { startJob, useJobs, useSchedules } from '../jobs/jobs.ts';
import { ScheduleTable } from '../jobs/schedule-table.tsx';
import { ActionButton } from '../parts/action-button.tsx';
import { bytes, count, dateTime } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { Link, Loaded, Page, Panel } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';
import { type BackupList, DrillStatus, isAboutBackups, useBackups } from './backups.tsx';
import { RestoreForm } from './restore-form.tsx';
import { ScheduleForm } from './schedule-form.tsx';

const JOBS_SHOWN = 5;
const BACKUPS_STEP = 10;

/** Backups, restores, and the schedules of both backups and drills. */
export function BackupsView() {
  const activity = useJobs();
  const list = useBackups(activity.data?.jobs);
  const planned = useSchedules();
  return (
    <Page
      title="Backups"
      lead="A backup is a consistent snapshot of the whole cluster, taken while writes continue."
      actions={
        list.data !== undefined && (
          <>
            <ActionButton action={startJob('backup-drill')} disabled={list.data.backups.length === 0}>
              Test the latest backup
            </ActionButton>
            <ActionButton class="primary" action={startJob('backup')}>
              Back up now
            </ActionButton>
          </>
        )
      }
    >
      <Panel title="Available backups">
        <Loaded resource={list}>{(data) => <BackupTable {...data} />}</Loaded>
      </Panel>
      <Panel title="Recent activity" actions={<Link view="jobs">All jobs</Link>}>
        <Loaded resource={activity}>
          {({ jobs }) => (
            <JobTable
              jobs={jobs.filter(isAboutBackups).slice(0, JOBS_SHOWN)}
              empty="Backups, drills and restores appear here with their progress."
            />
          )}
        </Loaded>
      </Panel>
      <Panel title="Schedules" actions={list.data !== undefined && <ScheduleForm />}>
        <Loaded resource={planned}>
          {({ schedules }) => (
            <ScheduleTable
              schedules={schedules.filter(isAboutBackups)}
              empty="There is no schedule, so backups are only made on request."
            />
          )}
        </Loaded>
      </Panel>
    </Page>
  );
}

function BackupTable(list: BackupList) {
  const { backups, damaged = [], last_proven: drill, failed_drill: failed } = list;
  const shown = useSignal(BACKUPS_STEP);
  const hasSeveralClusters = new Set(backups.map(({ identity }) => identity)).size > 1;
  return (
    <>
      <DrillStatus {...list} />
      {damaged.map((damage) => (
        <p key={damage}>
          <Icon name="warning" /> Damaged: {damage}
        </p>
      ))}
      <Table
        label="List of backups"
        rows={backups.slice(0, shown.value)}
        idOf={({ id }) => id}
        empty="Choose “Back up now” to make one."
        columns={[
          { title: 'Taken', cell: ({ id, created_at }) => <span title={id}>{dateTime(created_at)}</span> },
          {
            title: 'Kind',
            cell: ({ id, base, encrypted, identity, damage }) => (
              <span title={damage}>
                {damage !== undefined && (
                  <>
                    <Icon name="critical" />{' '}
                  </>
                )}
                {[
                  base === undefined ? 'full' : 'incremental',
                  ...(encrypted ? ['encrypted'] : []),
                  ...(damage !== undefined
                    ? ['damaged']
                    : id === drill?.backup && failed === undefined
                      ? ['tested']
                      : []),
                  ...(hasSeveralClusters ? [`of cluster ${identity}`] : []),
                ].join(', ')}
              </span>
            ),
          },
          { title: 'Records', kind: 'number', cell: ({ rows }) => count(rows) },
          { title: 'Data', kind: 'number', cell: (backup) => bytes(backup.bytes) },
          { title: 'Stored', kind: 'number', cell: (backup) => bytes(backup.stored_bytes) },
          {
            title: 'Actions',
            kind: 'actions',
            cell: (backup) => (
              <>
                <ActionButton action={startJob('backup-verify', { backup: backup.id })}>Verify</ActionButton>
                <RestoreForm backup={backup} />
              </>
            ),
          },
        ]}
      />
      {backups.length > shown.value && (
        <button type="button" class="link" onClick={() => (shown.value += BACKUPS_STEP)}>
          Show older backups ({count(backups.length - shown.value)})
        </button>
      )}
    </>
  );
}
