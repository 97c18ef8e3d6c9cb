import type { Answers } from './answers.ts';
import { createIndexDescriber } from './field-types.ts';
import type { KeyspaceState } from './keyspace-state.ts';
import { formatGap } from './row-changes.ts';
import { formatName, listIndexPaths } from './sql-text.ts';

/** What a temporary index keeps of a name. With a suffix, that is within the limit of 64 characters. */
const KEPT_NAME_CHARS = 54;

/** The statements for indexes. An index takes its types from the schema, so it is dropped before that changes, and built after. */
interface IndexSteps {
  /** They precede the schemas of the first migration. */
  readonly drops: string[];
  /** They follow its schemas. */
  readonly first: string[];
  /** They follow the checks of the second migration. */
  readonly second: string[];
}

/** What the change of a schema means for the indexes. */
export interface SchemaEffects {
  /** The schema before the migrations, and those under which they build indexes, as JSON texts. Empty if it does not change. */
  readonly schemas: readonly (string | undefined)[];
  /** The old and new names of renamed fields. A row that loses a field can begin to match the condition of a unique index. */
  readonly moved: readonly string[];
}

/**
 * The statements that lead from the indexes of one state to those of another, in the first and in the second migration.
 *
 * @param isWritten the files create the keyspace. Otherwise its existing indexes are written too
 */
export function listIndexChanges(
  keyspace: string,
  [{ indexes: before }, { indexes: after }]: readonly [KeyspaceState, KeyspaceState],
  { schemas, moved }: SchemaEffects,
  isWritten: boolean,
  answers: Answers,
): IndexSteps {
  const table = formatName(keyspace);
  const [drops, first, second, replacements]: string[][] = [[], [], [], []];
  const drop = (name: string): string => `DROP INDEX IF EXISTS ${formatName(name)} ON ${table};`;
  const describers = before.size + after.size === 0 ? [] : schemas.map(createIndexDescriber);
  const isAffected = (text: string, own: typeof describers): boolean =>
    hasName(text, moved) || new Set(own.map((describe) => describe(text))).size > 1;
  const isRebuilt = (text: string): boolean => isAffected(text, describers);
  const isSecond = (text: string): boolean => isUnique(text) || isAffected(text, describers.slice(1));
  const getsUnique = [...after].some(([name, text]) => isUnique(text) && before.get(name) !== text);
  /** The indexes that stay until the new ones are built. */
  const kept = new Set<string>();
  for (const [name, old] of before) {
    const next = after.get(name);
    if (next !== old) answers.ask(`index:${table}.${formatName(name)}`);
    if (isRebuilt(old)) {
      const task = `A field of ${formatName(name)} changes its type, so the index is missing until the second migration. Delete this comment to accept that.`;
      const isMissed = !answers.hasRenames && (next === old || isUnique(old));
      drops.push(...(isMissed ? [formatGap(task)] : []), drop(name));
    } else if (next !== old) {
      // The previous version can need an index for its joins. The next one can write what a unique index refuses, unless a new one
      // takes over its rule.
      const waits = (getsUnique && isUnique(old)) || (next === undefined ? !isUnique(old) : isSecond(next));
      if (waits) kept.add(name);
      else drops.push(drop(name));
    }
  }
  const taken = new Set([...before.keys(), ...after.keys()]);
  for (const [name, text] of after) {
    if (kept.delete(name)) {
      const stem = `${name.slice(0, KEPT_NAME_CHARS)}_next`;
      let spare = stem;
      for (let i = 2; taken.has(spare); i++) spare = `${stem}${i}`;
      taken.add(spare);
      const interim = text.replace(`INDEX ${formatName(name)}`, () => `INDEX ${formatName(spare)}`);
      if (isUnique(text)) second.push(`${interim};`);
      replacements.push(drop(name), `${text};`, ...(isUnique(text) ? [drop(spare)] : []));
    } else if (before.get(name) !== text) {
      (isSecond(text) ? second : first).push(`${text};`);
    } else if (isRebuilt(text)) {
      second.push(`${text};`);
    } else if (!isWritten) {
      first.push(`${text};`);
    }
  }
  // All new rules are enforced before an old one ends.
  return { drops, first, second: [...second, ...replacements, ...[...kept].map(drop)] };
}

function isUnique(index: string): boolean {
  return index.startsWith('CREATE UNIQUE');
}

/** Whether the fields or the condition of an index have one of these names. A false match only costs a rebuild. */
function hasName(index: string, names: readonly string[]): boolean {
  return names.length > 0 && listIndexPaths(index).some((path) => names.some((name) => path.includes(name)));
}
