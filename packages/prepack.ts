/** `node packages/prepack.ts [directory …]`: bundles these published packages, or the one in whose directory it runs. */
import { resolve } from 'node:path';
import { bundlePackages } from './bundle-packages.ts';

const directories = process.argv.slice(2);
await bundlePackages(directories.length === 0 ? [process.cwd()] : directories.map((path) => resolve(path)));
