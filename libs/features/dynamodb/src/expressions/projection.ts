import { assert } from '@holdfast/io';
import { createItem, type Item, type Value } from '../values/attribute-value.ts';
import type { Path } from './expression.ts';

/** Paths as a tree of their steps. A node without children ends a path. */
interface PathTree {
  /** The first path through this node. */
  readonly path: Path;
  readonly children: Map<string | number, PathTree>;
}

/** @returns the tree, or the description of two paths that overlap, or that disagree on whether a value is a list */
function buildTree(paths: readonly Path[]): PathTree | string {
  const root: PathTree = { path: [], children: new Map() };
  for (const path of paths) {
    let node = root;
    for (const [depth, step] of path.entries()) {
      const [sibling] = node.children;
      if (sibling !== undefined && typeof sibling[0] !== typeof step)
        return describeConflict('conflict', sibling[1].path, path);
      const known = node.children.get(step);
      if (known !== undefined && (known.children.size === 0 || depth === path.length - 1))
        return describeConflict('overlap', known.path, path);
      const child = known ?? { path, children: new Map() };
      node.children.set(step, child);
      node = child;
    }
  }
  return root;
}

function describeConflict(verb: string, one: Path, two: Path): string {
  const format = (path: Path): string =>
    path.map((step) => (typeof step === 'number' ? `[${step}]` : step.slice(0, 255))).join(', ');
  const advice = 'must remove or rewrite one of these paths';
  return `Two document paths ${verb} with each other; ${advice}; path one: [${format(one)}], path two: [${format(two)}]`;
}

/** DynamoDB's message for the first two paths that overlap or conflict; undefined if there are none. */
export function findPathConflict(paths: readonly Path[]): string | undefined {
  const tree = buildTree(paths);
  return typeof tree === 'string' ? tree : undefined;
}

/**
 * Returns a function that keeps the values at these paths. The kept elements of a list move together.
 *
 * @param paths without conflicts; undefined: the whole item
 */
export function compileProjection(paths: readonly Path[] | undefined): (item: Item) => Item {
  if (paths === undefined) return (item) => item;
  const tree = buildTree(paths);
  assert(typeof tree !== 'string', 'conflicting paths have been refused');
  return (item) => (paths.length === 0 ? undefined : project({ M: item }, tree)?.M) ?? createItem();
}

function project(value: Value | undefined, { children }: PathTree): Value | undefined {
  if (value === undefined || children.size === 0) return value;
  const kept = [...children].flatMap(([step, child]) => {
    const part = project(typeof step === 'number' ? value.L?.[step] : value.M?.[step], child);
    return part === undefined ? [] : { step, part };
  });
  if (kept.length === 0) return undefined;
  if (value.L !== undefined)
    return { L: kept.sort((a, b) => Number(a.step) - Number(b.step)).map(({ part }) => part) };
  const M = createItem();
  for (const { step, part } of kept) M[step] = part;
  return { M };
}
