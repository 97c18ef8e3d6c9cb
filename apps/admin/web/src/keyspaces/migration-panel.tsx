import type { GetLockResult, Migration } from '@holdfast/transport/http-api';
import { keyspacePath } from '../api/action.ts';
import { readJson, useResource } from '../api/resource.ts';
import { dateTime, NOTHING } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { Loaded, Panel } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';

const POLL_MS = 2000;
/** The keyspace in which migrations are recorded unless an application names another one. */
const DEFAULT_KEYSPACE = 'migrations';

interface History {
  readonly migrations: readonly Migration[];
}

/** The history of the migrations that are recorded in a keyspace. Most keyspaces have none, so they get no panel and no polling. */
export function MigrationPanel({ keyspace }: { readonly keyspace: string }) {
  const path = `${keyspacePath(keyspace)}/migrations`;
  const count = useResource<History>(path).data?.migrations.length ?? 0;
  return keyspace === DEFAULT_KEYSPACE || count > 0 ? <HistoryPanel keyspace={keyspace} path={path} /> : null;
}

function HistoryPanel({ keyspace, path }: { readonly keyspace: string; readonly path: string }) {
  const history = useResource<History>(path, { pollMs: POLL_MS });
  const isComplete = history.data?.migrations.every(({ state }) => state === 'applied') ?? true;
  const lock = useResource<GetLockResult | undefined>(`${keyspacePath(keyspace)}/locks/migrate`, {
    pollMs: POLL_MS,
    version: String(isComplete),
    read: async (lockPath, abort) => (isComplete ? undefined : readJson(lockPath, abort)),
  }).data;
  return (
    <Panel
      title="Migrations"
      lead="Files that have not begun are not listed; holdfast migrate --dry-run shows them."
    >
      <Loaded resource={history}>
        {({ migrations }) => (
          <Table
            label="History of migrations"
            rows={migrations.toReversed()}
            idOf={({ version }) => version}
            empty="No migration has begun."
            columns={[
              { title: 'File', cell: ({ file }) => file },
              {
                title: 'State',
                kind: 'wrap',
                cell: (migration) => <MigrationState {...migration} lock={lock} />,
              },
              {
                title: 'Rows changed',
                kind: 'number',
                cell: ({ changed }) => changed?.toLocaleString('en') ?? NOTHING,
              },
              { title: 'Started', cell: ({ started_at: at }) => (at === undefined ? NOTHING : dateTime(at)) },
              { title: 'Applied', cell: ({ applied_at: at }) => (at === undefined ? NOTHING : dateTime(at)) },
            ]}
          />
        )}
      </Loaded>
    </Panel>
  );
}

function MigrationState({
  state,
  progress,
  restored = [],
  failure,
  lock,
}: Migration & { readonly lock: GetLockResult | undefined }) {
  if (state === 'in_doubt') {
    return (
      <>
        <Icon name="critical" /> in doubt for the data of {restored.join(', ')}. Mark it with{' '}
        <code>holdfast migrate resolve</code>.
      </>
    );
  }
  const isRunning = lock !== undefined && lock.holders.length > 0;
  if (failure !== undefined) {
    return (
      <>
        <Icon name="critical" /> {isRunning ? 'running again, after this failure' : 'failed'}: {failure}
      </>
    );
  }
  if (progress === undefined) {
    return (
      <>
        <Icon name="healthy" /> {state}
      </>
    );
  }
  const { statement, scanned, total } = progress;
  if (lock !== undefined && !isRunning) {
    return (
      <>
        <Icon name="warning" /> interrupted at statement {statement}. The next run continues there.
      </>
    );
  }
  return (
    <>
      {total > 0 ? <progress value={scanned} max={total} aria-label="Progress" /> : <Icon name="note" />}{' '}
      {isRunning ? 'running' : 'incomplete'} at statement {statement}
    </>
  );
}
