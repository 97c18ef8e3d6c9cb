/**
 * The operation `assign` replaces a value, and keeps the members that its writer does not know where their place is certain. Otherwise it
 * is refused. So an old version of an application cannot erase the fields of a new one, wherever its value has come from (ADR 0159).
 */
import { Char } from '@holdfast/json';
import type { WorkBudget } from '../value/work-budget.ts';
import { enterAlternatives } from './alternatives.ts';
import { listCarriedNames } from './carried-members.ts';
import { isCarried, listMembers, type Part } from './json-part.ts';
import type { AssignOperation } from './json-patch-parser.ts';
import { COMMA, join } from './json-text.ts';
import {
  buildTree,
  type IsHidden,
  listObjects,
  outline,
  outlineAllHidden,
  outlineHidden,
  outlineWhole,
  refuse,
  type Tree,
} from './json-tree.ts';
import { isShadowed } from './known-members.ts';
import { type Changes, checkMoves, groupBy } from './moves.ts';
import { PatchError } from './patch-error.ts';

/** Its result is the text that replaces the written value, or undefined if that stays as it is. */
type Merge = Generator<undefined, Uint8Array | undefined, undefined>;

interface Run extends Changes {
  readonly budget: WorkBudget;
}

/**
 * The value with the unknown members of the one that it replaces. It yields where its caller can pause.
 *
 * @throws PatchError if they cannot be kept; CostError
 */
export function* keepUnknownMembers(
  old: Uint8Array,
  { value, known, carried, isPartial }: AssignOperation,
  budget: WorkBudget,
): Generator<undefined, Uint8Array, undefined> {
  if (isPartial && old[0] !== Char.openObject)
    throw new PatchError('inapplicable', 'a partial assignment needs an object');
  const root = { json: value, start: 0, end: value.length, name: -1, carried };
  const given = value[0] === Char.openObject ? listMembers(root, budget) : undefined;
  const carriedNames = listCarriedNames(carried);
  let hasDoubts = false;
  const isHidden: IsHidden = (name, { members, fitting, isRoot }, knowing) => {
    // A member of the value is known at the top level, except to another alternative of a union.
    const next = isRoot && known.anyOf === undefined ? given?.get(name) : undefined;
    if (next !== undefined) return isCarried(next);
    if (knowing === 0 || fitting.some((one) => isShadowed(one, name, members))) return true;
    hasDoubts ||= knowing < fitting.length;
    return knowing < fitting.length && carriedNames.has(name);
  };
  const whole = { json: old, start: 0, end: old.length, name: -1, carried: undefined };
  const stored = yield* buildTree(whole, [known], isHidden, budget);
  if (!stored.hasHidden && !hasDoubts && carried === undefined) return value;
  // Usually only the top level has hidden members. Then nothing within it can get lost.
  const isFlat =
    !hasDoubts &&
    given !== undefined &&
    [...given.values()].every((member) => typeof member.carried !== 'object') &&
    [...stored.children.values()].every(({ hasHidden }) => !hasHidden);
  const written = yield* buildTree(root, [known], () => false, budget, undefined, isFlat);
  const run: Run = { removed: new Set(), added: new Set(), replaced: new Map(), budget };
  if (isFlat && stored.kind === 'object' && !isOtherAlternative(stored, written))
    return rewriteObject(written, listKept(stored, written, budget)) ?? value;
  const merged = yield* merge(stored, written, run);
  // The top level of a partial value says nothing about the object.
  if (isPartial) run.replaced.delete(written);
  checkMoves(listObjects(stored).slice(isPartial ? 1 : 0), run, budget);
  return merged ?? value;
}

function* merge(old: Tree | undefined, value: Tree | undefined, run: Run): Merge {
  if (old !== undefined && value !== undefined && old.kind === value.kind) {
    if (old.kind === 'array') return yield* mergeArrays(old, value, run);
    if (old.kind === 'object' && !isOtherAlternative(old, value)) return yield* mergeObjects(old, value, run);
    if (old.kind === 'opaque' && outline(old, run.budget) === outline(value, run.budget)) return undefined;
  }
  for (const object of old ? listObjects(old) : []) run.removed.add(object);
  for (const object of value ? listObjects(value) : []) run.added.add(object);
  if (value?.kind === 'opaque' || (value?.kind === 'object' && old?.kind === 'object'))
    run.replaced.set(value, old ?? value);
  return undefined;
}

function isOtherAlternative({ known: before }: Tree, { known: after }: Tree): boolean {
  return (
    before.length > 0 &&
    after.length > 0 &&
    new Set([...before, ...after]).size === before.length + after.length
  );
}

/** The texts of the stored members that stay, by name. @throws PatchError */
function listKept(old: Tree, value: Tree, budget: WorkBudget): Map<string, Uint8Array> {
  const kept = new Map([...old.hidden].filter(([name]) => !value.children.has(name)));
  // A stored member that the model knows in this place can be a carried one all the same, as in a record whose model omits entries.
  for (const [name, { part }] of old.children) if (value.hidden.has(name)) kept.set(name, part);
  if (value.hidden.size > 0) {
    // They prove that the value is a copy of this object, and not of another one or an earlier state.
    if (outlineHidden(kept, budget) !== outlineHidden(value.hidden, budget)) {
      const toText = (member: Part | undefined): string | undefined => member && outlineWhole(member, budget);
      const differs = ([name]: [string, Part]): boolean =>
        toText(kept.get(name)) !== toText(value.hidden.get(name));
      throw refuse(old, [...kept, ...value.hidden].find(differs)?.[1]);
    }
  } else {
    const isRefused =
      old.known.length === 0
        ? old.hidden.size > 0
        : old.known.some(({ others }) => others === 'refused') && kept.size > 0;
    if (isRefused) throw refuse(old, kept.values().next().value);
  }
  return new Map([...kept].map(([name, member]) => [name, textOf(member)]));
}

function* mergeObjects(old: Tree, value: Tree, run: Run): Merge {
  yield;
  const { budget } = run;
  const texts = listKept(old, value, budget);
  for (const [name, member] of old.children) {
    if (value.children.has(name) || texts.has(name)) continue;
    if (enterAlternatives(old.known, name).length < old.known.length) throw refuse(old, member.part);
    yield* merge(member, undefined, run);
  }
  for (const [name, next] of value.children) {
    const merged = yield* merge(old.children.get(name), next, run);
    const { json, name: at, start } = next.part;
    if (merged !== undefined) texts.set(name, join([json.subarray(at, start), merged]));
  }
  if (value.hidden.size === 0 && outline(old, budget) !== outline(value, budget))
    run.replaced.set(value, old);
  return rewriteObject(value, texts);
}

/** @param texts replace its members, and include all that it carries */
function rewriteObject(value: Tree, texts: ReadonlyMap<string, Uint8Array>): Uint8Array | undefined {
  if (texts.size === 0) return undefined;
  const written = [...value.children].map(([name, { part }]) => [name, textOf(part)] as const);
  const parts = [...new Map([...written, ...texts]).values()].flatMap((text) => [COMMA, text]);
  const { json, start, end } = value.part;
  return join([json.subarray(start, start + 1), ...parts.slice(1), json.subarray(end - 1, end)]);
}

/** Elements have no identity. So only an unchanged one is paired, and only if it does not matter which of the equal ones it is. */
function* mergeArrays(old: Tree, value: Tree, run: Run): Merge {
  const toKnown = (element: Tree): string => outline(element, run.budget);
  const wholes = new Map<Tree, string>();
  for (const element of [...old.children.values(), ...value.children.values()]) {
    yield;
    wholes.set(element, `${toKnown(element)} ${outlineAllHidden(element, run.budget)}`);
  }
  const toWhole = (element: Tree): string => wholes.get(element) ?? '';
  const unpaired = new Set(old.children.values());
  const partners = new Map<Tree, Tree>();
  for (const isCarrier of [true, false]) {
    yield;
    const toKey = isCarrier ? toWhole : toKnown;
    const stored = groupBy(unpaired, toKey);
    const seeking = [...value.children.values()].filter(({ hasHidden }) => hasHidden === isCarrier);
    for (const [key, elements] of groupBy(seeking, toKey)) {
      const equal = stored.get(key) ?? [];
      const holder = isCarrier ? undefined : equal.find(({ hasHidden }) => hasHidden);
      if (holder && (elements.length > equal.length || new Set(equal.map(toWhole)).size > 1))
        throw refuse(holder);
      for (const [at, partner] of equal.slice(0, elements.length).entries()) {
        partners.set(elements[at], partner);
        unpaired.delete(partner);
      }
    }
  }
  for (const element of unpaired) yield* merge(element, undefined, run);
  const { json, start, end } = value.part;
  const parts: Uint8Array[] = [];
  let from = start;
  for (const element of value.children.values()) {
    const partner = partners.get(element);
    const merged = partner?.hasHidden === false ? undefined : yield* merge(partner, element, run);
    if (merged === undefined) continue;
    parts.push(json.subarray(from, element.part.start), merged);
    from = element.part.end;
  }
  return parts.length === 0 ? undefined : join([...parts, json.subarray(from, end)]);
}

function textOf({ json, name, end }: Part): Uint8Array {
  return json.subarray(name, end);
}
