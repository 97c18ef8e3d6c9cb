import type { ApiKey, LockState } from '@holdfast/client';
import type { Listed } from '../../../src/console/messages.ts';
import { apiKeyLabel, useApiKeys } from '../access/api-keys.ts';
import { navigate } from '../app/address.ts';
import { filter } from '../parts/filters.tsx';
import { ago, count, dateTime, NOTHING, visibleText } from '../parts/format.ts';
import { Page } from '../parts/page.tsx';
import type { Column } from '../parts/table.tsx';
import { InKeyspace, NamedList } from './named-list.tsx';

const KINDS = { locks: 'Locks', elections: 'Elections' } as const;
const REQUESTS_SHOWN = 5;

interface RequestsProps {
  readonly requests: LockState['holders'];
  readonly total: number;
  readonly keys: readonly ApiKey[];
}

/** The first holders or waiters of a lock. */
function Requests({ requests, total, keys }: RequestsProps) {
  if (total === 0) return NOTHING;
  const shown = requests.slice(0, REQUESTS_SHOWN);
  return (
    <div>
      {shown.map(({ token, holder, principal, requestedAtMs = 0, value }) => {
        const key = keys.find(({ id }) => id === principal);
        return (
          <p key={token}>
            {holder === undefined ? 'unnamed' : <b>{visibleText(holder)}</b>}
            {principal !== undefined && ` as ${key === undefined ? principal : apiKeyLabel(key)}`}{' '}
            {value !== undefined && <code>{value} </code>}
            <br />
            <span class="quiet-text" title={dateTime(requestedAtMs)}>
              asked {ago(requestedAtMs)}, token {token}
            </span>
          </p>
        );
      })}
      {total > shown.length && <p>and {count(total - shown.length)} more</p>}
    </div>
  );
}

export function LocksView() {
  const kind = filter('kind') === 'elections' ? 'elections' : 'locks';
  const tools = () => (
    <div class="segments" role="group" aria-label="Kind">
      {Object.entries(KINDS).map(([name, title]) => (
        <button
          key={name}
          type="button"
          aria-pressed={kind === name}
          onClick={() => navigate({ kind: name, after: undefined })}
        >
          {title}
        </button>
      ))}
    </div>
  );
  const keys = useApiKeys().data ?? [];
  const columns: readonly Column<Listed & LockState>[] = [
    { title: 'Mode', cell: ({ holders }) => holders[0]?.mode ?? 'free' },
    {
      title: 'Holders',
      kind: 'wrap',
      cell: ({ holders }) => <Requests requests={holders} total={holders.length} keys={keys} />,
    },
    {
      title: 'Waiting',
      kind: 'wrap',
      cell: ({ waiters = [], waiting }) => <Requests requests={waiters} total={waiting} keys={keys} />,
    },
  ];
  const empty = kind === 'locks' ? 'No matching lock is held.' : 'No matching election has a leader.';
  const list = (keyspace?: string) => (
    <NamedList kind={kind} keyspace={keyspace} columns={columns} empty={empty} />
  );
  return (
    <Page
      title="Locks"
      lead="The locks and elections that are held now. A lock is released by its holder, or when its lease expires."
    >
      <InKeyspace tools={tools} all={list()}>
        {list}
      </InKeyspace>
    </Page>
  );
}
