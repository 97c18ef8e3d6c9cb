/** What the code around the product may import: the tools and the tests. `layers.ts` keeps the product from importing them. */
import { posix } from 'node:path';
import { read } from './layers.ts';

/** Paths that a tool may import. Libraries are imported by name, so that tools use only what these export. */
const FOR_TOOLS = ['tools', 'apps', 'packages'];
/** Tests may also look inside of libraries. */
const FOR_TESTS = [...FOR_TOOLS, 'libs', 'infra', 'examples', 'sdks', 'tests/framework'];
/** Test programs, which have commands of their own. */
const PROGRAMS = ['tests/chaos', 'tests/cost', 'tests/maelstrom'];
/** The folders that decide when a test runs. What two of them share belongs in `tests/framework`. */
const STAGES = [
  'tests/unit',
  'tests/integration',
  'tests/long',
  'tests/e2e',
  'tests/acceptance',
  'tests/release',
];

/** Each folder may import from itself, and from these. */
const ALLOWED = new Map<string, readonly string[]>([
  ['tools', FOR_TOOLS],
  ['tests/architecture', FOR_TESTS],
  ['tests/framework', FOR_TESTS],
  ...PROGRAMS.map((folder) => [folder, FOR_TESTS] as const),
  ...STAGES.map((folder) => [folder, [...FOR_TESTS, ...PROGRAMS]] as const),
]);

/** Every violation in one file. Imports of types count, too. */
export function findViolations(path: string, text: string): string[] {
  const folder = [...ALLOWED.keys()].find((candidate) => path.startsWith(`${candidate}/`));
  if (folder === undefined) return [`${path} is in none of ${[...ALLOWED.keys()].join(', ')}`];
  const allowed = [folder, ...(ALLOWED.get(folder) ?? [])];
  return read({ path, text }).imports.flatMap(({ specifier, line }) => {
    if (!specifier.startsWith('.')) return [];
    const target = posix.join(posix.dirname(path), specifier);
    const isAllowed = !target.endsWith('.spec.ts') && allowed.some((one) => target.startsWith(`${one}/`));
    return isAllowed ? [] : [`${path}:${line}: ${folder} may not import ${target}`];
  });
}
