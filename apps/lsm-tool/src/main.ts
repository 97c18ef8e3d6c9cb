import { FileDisk } from '@holdfast/io-node';
import { nodeCodecs, storageKernels } from '@holdfast/lsm-node';
import { CommanderError } from 'commander';
import { createProgram, EXIT_UNUSABLE, toExitCode } from './program.ts';

const world = { disk: new FileDisk(), kernels: storageKernels, codecs: nodeCodecs };

try {
  await createProgram({
    world,
    print: (text) => void process.stdout.write(`${text}\n`),
    exitWith: (code) => (process.exitCode = code),
  }).parseAsync();
} catch (error) {
  if (error instanceof CommanderError) {
    // Commander has printed the error, or the requested help.
    process.exitCode = error.exitCode === 0 ? 0 : EXIT_UNUSABLE;
  } else {
    process.stderr.write(`holdfast-lsm: ${error instanceof Error ? error.message : String(error)}\n`);
    process.exitCode = toExitCode(error);
  }
}
