#!/usr/bin/env node
import { enableCompileCache } from 'node:module';
import { constants, getPriority, setPriority } from 'node:os';
import { setFlagsFromString } from 'node:v8';
import { EXIT } from './cluster-error.ts';
import { standardOutput } from './output.ts';
import { runCommand } from './run-command.ts';

// Compilation takes half of the time of a short command. The commands are imported below.
enableCompileCache();
// The rows of an import survive a collection, but do not belong in the old generation.
if (process.argv[2] === 'import') setFlagsFromString('--no-allocation-site-pretenuring');

/** Commands that only print what they read, so that a reader can stop them, as in `holdfast scan | head`. */
const LISTINGS = new Set(['get', 'scan', 'watch']);
const args = process.argv.slice(2);

// A backup yields to the other processes of the machine. The priority may be lower already, and only root could raise it.
if (args[0] === 'backup' && args[1] === 'create')
  setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));

process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code === 'EPIPE' && LISTINGS.has(args[0])) process.exit(EXIT.done);
  // These can have any length. Other commands go on, because only they know what they have changed.
  if (!LISTINGS.has(args[0]) && args[0] !== 'export') return;
  standardOutput.note(`the command was interrupted, because its output cannot be written: ${error.message}`);
  process.exit(EXIT.usage);
});

process.exitCode = await runCommand(args, standardOutput);
// The declaration of an application can have opened connections or started timers.
if (args[0] === 'migrate') process.stderr.write('', () => process.stdout.write('', () => process.exit()));
