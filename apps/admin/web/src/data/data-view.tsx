import { may, maySome } from '../api/rights.ts';
import { navigate, parameters } from '../app/address.ts';
import { acceptsPuts, activeKeyspaces, keyspaces } from '../keyspaces/keyspaces.ts';
import { Forbidden, Loaded } from '../parts/page.tsx';
import { KeyList } from './key-list.tsx';
import { type KeyName, keyOfText } from './key-name.ts';
import { ValuePanel } from './value-panel.tsx';

/** The key in the address of the page. */
function chosenKey(): KeyName | undefined {
  const text = parameters.value.get('key');
  if (text !== null) return keyOfText(text);
  const base64url = parameters.value.get('key64');
  return base64url === null ? undefined : { base64url };
}

/** Keyspaces, keys by prefix, and values. */
export function DataView() {
  const readable = activeKeyspaces()
    .map(({ name }) => name)
    .filter((name) => maySome('read', name));
  const keyspace = parameters.value.get('keyspace') ?? (maySome('read', 'default') ? 'default' : readable[0]);
  // A write depends on the kind of its keyspace, so the view waits for the list.
  if (keyspaces.value.data === undefined || keyspace === undefined || !maySome('read', keyspace)) {
    return (
      <Loaded resource={keyspaces.value}>
        {() => <Forbidden needs={`the role read for ${keyspace ?? 'a keyspace'}`} />}
      </Loaded>
    );
  }
  const key = chosenKey();
  const mayWrite = maySome('write', keyspace) && acceptsPuts(keyspace);
  const isNew = mayWrite && parameters.value.has('new');
  const names = new Set([...readable, keyspace]);
  return (
    <div class="data">
      <section class="keys" aria-label="Keys">
        <div class="tools">
          <select
            aria-label="Keyspace"
            value={keyspace}
            onChange={({ currentTarget }) =>
              navigate({
                keyspace: currentTarget.value,
                prefix: undefined,
                key: undefined,
                key64: undefined,
                new: undefined,
              })
            }
          >
            {[...names].map((name) => (
              <option key={name} value={name}>
                {name}
              </option>
            ))}
          </select>
          <input
            type="search"
            data-search
            placeholder="Prefix"
            aria-label="Prefix of the keys"
            spellcheck={false}
            value={parameters.value.get('prefix') ?? ''}
            onInput={({ currentTarget }) =>
              navigate({ prefix: currentTarget.value || undefined }, { replace: true })
            }
          />
          {mayWrite && (
            <button type="button" onClick={() => navigate({ new: '', key: undefined, key64: undefined })}>
              New key
            </button>
          )}
        </div>
        {!may('read', keyspace) && (
          <p class="quiet-text">Your role covers only some keys. Enter a prefix that you may read.</p>
        )}
        <KeyList key={keyspace} keyspace={keyspace} chosen={key} />
      </section>
      <ValuePanel
        key={`${keyspace} ${key?.base64url} ${isNew}`}
        keyspace={keyspace}
        name={key}
        isNew={isNew}
      />
    </div>
  );
}
