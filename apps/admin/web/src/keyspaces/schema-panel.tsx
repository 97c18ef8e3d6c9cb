import { useSignal } from '@preact/signals';
import { useMemo } from 'preact/hooks';
import { gatewayUrl } from '../api/action.ts';
import { describeChangeError, describeError, request } from '../api/request.ts';
import { changes } from '../api/resource.ts';
import { may } from '../api/rights.ts';
import { ConflictChoice } from '../data/conflict-choice.tsx';
import type { Conflict, Resolution } from '../data/merge-edit.ts';
import { indentedJson } from '../data/value-forms.ts';
import { CodeEditor } from '../editor/code-editor.tsx';
import { ActionButton } from '../parts/action-button.tsx';
import { quantity } from '../parts/format.ts';
import { useFreeze } from '../parts/freeze.ts';
import { Icon } from '../parts/icon.tsx';
import { useProblem } from '../parts/late-problems.tsx';
import { Modal } from '../parts/modal.tsx';
import { Facts, Loaded, Panel, Problem } from '../parts/page.tsx';
import { SaveButton } from '../parts/save-button.tsx';
import { curlLine } from '../parts/shell-lines.ts';
import { Shell } from '../parts/shell.tsx';
import { useKeyspaceCheck } from './keyspaces.ts';
import {
  type CheckedRows,
  describeSchemaState,
  type KeyspaceSchema,
  readSchema,
  schemaPath,
  useSchema,
} from './schema.ts';
import { SchemaTable } from './schema-table.tsx';
import { CurrentViolations, Violations } from './violations.tsx';

const POLL_MS = 3000;
const FIRST_SCHEMA = '{"type":"object","properties":{},"required":[]}';

/** The JSON Schema of a strong keyspace, its state, and the rows that violate it. */
export function SchemaPanel({ keyspace }: { readonly keyspace: string }) {
  const resource = useSchema(keyspace, POLL_MS);
  const { data: schema } = resource;
  /** The schema when the editor was opened. */
  const edited = useSignal<KeyspaceSchema | null | undefined>(undefined);
  const actions = schema !== undefined && may('admin', keyspace) && (
    <>
      {schema?.complete === true && schema.state !== 'valid' && (
        <ActionButton action={{ method: 'POST', path: `${schemaPath(keyspace)}/validation` }}>
          Validate again
        </ActionButton>
      )}
      <button type="button" onClick={() => (edited.value = schema)}>
        {schema === null ? 'Add a schema' : 'Edit schema'}
      </button>
      {schema !== null && (
        <ActionButton
          class="destroy"
          action={{
            method: 'DELETE',
            path: `${schemaPath(keyspace)}?confirm=${encodeURIComponent(keyspace)}`,
          }}
          question={{
            title: `Remove the schema of ${keyspace}?`,
            text: 'The rows stay as they are, and writes can then store any value.',
            action: 'Remove schema',
          }}
        >
          Remove …
        </ActionButton>
      )}
    </>
  );
  return (
    <Panel title="Schema" actions={actions}>
      <Loaded resource={resource}>
        {(found) =>
          found === null ? (
            <p class="empty">There is no schema, so a write can store any value.</p>
          ) : (
            <>
              <Facts
                facts={{
                  State: (
                    <>
                      <Icon
                        name={
                          found.state === 'valid' ? 'healthy' : found.invalid_rows > 0 ? 'warning' : 'note'
                        }
                      />{' '}
                      {describeSchemaState(found)}
                    </>
                  ),
                  ...(found.state !== 'valid' && { 'Rows checked': found.rows.toLocaleString('en') }),
                }}
              />
              {found.invalid_rows > 0 && (
                <CurrentViolations key={found.version} keyspace={keyspace} validated={found} />
              )}
              <SchemaTable text={found.text} />
            </>
          )
        }
      </Loaded>
      {edited.value !== undefined && (
        <SchemaEditor keyspace={keyspace} before={edited.value} onClose={() => (edited.value = undefined)} />
      )}
    </Panel>
  );
}

interface SchemaEditorProps {
  readonly keyspace: string;
  readonly before: KeyspaceSchema | null;
  readonly onClose: () => void;
}

function SchemaEditor({ keyspace, before, onClose }: SchemaEditorProps) {
  const initial = useMemo(() => indentedJson(before?.text ?? FIRST_SCHEMA), []);
  const text = useSignal(initial);
  const checked = useSignal<(CheckedRows & { readonly next?: string; readonly text: string }) | undefined>(
    undefined,
  );
  const problem = useProblem(`The schema of ${keyspace}`, text.value);
  const conflicts = useSignal<readonly Conflict[]>([]);
  const running = useSignal<'check' | 'save' | undefined>(undefined);
  const isBusy = running.value !== undefined;
  const freeze = useFreeze(isBusy);
  const checkKeyspace = useKeyspaceCheck(keyspace);
  const put = { method: 'PUT', headers: { 'Content-Type': 'application/json' }, body: text.value } as const;
  const run = (kind: 'check' | 'save', work: () => Promise<void>): void => {
    if (running.value !== undefined) return;
    [running.value, problem.value, conflicts.value] = [kind, '', []];
    void work()
      .catch((error: unknown) => (problem.value = describeError(error)))
      .finally(() => (running.value = undefined));
  };
  const check = (): void =>
    run('check', async () => {
      const response = await request(`${schemaPath(keyspace)}?dry_run=true`, { ...put, isRead: true });
      checked.value = { ...((await response.json()) as CheckedRows), text: put.body };
    });
  const save = (resolution?: Resolution): void =>
    run('save', async () => {
      if (resolution?.keeps === 'stored') return onClose();
      await checkKeyspace((name) => name === keyspace);
      const { text: current, version = 0 } = (await readSchema(keyspace)) ?? {};
      const stored = current === undefined ? undefined : indentedJson(current);
      if (resolution === undefined ? current !== before?.text : stored !== resolution.conflicts[0].stored) {
        conflicts.value = [{ field: undefined, mine: put.body, stored }];
        changes.value++;
        throw new Error('Not saved: the schema has changed since you opened it.');
      }
      try {
        await request(schemaPath(keyspace), {
          ...put,
          headers: { ...put.headers, 'If-Match': `"${version}"` },
        });
        onClose();
      } catch (error) {
        problem.value = describeChangeError(error);
      }
      changes.value++;
    });
  const result = checked.value?.text === text.value ? checked.value : undefined;
  return (
    <Modal title={`Schema of ${keyspace}`} isWide isUnsaved={text.value !== initial} onClose={onClose}>
      <p class="quiet-text">
        A JSON Schema applies to all writes as soon as it is saved. Existing rows are checked, and stay as
        they are.
      </p>
      <div class="editor" {...freeze}>
        <CodeEditor
          label="JSON Schema"
          language="json"
          autofocus
          text={text.value}
          onChange={(next) => ([text.value, conflicts.value] = [next, []])}
          onSubmit={() => save()}
        />
      </div>
      {result !== undefined && (
        <>
          <p role="status">
            Checked {result.next === undefined ? 'all' : 'the first'} {quantity(result.rows, 'row')}:{' '}
            {result.invalid_rows} invalid.
          </p>
          <Violations keyspace={keyspace} checked={result} />
        </>
      )}
      <Problem text={problem.value} />
      <ConflictChoice conflicts={conflicts.value} onResolve={save} />
      <Shell
        curl={curlLine(gatewayUrl(), {
          ...put,
          path: `/v1/keyspaces/${encodeURIComponent(keyspace)}/schema`,
        })}
      />
      <div class="buttons">
        <button type="button" disabled={isBusy} onClick={onClose}>
          Cancel
        </button>
        <button type="button" disabled={isBusy} onClick={check}>
          Check rows
        </button>
        <SaveButton isSaving={running.value === 'save'} disabled={isBusy} onClick={() => save()} />
      </div>
    </Modal>
  );
}
