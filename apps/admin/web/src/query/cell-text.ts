import { parseJsonNumbers } from '@holdfast/json';

/** The digits of a number that JavaScript would round. */
class ExactNumber {
  readonly digits: string;

  constructor(digits: string) {
    this.digits = digits;
  }
}

/** Parses JSON and keeps numbers that would lose digits, if the browser supports it (ES2026, `JSON.parse` with source). */
export function parseExact(json: string): unknown {
  return parseJsonNumbers(json, (source, value) =>
    isChanged(value, source) ? new ExactNumber(source) : value,
  );
}

function isChanged(value: number, source: string): boolean {
  return /^-?\d+$/.test(source) ? !Number.isSafeInteger(value) : source.replaceAll(/\D/g, '').length > 17;
}

/** Formats a value of a row on one line. */
export function cellText(value: unknown): string {
  if (value === undefined) return '';
  if (typeof value === 'string') return value;
  if (value instanceof ExactNumber) return value.digits;
  return JSON.stringify(value, (_name, inner: unknown) =>
    inner instanceof ExactNumber ? inner.digits : inner,
  );
}
