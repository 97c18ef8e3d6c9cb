/** A set of code points: the ascending bounds of its intervals, `[start, end)` after `[start, end)`. */
export type CodePoints = readonly number[];

export const CODE_POINT_LIMIT = 0x11_0000;

/** @param bounds the first and the last character of each interval, ascending */
export function fromBounds(bounds: string): CodePoints {
  return Array.from(bounds, (char, i) => (char.codePointAt(0) ?? 0) + (i % 2));
}

export function union(sets: readonly CodePoints[]): CodePoints {
  const intervals = [...new Set(sets)].flatMap((set) =>
    set.flatMap((start, i) => (i % 2 === 0 ? [[start, set[i + 1]]] : [])),
  );
  const bounds: number[] = [];
  for (const [start, end] of intervals.sort(([a], [b]) => a - b)) {
    const last = bounds.length - 1;
    if (last >= 0 && start <= bounds[last]) bounds[last] = Math.max(bounds[last], end);
    else bounds.push(start, end);
  }
  return bounds;
}

export function complement(set: CodePoints): CodePoints {
  const bounds = set[0] === 0 ? set.slice(1) : [0, ...set];
  return bounds.at(-1) === CODE_POINT_LIMIT ? bounds.slice(0, -1) : [...bounds, CODE_POINT_LIMIT];
}

export function contains(set: CodePoints, code: number): boolean {
  let low = 0;
  let high = set.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (set[middle] <= code) low = middle + 1;
    else high = middle;
  }
  return low % 2 === 1;
}

/** The differences of the bounds, in base 36. */
export function encodeCodePoints(set: CodePoints): string {
  return set.map((bound, i) => (bound - (set[i - 1] ?? 0)).toString(36)).join(' ');
}

export function decodeCodePoints(text: string): CodePoints {
  let bound = 0;
  return text === '' ? [] : text.split(' ').map((step) => (bound += Number.parseInt(step, 36)));
}

const SURROGATES = { start: 0xd800, end: 0xe000 };
const BLOCK = 0x800;

/**
 * The code points with a Unicode property, according to the version of Unicode that this runtime has. It takes about twenty
 * milliseconds. Undefined for an unknown property.
 *
 * @param name letters, digits, `_` and `=`, as between the braces of `\p{…}`
 */
export function lookUpProperty(name: string): CodePoints | undefined {
  let runs: RegExp;
  try {
    runs = new RegExp(`\\p{${name}}+`, 'gu');
  } catch {
    return undefined;
  }
  const found: CodePoints[] = [];
  const codes = Array.from({ length: BLOCK }, () => 0);
  for (let first = 0; first < CODE_POINT_LIMIT; first += BLOCK) {
    // In a string they would form pairs. All of them have the same properties.
    if (first === SURROGATES.start) {
      if ('\ud800'.search(runs) === 0) found.push([SURROGATES.start, SURROGATES.end]);
      continue;
    }
    for (let i = 0; i < BLOCK; i++) codes[i] = first + i;
    const width = first > 0xffff ? 2 : 1;
    for (const { 0: run, index } of String.fromCodePoint(...codes).matchAll(runs))
      found.push([first + index / width, first + (index + run.length) / width]);
  }
  return union(found);
}
