import { LruMap } from '@holdfast/io';

/** Statements whose syntax is cached, because applications repeat a few statements with other parameters. */
const RECENT_MAX = 256;
const RECENT_CHARS_MAX = 2048;

/** Caches a pure function of the text of a statement. */
export function cacheByText<T>(compute: (text: string) => T): (text: string) => T {
  const recent = new LruMap<string, T>(RECENT_MAX);
  return (text) => {
    const known = recent.get(text);
    if (known !== undefined) return known;
    const result = compute(text);
    if (text.length > RECENT_CHARS_MAX) return result;
    recent.set(text, result);
    return result;
  };
}
