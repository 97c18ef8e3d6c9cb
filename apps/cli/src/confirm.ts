import { createInterface } from 'node:readline/promises';
import type { Output } from './output.ts';
import { UsageError } from './usage-error.ts';

/**
 * Asks the user to type the name of what is about to be destroyed.
 *
 * @param warning sentences that say what the command would do
 * @throws UsageError for any other answer, and when there is no terminal to ask
 */
export async function confirmName(output: Output, warning: string, name: string): Promise<void> {
  if (!output.interactive || !process.stdin.isTTY) throw new UsageError(`${warning} Confirm with --yes.`);
  output.note(`${warning}\nType ${name} to confirm:`);
  const lines = createInterface({ input: process.stdin, terminal: false });
  const { value } = await lines[Symbol.asyncIterator]().next();
  lines.close();
  if (value !== name) throw new UsageError('not confirmed; nothing was changed');
}
