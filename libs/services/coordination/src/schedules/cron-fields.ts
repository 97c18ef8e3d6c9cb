import { badRequest } from '@holdfast/wire';

interface Field {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  /** The number of different values. Sunday is both 0 and 7. */
  readonly size: number;
  /** The names of its values, from `min`. */
  readonly names?: readonly string[];
}

const FIELDS: readonly Field[] = [
  { name: 'second', min: 0, max: 59, size: 60 },
  { name: 'minute', min: 0, max: 59, size: 60 },
  { name: 'hour', min: 0, max: 23, size: 24 },
  { name: 'day of the month', min: 1, max: 31, size: 31 },
  {
    name: 'month',
    min: 1,
    max: 12,
    size: 12,
    names: 'JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC'.split(' '),
  },
  { name: 'day of the week', min: 0, max: 7, size: 7, names: 'SUN MON TUE WED THU FRI SAT'.split(' ') },
];

/**
 * Rewrites five or six fields as six whose ranges are lists without repetitions, because cron-parser refuses ranges that overlap or
 * wrap around.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` for forms that the library would accept with another meaning than their author has intended
 */
export function normalizeFields(written: readonly string[]): string {
  const texts = written.length === 5 ? ['0', ...written] : written;
  const [second, minute, hour, day, month, weekday] = texts;
  if ([second, minute, hour, month].some((text) => text.includes('?')))
    throw badRequest(
      'a cron expression can have ? only for a day, and six fields begin with the second; if this is an expression of AWS, remove its last field, the year',
    );
  if (day === '?' && /(?:^|[,-])\d/.test(weekday))
    throw badRequest(
      'a cron expression with ? must name the days of the week, such as MON, because 1 is Sunday in AWS and Quartz, and Monday in Unix',
    );
  return texts
    .map((text, i) =>
      text === '*' || text === '?'
        ? '*'
        : [...new Set(text.split(',').flatMap((item) => expand(item, FIELDS[i])))].join(),
    )
    .join(' ');
}

/** The values of one item of a list. Other items, such as `L`, `1#2` and invalid ones, are left to the library. */
function expand(item: string, field: Field): readonly string[] {
  const { name, min, max, size } = field;
  const match = /^(?:\*|(\w+)(?:-(\w+))?)(?:\/(\d+))?$/.exec(item);
  if (match === null) return [item];
  const [from, to, stepText] = [match.at(1), match.at(2), match.at(3)];
  const step = Number(stepText ?? 1);
  if (step > size)
    throw badRequest(
      `the step in ${item} exceeds the ${size} values of the ${name}; write an interval instead, such as @every 90m`,
    );
  const first = from === undefined ? min : readValue(from, field);
  const isOpen = from === undefined || stepText !== undefined;
  const last = to === undefined ? (isOpen ? max : first) : readValue(to, field);
  if (first === undefined || last === undefined || step === 0) return [item];
  const span = last - first + (last < first ? size : 0);
  return Array.from({ length: Math.floor(span / step) + 1 }, (_, i) =>
    String(min + ((first - min + i * step) % size)),
  );
}

function readValue(text: string, { min, max, names = [] }: Field): number | undefined {
  const value = /^\d+$/.test(text) ? Number(text) : min + names.indexOf(text.toUpperCase());
  return value >= min && value <= max ? value : undefined;
}
