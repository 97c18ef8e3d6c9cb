import { maySome } from '../api/rights.ts';
import { parameters } from '../app/address.ts';
import { activeKeyspaces, keyspaces } from '../keyspaces/keyspaces.ts';
import { useLazy } from '../parts/lazy.ts';
import { Forbidden, Loaded } from '../parts/page.tsx';

/** The rows of the keyspace in the address. The table is loaded on first use. */
export function DataView() {
  const editor = useLazy(() => import('./table-editor.tsx'));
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
  return (
    <Loaded resource={editor}>
      {({ TableEditor }) => (
        <TableEditor key={keyspace} keyspace={keyspace} choices={[...new Set([...readable, keyspace])]} />
      )}
    </Loaded>
  );
}
