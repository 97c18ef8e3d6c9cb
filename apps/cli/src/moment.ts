import { parseTime } from '@holdfast/import';
import { parseAgoMs } from '@holdfast/io';
import { InvalidArgumentError } from 'commander';

export type Moment = { readonly atMs: number } | { readonly agoMs: number };

/** Parses the argument of `--at`. */
export function moment(text: string): Moment {
  const agoMs = parseAgoMs(text);
  if (agoMs !== undefined) return { agoMs };
  const atMs = parseTime(text);
  if (Number.isNaN(atMs)) throw new InvalidArgumentError('a time like 2026-12-24T18:00:00Z or "2m ago".');
  return { atMs };
}
