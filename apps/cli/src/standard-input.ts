import { fstatSync } from 'node:fs';
import { UsageError } from './usage-error.ts';

/** Its name in messages. */
export const STANDARD_INPUT = 'standard input';

/** @throws UsageError for a directory, which Node.js presents as an empty stream */
export function standardInput(): NodeJS.ReadStream {
  if (fstatSync(0).isDirectory()) throw new UsageError('the standard input is a directory');
  return process.stdin;
}
