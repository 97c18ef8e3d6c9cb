import { CommanderError } from 'commander';
import { ClusterError, EXIT, toExitCode } from './cluster-error.ts';
import { findHint } from './hint.ts';
import type { Output } from './output.ts';
import { createProgram } from './program.ts';
import { UsageError } from './usage-error.ts';

/**
 * Runs one command and reports its error, if any. Address and token come from `process.env`.
 *
 * @param args the command line behind `holdfast`
 * @returns the exit code, see `EXIT`
 */
export async function runCommand(args: readonly string[], output: Output): Promise<number> {
  process.exitCode = EXIT.done;
  try {
    // Node.js has replaced invalid bytes already, so different keys would become the same one.
    if (args.some((arg) => arg.includes('\uFFFD')))
      throw new UsageError(
        'an argument is not valid UTF-8, or contains U+FFFD: use --file or import for such data',
      );
    const program = await createProgram(output, args[0]);
    await program.parseAsync(args, { from: 'user' });
    return process.exitCode;
  } catch (thrown) {
    // Commander has already printed the error or the help.
    if (thrown instanceof CommanderError) return thrown.exitCode === 0 ? EXIT.done : EXIT.usage;
    // Loaded on demand, so that the help needs no client library.
    const error = (await import('./client-error.ts')).printable(thrown);
    const asJson = args.includes('--json') && error instanceof ClusterError;
    const text = error instanceof Error ? error.message : String(error);
    output.note(asJson ? JSON.stringify(error.problem) : `holdfast: ${text}`);
    const hint = findHint(error);
    if (!asJson && hint !== undefined) output.note(hint);
    return toExitCode(error);
  }
}
