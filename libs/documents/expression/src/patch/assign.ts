/**
 * The operation `assign` replaces a value, but never removes or changes a member that its writer does not know. So an old version of
 * an application cannot erase the fields of a new one, wherever its value has come from (ADR 0159).
 */
import { Char } from '@holdfast/json';
import type { WorkBudget } from '../value/work-budget.ts';
import {
  type Alternatives,
  enterAlternatives,
  enterItems,
  KNOWS_ALL,
  knowsAll,
  selectAlternatives,
} from './alternatives.ts';
import { outlineWhole, pairElements } from './element-pairs.ts';
import { isCarried, listMembers, type Members, type Part } from './json-part.ts';
import type { AssignOperation } from './json-patch-parser.ts';
import { COMMA, join } from './json-text.ts';
import { PatchError } from './patch-error.ts';

/** Its result is the text that replaces the written value, or undefined if that stays as it is. */
type Merge = Generator<undefined, Uint8Array | undefined, undefined>;

/**
 * The value with the unknown members of the one that it replaces. It yields where its caller can pause.
 *
 * @throws PatchError if they cannot be kept; CostError
 */
export function* keepUnknownMembers(
  old: Uint8Array,
  { value, known, carried }: AssignOperation,
  budget: WorkBudget,
): Generator<undefined, Uint8Array, undefined> {
  const stored = { json: old, start: 0, end: old.length, name: -1, carried: undefined };
  const written = { json: value, start: 0, end: value.length, name: -1, carried };
  return (yield* merge(stored, written, [known], budget)) ?? value;
}

function* merge(old: Part, value: Part, known: Alternatives, budget: WorkBudget): Merge {
  const opening = old.json[old.start];
  if (opening !== value.json[value.start] || (knowsAll(known) && value.carried === undefined))
    return undefined;
  if (opening === Char.openArray) return yield* mergeArrays(old, value, known, budget);
  return opening === Char.openObject ? yield* mergeObjects(old, value, known, budget) : undefined;
}

function* mergeObjects(old: Part, value: Part, known: Alternatives, budget: WorkBudget): Merge {
  yield;
  const stored = listMembers(old, budget);
  const written = listMembers(value, budget);
  const before = selectAlternatives(known, stored, budget);
  const after = selectAlternatives(known, written, budget);
  if (before.length === 0 && stored.size > 0)
    throw erases('a stored object fits no alternative of the model. Use a patch');
  if (
    before !== after &&
    after.length > 0 &&
    new Set([...before, ...after]).size === before.length + after.length
  )
    return switchAlternative(stored, value, written, budget);
  /** The new texts of members; undefined removes one. */
  const changes = new Map<string, Uint8Array | undefined>();
  if (value.carried !== undefined)
    for (const [name, member] of written) if (isCarried(member)) changes.set(name, undefined);
  for (const [name, member] of stored) {
    const next = written.get(name);
    if (next !== undefined && !isCarried(next)) {
      if (member.json[member.start] !== Char.openObject && member.json[member.start] !== Char.openArray)
        continue;
      const inner = enterAlternatives(before, name);
      const merged = yield* merge(member, next, inner.length === 0 ? KNOWS_ALL : inner, budget);
      if (merged !== undefined) changes.set(name, join([next.json.subarray(next.name, next.start), merged]));
    } else if (next !== undefined || isKept(before, name)) changes.set(name, textOf(member));
  }
  return rewriteObject(value, written, changes);
}

/** Whether a stored member stays although the value lacks it. @throws PatchError */
function isKept(known: Alternatives, name: string): boolean {
  const knowing = enterAlternatives(known, name).length;
  if (knowing === known.length) return false;
  if (knowing > 0)
    throw erases(
      'a stored object fits several alternatives of a union, and only some know a member that the value lacks. Give each alternative a literal tag, or use a patch',
    );
  if (known.some(({ others }) => others === 'refused'))
    throw erases(
      'the stored value has a member that the model neither knows nor could keep. Write back the objects that the model has read, or use a patch',
    );
  return true;
}

/** The unknown members belong to the old alternative, also where a copy of its object has carried them along. */
function switchAlternative(
  stored: Members,
  value: Part,
  written: Members,
  budget: WorkBudget,
): Uint8Array | undefined {
  const changes = new Map<string, undefined>();
  for (const [name, member] of written) {
    const old = isCarried(member) ? stored.get(name) : undefined;
    if (old !== undefined && outlineWhole(old, budget) === outlineWhole(member, budget))
      changes.set(name, undefined);
  }
  return rewriteObject(value, written, changes);
}

function rewriteObject(
  { json, start, end }: Part,
  members: Members,
  changes: ReadonlyMap<string, Uint8Array | undefined>,
): Uint8Array | undefined {
  if (changes.size === 0) return undefined;
  const texts = new Map<string, Uint8Array | undefined>();
  for (const [name, member] of members) texts.set(name, textOf(member));
  for (const [name, text] of changes) texts.set(name, text);
  const parts = [...texts.values()].flatMap((text) => (text === undefined ? [] : [COMMA, text]));
  return join([json.subarray(start, start + 1), ...parts.slice(1), json.subarray(end - 1, end)]);
}

function* mergeArrays(old: Part, value: Part, known: Alternatives, budget: WorkBudget): Merge {
  const items = enterItems(known, 0, budget);
  if (knowsAll(items)) return undefined;
  const pairs = yield* pairElements(old, value, known, budget);
  if (pairs === undefined)
    throw erases(
      'it changes or replaces an element of an array, which has members that the model does not know. Read the value again, and change a copy of that element. To replace it, remove it in one write and add the new one in another, or use a patch',
    );
  const parts: Uint8Array[] = [];
  let from = value.start;
  for (const [element, partner] of [...pairs].toSorted(([a], [b]) => a.start - b.start)) {
    const merged = yield* merge(partner, element, items, budget);
    if (merged === undefined) continue;
    parts.push(value.json.subarray(from, element.start), merged);
    from = element.end;
  }
  return parts.length === 0 ? undefined : join([...parts, value.json.subarray(from, value.end)]);
}

function textOf({ json, name, end }: Part): Uint8Array {
  return json.subarray(name, end);
}

function erases(reason: string): PatchError {
  return new PatchError('inapplicable', `the write would erase data: ${reason}`);
}
