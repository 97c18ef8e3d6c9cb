import { RequestError } from '../api/request.ts';
import { readJson } from '../api/resource.ts';
import { type Conflict, mergeEdit, type Resolution, type Version } from '../data/merge-edit.ts';
import { type Fields, formatDuration, type FormValues } from './form-values.ts';

/** What is stored now, and its version for `If-Match`. Undefined: nothing is. */
export type Versioned<Content> =
  | { readonly content: Content; readonly version: number | undefined }
  | undefined;

/** What the request of a form would replace. */
export type Stored =
  /** The form edits it. `before` has the texts with which its inputs begin. */
  | { readonly before: Fields; readonly read: () => Promise<Versioned<Fields>> }
  /** The form creates it, with a request that also replaces one of the same name. */
  | { readonly before?: undefined; readonly read: (values: FormValues) => Promise<Versioned<object>> };

interface Comparison {
  readonly conflicts: readonly Conflict[];
  /** What to save if there are no conflicts; undefined if the user keeps what is stored. */
  readonly values: FormValues | undefined;
  readonly current?: Fields | undefined;
  /** The version with which it has been compared; 0: nothing is stored. */
  readonly version?: number | undefined;
}

/**
 * Applies the inputs that the user has changed to what is stored now.
 *
 * @param body of the form's request @throws RequestError
 */
export async function compareWithStored(
  stored: Stored,
  values: FormValues,
  body: object | undefined,
  resolution: Resolution | undefined,
): Promise<Comparison> {
  if (stored.before === undefined) {
    const existing = await stored.read(values);
    const { conflicts, merged } = mergeEdit(
      undefined,
      toVersion(body ?? {}),
      existing && toVersion(existing.content),
      resolution,
    );
    return { conflicts, values: merged && values, version: existing ? existing.version : 0 };
  }
  const { content: current, version } = (await stored.read()) ?? { version: 0 };
  const [before, mine] = [stored.before, values.over(stored.before)].map(toVersion);
  const { conflicts, merged } = mergeEdit(before, mine, current && toVersion(current), resolution);
  return { conflicts, values: merged && values.with(JSON.parse(merged.text) as Fields), current, version };
}

function toVersion(content: object): Version {
  return { text: JSON.stringify(content, undefined, 2), contentType: 'application/json' };
}

/** A conflict with the label and the texts of its input. */
export function labelConflict(conflict: Conflict, form: HTMLFormElement | null): Conflict {
  const { field, mine = '""', stored = '""' } = conflict;
  if (field === undefined) return conflict;
  const input = form?.elements.namedItem(field) as HTMLInputElement | null | undefined;
  const toText = (json: string): string =>
    (JSON.parse(json) as string) || (input?.type === 'checkbox' ? 'off' : '(empty)');
  return { field: input?.labels?.[0]?.textContent ?? field, mine: toText(mine), stored: toText(stored) };
}

/** The refusal of a member of the request, with the label of the input that has its name, or spells it. */
export function labelRefusal(text: string, form: HTMLFormElement | null): string {
  const [head, member] = /^Bad request: (?:\w+\.)*(\w+): /.exec(text) ?? [];
  if (head === undefined || member === undefined) return text;
  const toLetters = (name: string): string => name.replaceAll(/[^a-z]/gi, '').toLowerCase();
  const label = [...(form?.querySelectorAll('label') ?? [])].find(({ control, textContent }) =>
    [control?.getAttribute('name') ?? '', textContent].map(toLetters).includes(toLetters(member)),
  );
  if (label === undefined) return text;
  const toDuration = (ms: string): string => formatDuration(Number(ms.replaceAll(',', '')));
  const rule = text.slice(head.length);
  return `Not saved: “${label.textContent}”: ${member.endsWith('_ms') ? rule.replace(/\d[\d,]*$/, toDuration) : rule}`;
}

/** @throws RequestError */
export async function readStored<T extends { readonly version?: number; readonly revision?: number }, Picked>(
  path: string,
  pick: (found: T) => Picked,
): Promise<Versioned<Picked>> {
  try {
    const found = await readJson<T>(path);
    return { content: pick(found), version: found.version ?? found.revision };
  } catch (error) {
    if (error instanceof RequestError && error.status === 404) return undefined;
    throw error;
  }
}
