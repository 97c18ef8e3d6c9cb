/** A write does not say that an object has moved. So `assign` looks at what has left its place, and at what is new in one. */
import { Char } from '@holdfast/json';
import type { WorkBudget } from '../value/work-budget.ts';
import { enterAlternatives } from './alternatives.ts';
import { findPlace, outline, outlineHidden, refuse, type Tree } from './json-tree.ts';

export interface Changes {
  /** The objects without a counterpart in the other value. */
  readonly removed: Set<Tree>;
  readonly added: Set<Tree>;
  /** For a written value, the stored one in its place, if they differ and the written one does not carry the members of the other. */
  readonly replaced: Map<Tree, Tree>;
}

/** @param stored all objects @throws PatchError unless every hidden member stays with its object, or is certainly removed together with that */
export function checkMoves(stored: readonly Tree[], changes: Changes, budget: WorkBudget): void {
  const { removed, added, replaced } = changes;
  const toKnown = (tree: Tree): string => outline(tree, budget);
  // Hidden members belong to their alternative of a union.
  const toHidden = ({ hidden, known }: Tree): string =>
    hidden.size === 0 ? '' : outlineHidden(hidden, budget) + known.map(({ marks }) => marks).join('');

  /** An object that looks like a stored one could be that one, so it must end up with the same hidden members. */
  const checkLookalikes = (objects: readonly Tree[], written: readonly (readonly [Tree, Tree])[]): void => {
    const groups = groupBy(written.length === 0 ? [] : objects, toKnown);
    const found = new Map<Tree, ReadonlySet<string>>();
    for (const [object, result] of written) {
      const twins = groups.get(toKnown(object));
      if (twins === undefined) continue;
      const hidden = found.get(twins[0]) ?? new Set(twins.map(toHidden));
      found.set(twins[0], hidden);
      if (!hidden.has(toHidden(result))) throw refuse(twins.find((twin) => twin.hidden.size > 0) ?? result);
    }
  };
  const edited = [...replaced].filter(([, old]) => old.kind === 'object' && !removed.has(old));
  const former = edited.map(([, old]) => old);
  checkLookalikes(stored, edited);
  const fresh = [...added].map((object) => [object, object] as const);
  checkLookalikes(
    former,
    fresh.filter(([{ hidden }]) => hidden.size === 0),
  );
  checkLookalikes(
    [...removed, ...former],
    fresh.filter(([{ hidden }]) => hidden.size > 0),
  );

  // An object has moved if it is unchanged, or carries the hidden members that are still in the place where it was read.
  const toOrigin = (one: Tree): string => {
    const [member] = one.hidden.values();
    return member === undefined
      ? ''
      : `${typeof member.carried === 'string' ? member.carried : findIndexes(one)} ${toHidden(one)}`;
  };
  for (const toKey of [(one: Tree) => `${toKnown(one)} ${toHidden(one)}`, toOrigin]) {
    const groups = groupBy(removed, toKey);
    for (const object of added) {
      const old = toKey(object) === '' ? undefined : groups.get(toKey(object))?.pop();
      if (old === undefined) continue;
      removed.delete(old);
      added.delete(object);
    }
  }

  // The members that the others carry could be outdated, or could also remain in their old place.
  const remaining = new Set(former.map(toHidden));
  for (const object of added)
    if (object.hidden.size > 0 && (removed.size > 0 || remaining.has(toHidden(object)))) throw refuse(object);
  checkRemovals(changes, budget);
}

/**
 * A removal is certain if no written object can be the removed one. One can if it is in the same place, as another alternative of a union
 * is, or has a member of the same name. Those around the removed one cannot.
 */
function checkRemovals({ removed, added, replaced }: Changes, budget: WorkBudget): void {
  // A model adds an empty record as a default.
  const isEmptyRecord = ({ children, known }: Tree): boolean =>
    children.size === 0 && known.every(({ others }) => typeof others === 'object');
  const candidates = new Set([...added].filter((object) => !isEmptyRecord(object)));
  for (const [value, old] of replaced) if (hasOwnChange(value, old, budget)) candidates.add(value);
  // Nothing tells an opaque value or an empty object from another one, so those have the empty trait.
  const listTraits = (tree: Tree): readonly string[] =>
    tree.children.size === 0
      ? ['']
      : [`@${findPlace(tree)}`, ...Array.from(tree.children.keys(), (name) => `.${name}`)];
  const byTrait = new Map<string, Tree[]>();
  for (const candidate of removed.size === 0 ? [] : candidates)
    for (const trait of listTraits(candidate))
      if (byTrait.get(trait)?.push(candidate) === undefined) byTrait.set(trait, [candidate]);
  const successors = new Map([...replaced].map(([value, old]) => [old, value]));
  const written = new Set([...added].flatMap(({ children }) => [...children.keys()]));
  for (const object of removed) {
    // Some alternatives of a union do not know such a member, so it may have been hidden.
    const doubtful = [...object.children].find(
      ([name]) => !written.has(name) && enterAlternatives(object.known, name).length < object.known.length,
    );
    const [member = doubtful?.[1].part] = object.hidden.values();
    if (member === undefined) continue;
    const around = new Set<Tree | undefined>();
    for (let at = object.parent; at !== undefined; at = at.parent) around.add(successors.get(at));
    const similar =
      object.children.size === 0
        ? [candidates]
        : ['', ...listTraits(object)].map((trait) => byTrait.get(trait) ?? []);
    for (const group of similar)
      for (const other of group) if (!around.has(other)) throw refuse(object, member);
  }
}

/** Whether an object differs in more than its inner objects. An opaque value counts if it could have got an object. */
function hasOwnChange(value: Tree, old: Tree, budget: WorkBudget): boolean {
  const { json, start, end } = value.part;
  if (value.kind === 'opaque')
    return json[start] !== Char.quote && json.subarray(start, end).includes(Char.openObject);
  return [...value.children].some(([name, child]) => {
    const before = old.children.get(name);
    return child.kind === 'opaque' && outline(child, budget) !== (before ? outline(before, budget) : 'null');
  });
}

function findIndexes({ parent, index }: Tree): string {
  return parent === undefined ? '' : findIndexes(parent) + (index === undefined ? '' : `/${index}`);
}

export function groupBy(trees: Iterable<Tree>, toKey: (tree: Tree) => string): ReadonlyMap<string, Tree[]> {
  const groups = new Map<string, Tree[]>();
  for (const tree of trees) {
    const key = toKey(tree);
    if (groups.get(key)?.push(tree) === undefined) groups.set(key, [tree]);
  }
  return groups;
}
