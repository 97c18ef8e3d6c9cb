#!/usr/bin/env node
/** The command of the package `holdfast`: the servers, and the command line of `apps/cli`. */
import { join } from 'node:path';
import { replaceProcess } from '../runtime-flags.ts';

const SERVERS: readonly (string | undefined)[] = ['data-node', 'pod', 'gateway', 'admin'];
const HELP = `Servers:
  holdfast start           a cluster on this machine: three data nodes, a gateway, the admin app; data in ./.holdfast
  holdfast start --single  one data node, the gateway and the admin app in one process
  holdfast run <directory> the processes of one machine, with the settings that "holdfast init" has created
  holdfast data-node       one process of a cluster, with its settings in the environment
  holdfast pod             a data node in a Kubernetes StatefulSet, which joins and leaves the cluster by itself
  holdfast gateway
  holdfast admin

`;

const [command] = process.argv.slice(2);
if (command === 'start' && process.argv.slice(3).join(' ') === '--single') {
  replaceProcess(join(import.meta.dirname, 'single.js'));
} else if (command === 'start' || command === 'run') {
  process.argv.splice(2, 1);
  await run(command);
} else if (SERVERS.includes(command)) {
  replaceProcess(join(import.meta.dirname, `${command}.js`));
} else {
  if (command === undefined || command === '--help') process.stdout.write(HELP);
  await run('cli');
}

/** Another file of the package. */
async function run(name: string): Promise<void> {
  await import(`./${name}.js`);
}
