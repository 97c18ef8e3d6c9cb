import type { Index } from '@holdfast/transport/http-api';
import { keyspacePath } from '../api/action.ts';
import { readJson, useResource } from '../api/resource.ts';
import { may } from '../api/rights.ts';
import { ActionButton } from '../parts/action-button.tsx';
import { Choice, Field, FormButton, Repeated, Select } from '../parts/form.tsx';
import { count } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { Loaded, Panel } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';
import { useFields } from '../query/fields.ts';

const POLL_MS = 1500;
const FIELDS_MAX = 8;

/** An index in the response to `GET /v1/keyspaces/{keyspace}/indexes`. */

function indexPath(keyspace: string, name: string): string {
  return `${keyspacePath(keyspace)}/indexes/${encodeURIComponent(name)}`;
}

export function IndexPanel({ keyspace }: { readonly keyspace: string }) {
  const list = useResource<{ indexes: readonly Index[] }>(`${keyspacePath(keyspace)}/indexes`, {
    pollMs: POLL_MS,
  });
  const isAdmin = may('admin', keyspace);
  return (
    <Panel title="Indexes" actions={isAdmin && <CreateIndex keyspace={keyspace} />}>
      <Loaded resource={list}>
        {({ indexes }) => (
          <Table
            label="List of indexes"
            rows={indexes}
            idOf={({ name }) => name}
            empty="There is no index, so a query that filters by a field reads every row."
            columns={[
              { title: 'Name', cell: ({ name }) => name },
              { title: 'Definition', kind: 'wrap', cell: (index) => <code>{toDefinition(index)}</code> },
              {
                title: 'Rows',
                kind: 'number',
                cell: ({ state, rows }) => state === 'ready' && rows.toLocaleString('en'),
              },
              { title: 'State', kind: 'wrap', cell: (index) => <IndexState {...index} /> },
              {
                title: 'Actions',
                kind: 'actions',
                cell: (index) =>
                  isAdmin && index.state !== 'dropping' && <IndexActions keyspace={keyspace} index={index} />,
              },
            ]}
          />
        )}
      </Loaded>
    </Panel>
  );
}

function toDefinition({ fields, unique, global, where }: Index): string {
  const paths = fields.map(({ path, order }) => (order === 'desc' ? `${path} DESC` : path));
  return `${unique ? 'UNIQUE ' : ''}(${paths.join(', ')})${global ? ' GLOBAL' : ''}${where === undefined ? '' : ` WHERE ${where}`}`;
}

function IndexState({ state, reason, rows, ranges, ranges_ready: ready }: Index) {
  if (state === 'building') {
    return (
      <>
        {/* Until the first range is complete, the bar is indeterminate: the number of rows is not known. */}
        <progress
          {...(ready > 0 && { value: ready })}
          max={ranges}
          aria-label="Build progress"
        /> building:{' '}
        {count(rows)} rows read, {ready} of {ranges} {ranges === 1 ? 'range' : 'ranges'} complete
      </>
    );
  }
  return (
    <>
      <Icon name={({ ready: 'healthy', failed: 'critical', dropping: 'note' } as const)[state]} /> {state}
      {reason !== undefined && (
        <span class="problem">
          {state === 'ready' ? ', but the last rebuild has failed' : ''}: {reason}
        </span>
      )}
    </>
  );
}

function IndexActions({ keyspace, index }: { readonly keyspace: string; readonly index: Index }) {
  const { name, unique } = index;
  return (
    <>
      <ActionButton
        label={`Rebuild ${name}`}
        action={{ method: 'POST', path: `${indexPath(keyspace, name)}:rebuild` }}
        question={{
          title: `Rebuild the index ${name}?`,
          text: `This reads every row of ${keyspace}. Queries that need the index can be slow until it is ready again.`,
          action: 'Rebuild',
        }}
      >
        Rebuild …
      </ActionButton>
      <ActionButton
        class="destroy"
        label={`Drop ${name}`}
        check={async () => {
          const { indexes } = await readJson<{ indexes: readonly Index[] }>(
            `${keyspacePath(keyspace)}/indexes`,
          );
          if (indexes.some((one) => one.name === name && toDefinition(one) !== toDefinition(index)))
            throw new Error(`The index ${name} has been replaced by another one meanwhile.`);
        }}
        action={{
          method: 'DELETE',
          path: `${indexPath(keyspace, name)}?confirm=${encodeURIComponent(name)}`,
        }}
        question={{
          title: `Drop the index ${name}?`,
          text: `The rows of ${keyspace} stay, but queries that use this index may have to read all of them.${unique ? ' Duplicate values are no longer rejected.' : ''}`,
          action: 'Drop index',
        }}
      >
        Drop …
      </ActionButton>
    </>
  );
}

function CreateIndex({ keyspace }: { readonly keyspace: string }) {
  return (
    <FormButton
      button="Create index"
      class="primary"
      title={`Create an index in ${keyspace}`}
      submit="Create"
      toAction={(values) => ({
        method: 'PUT',
        path: indexPath(keyspace, values.text('name') ?? 'NAME'),
        body: {
          fields: values.all('path').map((path, i) => ({ path, order: values.all('order')[i] })),
          unique: values.isChecked('unique'),
          global: values.isChecked('global') || undefined,
          where: values.text('where'),
        },
      })}
    >
      {() => <IndexFields keyspace={keyspace} />}
    </FormButton>
  );
}

function IndexFields({ keyspace }: { readonly keyspace: string }) {
  const paths = useFields(keyspace);
  return (
    <>
      <Field
        label="Name"
        name="name"
        required
        format={{ pattern: '[A-Za-z0-9].*', advice: 'Begin with a letter or a digit.' }}
        placeholder="by-email"
        hint="The index is built in the background, while reads and writes continue."
      />
      <Repeated noun="field" max={FIELDS_MAX}>
        {() => (
          <>
            <Field label="Path" name="path" required placeholder="address.city" suggestions={paths} />
            <Select label="Order" name="order" options={{ asc: 'Ascending', desc: 'Descending' }} />
          </>
        )}
      </Repeated>
      <Choice
        label="Unique"
        name="unique"
        hint="Rejects writes that would duplicate a value. The build fails if there are duplicates already."
      />
      <Choice
        label="Global"
        name="global"
        hint="A query for few rows asks only their ranges. Writes that change the fields take longer."
      />
      <Field
        label="Condition"
        name="where"
        placeholder="status = 'open'"
        hint="Optional. A partial index has only the rows that satisfy it."
      />
    </>
  );
}
