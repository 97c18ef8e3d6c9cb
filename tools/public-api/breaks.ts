/** Decides which differences between two lists can break a program: docs/compatibility.md. */
import type { Break } from '../release/upgrade-steps.ts';
import { type Item, OVERLOADED, REQUIRED } from './item.ts';

/** The end of a name: a member, a parameter, a result, or a word of a command. */
const LAST_PART = /(\.[^.( ]+|\([^(]*\)| [^ .(]+)$/;
/** Such an input accepts everything, and such an output promises nothing. */
const ANY_TYPE = ['unknown', 'any', 'Any'];
/** Such an output can become anything. */
const NO_RESULT = ['void', 'Promise<void>', 'None'];
/** Ends the comparison of two recursive types. */
const INLINED_NAME_LENGTH_MAX = 120;

const keyOf = ({ area, name }: Item): string => `${area}\t${name}`;
const parentOf = (item: Item): string => keyOf(item).replace(LAST_PART, '');

/** The members and parameters of a broken item are not reported separately. */
export function findBreaks(released: readonly Item[], current: readonly Item[]): Break[] {
  const parentsFirst = released.toSorted((a, b) => a.name.length - b.name.length);
  const before = new Map(parentsFirst.map((item) => [keyOf(item), item]));
  const after = new Map(current.map((item) => [keyOf(item), item]));
  const broken = new Set<string>();
  const breaks: Break[] = [];
  const report = (item: Item, change: string): void => {
    if (!broken.has(parentOf(item))) breaks.push({ name: item.name, change: `${item.area}: ${change}` });
    broken.add(keyOf(item));
  };

  // This also visits what `inline` adds.
  for (const [key, listed] of before) {
    const found = after.get(key);
    if (found === undefined) {
      report(listed, 'removed');
      continue;
    }
    const [old, now] = [inline(listed, found, before), inline(found, listed, after)];
    if ((old.use !== 'out' && acceptsLess(old, now)) || (old.use !== 'in' && yieldsOther(old, now)))
      report(old, `was ${listed.traits.join(' | ')}; is ${found.traits.join(' | ')}`);
  }
  const parents = new Set([...before.values()].map(parentOf));
  for (const item of after.values()) {
    if (!item.traits.includes(REQUIRED) || before.has(keyOf(item))) continue;
    const parent = parentOf(item);
    // A parameter that had no members has only gained an alternative.
    const isMember = /\.[^.( ]+$/.test(item.name);
    const isOfOldInput = isMember
      ? parents.has(parent) && before.get(parent)?.use === 'in'
      : before.has(parent);
    if (isOfOldInput || parent === keyOf(item)) report(item, 'new and required');
  }
  return breaks;
}

/** Replaces the named types that `other` lacks by their content, and adds their members to `items`. So only the structure counts. */
function inline(item: Item, other: Item, items: Map<string, Item>): Item {
  const traits = item.traits.flatMap((trait) => {
    const name = /[\w/-]+(?=>*$)/.exec(trait)?.[0] ?? '';
    const type = items.get(`typescript\t${name}`);
    if (item.area !== 'typescript' || type === undefined || other.traits.includes(trait)) return trait;
    if (item.name.length > INLINED_NAME_LENGTH_MAX) return trait;
    const members = [...items.values()].filter(
      (one) => one.area === type.area && one.name.startsWith(`${name}.`),
    );
    for (const member of members) {
      const use = type.use === 'in out' ? item.use : member.use;
      const copy = { ...member, use, name: item.name + member.name.slice(name.length) };
      items.set(keyOf(copy), copy);
    }
    return type.traits.map((one) => trait.replace(new RegExp(`${name}(?=>*$)`), one));
  });
  return { ...item, traits };
}

function acceptsLess(old: Item, now: Item): boolean {
  if (now.traits.includes(REQUIRED) && !old.traits.includes(REQUIRED)) return true;
  if (now.traits.some((trait) => ANY_TYPE.includes(trait))) return false;
  return old.traits.some((trait) => ![REQUIRED, OVERLOADED].includes(trait) && !isCovered(trait, now.traits));
}

/** An enumeration may gain values, but must not lose any. */
function yieldsOther(old: Item, now: Item): boolean {
  if (old.traits.every((trait) => [REQUIRED, ...ANY_TYPE, ...NO_RESULT].includes(trait))) return false;
  if (old.traits.some((trait) => isText(trait) && !now.traits.includes(trait))) return true;
  if (now.traits.includes(OVERLOADED))
    return old.traits.some((trait) => trait !== REQUIRED && !now.traits.includes(trait));
  const known = old.traits.map(widen);
  return now.traits.some((trait) => trait !== REQUIRED && !isCovered(trait, [...old.traits, ...known]));
}

function isCovered(trait: string, traits: readonly string[]): boolean {
  return [trait, widen(trait), trait.replace(/^(Array|list|Sequence)\b/, 'Iterable')].some((one) =>
    traits.includes(one),
  );
}

function isText(trait: string): boolean {
  return trait.includes('"');
}

function widen(trait: string): string {
  return trait.startsWith('default ') ? trait : trait.replace(/".*"/, 'string');
}
