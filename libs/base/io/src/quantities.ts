/** Durations and counts in the text of commands and messages. */

const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** The milliseconds of `500ms`, `30s`, `15m`, `2h` or `7d`. Undefined for any other text. */
export function parseDurationMs(text: string): number | undefined {
  const [, digits, unit] = /^(\d{1,12})(ms|s|m|h|d)$/.exec(text) ?? [];
  return digits === undefined ? undefined : Number(digits) * UNIT_MS[unit];
}

/** The milliseconds of `2m ago`. Undefined for any other text. */
export function parseAgoMs(text: string): number | undefined {
  return parseDurationMs(/^(\S+) ago$/.exec(text)?.[1] ?? '');
}

/** `1 row`, `2 rows`. */
export function formatCount(count: number, noun: string, plural: string = `${noun}s`): string {
  return `${count} ${count === 1 ? noun : plural}`;
}
