import type { LockFigures } from '../../../src/dashboard/messages.ts';
import { navigate } from '../app/address.ts';
import { filter } from '../parts/filters.tsx';
import { count } from '../parts/format.ts';
import { Page } from '../parts/page.tsx';
import type { Column } from '../parts/table.tsx';
import { InKeyspace, NamedList } from './named-list.tsx';

const KINDS = { locks: 'Locks', elections: 'Elections' } as const;
const HOLDERS_SHOWN = 5;

const COLUMNS: readonly Column<LockFigures>[] = [
  { title: 'Mode', cell: ({ holders }) => holders[0]?.mode ?? 'free' },
  {
    title: 'Holders',
    kind: 'wrap',
    cell: ({ holders }) => (
      <>
        {holders.slice(0, HOLDERS_SHOWN).map(({ token, value }) => (
          <p key={token}>
            {value !== undefined && <code>{value} </code>}
            <span class="quiet-text">fencing token {token}</span>
          </p>
        ))}
        {holders.length > HOLDERS_SHOWN && <p>and {count(holders.length - HOLDERS_SHOWN)} more</p>}
      </>
    ),
  },
  { title: 'Waiting', kind: 'number', cell: ({ waiting }) => count(waiting) },
];

export function LocksView() {
  const kind = filter('kind') === 'elections' ? 'elections' : 'locks';
  const tools = (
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
  return (
    <Page
      title="Locks"
      lead="The locks and elections that are held now. A lock is released by its holder, or when its lease expires."
    >
      <InKeyspace tools={tools}>
        {(keyspace) => (
          <NamedList
            kind={kind}
            keyspace={keyspace}
            columns={COLUMNS}
            empty={kind === 'locks' ? 'No matching lock is held.' : 'No matching election has a leader.'}
          />
        )}
      </InKeyspace>
    </Page>
  );
}
