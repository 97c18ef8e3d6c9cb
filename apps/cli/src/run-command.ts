import { type Command, CommanderError } from 'commander';
import { ClusterError, EXIT, toAppliedError, toExitCode } from './cluster-error.ts';
import { findHint } from './hint.ts';
import { type Output, OutputError } from './output.ts';
import { createProgram } from './program.ts';
import { UsageError } from './usage-error.ts';

/** The last words of the commands that change nothing in the cluster or its backups. */
const READS = new Set(
  'completion describe doctor explain export get head kinds list members messages scan show stats status usage verify watch'.split(
    ' ',
  ),
);
/** Changes that are of no use without their output: secrets, and the receipts of messages. */
const OUTPUT_NEEDED = new Set([
  'api-key create',
  'api-key rotate',
  'dynamodb env',
  'queue receive',
  'webhook set',
  'webhook rotate',
]);
/** The package `holdfast` runs these itself, and passes only the other commands on to this program. */
const SERVERS = new Set(['start', 'run', 'data-node', 'pod', 'gateway', 'admin']);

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
    if (SERVERS.has(args[0]))
      throw new UsageError(
        `"holdfast ${args[0]}" needs the servers of the npm package holdfast, and this is only the command line. In a clone, build that package with "npm run package -- server", and install it as docs/operations/setup.md shows`,
      );
    const program = await createProgram(output, args[0]);
    program.hook('postAction', (_program, command) => finishOutput(command, output));
    await program.parseAsync(args, { from: 'user' });
    return process.exitCode;
  } catch (thrown) {
    // Commander has already printed the error or the help.
    if (thrown instanceof CommanderError) {
      const failure = await findOutputError(output);
      if (failure === undefined || failure.isClosedPipe)
        return thrown.exitCode === 0 ? EXIT.done : EXIT.usage;
      output.note(`holdfast: ${failure.message}`);
      return EXIT.usage;
    }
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

/** Reports output that a completed command has lost. @throws OutputError if the command has changed nothing */
async function finishOutput(command: Command, output: Output): Promise<void> {
  const failure = await findOutputError(output);
  if (failure === undefined) return;
  const { json } = command.opts<{ readonly json?: boolean }>();
  if (READS.has(command.name())) {
    if (failure.isClosedPipe) return;
    throw failure;
  }
  const error = toAppliedError(`the command was carried out, but ${failure.message}`);
  output.note(json === true ? JSON.stringify(error.problem) : `holdfast: ${error.message}`);
  const isHarmless =
    failure.isClosedPipe && !OUTPUT_NEEDED.has(`${command.parent?.name()} ${command.name()}`);
  if (process.exitCode === EXIT.done && !isHarmless) process.exitCode = toExitCode(error);
}

async function findOutputError(output: Output): Promise<OutputError | undefined> {
  try {
    await output.flush?.();
    return undefined;
  } catch (error) {
    if (error instanceof OutputError) return error;
    throw error;
  }
}
