/** The path from the root of a document: names of members, and positions in arrays from 0. Empty = the whole document. */
export type JsonPath = readonly (string | number)[];

/** A step of a path that can also be `[*]`, for all elements of an array, which is null. */
export type PathStep = string | number | null;

/** Maximum number of steps of a path in the definition of an index. */
export const PATH_STEPS_MAX = 16;
/** Longest text of a path, in characters. */
export const PATH_CHARS_MAX = 512;

/** A text that is not a path. */
export class PathError extends Error {
  override readonly name = 'PathError';
}

const NAME = /[\p{L}_][\p{L}\p{M}\p{N}_-]*/uy;
const QUOTED = /"((?:[^"]|"")*)"/y;
const POSITION = /\[(0|[1-9]\d{0,8}|\*)\]/y;
const PLAIN_NAME = /^[A-Za-z_][\w-]*$/;

/**
 * Parses `address.zip`, `items[0].price` or `"first name"`. Names are case-sensitive, and quoted as in SQL, with `""` for a quote, unless
 * they consist of letters, digits, `_` and `-` and begin with a letter or `_`. So an expression such as `LOWER(email)`, or a
 * path of another dialect such as `$.email`, is never taken for a name.
 *
 * @throws PathError
 */
export function parsePath(text: string): JsonPath {
  const steps = parseSteps(text);
  if (steps.includes(null)) throw unexpected(text, text.indexOf('[*]'));
  return steps as JsonPath;
}

/** As {@link parsePath}, and also accepts `[*]`. @throws PathError */
export function parseSteps(text: string): readonly PathStep[] {
  if (text.length > PATH_CHARS_MAX) {
    throw new PathError(`a path has ${text.length} characters, the limit is ${PATH_CHARS_MAX}`);
  }
  const steps: PathStep[] = [];
  let at = 0;
  const take = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = at;
    const found = pattern.exec(text);
    if (found !== null) at = pattern.lastIndex;
    return found;
  };
  do {
    const position = steps.length > 0 && text[at - 1] !== '.' ? take(POSITION) : null;
    if (position !== null) {
      steps.push(position[1] === '*' ? null : Number(position[1]));
    } else {
      if (steps.length > 0 && text[at - 1] !== '.') throw unexpected(text, at);
      const name = take(NAME)?.[0] ?? take(QUOTED)?.[1].replaceAll('""', '"');
      if (name === undefined) throw unexpected(text, at);
      steps.push(name);
    }
    if (text[at] === '.') {
      at++;
      if (at === text.length) throw unexpected(text, at);
    }
  } while (at < text.length);
  if (steps.length > PATH_STEPS_MAX) {
    throw new PathError(`the path ${text} has ${steps.length} steps, the limit is ${PATH_STEPS_MAX}`);
  }
  return steps;
}

function unexpected(text: string, at: number): PathError {
  const found = at < text.length ? JSON.stringify(text[at]) : 'the end';
  return new PathError(
    `${JSON.stringify(text)} is not a path: ${found} at character ${at + 1}, expected a name as in address.city or items[0].price. Names with other characters need double quotes, and the only expressions are LOWER, CASEFOLD, TRIM and TIME_MS of a path`,
  );
}

/** The canonical text of a path, which {@link parseSteps} accepts. */
export function formatPath(path: readonly PathStep[]): string {
  let text = '';
  for (const step of path) {
    if (typeof step !== 'string') text += `[${step ?? '*'}]`;
    else text += `${text === '' ? '' : '.'}${PLAIN_NAME.test(step) ? step : quoteName(step)}`;
  }
  return text;
}

/** Quotes a name as SQL does, for paths and statements alike. */
export function quoteName(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
