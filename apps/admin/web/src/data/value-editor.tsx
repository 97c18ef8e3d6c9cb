import { useSignal } from '@preact/signals';
import { useMemo, useRef } from 'preact/hooks';
import { gatewayUrl } from '../api/action.ts';
import {
  describeChangeError,
  describeError,
  mayHaveApplied,
  RequestError,
  type Violation,
} from '../api/request.ts';
import { changes } from '../api/resource.ts';
import { navigate } from '../app/address.ts';
import { CodeEditor } from '../editor/code-editor.tsx';
import {
  defaultTtlMs,
  findActive,
  isStrong,
  type KeyspaceCheck,
  ReplacedError,
  useKeyspaceCheck,
  findValueKind,
} from '../keyspaces/keyspaces.ts';
import { useDraft } from '../parts/drafts.ts';
import { formatDuration } from '../parts/form-values.ts';
import { useFreeze } from '../parts/freeze.ts';
import { locatePointer, splitMembers } from '../parts/json-text.ts';
import { useProblem } from '../parts/late-problems.tsx';
import { Problem } from '../parts/page.tsx';
import { ask, type Question } from '../parts/question.tsx';
import { SaveButton } from '../parts/save-button.tsx';
import { Shell } from '../parts/shell.tsx';
import { ConflictChoice, describeConflicts } from './conflict-choice.tsx';
import { writeLines } from './data-lines.ts';
import { DocumentForm } from './document-form.tsx';
import type { Field } from './fields.ts';
import { readValues, type StoredValue } from './gateway.ts';
import { type KeyName, keyOfText, shownKey } from './key-name.ts';
import type { Conflict, Resolution } from './merge-edit.ts';
import type { NewValue } from './new-value.ts';
import { saveEdit, toVersion } from './save-edit.ts';
import { findItemKey } from './table-key.ts';
import { decodeText, describeViolation, indentedJson, isJsonType, isValidJson } from './value-forms.ts';

const TYPES = ['application/json', 'text/plain; charset=utf-8'] as const;
/** The remaining time of a value is known to about a second. */
const KEPT_TTL_MS_MIN = 2000;

/** No condition and no context protects other writers where the last write wins, so the user has to accept their loss. */
const OVERWRITE: Question = {
  title: 'Overwrite this row?',
  text: 'In this leaderless keyspace, the last write wins. What someone else writes at about the same time, or has written to another replica, is lost without a warning.',
  action: 'Overwrite whatever is stored',
};

interface ValueEditorProps {
  readonly keyspace: string;
  readonly fields: readonly Field[];
  /** Undefined for a new key. */
  readonly name: KeyName | undefined;
  readonly stored: StoredValue | undefined;
  /** From the moment when `stored` was read. Default: from the opening of the editor. */
  readonly keyspaceCheck?: KeyspaceCheck | undefined;
  readonly onEnd: () => void;
}

/** Inserts or changes a row. It keeps what other writers have changed meanwhile, or asks first if its keyspace cannot ensure that. */
export function ValueEditor({ keyspace, fields, name, stored, keyspaceCheck, onEnd }: ValueEditorProps) {
  const key = useSignal(name?.text ?? '');
  const text = useSignal(
    stored === undefined ? (fields.length > 0 ? '{}' : '') : (decodeText(stored.bytes) ?? ''),
  );
  const contentType = useSignal<string>(stored?.contentType ?? TYPES[0]);
  const ttl = useSignal(stored === undefined ? '' : 'keep');
  const problem = useProblem(`${keyspace}/${shownKey(name ?? keyOfText(key.value))}`, text.value);
  const checkKeyspace = useKeyspaceCheck(keyspace, keyspaceCheck);
  const readInput = (): string => JSON.stringify([key.value, text.value, contentType.value, ttl.value]);
  const input = readInput();
  const firstInput = useRef(input).current;
  /** They are shown until the input changes. */
  const conflicting = useSignal<
    { readonly input: string; readonly conflicts: readonly Conflict[] } | undefined
  >(undefined);
  /** An earlier attempt may have been applied, and would then be the change that a later one finds. */
  const mayBeSaved = useRef(false);
  const isSaving = useSignal(false);
  const isCancelled = useRef(false);
  /** Until then, Cancel prevents the request. */
  const isSent = useSignal(false);
  const freeze = useFreeze(isSaving.value);
  useDraft(input !== firstInput && !isSent.value);
  const form = useRef<HTMLFormElement>(null);
  const isJson = isJsonType(contentType.value);
  const members = isJson && isValidJson(text.value) ? splitMembers(text.value) : undefined;
  const hasFields = members !== undefined && members.size + fields.length > 0;
  const mode = useSignal<'Fields' | 'JSON'>(hasFields ? 'Fields' : 'JSON');
  /** It is shown until the text changes. */
  const refused = useSignal<{ readonly text: string; readonly violation: Violation } | undefined>(undefined);
  const violation = refused.value?.text === text.value ? refused.value.violation : undefined;
  const error = useMemo(
    () =>
      violation && {
        at: isValidJson(text.value) ? locatePointer(text.value, violation.pointer) : 0,
        message: violation.message,
      },
    [violation],
  );
  const refuse = (found: Violation): void => {
    refused.value = { text: text.value, violation: found };
    problem.value = describeViolation(found);
  };
  /** The key of a new item of a DynamoDB table follows from its attributes. */
  const table = name === undefined ? findActive(keyspace)?.table : undefined;
  const defaultMs = defaultTtlMs(keyspace);
  const overwrites = findValueKind(keyspace) === 'latest';
  const context = useRef(stored?.context);
  const keepsRemainingTtl = (): boolean => ttl.value.trim() === 'keep' && !isStrong(keyspace);
  const wanted = (current = stored): NewValue => ({
    text: text.value,
    contentType: contentType.value,
    ttl: (keepsRemainingTtl() ? remainingTtl(current) : undefined) ?? ttl.value.trim(),
    ifRevision: isStrong(keyspace) ? (stored?.revision ?? '0') : undefined,
    context: context.current,
  });
  const forgetRefusal = (): void => {
    [problem.value, conflicting.value, refused.value] = ['', undefined, undefined];
  };
  /** The text lacks the input of a field until that is valid, so nothing may replace or save the fields before. */
  const checkFields = (): boolean =>
    form.current?.querySelector<HTMLInputElement>('.control:invalid')?.reportValidity() ?? true;
  const save = async (resolution?: Resolution): Promise<void> => {
    forgetRefusal();
    if (table !== undefined) {
      const found = isValidJson(text.value)
        ? findItemKey(table.key, text.value)
        : { pointer: '', message: 'it must be JSON' };
      if (typeof found !== 'string') return refuse({ ...found, rule: 'key' });
      key.value = found;
    }
    const written = name ?? keyOfText(key.value);
    let current = stored;
    try {
      await checkKeyspace((one) => one === keyspace);
      if (keepsRemainingTtl()) current = await readExpiring(keyspace, written, stored);
    } catch (error) {
      // In the successor, the context would stand for values that were never shown.
      if (error instanceof ReplacedError) context.current = undefined;
      problem.value = `Not saved: ${describeError(error)}`;
      return;
    }
    if (isCancelled.current) return;
    isSent.value = true;
    try {
      const before = stored && toVersion(stored);
      const conflicts = await saveEdit({ keyspace, key: written, before, mine: wanted(current) }, resolution);
      if (conflicts.length > 0) {
        conflicting.value = { input: readInput(), conflicts };
        problem.value = describeConflicts(conflicts, stored === undefined, mayBeSaved.current);
      } else {
        changes.value++;
        if (name === undefined) navigate({ new: undefined, key: key.value, key64: undefined });
        else onEnd();
      }
    } catch (error) {
      if (error instanceof RequestError && error.violation !== undefined) refuse(error.violation);
      else problem.value = describeChangeError(error);
      mayBeSaved.current ||= mayHaveApplied(error);
    }
    isSent.value = false;
  };
  const submit = async (resolution?: Resolution): Promise<void> => {
    // A second request would fail because of the first one, and report the value as not saved.
    if (isSaving.value || !checkFields()) return;
    if (overwrites && resolution === undefined && !(await ask(OVERWRITE))) return;
    isSaving.value = true;
    await save(resolution).finally(() => (isSaving.value = false));
  };
  return (
    <form
      ref={form}
      class="editor"
      onInvalidCapture={forgetRefusal}
      aria-label={name === undefined ? 'New row' : 'Edit'}
      onSubmit={(event) => {
        event.preventDefault();
        void submit();
      }}
      onKeyDown={(event) => {
        // The editor has handled its own keys.
        if (event.defaultPrevented) return;
        if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) event.currentTarget.requestSubmit();
      }}
    >
      <div class="editor" {...freeze}>
        {name === undefined && table === undefined && (
          <label>
            Key
            <input
              required
              autofocus
              spellcheck={false}
              value={key.value}
              onInput={({ currentTarget }) => (key.value = currentTarget.value)}
            />
          </label>
        )}
        {isJson && (
          <div class="segments" role="group" aria-label="Edit as">
            {(['Fields', 'JSON'] as const).map((one) => (
              <button
                key={one}
                type="button"
                disabled={one === 'Fields' && !hasFields}
                aria-pressed={mode.value === one}
                onClick={() => checkFields() && (mode.value = one)}
              >
                {one}
              </button>
            ))}
          </div>
        )}
        {mode.value === 'Fields' && hasFields ? (
          <DocumentForm
            fields={fields}
            json={text.value}
            violation={violation}
            onChange={(next) => (text.value = next)}
          />
        ) : (
          <CodeEditor
            error={error}
            label="Value"
            language={isJson ? 'json' : 'text'}
            autofocus={name !== undefined}
            text={text.value}
            onChange={(next) => (text.value = next)}
            onSubmit={() => form.current?.requestSubmit()}
          />
        )}
        <div class="pair">
          <label>
            Content type
            <input
              list="types"
              value={contentType.value}
              onBeforeInput={(event) => checkFields() || event.preventDefault()}
              onInput={({ currentTarget }) => (contentType.value = currentTarget.value)}
            />
            <datalist id="types">
              {TYPES.map((type) => (
                <option key={type} value={type} />
              ))}
            </datalist>
          </label>
          <label>
            Expires after
            <input
              placeholder={defaultMs === undefined ? 'never' : `${formatDuration(defaultMs)} (default)`}
              title="A duration such as 15m, never, or keep for the current expiry"
              value={ttl.value}
              onInput={({ currentTarget }) => (ttl.value = currentTarget.value)}
            />
          </label>
        </div>
      </div>
      {findValueKind(keyspace) === 'concurrent' && (
        <p class="quiet-text">{describeConcurrentWrite(context.current)}</p>
      )}
      <Problem text={problem.value} />
      {conflicting.value?.input === input && (
        <ConflictChoice
          conflicts={conflicting.value.conflicts}
          onResolve={(resolution) => void submit(resolution)}
        />
      )}
      <div class="buttons">
        <SaveButton isSaving={isSaving.value} label={overwrites ? 'Overwrite …' : 'Save'} />
        <button
          type="button"
          disabled={isSent.value}
          onClick={() => {
            isCancelled.current = true;
            onEnd();
          }}
        >
          Cancel
        </button>
        {isJson && mode.value === 'JSON' && (
          <button
            type="button"
            disabled={isSaving.value || !isValidJson(text.value)}
            onClick={() => (text.value = indentedJson(text.value))}
          >
            Format
          </button>
        )}
      </div>
      <Shell
        {...writeLines({ gateway: gatewayUrl(), keyspace, key: name ?? keyOfText(key.value) }, wanted())}
      />
    </form>
  );
}

function describeConcurrentWrite(context: string | undefined): string {
  return context === undefined
    ? 'This keyspace keeps concurrent values: saving adds this value to any that the key has.'
    : 'Saving replaces all values that were shown for this key. Values that were written since then stay.';
}

/** The equivalent of `keep` for a leaderless keyspace, which does not support it. Undefined if there is nothing to keep. */
function remainingTtl(stored: StoredValue | undefined): string | undefined {
  if (stored === undefined) return undefined;
  if (stored.expiresAtMs === undefined) return 'never';
  const leftMs = stored.expiresAtMs - Date.now();
  return leftMs < KEPT_TTL_MS_MIN ? undefined : `${leftMs}ms`;
}

/**
 * The value whose expiry `keep` refers to in a leaderless keyspace: the one that a write would replace now.
 *
 * @throws Error if it has expired or is about to, because the write would then act as a deletion
 */
async function readExpiring(
  keyspace: string,
  key: KeyName,
  edited: StoredValue | undefined,
): Promise<StoredValue | undefined> {
  const current = edited?.context === undefined ? (await readValues(keyspace, key)).at(-1) : edited;
  if (remainingTtl(current) !== undefined) return current;
  throw new Error(
    'the value is gone or about to expire, so there is no expiry to keep. Enter a duration or never.',
  );
}
