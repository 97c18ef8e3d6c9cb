import type { RestoredBackup } from '@holdfast/backup';
import { quoteForShell } from '@holdfast/io';

/** What a restore has left to its operator, as two lines that are safe to paste into a shell. */
export function formatAdvice({ problem, command }: RestoredBackup['attention'][number]): string {
  return `# ${quoteForShell(problem)}\n${command}`;
}
