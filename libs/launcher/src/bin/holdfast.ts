#!/usr/bin/env node
/** The command of the package `holdfast`: the servers, and everything that `@holdfast/cli` does. */
import { join } from 'node:path';
import { RUNTIME_FLAGS } from '../runtime-flags.ts';
import { requireNode } from './node-version.ts';

requireNode();

const SERVERS: readonly (string | undefined)[] = ['data-node', 'pod', 'gateway', 'admin'];
const HELP = `Servers:
  holdfast start         a cluster on this machine: three data nodes, a gateway, the admin app; data in ./.holdfast
  holdfast data-node     one process of a cluster, with its settings in the environment
  holdfast pod           a data node in a Kubernetes StatefulSet, which joins and leaves the cluster by itself
  holdfast gateway
  holdfast admin

`;

const [command] = process.argv.slice(2);
if (command === 'start') {
  process.argv.splice(2, 1);
  await run('start');
} else if (SERVERS.includes(command)) {
  const file = join(import.meta.dirname, `${command}.js`);
  // The same process under flags that only a start can set.
  process.execve?.(process.execPath, [process.execPath, ...RUNTIME_FLAGS, file], process.env);
  throw new Error('this platform cannot replace a process');
} else {
  if (command === undefined || command === '--help') process.stdout.write(HELP);
  await run('cli');
}

/** Another file of the package. */
async function run(name: string): Promise<void> {
  await import(`./${name}.js`);
}
