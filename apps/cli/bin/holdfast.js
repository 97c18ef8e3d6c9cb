#!/usr/bin/env node
/** The command in a checkout: of `npm run build` or of `npm start`, whichever is newer. */
import { statSync } from 'node:fs';
import { importProgram } from '../../../tools/node/project-node.mjs';

const timeOf = (path) => statSync(new URL(path, import.meta.url), { throwIfNoEntry: false })?.mtimeMs ?? 0;
const BUNDLES = '../../../.holdfast/servers/dist/';

// As in the package `holdfast`. The fixtures of the Python client rely on it.
if (process.argv[2] === 'start') {
  await import('../../../tools/bootstrap.mjs');
  // It ends this process together with the servers.
  await new Promise(() => undefined);
}

const isBundled = timeOf(`${BUNDLES}complete`) > timeOf('../dist/.tsbuildinfo');
await importProgram(new URL(isBundled ? `${BUNDLES}cli.js` : '../dist/main.js', import.meta.url));
