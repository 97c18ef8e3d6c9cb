/**
 * A replica cannot run the model of a writer, so it does not always know as which alternative of a union that would read an object.
 * It works with all that fit.
 */
import type { WorkBudget } from '../value/work-budget.ts';
import { ITEM_STEPS, type Members, readScalar } from './json-part.ts';
import { ALL, enterMember, type KnownMembers } from './known-members.ts';

/** The descriptions of which one holds for a value. Outside of unions, there is only one. */
export type Alternatives = readonly KnownMembers[];

export function knowsAll(known: Alternatives): boolean {
  return known.every((one) => one === ALL);
}

/** Those that fit an object. */
export function selectAlternatives(known: Alternatives, object: Members, budget: WorkBudget): Alternatives {
  if (known.length === 1 && known[0].anyOf === undefined) return known;
  const fits = ({ required, tags }: KnownMembers): boolean => {
    budget.charge(ITEM_STEPS * (1 + required.length + tags.size));
    for (const [name, values] of tags) {
      const tag = object.get(name);
      if (tag === undefined) continue;
      budget.charge(tag.end - tag.start);
      if (!values.has(readScalar(tag.json, tag.start, tag.end))) return false;
    }
    return required.every((name) => object.has(name));
  };
  const fitting = known.flatMap((one) => one.anyOf?.filter(fits) ?? [one]);
  // The caller looks for each member in each of them.
  budget.charge(ITEM_STEPS * fitting.length * (1 + object.size));
  return fitting;
}

/** What those that know a member know of its value. */
export function enterAlternatives(known: Alternatives, name: string): Alternatives {
  const inner: KnownMembers[] = [];
  for (const one of known) {
    const member = enterMember(one, name);
    if (member !== undefined) inner.push(member);
  }
  return inner;
}

export function enterItems(known: Alternatives, elements: number, budget: WorkBudget): Alternatives {
  if (known.length > 1) budget.charge(known.length * (1 + elements));
  return known.map(({ items }) => items);
}
