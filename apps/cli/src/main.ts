#!/usr/bin/env node
import { enableCompileCache } from 'node:module';
import { EXIT } from './cluster-error.ts';
import { standardOutput } from './output.ts';
import { runCommand } from './run-command.ts';

// Compilation takes half of the time of a short command. The commands are imported below.
enableCompileCache();

/** Commands that only print what they read, so that a reader can stop them, as in `holdfast scan | head`. */
const LISTINGS = new Set(['get', 'scan', 'watch']);
const args = process.argv.slice(2);

process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code === 'EPIPE' && LISTINGS.has(args[0])) process.exit(EXIT.done);
  // Changes of the cluster go on to their end and their exit code. Statements and exports can have any length.
  if (error.code === 'EPIPE' && args[0] !== 'query' && args[0] !== 'export') return;
  standardOutput.note(`the command was interrupted, because its output cannot be written: ${error.message}`);
  process.exit(EXIT.usage);
});

process.exitCode = await runCommand(args, standardOutput);
