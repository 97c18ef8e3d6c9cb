/** Finds the jobs whose inputs have changed, from the text of the sources. */
import { posix } from 'node:path';

/** The files of a checkout, by their paths from its root. */
export interface Checkout {
  /** undefined for a directory, and for a path that does not exist. */
  read(path: string): string | undefined;
  /** The directory of a workspace package. */
  findPackage(name: string): string | undefined;
}

/** The age of the latest change of each changed path, in commits: 0 for uncommitted changes, 1 for the last commit. */
export type Changes = ReadonlyMap<string, number>;

/** The bundles that tests start are built from these packages. */
const BUNDLES = '.holdfast/servers';
const SERVERS = ['data-node', 'gateway', 'admin', 'cli'].map((name) => `apps/${name}/package.json`);
/** Folders whose files tests read or run instead of importing them. */
const DATA = /^(\.github|docs|examples|infra|sdks|packages|tools|tests|loadtests)(\/|$)|^(libs|apps)\/.+\//;

/**
 * Orders the jobs that depend on a changed path: the closest change first, and among equally close ones the latest. A job's
 * own inputs have distance 0, what they refer to has distance 1, and so on.
 *
 * @param inputs the files and directories of each job, by its id
 */
export function findChangedJobs(
  inputs: ReadonlyMap<string, readonly string[]>,
  changes: Changes,
  checkout: Checkout,
): string[] {
  const references = new Map<string, readonly string[]>();
  const ages = new Map<string, number>();
  const listChanged = (input: string): number[] =>
    [...changes].flatMap(([path, age]) => (covers(input, path) ? [age] : []));
  const found: { id: string; distance: number; age: number }[] = [];
  for (const [id, own] of inputs) {
    const seen = new Set(own);
    for (let level = own, distance = 0; level.length > 0; distance++) {
      const age = Math.min(...level.map((path) => cached(ages, path, () => Math.min(...listChanged(path)))));
      if (Number.isFinite(age)) {
        found.push({ id, distance, age });
        break;
      }
      const next = level.flatMap((path) => cached(references, path, () => listReferences(path, checkout)));
      level = [...new Set(next)].filter((path) => !seen.has(path));
      for (const path of level) seen.add(path);
    }
  }
  return found.toSorted((a, b) => a.distance - b.distance || a.age - b.age).map(({ id }) => id);
}

/** Whether a change of `path` changes the input, which is a file, a directory, or the name of a page. */
function covers(input: string, path: string): boolean {
  if (path === input) return true;
  if (input.endsWith('.md')) return path.endsWith(`/${input}`);
  // A manifest stands for the sources of its package.
  if (input.endsWith('/package.json'))
    return path.startsWith(`${posix.dirname(input)}/src/`) && !path.endsWith('.spec.ts');
  return path.startsWith(`${input}/`);
}

/** The files and packages that a file imports, and the paths that it names in strings. */
function listReferences(path: string, checkout: Checkout): string[] {
  if (!/\.(tsx?|mjs)$|package\.json$/.test(path)) return [];
  // `join(ROOT, 'docs', 'guide')` names `docs/guide`.
  const text = (checkout.read(path) ?? '').replaceAll(/join\([^()]*\)/g, (call) =>
    call.replaceAll("', '", '/'),
  );
  return [...text.matchAll(/['"]([\w@.][\w@./*-]*)['"]/g)].flatMap(([, literal]) => {
    const directory = checkout.findPackage(literal.split('/', 2).join('/'));
    if (directory !== undefined) return [`${directory}/package.json`];
    if (path.endsWith('.json')) return [];
    if (literal === BUNDLES) return SERVERS;
    const named = literal.replace(/\/?[^/]*\*.*/, '');
    if (/^\.\.?\//.test(named)) return /\.\w+$/.test(named) ? [posix.join(posix.dirname(path), named)] : [];
    return DATA.test(named) || named.endsWith('.md') ? [named] : [];
  });
}

function cached<T>(cache: Map<string, T>, key: string, compute: () => T): T {
  if (!cache.has(key)) cache.set(key, compute());
  return cache.get(key)!;
}
