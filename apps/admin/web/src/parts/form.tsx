import { effect, signal, useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useId, useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { type Action, ActionError, listNamedKeyspaces, perform, toCurl } from '../api/action.ts';
import { describeError, randomId, RequestError } from '../api/request.ts';
import { key } from '../api/session.ts';
import { parameters } from '../app/address.ts';
import { ConflictChoice } from '../data/conflict-choice.tsx';
import type { Conflict, Resolution } from '../data/merge-edit.ts';
import { useKeyspaceCheck } from '../keyspaces/keyspaces.ts';
import { type Fields, type Format, FormValues } from './form-values.ts';
import { useFreeze } from './freeze.ts';
import { useProblem } from './late-problems.tsx';
import { Modal } from './modal.tsx';
import { Problem } from './page.tsx';
import { ask, type Question } from './question.tsx';
import { Shell } from './shell.tsx';
import { compareWithStored, labelConflict, labelRefusal, type Stored } from './stored-fields.ts';

type Confirmation = Omit<Question, 'lines'> | undefined;

interface FormProps {
  readonly title: string;
  /** The label of the submit button. */
  readonly submit: string;
  /** Every form whose request can replace something has this. */
  readonly stored?: Stored;
  /** @param current the edited fields as they are stored at the time of saving */
  readonly toAction: (values: FormValues, current?: Fields) => Action;
  /** The question before the request; undefined if these values destroy nothing. */
  readonly toQuestion?: (values: FormValues, current?: Fields) => Confirmation;
  /** Gets the JSON of the response. */
  readonly onDone?: (result: unknown) => void;
  readonly children: (values: FormValues) => ComponentChildren;
}

interface FormButtonProps extends FormProps {
  /** The text of the button that opens the form. */
  readonly button: string;
  readonly class?: string;
  /** The accessible name, for one of many buttons with the same text. */
  readonly label?: string;
}

/** The open form. It outlives its button, which a failed poll or a changed list can remove. */
const opened = signal<{ readonly id: string; readonly form: FormProps } | undefined>(undefined);
effect(() => {
  void [key.value, parameters.value];
  opened.value = undefined;
});

/** A button that opens a form, which sends one request and stays open if that fails. */
export function FormButton({ button, class: style, label, ...form }: FormButtonProps) {
  const id = useMemo(randomId, []);
  useLayoutEffect(() => {
    // An edit keeps what it has begun with. Otherwise a poll would hide the change of another writer from the comparison.
    if (opened.peek()?.id === id && form.stored?.before === undefined) opened.value = { id, form };
  });
  return (
    <button type="button" class={style} aria-label={label} onClick={() => (opened.value = { id, form })}>
      {button}
    </button>
  );
}

export function FormLayer() {
  if (opened.value === undefined) return null;
  const { id, form } = opened.value;
  const close = (): void => {
    if (opened.peek()?.id === id) opened.value = undefined;
  };
  return <FormDialog key={id} {...form} onClose={close} />;
}

function FormDialog(props: FormProps & { readonly onClose: () => void }) {
  const { title, submit, stored, toAction, toQuestion, onDone, onClose, children } = props;
  const form = useRef<HTMLFormElement>(null);
  const values = useSignal(new FormValues());
  const problem = useProblem(title);
  const conflicts = useSignal<readonly Conflict[]>([]);
  const checkKeyspace = useKeyspaceCheck();
  const isBusy = useSignal(false);
  /** Until then, closing the form prevents the request. */
  const isSent = useSignal(false);
  const isClosed = useRef(false);
  const isChanged = useSignal(false);
  const freeze = useFreeze(isBusy.value);
  const close = (): void => {
    isClosed.current = true;
    onClose();
  };
  const read = (): FormValues => (values.value = new FormValues(form.current ?? undefined));
  useLayoutEffect(() => {
    read();
    // Fields come and go with the values of other fields, and untouched ones follow their defaults.
    const observer = new MutationObserver(read);
    observer.observe(form.current?.firstElementChild as Element, {
      childList: true,
      subtree: true,
      attributeFilter: ['value'],
    });
    return () => observer.disconnect();
  }, []);
  const forgetRefusal = (): void => {
    [problem.value, conflicts.value] = ['', []];
  };
  const save = async (resolution?: Resolution): Promise<void> => {
    const typed = read();
    const wanted = toAction(typed);
    const named = listNamedKeyspaces(wanted);
    const check = async () => {
      if (named.length > 0) await checkKeyspace((name) => named.includes(name));
      if (stored === undefined) return { values: typed, current: undefined, version: undefined };
      const found = await compareWithStored(stored, typed, wanted.body, resolution);
      conflicts.value = found.conflicts;
      if (found.conflicts.length === 0) return found;
      throw new Error(
        stored.before === undefined
          ? 'Not saved: one with this name exists already.'
          : 'Not saved: someone else has changed this since you opened the form.',
      );
    };
    let checked = await check();
    if (isClosed.current) return;
    const question = checked.values && toQuestion?.(checked.values, checked.current);
    if (question !== undefined) {
      const curl = toCurl(toAction(checked.values ?? typed, checked.current));
      // The focus returns to the submit button only if that is enabled.
      isBusy.value = false;
      if (!(await ask({ ...question, lines: { curl } }))) return;
      isBusy.value = true;
      // The answer can have taken any time.
      checked = await check();
      if (isClosed.current) return;
    }
    if (checked.values === undefined) return close();
    isSent.value = true;
    const owner = key.peek();
    const result = await perform(toAction(checked.values, checked.current), checked.version);
    // The button may have opened another form meanwhile, and the result is not for the next user of the tab.
    if (!isClosed.current) onClose();
    if (key.peek() === owner) onDone?.(result);
  };
  const send = (resolution?: Resolution): void => {
    if (isBusy.value) return;
    forgetRefusal();
    isBusy.value = true;
    void save(resolution)
      .catch((error: unknown) => {
        if (stored === undefined || !isOvertaken(error)) throw error;
        // Another save has come between the comparison and the request.
        isSent.value = false;
        return save(resolution);
      })
      .catch((error: unknown) => (problem.value = labelRefusal(describeError(error), form.current)))
      .finally(() => ([isBusy.value, isSent.value] = [false, false]));
  };
  const labelled = useMemo(
    () => conflicts.value.map((one) => labelConflict(one, form.current)),
    [conflicts.value],
  );
  return (
    <Modal title={title} isUnsaved={isChanged.value && !isSent.value} onClose={close}>
      <form
        ref={form}
        onInvalidCapture={forgetRefusal}
        onInput={() => {
          isChanged.value = true;
          if (conflicts.value.length > 0) forgetRefusal();
          read();
        }}
        onSubmit={(event) => {
          event.preventDefault();
          send();
        }}
      >
        <div class="fields" {...freeze}>
          {children(values.value)}
        </div>
        <Problem text={problem.value} />
        <ConflictChoice
          conflicts={labelled}
          onResolve={({ keeps }) => send({ conflicts: conflicts.value, keeps })}
        />
        <Shell curl={toCurl(toAction(values.value))} />
        <div class="buttons">
          <button type="button" disabled={isSent.value} onClick={close}>
            Cancel
          </button>
          <button type="submit" class="primary" disabled={isBusy.value}>
            {submit}
          </button>
        </div>
      </form>
    </Modal>
  );
}

function isOvertaken(error: unknown): boolean {
  return error instanceof ActionError && error.cause instanceof RequestError && error.cause.status === 412;
}

interface Labelled {
  readonly label: string;
  readonly name: string;
  readonly hint?: string | undefined;
}

interface FieldProps extends Labelled {
  readonly type?: 'number' | 'datetime-local' | 'date' | 'search';
  readonly initial?: string | undefined;
  readonly placeholder?: string;
  readonly required?: boolean;
  readonly format?: Format;
  readonly min?: number;
  readonly step?: number | 'any';
  /** Other values can be typed too. */
  readonly suggestions?: readonly string[];
}

export function Field({ label, hint, initial, suggestions, type, format, ...input }: FieldProps) {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <input
        id={id}
        type={type as 'text'}
        defaultValue={initial}
        pattern={format?.pattern}
        onInput={({ currentTarget }) =>
          currentTarget.setCustomValidity(
            currentTarget.validity.patternMismatch ? (format?.advice ?? '') : '',
          )
        }
        autocomplete="off"
        spellcheck={false}
        aria-describedby={hint === undefined ? undefined : `${id}-hint`}
        list={suggestions === undefined ? undefined : `${id}-list`}
        {...input}
      />
      {suggestions !== undefined && (
        <datalist id={`${id}-list`}>
          {suggestions.map((value) => (
            <option key={value} value={value} />
          ))}
        </datalist>
      )}
      {hint !== undefined && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

interface SelectProps extends Labelled {
  /** The text of each value. */
  readonly options: Readonly<Record<string, string>>;
  /** Default: the first option. */
  readonly initial?: string | undefined;
}

export function Select({ label, name, hint, options, initial }: SelectProps) {
  const id = useId();
  const chosen = useSignal(initial ?? Object.keys(options)[0]);
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <select
        id={id}
        name={name}
        value={chosen.value}
        aria-describedby={hint === undefined ? undefined : `${id}-hint`}
        onInput={({ currentTarget }) => (chosen.value = currentTarget.value)}
      >
        {Object.entries(options).map(([value, text]) => (
          <option key={value} value={value}>
            {text}
          </option>
        ))}
      </select>
      {hint !== undefined && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

interface ChoiceProps extends Labelled {
  /** For a radio button. Without it, the choice is a checkbox. */
  readonly value?: string;
  readonly initial?: boolean;
}

export function Choice({ label, name, hint, value, initial = false }: ChoiceProps) {
  const id = useId();
  return (
    <div class="choice">
      <input
        id={id}
        type={value === undefined ? 'checkbox' : ('radio' as 'checkbox')}
        name={name}
        value={value ?? 'on'}
        defaultChecked={initial}
        aria-describedby={hint === undefined ? undefined : `${id}-hint`}
      />
      <label for={id}>{label}</label>
      {hint !== undefined && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

interface RepeatedProps {
  /** What one row is: `grant`. */
  readonly noun: string;
  readonly max: number;
  readonly children: () => ComponentChildren;
}

/** One or more rows with the same fields, for `FormValues.all`. */
export function Repeated({ noun, max, children }: RepeatedProps) {
  const rows = useSignal<readonly number[]>([0]);
  const { value: ids } = rows;
  return (
    <>
      {ids.map((id, i) => (
        <div key={id} class="row" role="group" aria-label={`${noun} ${i + 1}`}>
          {children()}
          {ids.length > 1 && (
            <button
              type="button"
              class="quiet"
              aria-label={`Remove ${noun} ${i + 1}`}
              onClick={() => (rows.value = ids.filter((other) => other !== id))}
            >
              Remove
            </button>
          )}
        </div>
      ))}
      {ids.length < max && (
        <button type="button" class="link" onClick={() => (rows.value = [...ids, Math.max(...ids) + 1])}>
          Add another {noun}
        </button>
      )}
    </>
  );
}
