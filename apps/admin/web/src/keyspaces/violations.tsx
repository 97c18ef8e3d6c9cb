import type { ViolationPage } from '@holdfast/transport/http-api';
import { useSignal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import { readJson, useResource } from '../api/resource.ts';
import { toQuery } from '../parts/filters.tsx';
import { Link, Loaded } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';
import { type CheckedRows, type KeyspaceSchema, schemaPath } from './schema.ts';

/** Each request checks up to 10,000 rows. */
const POLL_MS = 30_000;
/** Most requests of one search for the next invalid row. */
const REQUESTS_MAX = 10;
const BINARY_KEY = 'base64url:';

interface CurrentViolationsProps {
  readonly keyspace: string;
  readonly validated: KeyspaceSchema;
}

/** The rows that are invalid now, page by page. No write makes a row invalid, so a part of the keys that has none is not checked again. */
export function CurrentViolations({ keyspace, validated }: CurrentViolationsProps) {
  const path = `${schemaPath(keyspace)}/violations`;
  const firstKey = validated.violations.at(0)?.key;
  const first = firstKey && toPosition(firstKey);
  /** Where the page on display begins; undefined for the first one. */
  const chosen = useSignal<string | undefined>(undefined);
  const start = chosen.value ?? first;
  /** For the start of a page: the position up to which all rows are valid. */
  const cleared = useRef(new Map<string | undefined, string>()).current;
  const page = useResource(`${path}?${toQuery({ after: start })}`, {
    pollMs: POLL_MS,
    async read(_, abort) {
      for (let requests = 1; ; requests++) {
        const query = toQuery({ after: cleared.get(start) ?? start });
        const found = await readJson<ViolationPage>(`${path}?${query}`, abort);
        if (found.violations.length > 0 || found.next === undefined) return found;
        cleared.set(start, found.next);
        if (requests === REQUESTS_MAX) return found;
      }
    },
  });
  const isFirst = chosen.value === undefined;
  return (
    <Loaded resource={page}>
      {({ next, ...checked }) => (
        <>
          <Violations keyspace={keyspace} checked={checked} />
          {checked.violations.length === 0 && (
            <p class="empty">
              {isFirst && next === undefined
                ? 'No row is invalid any more. Validate again to confirm it.'
                : 'No row of this page is invalid.'}
            </p>
          )}
          {!(isFirst && next === undefined) && (
            <div class="buttons">
              <button type="button" disabled={isFirst} onClick={() => (chosen.value = undefined)}>
                First page
              </button>
              <button type="button" disabled={next === undefined} onClick={() => (chosen.value = next)}>
                Check further rows
              </button>
            </div>
          )}
        </>
      )}
    </Loaded>
  );
}

/** The parameter `after` of a page that begins with this key. */
function toPosition(key: string): string {
  const bytes = key.startsWith(BINARY_KEY)
    ? Uint8Array.from(atob(key.slice(BINARY_KEY.length).replaceAll('-', '+').replaceAll('_', '/')), (byte) =>
        byte.charCodeAt(0),
      )
    : new TextEncoder().encode(key);
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

export function Violations({
  keyspace,
  checked,
}: {
  readonly keyspace: string;
  readonly checked: CheckedRows;
}) {
  if (checked.violations.length === 0) return null;
  const toAddress = (key: string) =>
    key.startsWith(BINARY_KEY) ? { key64: key.slice(BINARY_KEY.length) } : { key };
  return (
    <div class="short-list">
      <Table
        label="Invalid rows"
        rows={checked.violations}
        idOf={({ key }) => key}
        empty=""
        columns={[
          {
            title: 'Invalid row',
            cell: ({ key }) => (
              <Link view="data" parameters={{ keyspace, ...toAddress(key) }}>
                {key}
              </Link>
            ),
          },
          { title: 'Field', cell: ({ pointer }) => <code>{pointer || '(document)'}</code> },
          { title: 'Problem', kind: 'wrap', cell: ({ message }) => message },
        ]}
      />
    </div>
  );
}
