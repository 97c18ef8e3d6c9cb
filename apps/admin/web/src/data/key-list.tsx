import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { gatewayUrl } from '../api/action.ts';
import { describeError } from '../api/request.ts';
import { changes } from '../api/resource.ts';
import { navigate, parameters } from '../app/address.ts';
import { bytes, duration, NOTHING, quantity } from '../parts/format.ts';
import { Problem } from '../parts/page.tsx';
import { Shell } from '../parts/shell.tsx';
import { listLines } from './data-lines.ts';
import { type KeyPage, type ListedKey, listKeys } from './gateway.ts';
import { type KeyName, shownKey } from './key-name.ts';

/** Delay after a keystroke in the prefix field, so that only the last one starts a search. In milliseconds. */
const PAUSE_MS = 150;

interface KeyListProps {
  readonly keyspace: string;
  readonly chosen: KeyName | undefined;
}

export function KeyList({ keyspace, chosen }: KeyListProps) {
  const prefix = parameters.value.get('prefix') ?? '';
  const page = useSignal<KeyPage | undefined>(undefined);
  const problem = useSignal('');
  const abort = useRef<AbortController | undefined>(undefined);
  /** A request replaces the one before it, so that no page is appended twice or to another listing. */
  const load = async (cursor: string | undefined): Promise<void> => {
    abort.current?.abort();
    const { signal } = (abort.current = new AbortController());
    try {
      const next = await listKeys(keyspace, prefix, cursor, signal);
      const before = cursor === undefined ? [] : (page.value?.keys ?? []);
      page.value = { ...next, keys: [...before, ...next.keys] };
      problem.value = '';
    } catch (error) {
      if (signal.aborted) return;
      problem.value = describeError(error);
      if (cursor === undefined) page.value = undefined;
    }
  };
  const { value: version } = changes;
  useEffect(() => {
    const timer = setTimeout(() => void load(undefined), PAUSE_MS);
    return () => {
      clearTimeout(timer);
      abort.current?.abort();
    };
  }, [prefix, version]);
  const { keys = [], cursor } = page.value ?? {};
  return (
    <>
      <Problem text={problem.value} />
      {keys.length > 0 && (
        <div class="key-list">
          <table>
            <thead>
              <tr>
                <th scope="col">Key</th>
                <th scope="col">Value</th>
                <th scope="col" class="number">
                  Size
                </th>
                <th scope="col" class="number">
                  TTL
                </th>
              </tr>
            </thead>
            <tbody>
              {keys.map((key, i) => (
                <KeyRow key={i} row={key} isChosen={key.base64url === chosen?.base64url} />
              ))}
            </tbody>
          </table>
        </div>
      )}
      {page.value !== undefined && keys.length === 0 && cursor === undefined && (
        <p class="empty">{prefix === '' ? 'This keyspace has no keys.' : 'No key has this prefix.'}</p>
      )}
      {cursor !== undefined && (
        <button type="button" class="more" onClick={() => void load(cursor)}>
          {quantity(keys.length, 'key')} so far: show more
        </button>
      )}
      <Shell {...listLines(gatewayUrl(), keyspace, prefix)} />
    </>
  );
}

function KeyRow({ row, isChosen }: { readonly row: ListedKey; readonly isChosen: boolean }) {
  const { text, base64url, preview, size, expiresAtMs, hasLease } = row;
  const ttl = expiresAtMs === undefined ? undefined : duration((expiresAtMs - Date.now()) / 1000);
  // A click on the button, also by the keyboard, reaches the row.
  const open = (): void =>
    navigate({ key: text, key64: text === undefined ? base64url : undefined, new: undefined });
  return (
    <tr class={isChosen ? 'chosen' : undefined} onClick={open}>
      <th scope="row">
        <button type="button" class="key" aria-current={isChosen ? 'true' : undefined} title={shownKey(row)}>
          {shownKey(row)}
        </button>
      </th>
      <td class="key quiet-text">{preview ?? '(binary)'}</td>
      <td class="number">{bytes(size)}</td>
      <td class="number">{ttl ?? (hasLease ? 'lease' : NOTHING)}</td>
    </tr>
  );
}
