import { keyspacePath } from '../api/action.ts';
import { may, mayCluster, maySome } from '../api/rights.ts';
import { parameters, show } from '../app/address.ts';
import { ranges } from '../live/live.ts';
import { ActionButton } from '../parts/action-button.tsx';
import { filter, Pagination } from '../parts/filters.tsx';
import { formatDuration } from '../parts/form-values.ts';
import { bytes, count, NOTHING, quantity } from '../parts/format.ts';
import { Facts, Forbidden, Link, Loaded, Page, Panel } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';
import { sqlName } from '../query/sql-names.ts';
import { IndexPanel } from './index-panel.tsx';
import { CreateKeyspace, EditKeyspace } from './keyspace-form.tsx';
import {
  activeKeyspaces,
  type Keyspace,
  keyspaces,
  readKeyspaces,
  ReplacedError,
  useSize,
  useSizes,
} from './keyspaces.ts';
import { MigrationPanel } from './migration-panel.tsx';
import { SchemaPanel } from './schema-panel.tsx';

const PAGE_KEYSPACES = 100;

/** The list of keyspaces, or the settings, the schema and the indexes of one. */
export function KeyspacesView() {
  const name = parameters.value.get('keyspace');
  if (name !== null) {
    const keyspace = activeKeyspaces().find((one) => one.name === name);
    // A rollback changes the id, and must not discard the draft of a schema.
    if (keyspace !== undefined) return <KeyspacePage key={keyspace.name} keyspace={keyspace} />;
    return (
      <Page title={name}>
        <Loaded resource={keyspaces.value}>
          {() => <p class="notice">There is no keyspace with this name.</p>}
        </Loaded>
      </Page>
    );
  }
  return (
    <Page
      title="Keyspaces"
      lead="A keyspace is a named set of keys with its own settings, indexes and access rights. Its rows, size and load are estimates."
      actions={mayCluster('admin') && <CreateKeyspace />}
    >
      <div class="panel">
        <Loaded resource={keyspaces.value}>{(all) => <KeyspaceTable all={all} />}</Loaded>
      </div>
    </Page>
  );
}

/** Reads and writes per second by the id of the keyspace. */
function sumLoads(): ReadonlyMap<number, readonly [reads: number, writes: number]> {
  const sums = new Map<number, readonly [number, number]>();
  for (const [id, reads, writes] of ranges.value.flatMap((row) => row[10])) {
    const [readsBefore, writesBefore] = sums.get(id) ?? [0, 0];
    sums.set(id, [readsBefore + reads, writesBefore + writes]);
  }
  return sums;
}

function KeyspaceTable({ all }: { readonly all: readonly Keyspace[] }) {
  const after = filter('after') ?? '';
  const rest = all.filter(({ name }) => name > after);
  const rows = rest.slice(0, PAGE_KEYSPACES);
  const sizes = useSizes(after, PAGE_KEYSPACES);
  const loads = sumLoads();
  // Nodes sample only the keys of ranges.
  const load = ({ id, replication }: Keyspace, at: 0 | 1): string =>
    replication === 'raft' ? count(loads.get(id)?.[at] ?? 0) : NOTHING;
  return (
    <>
      <Table
        label="Keyspaces"
        rows={rows}
        idOf={({ id }) => id}
        empty="There is no keyspace."
        columns={[
          {
            title: 'Name',
            cell: ({ name, state }) =>
              state === 'active' ? (
                <Link view="keyspaces" parameters={{ keyspace: name }}>
                  {name}
                </Link>
              ) : (
                `${name} (being deleted)`
              ),
          },
          {
            title: 'Rows',
            kind: 'number',
            cell: ({ id }) => sizes.get(id)?.rows.toLocaleString('en') ?? NOTHING,
          },
          { title: 'Size', kind: 'number', cell: ({ id }) => bytes(sizes.get(id)?.bytes) },
          { title: 'Consistency', cell: describeReplication },
          {
            title: 'Default TTL',
            cell: ({ default_ttl_ms: ms }) => (ms === 0 ? 'none' : formatDuration(ms)),
          },
          { title: 'Reads/s', kind: 'number', cell: (row) => load(row, 0) },
          { title: 'Writes/s', kind: 'number', cell: (row) => load(row, 1) },
          {
            title: 'Links',
            kind: 'actions',
            cell: (row) => row.state === 'active' && <DataLinks {...row} />,
          },
        ]}
      />
      <Pagination next={rest.length > rows.length ? rows.at(-1)?.name : undefined} />
    </>
  );
}

function describeReplication({ replication }: Keyspace): string {
  if (replication === 'raft') return 'strong';
  const { factor, write, read, values } = replication;
  return `leaderless (${values}; ${factor} replicas, write ${write}, read ${read})`;
}

function DataLinks({ name, replication }: Keyspace) {
  if (!maySome('read', name)) return null;
  return (
    <>
      <Link view="data" parameters={{ keyspace: name }} class="button" aria-label={`Browse ${name}`}>
        Browse
      </Link>
      {replication === 'raft' && (
        <Link
          view="query"
          parameters={{ q: `SELECT * FROM ${sqlName(name)} LIMIT 20` }}
          class="button"
          aria-label={`Query ${name}`}
        >
          Query
        </Link>
      )}
    </>
  );
}

function KeyspacePage({ keyspace }: { readonly keyspace: Keyspace }) {
  const { name, default_ttl_ms: ttlMs, retention_ms: retentionMs } = keyspace;
  const isAdmin = may('admin', name);
  const size = useSize(name);
  const limit = (most: number): string => (most === 0 ? 'default' : bytes(most));
  return (
    <Page
      title={name}
      lead={`Keyspace ${keyspace.id}${size === undefined ? '' : `, with about ${quantity(size.rows, 'row')} and ${bytes(size.bytes)}`}`}
      actions={<DataLinks {...keyspace} />}
    >
      <Panel title="Settings" actions={isAdmin && <EditKeyspace keyspace={keyspace} />}>
        <Facts
          facts={{
            Consistency: describeReplication(keyspace),
            'Default TTL': ttlMs === 0 ? 'none' : formatDuration(ttlMs),
            'Retention of old versions': retentionMs === 0 ? '10m' : formatDuration(retentionMs),
            'Maximum key size': limit(keyspace.key_bytes_max),
            'Maximum value size': limit(keyspace.value_bytes_max),
            Quota:
              keyspace.quota_bytes === undefined
                ? 'none'
                : `${limit(keyspace.quota_bytes)}${keyspace.full === true ? ', exceeded: writes fail' : ''}`,
          }}
        />
      </Panel>
      {keyspace.replication === 'raft' &&
        (may('read', name) ? (
          <>
            <MigrationPanel keyspace={name} />
            <SchemaPanel keyspace={name} />
            <IndexPanel keyspace={name} />
          </>
        ) : (
          <Panel title="Schema and indexes">
            <Forbidden needs={`the role read for all of ${name}`} />
          </Panel>
        ))}
      {isAdmin && name !== 'default' && (
        <Panel
          title="Delete this keyspace"
          lead="Only a backup can bring it back."
          actions={
            <ActionButton
              class="destroy"
              action={{ method: 'DELETE', path: `${keyspacePath(name)}?confirm=${encodeURIComponent(name)}` }}
              question={{
                title: `Delete the keyspace ${name}?`,
                text: `This permanently deletes all keys, indexes, locks and queues of ${name}. Requests for it fail at once, and grants that name it end.`,
                action: 'Delete keyspace',
                typed: name,
              }}
              check={async () => {
                // The page can be older than the confirmation.
                if (
                  !(await readKeyspaces()).some(({ id, state }) => id === keyspace.id && state === 'active')
                )
                  throw new ReplacedError(name);
              }}
              onDone={() => show('keyspaces')}
            >
              Delete keyspace …
            </ActionButton>
          }
        />
      )}
    </Page>
  );
}
