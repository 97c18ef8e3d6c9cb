import type { KeepRules } from '@holdfast/backup';
import type { Command } from 'commander';
import { wholeNumber } from '../usage-error.ts';

const COUNT_MAX = 10_000;

export interface KeepOptions {
  readonly keepLast?: number;
  readonly keepDaily?: number;
  readonly keepWeekly?: number;
  readonly keepMonthly?: number;
}

/** Options for what becomes of older backups. */
export function keepOptions(command: Command): Command {
  const count = wholeNumber(1, COUNT_MAX);
  return command
    .option('--keep-last <n>', 'afterwards, delete older backups, except so many of the newest', count)
    .option('--keep-daily <n>', 'and the newest of each of so many days (UTC)', count)
    .option('--keep-weekly <n>', 'of so many weeks', count)
    .option('--keep-monthly <n>', 'of so many months', count);
}

/** Undefined when nothing is to be deleted. */
export function toKeepRules({
  keepLast: last,
  keepDaily: daily,
  keepWeekly: weekly,
  keepMonthly: monthly,
}: KeepOptions): KeepRules | undefined {
  const rules = { last, daily, weekly, monthly };
  return Object.values(rules).some((count) => count !== undefined) ? rules : undefined;
}
