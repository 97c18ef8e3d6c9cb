import { useSignal } from '@preact/signals';
import { type ComponentChildren, Fragment } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { gatewayUrl } from '../api/action.ts';
import { describeChangeError, describeError, RequestError } from '../api/request.ts';
import { changes } from '../api/resource.ts';
import { may, maySome } from '../api/rights.ts';
import { navigate } from '../app/address.ts';
import { CodeEditor } from '../editor/code-editor.tsx';
import {
  acceptsPuts,
  isStrong,
  type KeyspaceCheck,
  rememberKeyspaces,
  ReplacedError,
} from '../keyspaces/keyspaces.ts';
import { bytes, duration } from '../parts/format.ts';
import { useProblem } from '../parts/late-problems.tsx';
import { Problem } from '../parts/page.tsx';
import { ask } from '../parts/question.tsx';
import { Shell } from '../parts/shell.tsx';
import { deleteLines, readLines } from './data-lines.ts';
import type { Field } from './fields.ts';
import { deleteValue, readValues, type StoredValue } from './gateway.ts';
import { type KeyName, shownKey } from './key-name.ts';
import { ValueEditor } from './value-editor.tsx';
import { HEX_BYTES_MAX, hexDump, indentedJson, decodeText, isJsonType } from './value-forms.ts';

interface ValuePanelProps {
  readonly keyspace: string;
  readonly fields: readonly Field[];
  /** Undefined for a new row. */
  readonly name: KeyName | undefined;
}

function close(): void {
  navigate({ new: undefined, key: undefined, key64: undefined });
}

function Frame({ title, children }: { readonly title: string; readonly children: ComponentChildren }) {
  const heading = useRef<HTMLHeadingElement>(null);
  // On a narrow screen, it replaces the table with the element that had the focus.
  useEffect(() => void (document.activeElement?.checkVisibility() === true || heading.current?.focus()), []);
  return (
    <section class="value" aria-label="Row">
      <div class="heading">
        <h2 ref={heading} class="key" tabIndex={-1}>
          {title}
        </h2>
        <button type="button" onClick={close}>
          Close
        </button>
      </div>
      {children}
    </section>
  );
}

/** The value of the selected key. Each key has a new panel. */
export function ValuePanel({ keyspace, fields, name }: ValuePanelProps) {
  const stored = useSignal<readonly StoredValue[] | undefined>(undefined);
  const problem = useProblem(`${keyspace}/${name === undefined ? '' : shownKey(name)}`);
  const edited = useSignal<StoredValue | undefined>(undefined);
  /** Whether the keyspace is still that of the values on display. */
  const keyspaceCheck = useRef<KeyspaceCheck | undefined>(undefined);
  const read = async (signal?: AbortSignal): Promise<void> => {
    if (name === undefined) return;
    try {
      const check = rememberKeyspaces(keyspace);
      const found = await readValues(keyspace, name, signal);
      keyspaceCheck.current = check;
      stored.value = found;
      problem.value = '';
    } catch (error) {
      if (signal?.aborted !== true) problem.value = describeError(error);
    }
  };
  useEffect(() => {
    const abort = new AbortController();
    // A cell of this row can be changed in the table. An open editor keeps what it has read.
    if (edited.value === undefined) void read(abort.signal);
    return () => abort.abort();
  }, [edited.value === undefined && changes.value]);
  const { value: values } = stored;
  const mayWrite = maySome('write', keyspace);
  if (name === undefined) {
    return (
      <Frame title="New row">
        <ValueEditor keyspace={keyspace} fields={fields} name={undefined} stored={undefined} onEnd={close} />
      </Frame>
    );
  }
  const remove = async ({ revision, context }: StoredValue): Promise<void> => {
    const replaced = { ifRevision: isStrong(keyspace) ? revision : undefined, context };
    const { current: checkKeyspace } = keyspaceCheck;
    const isMeant = await ask({
      title: `Delete ${shownKey(name)}?`,
      text: isStrong(keyspace)
        ? 'Deletes the value for all readers, but only if it is still the one shown here.'
        : context === undefined
          ? 'Deletes the value for all readers, even if it has changed: this keyspace is leaderless.'
          : 'Deletes all values that are shown here. Values that were written since then stay.',
      action: 'Delete',
      lines: deleteLines({ gateway: gatewayUrl(), keyspace, key: name }, replaced),
    });
    if (!isMeant) return;
    try {
      await checkKeyspace?.((one) => one === keyspace);
    } catch (error) {
      // The next attempt is about the value that is stored now.
      if (error instanceof ReplacedError) await read();
      problem.value = `Not deleted: ${describeError(error)}`;
      return;
    }
    try {
      await deleteValue(keyspace, name, replaced);
      changes.value++;
    } catch (error) {
      const hasChanged = error instanceof RequestError && error.status === 412;
      if (hasChanged) await read();
      if (!hasChanged) problem.value = describeChangeError(error);
      else if (stored.value?.length === 0) problem.value = 'The value was gone already.';
      else problem.value = 'Not deleted: the value has changed meanwhile, and was read again.';
    }
  };
  const editButton = (value: StoredValue) =>
    mayWrite &&
    acceptsPuts(keyspace) &&
    decodeText(value.bytes) !== undefined && (
      <button type="button" onClick={() => (edited.value = value)}>
        Edit
      </button>
    );
  return (
    <Frame title={shownKey(name)}>
      <Problem text={problem.value} />
      {values === undefined ? null : values.length === 0 ? (
        <p class="empty">
          {may('read', keyspace)
            ? 'This key has no value (any more).'
            : 'This key has no value, or your grants do not cover it.'}
        </p>
      ) : edited.value !== undefined ? (
        <ValueEditor
          keyspace={keyspace}
          fields={fields}
          name={name}
          stored={edited.value}
          keyspaceCheck={keyspaceCheck.current}
          onEnd={() => (edited.value = undefined)}
        />
      ) : (
        <>
          {values.length > 1 && (
            <p>This key has {values.length} concurrent values. Edit one of them to replace them all.</p>
          )}
          {values.map((value, i) => (
            <Fragment key={i}>
              <Facts {...value} />
              <ValueText {...value} />
              {values.length > 1 && <div class="buttons">{editButton(value)}</div>}
            </Fragment>
          ))}
          <div class="buttons">
            {values.length === 1 && editButton(values[0])}
            <button type="button" onClick={() => void read()}>
              Read again
            </button>
            {mayWrite && (
              <button type="button" class="destroy" onClick={() => void remove(values[0])}>
                Delete …
              </button>
            )}
          </div>
          <Shell {...readLines({ gateway: gatewayUrl(), keyspace, key: name })} />
        </>
      )}
    </Frame>
  );
}

function Facts({ revision, expiresAt, expiresAtMs, lease, contentType, bytes: { length } }: StoredValue) {
  return (
    <dl class="facts">
      <div>
        <dt>Revision</dt>
        <dd>{revision}</dd>
      </div>
      <div>
        <dt>Type</dt>
        <dd>{contentType}</dd>
      </div>
      <div>
        <dt>Size</dt>
        <dd>{bytes(length)}</dd>
      </div>
      <div>
        <dt>Expires</dt>
        <dd title={expiresAt === undefined ? '' : new Date(expiresAt).toLocaleString()}>
          {expiresAtMs === undefined
            ? lease === undefined
              ? 'never'
              : `with lease ${lease}`
            : `in ${duration(Math.max(0, (expiresAtMs - Date.now()) / 1000))}`}
        </dd>
      </div>
    </dl>
  );
}

type Form = 'JSON' | 'Text' | 'Hex';

function ValueText({ bytes: content, contentType }: StoredValue) {
  const text = decodeText(content);
  const isJson = text !== undefined && isJsonType(contentType);
  const forms: readonly Form[] = [
    ...(isJson ? (['JSON'] as const) : []),
    ...(text === undefined ? [] : (['Text'] as const)),
    'Hex',
  ];
  const chosen = useSignal<Form>(forms[0] ?? 'Hex');
  const shown =
    chosen.value === 'Hex'
      ? hexDump(content)
      : chosen.value === 'JSON'
        ? indentedJson(text ?? '')
        : (text ?? '');
  return (
    <>
      <div class="segments" role="group" aria-label="Show as">
        {forms.map((form) => (
          <button
            key={form}
            type="button"
            aria-pressed={chosen.value === form}
            onClick={() => (chosen.value = form)}
          >
            {form}
          </button>
        ))}
      </div>
      {chosen.value === 'JSON' ? (
        <CodeEditor label="Stored value" language="json" text={shown} />
      ) : (
        <pre tabIndex={0}>{shown}</pre>
      )}
      {chosen.value === 'Hex' && content.length > HEX_BYTES_MAX && (
        <p class="quiet-text">The first {bytes(HEX_BYTES_MAX)}.</p>
      )}
    </>
  );
}
