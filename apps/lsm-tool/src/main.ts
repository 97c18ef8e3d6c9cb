import { EncryptedDisk, loadMasterKeys, readKeySource, refuseEncryptedFile } from '@holdfast/encryption';
import { type DiskFile, escapeControls } from '@holdfast/io';
import { FileDisk } from '@holdfast/io-node';
import { nodeCodecs, storageKernels } from '@holdfast/lsm-node';
import { CommanderError } from 'commander';
import { createProgram, EXIT_UNUSABLE, toExitCode } from './program.ts';

/** Reports an encrypted file as such, not as a damaged one. */
class DiskWithoutKeys extends FileDisk {
  override async open(...[path, create]: Parameters<FileDisk['open']>): Promise<DiskFile> {
    await refuseEncryptedFile(new FileDisk(), path);
    return super.open(path, create);
  }
}

try {
  const keys = await loadMasterKeys(readKeySource(process.env));
  const disk = keys === undefined ? new DiskWithoutKeys() : new EncryptedDisk(new FileDisk(), keys);
  const world = { disk, kernels: storageKernels, codecs: nodeCodecs };
  await createProgram({
    world,
    print: (text) => void process.stdout.write(`${escapeControls(text)}\n`),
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
