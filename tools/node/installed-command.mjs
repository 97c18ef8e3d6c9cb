#!/usr/bin/env node
/**
 * The entry of the installed command `holdfast`. On a Node.js that is too old for the servers, it continues under a newer
 * one in the user's cache. As a dependency, that one would replace `node` in all scripts of the user's project (ADR 0064).
 */
import { homedir } from 'node:os';
import { join } from 'node:path';
import { bringNode, continueAs, isOlder } from './project-node.mjs';

/** Oldest version that runs the bundles of the servers. */
const NODE_OLDEST_BUNDLED = [22, 19, 0];

if (isOlder(process.version, NODE_OLDEST_BUNDLED)) {
  const node = bringNode(join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'holdfast'));
  if (node === undefined) {
    console.error(
      `holdfast needs Node.js ${NODE_OLDEST_BUNDLED.join('.')} or newer, and npm could not install one; this is ${process.version}.`,
    );
    process.exit(1);
  }
  continueAs(node, process.argv.slice(1), process.env);
} else {
  // Another entry of the bundle.
  await import(new URL('command.js', import.meta.url).href);
}
