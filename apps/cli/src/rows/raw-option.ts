import { Option } from 'commander';

/** Of the commands that write CSV. */
export function rawOption(): Option {
  return new Option(
    '--raw',
    'CSV: exact text for other programs, without a byte order mark or apostrophes before formulas',
  );
}
