import { parseDurationMs } from '@holdfast/io';
import { InvalidArgumentError } from 'commander';

/** The command line, the configuration or the input is wrong. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** Creates an option parser for an integer between `min` and `max`. */
export function wholeNumber(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^-?\d+$/.test(text) ? Number(text) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw new InvalidArgumentError(`a whole number from ${min} to ${max}.`);
  };
}

/** An option parser for `500ms`, `30s`, `15m`, `2h` or `7d`. Returns milliseconds. */
export function duration(text: string): number {
  const ms = parseDurationMs(text);
  if (ms === undefined) throw new InvalidArgumentError('a number with a unit: 500ms, 30s, 15m, 2h, 7d.');
  return ms;
}

/**
 * Converts `name=value` texts to an object. Values that are valid JSON are parsed, others are text.
 *
 * @throws UsageError
 */
export function parseParameters(given: readonly string[]): Readonly<Record<string, unknown>> {
  return Object.fromEntries(
    given.map((one) => {
      const at = one.indexOf('=');
      if (at < 1) throw new UsageError(`${one}: name=value is expected`);
      return [one.slice(0, at), jsonOrText(one.slice(at + 1))];
    }),
  );
}

function jsonOrText(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return text;
  }
}

/** An option that must not be empty, as it is when a shell variable is not set. */
export function nonEmpty(text: string): string {
  if (text === '') throw new InvalidArgumentError('It must not be empty.');
  return text;
}
