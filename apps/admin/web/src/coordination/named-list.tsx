import type { ComponentChildren } from 'preact';
import type { Listed, NamedPage } from '../../../src/console/messages.ts';
import { useResource } from '../api/resource.ts';
import { may } from '../api/rights.ts';
import { navigate, view } from '../app/address.ts';
import { activeKeyspaces, keyspaces } from '../keyspaces/keyspaces.ts';
import { filter, Pagination, toQuery } from '../parts/filters.tsx';
import { visibleText } from '../parts/format.ts';
import { Forbidden, Link, Loaded } from '../parts/page.tsx';
import { type Column, Table } from '../parts/table.tsx';

const POLL_MS = 3000;
/** The choice of all keyspaces. No keyspace has this name. */
const ALL = '';

interface InKeyspaceProps {
  /** Further controls of the toolbar. The keyspace is undefined while all are shown. */
  readonly tools?: (keyspace: string | undefined) => ComponentChildren;
  /** The content for all keyspaces. With it, that choice exists and is the default. */
  readonly all?: ComponentChildren;
  readonly children: (keyspace: string) => ComponentChildren;
}

/** The choice of a strong keyspace that the caller may read, and of a prefix of names. */
export function InKeyspace({ tools, all, children }: InKeyspaceProps) {
  const names = activeKeyspaces()
    .filter(({ name, replication }) => replication === 'raft' && may('read', name))
    .map(({ name }) => name);
  const first = names.includes('default') ? 'default' : names[0];
  const keyspace = filter('keyspace') ?? (all === undefined || first === undefined ? first : ALL);
  const isAll = keyspace === ALL && all !== undefined;
  const reset = { after: undefined, queue: undefined };
  return (
    <Loaded resource={keyspaces.value}>
      {() =>
        keyspace === undefined || (!isAll && !may('read', keyspace)) ? (
          <Forbidden needs={`the role read for all of ${keyspace ?? 'a keyspace'}`} />
        ) : (
          <>
            <div class="tools">
              <select
                aria-label="Keyspace"
                value={keyspace}
                onChange={({ currentTarget }) =>
                  navigate({ ...reset, keyspace: currentTarget.value || undefined })
                }
              >
                {all !== undefined && <option value={ALL}>All keyspaces</option>}
                {[...new Set(isAll ? names : [...names, keyspace])].map((name) => (
                  <option key={name}>{name}</option>
                ))}
              </select>
              <input
                type="search"
                data-search
                aria-label="Prefix of the names"
                placeholder="Prefix"
                spellcheck={false}
                value={filter('prefix') ?? ''}
                onInput={({ currentTarget }) =>
                  navigate({ ...reset, prefix: currentTarget.value || undefined }, { replace: true })
                }
              />
              {tools?.(isAll ? undefined : keyspace)}
            </div>
            {isAll ? all : children(keyspace)}
          </>
        )
      }
    </Loaded>
  );
}

/** In a list of all keyspaces. */
export const KEYSPACE: Column<Listed> = {
  title: 'Keyspace',
  cell: ({ keyspace }) => (
    <Link view={view.value} parameters={{ keyspace, kind: filter('kind') }}>
      {keyspace}
    </Link>
  ),
};

interface NamedListProps<T> {
  readonly kind: 'queues' | 'locks' | 'elections' | 'feeds';
  /** Default: all that the user may read. */
  readonly keyspace?: string | undefined;
  /** The columns after the name. */
  readonly columns: readonly Column<T>[];
  readonly empty: string;
}

export function NamedList<T extends Pick<Listed, 'name'>>(props: NamedListProps<T>) {
  const { kind, keyspace, columns, empty } = props;
  const query = toQuery({ kind, keyspace, prefix: filter('prefix'), after: filter('after') });
  const page = useResource<NamedPage<T & Listed>>(`v1/dashboard/coordination?${query}`, { pollMs: POLL_MS });
  return (
    <div class="panel">
      <Loaded resource={page}>
        {({ items, next }) => (
          <>
            <Table
              label={`List of ${kind}`}
              rows={items}
              idOf={(item) => `${item.keyspace}/${item.name}`}
              empty={next === undefined ? empty : 'This page is empty, but there are further ones.'}
              columns={[
                { title: 'Name', cell: ({ name }) => visibleText(name) },
                ...(keyspace === undefined ? [KEYSPACE] : []),
                ...columns,
              ]}
            />
            <Pagination next={next} />
          </>
        )}
      </Loaded>
    </div>
  );
}
