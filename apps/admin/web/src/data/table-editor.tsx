import { useSignal } from '@preact/signals';
import { useMemo, useRef } from 'preact/hooks';
import { gatewayUrl } from '../api/action.ts';
import { may, maySome } from '../api/rights.ts';
import { navigate, parameters, show } from '../app/address.ts';
import { FileDrop, ImportButton } from '../import/file-drop.tsx';
import { acceptsPuts, findActive, isStrong, useSize } from '../keyspaces/keyspaces.ts';
import { describeSchemaState, useSchema } from '../keyspaces/schema.ts';
import { bytes, quantity } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { useProblem } from '../parts/late-problems.tsx';
import { Link, Problem } from '../parts/page.tsx';
import { Shell } from '../parts/shell.tsx';
import { CellEditor, type EditedCell } from './cell-editor.tsx';
import { listLines } from './data-lines.ts';
import { deleteRows } from './delete-rows.ts';
import { addSampledFields, type Field, listDeclaredFields } from './fields.ts';
import { FilterForm, FilterList } from './filter-bar.tsx';
import { type KeyName, keyOfText } from './key-name.ts';
import { ColumnChoice, RowGrid, useGrid } from './row-grid.tsx';
import { type Row, type Rows, useRows } from './rows.ts';
import { describeCost, needsStatement, parseFilters, type Selection, toStatement } from './selection.ts';
import { ValuePanel } from './value-panel.tsx';

const NO_ROWS: readonly Row[] = [];
const ATTRIBUTE_TYPES = { S: 'string', N: 'number', B: 'json' } as const;

/** The key in the address of the page. */
function chosenKey(): KeyName | undefined {
  const text = parameters.value.get('key');
  if (text !== null) return keyOfText(text);
  const base64url = parameters.value.get('key64');
  return base64url === null ? undefined : { base64url };
}

function readSelection(keyspace: string): Selection {
  const { value: address } = parameters;
  return {
    keyspace,
    prefix: address.get('prefix') ?? '',
    filters: parseFilters(address.get('where')),
    sort: address.get('sort') ?? '_key',
    isDescending: address.has('desc'),
  };
}

/** The key attributes of a table, the fields of the schema, and those of the rows. Columns stay while the pages of a prefix change. */
function useFields(
  { keyspace, prefix }: Selection,
  schema: string | undefined,
  rows: readonly Row[],
): readonly Field[] {
  const declared = useMemo((): readonly Field[] => {
    const attributes = (findActive(keyspace)?.table?.key ?? []).map(({ name, type }): Field => ({
      name,
      type: ATTRIBUTE_TYPES[type],
      isRequired: true,
    }));
    return [...attributes, ...listDeclaredFields(schema ?? 'true')];
  }, [schema]);
  const seen = useRef({ prefix, fields: declared });
  return useMemo(() => {
    const names = new Set(declared.map(({ name }) => name));
    const before =
      seen.current.prefix === prefix ? seen.current.fields.filter(({ name }) => !names.has(name)) : [];
    const fields = addSampledFields(
      [...declared, ...before],
      rows.flatMap(({ members }) => members ?? []),
    );
    seen.current = { prefix, fields };
    return fields;
  }, [declared, rows]);
}

interface TableEditorProps {
  readonly keyspace: string;
  /** The keyspaces to which the user can switch. */
  readonly choices: readonly string[];
}

/** The rows of a keyspace as a table with a column for each field, and beside it the row that is open. */
export function TableEditor({ keyspace, choices }: TableEditorProps) {
  const selection = readSelection(keyspace);
  const pages = useRows(selection);
  const rows = pages.rows ?? NO_ROWS;
  const { data: schema } = useSchema(keyspace);
  const size = useSize(keyspace);
  const fields = useFields(selection, schema?.text, rows);
  const hasStatements = isStrong(keyspace);
  const mayWrite = maySome('write', keyspace) && acceptsPuts(keyspace);
  // Only a strong keyspace can refuse the change of a row that is not the one in the table any more.
  const editsInPlace = mayWrite && hasStatements;
  const grid = useGrid({ selection, rows, fields, sortsFields: hasStatements, selectsRows: editsInPlace });
  const selected = grid.getSelectedRowModel().rows.map(({ original }) => original);
  const tool = useSignal<'Filter' | 'Columns' | undefined>(undefined);
  const edited = useSignal<EditedCell | undefined>(undefined);
  const file = useSignal<File | undefined>(undefined);
  const problem = useProblem(keyspace);
  const key = chosenKey();
  const isNew = mayWrite && parameters.value.has('new');
  const isOpen = isNew || key !== undefined;
  const total = size && `about ${quantity(size.rows, 'row')}`;
  const cost = pages.plan && describeCost(pages.plan, selection, total);
  const toolButton = (name: 'Filter' | 'Columns') => (
    <button
      type="button"
      aria-expanded={tool.value === name}
      onClick={() => (tool.value = tool.value === name ? undefined : name)}
    >
      {name}
    </button>
  );
  return (
    <div class={isOpen ? 'data open' : 'data'}>
      <section class="table-editor" aria-label="Table">
        <div class="tools">
          <select
            aria-label="Keyspace"
            value={keyspace}
            onChange={({ currentTarget }) => {
              show('data', { keyspace: currentTarget.value });
              // The user may have kept a draft instead.
              currentTarget.value = keyspace;
            }}
          >
            {choices.map((name) => (
              <option key={name} value={name}>
                {name}
              </option>
            ))}
          </select>
          <input
            type="search"
            data-search
            placeholder="Key prefix"
            aria-label="Prefix of the keys"
            spellcheck={false}
            value={selection.prefix}
            onInput={({ currentTarget }) =>
              navigate({ prefix: currentTarget.value || undefined }, { replace: true })
            }
          />
          {hasStatements && toolButton('Filter')}
          {toolButton('Columns')}
          <span class="space" />
          {selected.length > 0 && (
            <button
              type="button"
              class="destroy"
              onClick={() => void deleteRows(keyspace, selected).then((text) => (problem.value = text))}
            >
              Delete {quantity(selected.length, 'row')} …
            </button>
          )}
          {mayWrite && <ImportButton file={file} />}
          {mayWrite && (
            <button
              type="button"
              class="primary"
              onClick={() => navigate({ new: '', key: undefined, key64: undefined })}
            >
              Insert row
            </button>
          )}
        </div>
        {tool.value === 'Filter' && (
          <FilterForm fields={fields} filters={selection.filters} onDone={() => (tool.value = undefined)} />
        )}
        {tool.value === 'Columns' && <ColumnChoice grid={grid} />}
        <FilterList filters={selection.filters} />
        {[selection.sort, ...selection.filters.map(([column]) => column)].includes('_value') && (
          <p class="quiet-text">
            This compares whole JSON values, and does not search inside of objects. A value that is not JSON
            counts as null.
          </p>
        )}
        {cost !== undefined && (
          <p class={cost.lacksIndex ? 'cost costly' : 'cost'} role="status">
            <Icon name={cost.lacksIndex ? 'warning' : 'healthy'} /> {cost.text}{' '}
            {cost.lacksIndex && may('admin', keyspace) && (
              <Link view="keyspaces" parameters={{ keyspace }}>
                Manage indexes
              </Link>
            )}
          </p>
        )}
        {!may('read', keyspace) && (
          <p class="quiet-text">Your role covers only some keys. Enter a prefix that you may read.</p>
        )}
        {!hasStatements && (
          <p class="quiet-text">This keyspace is leaderless, so it cannot be sorted or filtered by field.</p>
        )}
        <Problem text={pages.problem} />
        <Problem text={problem.value} />
        <div class="row-grid" aria-busy={pages.isLoading}>
          <RowGrid
            grid={grid}
            fields={fields}
            chosen={key}
            selectsRows={editsInPlace}
            onEdit={editsInPlace ? (cell) => (edited.value = cell) : undefined}
          />
          {pages.rows?.length === 0 && !pages.isLoading && (
            <p class="empty">{describeEmpty(selection, mayWrite)}</p>
          )}
        </div>
        <div class="tools table-foot">
          <Pager {...pages} />
          <span class="space" />
          {size !== undefined && (
            <span class="quiet-text">
              {total}, {bytes(size.bytes)}
            </span>
          )}
          {hasStatements && may('read', keyspace) && schema !== undefined && (
            <Link view="keyspaces" parameters={{ keyspace }}>
              {schema === null ? 'No schema' : `Schema: ${describeSchemaState(schema)}`}
            </Link>
          )}
          {hasStatements && (
            <Link view="query" parameters={{ q: toStatement(selection) }}>
              Open as SQL
            </Link>
          )}
        </div>
        {!needsStatement(selection) && !selection.isDescending && (
          <Shell {...listLines(gatewayUrl(), keyspace, selection.prefix)} />
        )}
      </section>
      {isOpen && (
        <ValuePanel
          key={`${key?.base64url} ${isNew}`}
          keyspace={keyspace}
          fields={fields}
          name={isNew ? undefined : key}
        />
      )}
      {edited.value !== undefined && (
        <CellEditor keyspace={keyspace} cell={edited.value} onClose={() => (edited.value = undefined)} />
      )}
      {mayWrite && <FileDrop keyspace={keyspace} file={file} />}
    </div>
  );
}

function describeEmpty({ prefix, filters }: Selection, mayWrite: boolean): string {
  if (filters.length > 0) return 'No row matches these filters.';
  if (prefix !== '') return 'No key has this prefix.';
  return `This keyspace has no rows.${mayWrite ? ' Insert one, or drop a CSV or JSON file here.' : ''}`;
}

function Pager({ rows = NO_ROWS, offset, isLoading, next, previous, refresh }: Rows) {
  const [first, last] = [offset + 1, offset + rows.length].map((number) => number.toLocaleString('en'));
  return (
    <>
      <button type="button" aria-label="Previous page" disabled={previous === undefined} onClick={previous}>
        ‹
      </button>
      <button type="button" aria-label="Next page" disabled={next === undefined} onClick={next}>
        ›
      </button>
      <button type="button" onClick={refresh}>
        Refresh
      </button>
      <span role="status" class={isLoading ? 'loading' : undefined}>
        {isLoading ? 'Loading …' : rows.length === 0 ? '' : `Rows ${first}–${last}`}
      </span>
    </>
  );
}
