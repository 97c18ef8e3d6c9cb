/** A JSON value as its writer sees it: the members that its model knows, and those that it hides. */
import { decodeUtf8 } from '@holdfast/io';
import { Char } from '@holdfast/json';
import type { WorkBudget } from '../value/work-budget.ts';
import {
  type Alternatives,
  enterAlternatives,
  enterItems,
  knowsAll,
  selectAlternatives,
} from './alternatives.ts';
import {
  isCarried,
  listElements,
  listMembers,
  type Members,
  type Part,
  readName,
  readScalar,
} from './json-part.ts';
import { PatchError } from './patch-error.ts';

const POINTER_LENGTH_MAX = 200;
const NONE: ReadonlyMap<string, never> = new Map<string, never>();

/** An opaque value is a scalar, or one of which the model knows everything. */
export interface Tree {
  readonly kind: 'object' | 'array' | 'opaque';
  readonly part: Part;
  readonly parent: Tree | undefined;
  /** Of an object: the alternatives that fit it. */
  readonly known: Alternatives;
  /** The known members by name, or the elements by index. */
  readonly children: ReadonlyMap<string, Tree>;
  /** Of a stored object, those that the model does not know. Of a written one, those that it carries. */
  readonly hidden: Members;
  /** At any depth. */
  hasHidden: boolean;
  /** Of an element. */
  index: number | undefined;
  outline: string | undefined;
}

/** Decides for a member of an object, which the alternatives `fitting` fit and of which `knowing` know it. */
export type IsHidden = (
  name: string,
  object: { readonly members: Members; readonly fitting: Alternatives; readonly isRoot: boolean },
  knowing: number,
) => boolean;

/** It yields where its caller can pause. @param isFlat the members of an object are opaque */
export function* buildTree(
  part: Part,
  known: Alternatives,
  isHidden: IsHidden,
  budget: WorkBudget,
  parent?: Tree,
  isFlat = false,
): Generator<undefined, Tree, undefined> {
  const opening = part.json[part.start];
  const isOpaque = knowsAll(known) && part.carried === undefined;
  if (isOpaque || (opening !== Char.openObject && opening !== Char.openArray))
    return {
      kind: 'opaque',
      part,
      parent,
      known,
      children: NONE,
      hidden: NONE,
      hasHidden: false,
      index: undefined,
      outline: undefined,
    };
  yield;
  const [children, hidden] = [new Map<string, Tree>(), new Map<string, Part>()];
  const members = opening === Char.openObject ? listMembers(part, budget) : undefined;
  const fitting = members ? selectAlternatives(known, members, budget) : known;
  const kind = members ? 'object' : 'array';
  const tree: Tree = {
    kind,
    part,
    parent,
    known: fitting,
    children,
    hidden,
    hasHidden: false,
    index: undefined,
    outline: undefined,
  };
  if (members === undefined) {
    const elements = listElements(part, budget);
    const items = enterItems(known, elements.length, budget);
    for (const [index, element] of elements.entries()) {
      const child = yield* buildTree(element, items, isHidden, budget, tree);
      child.index = index;
      children.set(String(index), child);
    }
  } else {
    const object = { members, fitting, isRoot: parent === undefined };
    for (const [name, member] of members) {
      const inner = enterAlternatives(fitting, name);
      if (isCarried(member) || isHidden(name, object, inner.length)) hidden.set(name, member);
      else children.set(name, yield* buildTree(member, isFlat ? [] : inner, isHidden, budget, tree));
    }
  }
  tree.hasHidden = hidden.size > 0;
  for (const child of children.values()) tree.hasHidden ||= child.hasHidden;
  return tree;
}

/** The objects of a tree, outer ones first. */
export function listObjects(tree: Tree, objects: Tree[] = []): Tree[] {
  if (tree.kind === 'object') objects.push(tree);
  for (const child of tree.children.values()) listObjects(child, objects);
  return objects;
}

/** Equal for two values that the writer cannot tell apart. It omits `null`, which a model can write for an absent member. */
export function outline(tree: Tree, budget: WorkBudget): string {
  if (tree.outline !== undefined) return tree.outline;
  if (tree.kind === 'opaque') return (tree.outline = outlineWhole(tree.part, budget));
  return (tree.outline = outlineEach(tree.children, (child) => outline(child, budget), tree.kind));
}

/** The hidden members of one object. */
export function outlineHidden(hidden: Members, budget: WorkBudget): string {
  return outlineEach(hidden, (member) => `=${outlineWhole(member, budget)}`, 'object');
}

/** The hidden members at any depth, with their places. */
export function outlineAllHidden(tree: Tree, budget: WorkBudget): string {
  if (!tree.hasHidden) return 'null';
  const inner = outlineEach(tree.children, (child) => outlineAllHidden(child, budget), 'object');
  return outlineHidden(tree.hidden, budget) + inner;
}

/** Equal for two values that differ only in their spelling. */
export function outlineWhole(part: Part, budget: WorkBudget): string {
  const { json, start, end } = part;
  const inner = (child: Part): string => outlineWhole(child, budget);
  if (json[start] === Char.openArray) return `[${listElements(part, budget).map(inner).join(',')}]`;
  if (json[start] !== Char.openObject) return readScalar(json, start, end);
  return outlineEach(listMembers(part, budget), inner, 'object');
}

function outlineEach<T>(
  parts: ReadonlyMap<string, T>,
  toText: (part: T) => string,
  kind: Tree['kind'],
): string {
  if (kind === 'array') return `[${[...parts.values()].map(toText).join(',')}]`;
  const texts: string[] = [];
  for (const [name, part] of parts) {
    const text = toText(part);
    if (text !== 'null') texts.push(`${name.length} ${name}${text}`);
  }
  return `{${texts.toSorted().join(',')}}`;
}

/** The one refusal of `assign`. @param member defaults to the first hidden one in the tree */
export function refuse(tree: Tree, member?: Part): PatchError {
  const holder = member ? tree : (listObjects(tree).find(({ hidden }) => hidden.size > 0) ?? tree);
  const [named = holder.part] = member ? [member] : holder.hidden.values();
  const steps = named === holder.part ? [] : [nameOf(named)];
  for (let at = holder; at.parent !== undefined; at = at.parent)
    steps.unshift(at.index === undefined ? nameOf(at.part) : String(at.index));
  return new PatchError(
    'inapplicable',
    `the write could erase or misplace /${steps.join('/').slice(0, POINTER_LENGTH_MAX)}, which its model does not know. ` +
      'Read the value again and change the objects that were read, or use a patch. ' +
      'Remove a row or an object with such a member in a write of its own, before you add or change others',
  );
}

/** The names on the path to a value, with `*` for every index. */
export function findPlace({ parent, index, part: { json, name, start } }: Tree): string {
  if (parent === undefined) return '';
  const step = index === undefined ? readName(json, name, json.lastIndexOf(Char.quote, start - 1) + 1) : '*';
  return `${findPlace(parent)}/${step}`;
}

function nameOf({ json, name, start }: Part): string {
  return decodeUtf8(json.subarray(name + 1, json.lastIndexOf(Char.quote, start - 1))) ?? '';
}
