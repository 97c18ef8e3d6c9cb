/** Shown in place of a missing value. */
export const NOTHING = '–';

type Maybe = number | null | undefined;

/** `1,234`, `12.3k`, `4.56M`: three digits, or all of them below ten thousand. */
export function count(value: Maybe): string {
  if (value === null || value === undefined) return NOTHING;
  if (value !== 0 && Math.abs(value) < 10) return trimmed(value, Math.abs(value) < 1 ? 2 : 1);
  if (Math.abs(value) < 10_000) return Math.round(value).toLocaleString('en');
  return scaled(value, 1000, ['', 'k', 'M', 'G', 'T']);
}

/** `512 B`, `1.5 KB`, `3.21 GB`, in powers of 1,000. */
export function bytes(value: Maybe): string {
  if (value === null || value === undefined) return NOTHING;
  return scaled(value, 1000, [' B', ' KB', ' MB', ' GB', ' TB', ' PB']);
}

export function bytesPerSecond(value: Maybe): string {
  return value === null || value === undefined ? NOTHING : `${bytes(value)}/s`;
}

/** `0.42 ms`, `12 ms`, `1.2 s`. */
export function milliseconds(value: Maybe): string {
  if (value === null || value === undefined) return NOTHING;
  if (value < 1000) return `${trimmed(value, value < 10 ? 2 : value < 100 ? 1 : 0)} ms`;
  return `${trimmed(value / 1000, value < 10_000 ? 2 : 1)} s`;
}

export function percent(value: Maybe): string {
  if (value === null || value === undefined) return NOTHING;
  return `${trimmed(value * 100, value > 0 && value < 0.1 ? 1 : 0)} %`;
}

/** `3 d 4 h`, `12 min`, `8 s`, `< 1 s`. */
export function duration(seconds: Maybe): string {
  if (seconds === null || seconds === undefined) return NOTHING;
  if (seconds < 1) return '< 1 s';
  const [days, hours, minutes] = [seconds / 86_400, (seconds % 86_400) / 3600, (seconds % 3600) / 60].map(
    Math.floor,
  );
  if (days !== undefined && days > 0) return `${days} d ${hours} h`;
  if (hours !== undefined && hours > 0) return `${hours} h ${minutes} min`;
  return minutes !== undefined && minutes > 0 ? `${minutes} min` : `${Math.floor(seconds)} s`;
}

/** `14:03:09`, in the local time of the user. */
export function timeOfDay(ms: number): string {
  return new Date(ms).toTimeString().slice(0, 8);
}

/** `2026-03-01 14:03:09`, in the local time of the user. @param time ISO 8601, or milliseconds since 1970 */
export function dateTime(time: string | number): string {
  const date = new Date(time);
  const day = new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 10);
  return `${day} ${timeOfDay(date.getTime())}`;
}

/** `12 min ago`. @param time ISO 8601, or milliseconds since 1970 */
export function ago(time: string | number | undefined): string {
  return time === undefined ? NOTHING : `${duration((Date.now() - new Date(time).getTime()) / 1000)} ago`;
}

/** `1 row`, `1,234 rows`. */
export function quantity(value: number, noun: string): string {
  return `${value.toLocaleString('en')} ${noun}${value === 1 ? '' : 's'}`;
}

function scaled(value: number, base: number, units: readonly string[]): string {
  let rest = value;
  let unit = 0;
  while (Math.abs(rest) >= base && unit < units.length - 1) {
    rest /= base;
    unit++;
  }
  const digits = unit === 0 || Math.abs(rest) >= 100 ? 0 : Math.abs(rest) >= 10 ? 1 : 2;
  return `${trimmed(rest, digits)}${units[unit]}`;
}

function trimmed(value: number, digits: number): string {
  return String(Number(value.toFixed(digits)));
}

/** A name as it is, or as a JSON string if a page would hide some of its characters, so that different names look different. */
export function visibleText(text: string): string {
  const hidden = /(?! )[\p{C}\p{Z}]|^ | $| (?= )/gu;
  if (text.search(hidden) < 0 && !text.startsWith('"')) return text;
  const escape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(text).replaceAll(hidden, (found) => found.split('').map(escape).join(''));
}
