/**
 * The operation `assign` replaces a value, but never removes a member that its writer does not know. So an old version of an
 * application cannot erase the fields of a new one, wherever its value has come from (ADR 0159).
 */
import { keyText } from '@holdfast/io';
import { Char, findEnd, visitItems } from '@holdfast/json';
import type { WorkBudget } from '../value/work-budget.ts';
import { COMMA, join } from './json-text.ts';
import { enterMember, isKnown, type KnownMembers, readName } from './known-members.ts';
import { PatchError } from './patch-error.ts';

/** Steps for each member or element that is listed, beyond one for each of its bytes. */
const ITEM_STEPS = 30;

/** The value `[start, end)` of a text. As a member, it begins at its name. */
interface Part {
  readonly json: Uint8Array;
  readonly start: number;
  readonly end: number;
  readonly name: number;
}

/** An object within an element of an array, with the names of its unknown members. */
interface Holder {
  readonly known: KnownMembers;
  readonly unknown: readonly string[];
}

interface Element {
  readonly part: Part;
  /** Equal for two elements that the writer cannot tell apart. */
  readonly outline: string;
  readonly holders: readonly Holder[];
}

/**
 * The value with the unknown members of the one that it replaces. It yields where its caller can pause.
 *
 * @throws PatchError if they cannot be kept; CostError
 */
export function* keepUnknownMembers(
  old: Uint8Array,
  value: Uint8Array,
  known: KnownMembers | undefined,
  budget: WorkBudget,
): Generator<undefined, Uint8Array, undefined> {
  const merge = new Merge(budget);
  const [stored, written] = [old, value].map((json) => ({ json, start: 0, end: json.length, name: -1 }));
  yield* merge.compare(stored, written, known);
  return merge.apply(value);
}

class Merge {
  readonly #budget: WorkBudget;
  /** The kept members, each with the position in the new value before which it belongs. */
  readonly #kept: { readonly at: number; readonly parts: readonly Uint8Array[] }[] = [];

  constructor(budget: WorkBudget) {
    this.#budget = budget;
  }

  *compare(old: Part, value: Part, known: KnownMembers | undefined): Generator<undefined, void, undefined> {
    const opening = old.json[old.start];
    if (known === undefined || opening !== value.json[value.start]) return;
    if (opening === Char.openArray && known.items !== undefined) yield* this.#pair(old, value, known.items);
    if (opening !== Char.openObject) return;
    yield;
    const members = this.#listMembers(value);
    let isEmpty = members.size === 0;
    for (const [name, member] of this.#listMembers(old)) {
      const next = members.get(name);
      const inner = enterMember(known, name);
      if (next !== undefined && inner !== undefined) yield* this.compare(member, next, inner);
      if (next !== undefined || isKnown(known, name)) continue;
      if (known.others === 'refused')
        throw erases('the stored value has a member that the model neither knows nor could keep');
      const text = old.json.subarray(member.name, member.end);
      this.#kept.push({ at: value.end - 1, parts: isEmpty ? [text] : [COMMA, text] });
      isEmpty = false;
    }
  }

  apply(value: Uint8Array): Uint8Array {
    if (this.#kept.length === 0) return value;
    let from = 0;
    const parts = this.#kept
      .toSorted((a, b) => a.at - b.at)
      .flatMap(({ at, parts: member }) => [value.subarray(from, (from = at)), ...member]);
    return join([...parts, value.subarray(from)]);
  }

  /** Elements have no identity, so one keeps its unknown members only if its known ones are unchanged, or if it brings them along. */
  *#pair(old: Part, value: Part, known: KnownMembers): Generator<undefined, void, undefined> {
    const stored = yield* this.#listElements(old, known);
    if (!stored.some(hasUnknown)) return;
    const unpaired = new Map<string, Element[]>();
    for (const element of stored.toReversed()) {
      const equal = unpaired.get(element.outline) ?? [];
      unpaired.set(element.outline, equal);
      equal.push(element);
    }
    const changed: Element[] = [];
    for (const element of yield* this.#listElements(value, known)) {
      const partner = hasUnknown(element) ? undefined : unpaired.get(element.outline)?.pop();
      if (partner === undefined) changed.push(element);
      else yield* this.compare(partner.part, element.part, known);
    }
    const after = countMembers(changed);
    for (const [place, before] of countMembers([...unpaired.values()].flat())) {
      const { objects = 0, names } = after.get(place) ?? {};
      // With fewer objects than before, the members may have been removed together with their objects.
      for (const [name, count] of before.names)
        if ((names?.get(name) ?? 0) < Math.min(count, objects))
          throw erases('it changes an element of an array, which has members that the model does not know');
    }
  }

  *#listElements(array: Part, known: KnownMembers): Generator<undefined, Element[], undefined> {
    const elements: Element[] = [];
    for (const part of this.#listItems(array)) {
      yield;
      const holders: Holder[] = [];
      elements.push({ part, outline: this.#outline(part, known, holders), holders });
    }
    return elements;
  }

  /** The text of the known members, in the order of their names. It omits `null`, which a model can write for an absent member. */
  #outline(part: Part, known: KnownMembers | undefined, holders: Holder[]): string {
    const { json, start, end } = part;
    if (json[start] === Char.openArray) {
      const items = this.#listItems(part).map((item) => this.#outline(item, known?.items, holders));
      return `[${items.join(',')}]`;
    }
    if (json[start] !== Char.openObject) return keyText(json.subarray(start, end));
    const texts: string[] = [];
    const unknown: string[] = [];
    for (const [name, member] of this.#listMembers(part)) {
      if (known !== undefined && !isKnown(known, name)) unknown.push(name);
      else if (json[member.start] !== Char.lowerN)
        texts.push(
          `${name.length} ${name}${this.#outline(member, known && enterMember(known, name), holders)}`,
        );
    }
    if (known !== undefined) holders.push({ known, unknown });
    return `{${texts.toSorted().join(',')}}`;
  }

  /** Of members with the same name, the last one counts. */
  #listMembers(object: Part): ReadonlyMap<string, Part> {
    const members = new Map<string, Part>();
    this.#visit(object, (part, nameEnd) => members.set(readName(part.json, part.name, nameEnd), part));
    return members;
  }

  #listItems(array: Part): readonly Part[] {
    const items: Part[] = [];
    this.#visit(array, (part) => items.push(part));
    return items;
  }

  #visit({ json, start, end }: Part, onItem: (part: Part, nameEnd: number) => void): void {
    this.#budget.charge(end - start);
    visitItems(json, start, (value, name, nameEnd) => {
      this.#budget.charge(ITEM_STEPS);
      const part = { json, start: value, end: findEnd(json, value), name };
      onItem(part, nameEnd);
      return part.end;
    });
  }
}

function hasUnknown({ holders }: Element): boolean {
  return holders.some(({ unknown }) => unknown.length > 0);
}

/** For each place within the elements: the number of objects, and of those with each unknown member. */
function countMembers(
  elements: readonly Element[],
): ReadonlyMap<KnownMembers, { readonly objects: number; readonly names: ReadonlyMap<string, number> }> {
  const places = new Map<KnownMembers, { objects: number; readonly names: Map<string, number> }>();
  for (const { known, unknown } of elements.flatMap(({ holders }) => holders)) {
    const place = places.get(known) ?? { objects: 0, names: new Map<string, number>() };
    places.set(known, place);
    place.objects++;
    for (const name of unknown) place.names.set(name, (place.names.get(name) ?? 0) + 1);
  }
  return places;
}

function erases(reason: string): PatchError {
  const remedy = 'Write back the objects that the model has read, or copies of them, or use a patch';
  return new PatchError('inapplicable', `the write would erase data: ${reason}. ${remedy}`);
}
