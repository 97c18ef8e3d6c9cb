import { useSignal } from '@preact/signals';
import { useId, useLayoutEffect, useRef } from 'preact/hooks';
import type { Violation } from '../api/request.ts';
import { useDraft } from '../parts/drafts.ts';
import { visibleText } from '../parts/format.ts';
import { displayText } from '../parts/json-text.ts';
import { type Field, type FieldType, findType, splitPointer } from './fields.ts';
import { isValidJson } from './value-forms.ts';

type Kind = FieldType | 'null' | 'missing';
const KINDS: readonly Kind[] = ['string', 'number', 'boolean', 'json', 'null', 'missing'];
export const HINTS: { readonly [kind in Kind]?: string } = {
  number: 'Enter a number, such as 12.5.',
  boolean: 'Choose true or false.',
  json: 'Enter valid JSON.',
};

interface Draft {
  readonly kind: Kind;
  readonly text: string;
}

interface FieldInputProps {
  readonly field: Field;
  /** The JSON text when the input appears; undefined if the document lacks the field. */
  readonly initial: string | undefined;
  /** Shown if it is within this field. */
  readonly violation: Violation | undefined;
  readonly autofocus?: boolean;
  /** While the input is not valid, its form cannot be submitted. */
  readonly onChange: (json: string | undefined, isValid: boolean) => void;
}

function toDraft(json: string | undefined): Draft {
  if (json === undefined || json === 'null') return { kind: json ?? 'missing', text: '' };
  // Browsers change or hide such characters in a text field.
  const isPlain = json.startsWith('"') && !/(?![\n\t])[\p{Cc}\p{Cs}]/u.test(displayText(json));
  if (json.startsWith('"'))
    return isPlain ? { kind: 'string', text: displayText(json) } : { kind: 'json', text: json };
  return { kind: findType(json) ?? 'json', text: json };
}

function toJson({ kind, text }: Draft): string | undefined {
  if (kind === 'string') return JSON.stringify(text);
  return kind === 'missing' ? undefined : kind === 'null' ? 'null' : text.trim();
}

function isValid({ kind, text }: Draft): boolean {
  return !(kind in HINTS) || (isValidJson(text) && (kind === 'json' || findType(text.trim()) === kind));
}

/** One field of a document, with a choice of its type. Its text is never converted, so a number keeps its digits. */
export function FieldInput({ field, initial, violation, autofocus = false, onChange }: FieldInputProps) {
  const id = useId();
  const draft = useSignal(toDraft(initial));
  const hasLines = useRef(draft.peek().text.includes('\n')).current;
  const host = useRef<HTMLDivElement>(null);
  const { kind, text } = draft.value;
  const isEmpty = kind === 'null' || kind === 'missing';
  /** What typing makes of an empty field. */
  const typed = isEmpty ? (field.type ?? 'string') : kind;
  const change = (next: Draft): void => {
    draft.value = next;
    onChange(toJson(next), isValid(next));
  };
  useDraft(!isValid(draft.value));
  const place = violation && splitPointer(violation.pointer);
  const error = place?.name === field.name ? `${place.rest} ${violation?.message}`.trim() : undefined;
  const findControl = () => host.current?.querySelector<HTMLInputElement>('.control');
  useLayoutEffect(() => findControl()?.setCustomValidity(isValid(draft.value) ? '' : (HINTS[kind] ?? '')));
  useLayoutEffect(() => {
    // The form is inert until its request has ended.
    if (error === undefined) return;
    requestAnimationFrame(() => {
      findControl()?.focus();
      host.current?.scrollIntoView({ block: 'nearest' });
    });
  }, [violation]);
  const control = {
    id,
    class: 'control',
    autofocus,
    value: isEmpty ? '' : text,
    'aria-invalid': error !== undefined,
    'aria-describedby': error === undefined ? undefined : `${id}-error`,
    onInput: ({ currentTarget }: { readonly currentTarget: { readonly value: string } }) =>
      change({ kind: typed, text: currentTarget.value }),
  };
  const placeholder = isEmpty ? kind : '';
  const name = visibleText(field.name) || '""';
  return (
    <div ref={host} class="field-input">
      <span>
        <label for={id}>{name}</label>
        {field.isRequired === true && <small> required</small>}
      </span>
      <select
        aria-label={`Type of ${name}`}
        value={kind}
        onChange={({ currentTarget }) => change({ kind: currentTarget.value as Kind, text })}
      >
        {KINDS.map((one) => (
          <option key={one}>{one}</option>
        ))}
      </select>
      {typed === 'boolean' ? (
        <select {...control}>
          <option value="" disabled>
            {placeholder}
          </option>
          <option>true</option>
          <option>false</option>
        </select>
      ) : typed === 'json' || hasLines ? (
        <textarea {...control} rows={3} placeholder={placeholder} spellcheck={false} />
      ) : (
        <input
          {...control}
          list={`${id}-list`}
          placeholder={placeholder}
          autocomplete="off"
          spellcheck={false}
        />
      )}
      <datalist id={`${id}-list`}>
        {field.choices?.map((json) => (
          <option key={json} value={displayText(json)} />
        ))}
      </datalist>
      {error !== undefined && (
        <p id={`${id}-error`} class="problem">
          {error}
        </p>
      )}
    </div>
  );
}
