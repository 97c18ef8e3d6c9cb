/** Elements of arrays have no identity. So the operation `assign` finds the stored one of a written one by its members. */
import { Char } from '@holdfast/json';
import type { WorkBudget } from '../value/work-budget.ts';
import {
  type Alternatives,
  enterAlternatives,
  enterItems,
  KNOWS_ALL,
  selectAlternatives,
} from './alternatives.ts';
import { isCarried, listElements, listMembers, type Part, readScalar } from './json-part.ts';
import { enterMember, type KnownMembers } from './known-members.ts';

interface UnknownMember {
  readonly name: string;
  readonly text: string;
  readonly isCarried: boolean;
}

/** An object within an element. */
interface Holder {
  readonly known: KnownMembers;
  readonly unknown: readonly UnknownMember[];
}

interface Findings {
  readonly holders: Holder[];
  /** The texts of all unknown members. */
  readonly unknown: string[];
  /** Whether the writer has changed it since it has read it; undefined if it carries nothing. */
  isEdited: boolean | undefined;
}

interface Element extends Readonly<Findings> {
  readonly part: Part;
  /** Equal for two elements that the writer cannot tell apart. */
  readonly outline: string;
}

const byUnknown = ({ unknown }: Element): string => unknown.toSorted().join(',');
const byKnown = ({ outline }: Element): string => outline;
const hasUnknown = ({ unknown }: Element): boolean => unknown.length > 0;

/** The most certain first: which written elements look for a stored one, and what must be equal. */
const ROUNDS: readonly (readonly [(written: Element) => boolean, (element: Element) => string])[] = [
  [hasUnknown, (element) => `${byKnown(element)} ${byUnknown(element)}`],
  [({ isEdited }) => isEdited === false, byKnown],
  [hasUnknown, byUnknown],
  [() => true, byKnown],
];

/**
 * The stored element of each written one that has one. It yields where its caller can pause.
 *
 * @returns undefined if a written element without one could be a stored one that has lost its unknown members, or has outdated ones
 */
export function* pairElements(
  old: Part,
  value: Part,
  known: Alternatives,
  budget: WorkBudget,
): Generator<undefined, ReadonlyMap<Part, Part> | undefined, undefined> {
  const pairs = new Map<Part, Part>();
  let stored = yield* describeElements(old, known, budget);
  if (value.carried === undefined && !stored.some(hasUnknown)) return pairs;
  let written = yield* describeElements(value, known, budget);
  for (const [isSeeking, toKey] of ROUNDS) {
    if (!written.some(isSeeking)) continue;
    yield;
    const unpaired = new Map<string, Element[]>();
    for (const element of stored.toReversed()) append(unpaired, toKey(element), element);
    for (const element of written.filter(isSeeking)) {
      const partner = unpaired.get(toKey(element))?.pop();
      if (partner !== undefined) pairs.set(element.part, partner.part);
    }
    const taken = new Set(pairs.values());
    stored = stored.filter(({ part }) => !taken.has(part));
    written = written.filter(({ part }) => !pairs.has(part));
  }
  const after = listByPlace(written);
  for (const [place, before] of listByPlace(stored)) {
    const { objects = 0, members } = after.get(place) ?? {};
    for (const [name, values] of before.members) {
      const current = new Set(values.map(({ text }) => text));
      const kept = members?.get(name)?.filter((one) => !one.isCarried || current.has(one.text)).length ?? 0;
      // With fewer objects than before, the members may have been removed together with their objects.
      if (kept < Math.min(values.length, objects)) return undefined;
    }
  }
  return pairs;
}

/** Equal for two values that differ only in their spelling. */
export function outlineWhole(part: Part, budget: WorkBudget): string {
  return outline(part, KNOWS_ALL, createFindings(), budget);
}

function* describeElements(
  array: Part,
  known: Alternatives,
  budget: WorkBudget,
): Generator<undefined, readonly Element[], undefined> {
  const elements: Element[] = [];
  const parts = listElements(array, budget);
  const items = enterItems(known, parts.length, budget);
  for (const part of parts) {
    yield;
    const found = createFindings();
    const text = outline(part, items, found, budget);
    elements.push({
      part,
      outline: text,
      holders: found.holders,
      unknown: found.unknown,
      isEdited: found.isEdited,
    });
  }
  return elements;
}

/** The text of the known members, in the order of their names. It omits `null`, which a model can write for an absent member. */
function outline(part: Part, known: Alternatives, found: Findings, budget: WorkBudget): string {
  const { json, start, end } = part;
  if (json[start] === Char.openArray) {
    const parts = listElements(part, budget);
    const items = enterItems(known, parts.length, budget);
    return `[${parts.map((item) => outline(item, items, found, budget)).join(',')}]`;
  }
  if (json[start] !== Char.openObject) return readScalar(json, start, end);
  const members = listMembers(part, budget);
  const selected = selectAlternatives(known, members, budget);
  const texts: string[] = [];
  const unknown: UnknownMember[] = [];
  for (const [name, member] of members) {
    const inner = enterAlternatives(selected, name);
    if (isCarried(member)) found.isEdited ||= member.carried === 'edited';
    // Of an object that fits no alternative, nothing is known.
    if (isCarried(member) || inner.length < Math.max(1, selected.length)) {
      const text = outlineWhole(member, budget);
      unknown.push({ name, text, isCarried: isCarried(member) });
      found.unknown.push(`${name.length} ${name}${text}`);
    } else if (json[member.start] !== Char.lowerN)
      texts.push(`${name.length} ${name}${outline(member, inner, found, budget)}`);
  }
  for (const one of selected) {
    const own = unknown.filter(({ name }) => enterMember(one, name) === undefined);
    found.holders.push({ known: one, unknown: own });
  }
  return `{${texts.toSorted().join(',')}}`;
}

function createFindings(): Findings {
  return { holders: [], unknown: [], isEdited: undefined };
}

/** For each place within the elements: the number of objects, and the values of each unknown member. */
function listByPlace(
  elements: readonly Element[],
): ReadonlyMap<
  KnownMembers,
  { readonly objects: number; readonly members: ReadonlyMap<string, UnknownMember[]> }
> {
  const places = new Map<KnownMembers, { objects: number; readonly members: Map<string, UnknownMember[]> }>();
  for (const { known, unknown } of elements.flatMap(({ holders }) => holders)) {
    const place = places.get(known) ?? { objects: 0, members: new Map<string, UnknownMember[]>() };
    places.set(known, place);
    place.objects++;
    for (const member of unknown) append(place.members, member.name, member);
  }
  return places;
}

function append<T>(lists: Map<string, T[]>, key: string, item: T): void {
  const list = lists.get(key) ?? [];
  lists.set(key, list);
  list.push(item);
}
