/**
 * Turns the sources into a next release, for the tests of rolling upgrades. It has a protocol version that is one higher, and one
 * change in the meaning of commands, gated as a real one would be. Replicas differ if they disagree about the version of an entry.
 */

/** In a command of the next version, an increment by this number adds one more. */
export const PLANTED_DELTA = 1000;

const EDITS = [
  {
    path: 'libs/base/wire/src/version.ts',
    pattern: /const PROTOCOL_VERSION_MAX\b.* = \d+/,
    replacement: '$& + 1',
  },
  {
    path: 'libs/store/src/range/state/writes/atomic-mutation.ts',
    pattern: /^([^]*\bcommand\.delta)\b/,
    replacement: `import { PROTOCOL_VERSION_MAX as NEXT } from '@holdfast/wire';
$1 + Number(command.version >= NEXT && command.delta === ${PLANTED_DELTA})`,
  },
];

/**
 * The source of a file in the next release; undefined if it is the same.
 * @param file its path or URL
 */
export function plantNextVersion(file: string, read: () => string): string | undefined {
  const edit = EDITS.find(({ path }) => file.endsWith(path));
  if (edit === undefined) return undefined;
  const source = read();
  if (!edit.pattern.test(source)) throw new Error(`${edit.path} does not match ${edit.pattern}`);
  return source.replace(edit.pattern, edit.replacement);
}
