#!/usr/bin/env node
/** The command in a checkout: of `npm run build` or of `npm start`, whichever is newer. */
import { statSync } from 'node:fs';

const timeOf = (path) => statSync(new URL(path, import.meta.url), { throwIfNoEntry: false })?.mtimeMs ?? 0;
const BUNDLES = '../../../.holdfast/servers/dist/';

// As in the package `holdfast`. The fixtures of the Python client rely on it. It never returns.
if (process.argv[2] === 'start') await import('../../../tools/bootstrap.mjs');

const isBundled = timeOf(`${BUNDLES}complete`) > timeOf('../dist/.tsbuildinfo');
await import(isBundled ? `${BUNDLES}cli.js` : '../dist/main.js');
