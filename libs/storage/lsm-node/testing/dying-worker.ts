/**
 * A thread that ends in the middle of its first table. The file beside the tree contains how many more times this
 * happens.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { parentDirectory } from '@holdfast/io';
import { FileDisk } from '@holdfast/io-node';
import { serveCompactions } from '../src/serve-compactions.ts';

/** The file has the name of the tree's directory with this suffix. */
const DEATHS_SUFFIX = '.deaths';

class DyingDisk extends FileDisk {
  override async open(...[path, create]: Parameters<FileDisk['open']>): ReturnType<FileDisk['open']> {
    const file = await super.open(path, create);
    const deaths = parentDirectory(path) + DEATHS_SUFFIX;
    if (create === 'exclusive' && existsSync(deaths)) {
      const left = Number(readFileSync(deaths, 'utf8')) - 1;
      if (left === 0) rmSync(deaths);
      else writeFileSync(deaths, String(left));
      await file.write([new Uint8Array(100)], 0, false);
      process.exit(9);
    }
    return file;
  }
}

serveCompactions({ disk: new DyingDisk() });
