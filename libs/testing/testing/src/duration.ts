const UNIT_MS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const;

/** `500ms`, `90s`, `15m`, `12h`, `7d`, or a number of milliseconds. */
export type Duration = number | `${number}${keyof typeof UNIT_MS}`;

/** @throws RangeError */
export function durationMs(duration: Duration): number {
  if (typeof duration === 'number' && duration >= 0) return duration;
  const [, digits, unit] = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(String(duration)) ?? [];
  if (digits === undefined) throw new RangeError(`${duration} is no duration such as 500ms, 90s or 2h`);
  return Number(digits) * UNIT_MS[unit as keyof typeof UNIT_MS];
}
