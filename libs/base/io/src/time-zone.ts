/** The time zones that statements, schedules and commands accept. */
import { LruMap } from './lru-map.ts';

const NAME_CHARS_MAX = 64;
/** The number of zones whose formatters a process keeps. A formatter takes far longer to create than to use. */
const FORMATS_MAX = 1000;
const formats = new LruMap<string, Intl.DateTimeFormat>(FORMATS_MAX);

/**
 * Why a text is not accepted as a time zone; undefined if it is. The runtime also knows abbreviations, but reads them in ways that
 * nobody expects: `AST` is Alaska, and `BST` is Bangladesh.
 *
 * @param allowsOffset whether a fixed offset such as `+05:30` is accepted too
 */
export function findTimeZoneProblem(zone: unknown, { allowsOffset = false } = {}): string | undefined {
  const name = typeof zone === 'string' && zone.length <= NAME_CHARS_MAX ? zone : '';
  const hasForm = /^(?:UTC|GMT)$|\//i.test(name) || (allowsOffset && /^[+-]/.test(name));
  if (hasForm && findZoneFormat(name) !== undefined) return undefined;
  const offset = allowsOffset ? ", or an offset such as '+05:30'" : '';
  const refusal = name === '' ? '' : `; ${JSON.stringify(name)} is not`;
  return `a time zone is a name of the IANA database with a slash, such as 'Europe/Zurich', or 'UTC'${offset}${refusal}`;
}

/** A formatter whose text ends with the offset of a zone, as in `GMT+01:00`; undefined if the runtime does not know the zone. */
export function findZoneFormat(timeZone: string): Intl.DateTimeFormat | undefined {
  let format = formats.get(timeZone);
  if (format !== undefined) return format;
  try {
    format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
  formats.set(timeZone, format);
  return format;
}
