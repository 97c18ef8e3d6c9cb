import { parseTime } from '@holdfast/import';
import { InvalidArgumentError } from 'commander';
import { duration } from './usage-error.ts';

export type Moment = { readonly atMs: number } | { readonly agoMs: number };

/** Parses the argument of `--at`. */
export function moment(text: string): Moment {
  const ago = /^(\S+) ago$/.exec(text)?.[1];
  if (ago !== undefined) return { agoMs: duration(ago) };
  const atMs = parseTime(text);
  if (Number.isNaN(atMs)) throw new InvalidArgumentError('a time like 2026-12-24T18:00:00Z or "2m ago".');
  return { atMs };
}
