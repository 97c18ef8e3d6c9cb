import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { gatewayUrl } from '../api/action.ts';
import { describeError, RequestError } from '../api/request.ts';
import { changes } from '../api/resource.ts';
import { maySome } from '../api/rights.ts';
import { go } from '../app/address.ts';
import { CodeEditor } from '../editor/code-editor.tsx';
import { isStrong } from '../keyspaces/keyspaces.ts';
import { bytes, duration } from '../parts/format.ts';
import { ask } from '../parts/question.tsx';
import { Shell } from '../parts/shell.tsx';
import { deleteLines, readLines } from './data-lines.ts';
import { deleteValue, readValue, type StoredValue } from './gateway.ts';
import { type KeyName, shownKey } from './key-name.ts';
import { ValueEditor } from './value-editor.tsx';
import { HEX_BYTES_MAX, hexDump, indentedJson, decodeText, isJsonType } from './value-forms.ts';

interface ValuePanelProps {
  readonly keyspace: string;
  readonly name: KeyName | undefined;
  readonly isNew: boolean;
}

/** The value of the selected key. Each key has a new panel. */
export function ValuePanel({ keyspace, name, isNew }: ValuePanelProps) {
  const stored = useSignal<StoredValue | undefined | 'reading'>('reading');
  const problem = useSignal('');
  const isEdited = useSignal(false);
  const read = async (signal?: AbortSignal): Promise<void> => {
    if (name === undefined) return;
    try {
      stored.value = await readValue(keyspace, name, signal);
      problem.value = '';
    } catch (error) {
      if (signal?.aborted !== true) problem.value = describeError(error);
    }
  };
  useEffect(() => {
    const abort = new AbortController();
    void read(abort.signal);
    return () => abort.abort();
  }, []);
  const { value } = stored;
  const mayWrite = maySome('write', keyspace);
  if (isNew)
    return (
      <ValueEditor
        keyspace={keyspace}
        name={undefined}
        stored={undefined}
        onEnd={() => go({ new: undefined })}
      />
    );
  if (name === undefined) {
    return (
      <section class="value" aria-label="Value">
        <p class="empty">Choose a key to see its value.</p>
      </section>
    );
  }
  const remove = async (shown: StoredValue): Promise<void> => {
    const revision = isStrong(keyspace) ? shown.revision : undefined;
    const isMeant = await ask({
      title: `Delete ${shownKey(name)}?`,
      text:
        revision === undefined
          ? 'Deletes the value for all readers, even if it has changed: this keyspace is leaderless.'
          : 'Deletes the value for all readers, but only if it is still the one shown here.',
      action: 'Delete',
      lines: deleteLines({ gateway: gatewayUrl(), keyspace, key: name }, revision),
    });
    if (!isMeant) return;
    try {
      await deleteValue(keyspace, name, revision);
      changes.value++;
      await read();
    } catch (error) {
      const hasChanged = error instanceof RequestError && error.status === 412;
      if (hasChanged) await read();
      problem.value = hasChanged
        ? 'Not deleted: the value has changed meanwhile. This is the new one.'
        : describeError(error);
    }
  };
  return (
    <section class="value" aria-label="Value">
      <h2 class="key">{shownKey(name)}</h2>
      {problem.value !== '' && (
        <p class="problem" role="alert">
          {problem.value}
        </p>
      )}
      {value === undefined ? (
        <p class="empty">This key has no value (any more).</p>
      ) : value === 'reading' ? null : isEdited.value ? (
        <ValueEditor
          keyspace={keyspace}
          name={name}
          stored={value}
          onEnd={() => {
            isEdited.value = false;
            void read();
          }}
        />
      ) : (
        <>
          <Facts {...value} />
          <ValueText {...value} />
          <div class="buttons">
            {mayWrite && decodeText(value.bytes) !== undefined && name.text !== undefined && (
              <button type="button" onClick={() => (isEdited.value = true)}>
                Edit
              </button>
            )}
            <button type="button" onClick={() => void read()}>
              Read again
            </button>
            {mayWrite && (
              <button type="button" class="destroy" onClick={() => void remove(value)}>
                Delete …
              </button>
            )}
          </div>
          <Shell {...readLines({ gateway: gatewayUrl(), keyspace, key: name })} />
        </>
      )}
    </section>
  );
}

function Facts({ revision, expiresAtMs, lease, contentType, bytes: { length } }: StoredValue) {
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
        <dd title={expiresAtMs === undefined ? '' : new Date(expiresAtMs).toLocaleString()}>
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
