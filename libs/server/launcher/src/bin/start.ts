/**
 * `npm start`: three data nodes, a gateway and the admin app as processes of their own, until Ctrl-C.
 * `npm start -- --replace 3`: with a new node in the place of node 3, whose disk is lost.
 * `npm start -- --single`: one data node, the gateway and the admin app in one process.
 * Ports: `HOLDFAST_PORT_BASE`. Data: `HOLDFAST_DATA_DIR`. How much is logged: `HOLDFAST_LOG_LEVEL`. The gateway's root
 * key: `HOLDFAST_ROOT_KEY`. The servers get all other settings too: see `selectSettings`.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { releaseMemoryWhenIdle, unknownVariables } from '@holdfast/service';
import { describeEnding } from '../child.ts';
import { claimDataDirectory, resolveDataDirectory, developmentKeyPath } from '../data-directory.ts';
import { findEntryPoint, isOfCheckout, isPackaged } from '../installation.ts';
import { HOST, nodeName, type Ports, readPorts } from '../layout.ts';
import { LocalCluster, type Missing } from '../local-cluster.ts';
import { LogPrinter } from './log-printer.ts';
import { StartupLog } from './startup-log.ts';
import { keepNodeIds, parseNodeIds, withReplaced } from '../node-ids.ts';
import { selectSettings } from '../passed-settings.ts';
import { isTaken, findPortOwner } from '../port-owner.ts';
import { StoppedRangesError } from '../readiness.ts';
import { readRunFile } from '../run-file.ts';
import { replaceProcess } from '../runtime-flags.ts';
import { START_REQUEST_FILE, START_SIGNAL } from '../start-request.ts';

/** Signals that follow each other within this many milliseconds count as one. */
const SAME_SIGNAL_MS = 500;

/** From the first process to the last `/readyz`. */
const READY_MS = 60_000;
/** Enough to tell one key from another. */
const KEY_CHARACTERS_SHOWN = 11;

const unknown = unknownVariables(process.env);
if (unknown.length > 0) fail(unknown.join('\n'));
// This file runs as a bundle, in `dist` beside those of the servers.
const root = dirname(import.meta.dirname);
const packaged = isPackaged(root) && !isOfCheckout(root);
const START = packaged ? 'holdfast start' : 'npm start';
const START_WITH = packaged ? START : 'npm start --';
if (process.argv.includes('--help')) {
  console.log(`Usage: ${START_WITH} [--single | --replace <node>]

Runs three data nodes, a gateway and the admin app on this machine.

  --single          run everything in one process, without replication
  --replace <node>  replace the node with this id, which has lost its data

HOLDFAST_DATA_DIR sets the data directory, and HOLDFAST_PORT_BASE the first port.`);
  process.exit(0);
}
const dataDirectory = resolveDataDirectory(process.cwd(), process.env);
if (!existsSync(findEntryPoint(root, 'gateway'))) fail('not built: run npm start, or npm run build');
if (process.argv.includes('--single')) {
  if (process.argv.length > 3) fail('--single takes no other argument');
  replaceProcess(findEntryPoint(root, 'single'));
}
const running = readRunFile(dataDirectory);
const nodeIds = wantedNodes(process.argv.slice(2));
const ports = readPorts(process.env, nodeIds);
const taken = await takenPorts(ports);
if (taken.length > 0) {
  const hint =
    running === undefined ? '' : `\nthis cluster runs already: ${START} with pid ${running.supervisor}`;
  fail(
    `${taken.join('\n')}${hint}\nnothing was started; another port base: HOLDFAST_PORT_BASE=7900 ${START}`,
  );
}
if (running !== undefined)
  fail(`${shown(dataDirectory)} is in use by ${START} with pid ${running.supervisor}`);
try {
  claimDataDirectory(dataDirectory, 'cluster');
} catch (error) {
  fail(error instanceof Error ? error.message : String(error));
}
keepNodeIds(dataDirectory, nodeIds);

const { passed, ignored } = selectSettings(process.env);
if (ignored.length > 0)
  console.error(`${ignored.join(', ')}: ignored by ${START}; run the servers one by one to set them`);

releaseMemoryWhenIdle();
const startedMs = performance.now();
let starting = true;
let stopping = false;
let signalledMs = Number.NEGATIVE_INFINITY;
const cluster = new LocalCluster({
  root,
  dataDirectory,
  ports,
  logLevel: process.env['HOLDFAST_LOG_LEVEL'] ?? 'info',
  rootKey: process.env['HOLDFAST_ROOT_KEY'],
  sharedSettings: passed,
  onLine: (name, line) => log.write(name, line),
  onEnd(name, ending) {
    // Processes that end before the cluster is ready are reported later, with the cause.
    if (stopping || starting) return;
    console.error(`\n${name} ended: ${describeEnding(ending)}. The rest goes on. ${wayBack(name)}\n`);
    if (cluster.anyRunning) return;
    console.error('nothing runs any more');
    process.exit(1);
  },
});
const printer = new LogPrinter(cluster.names);
const log = new StartupLog((name, line) => printer.print(name, line));
if (process.env['HOLDFAST_LOG_LEVEL'] !== undefined) log.flush();

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, stopOnSignal);
process.on(START_SIGNAL, startRequested);

try {
  const missing = await cluster.startQuorum(READY_MS);
  starting = false;
  if (missing.length === 0) log.discardRoutine();
  else log.flush();
  if (!stopping) console.log(welcome((performance.now() - startedMs) / 1000, missing));
  log.flush();
} catch (error) {
  log.flush();
  if (error instanceof StoppedRangesError) {
    starting = false;
    // The repair needs the nodes, and their other ranges work.
    console.error(`\nHoldfast is not ready. ${error.message}\nThe processes keep running. Stop: Ctrl-C`);
  } else if (!stopping) {
    console.error(`\n${error instanceof Error ? error.message : String(error)}\nstopping the rest`);
    await stop(1);
  }
}

/** One Ctrl-C arrives twice: from the terminal, and from npm, which forwards it. */
function stopOnSignal(): void {
  const isRepetition = performance.now() - signalledMs < SAME_SIGNAL_MS;
  signalledMs = performance.now();
  if (!isRepetition) void stop();
}

async function stop(exitCode = 0): Promise<void> {
  if (stopping) {
    console.error('\nstopping at once');
    cluster.kill();
    process.exit(1);
  }
  stopping = true;
  log.flush();
  console.log('\nstopping (again: at once)');
  await cluster.stop();
  console.log('stopped');
  process.exit(exitCode);
}

/** `npm run cluster -- start` has left a name and knocked. */
function startRequested(): void {
  const path = join(dataDirectory, START_REQUEST_FILE);
  try {
    const name = readFileSync(path, 'utf8').trim();
    rmSync(path);
    cluster.spawn(name);
  } catch (error) {
    console.error(error instanceof Error ? error.message : String(error));
  }
}

async function takenPorts({ gateway, admin, nodes }: Ports): Promise<string[]> {
  const uses: [port: number, use: string][] = [
    [gateway, 'gateway'],
    [admin, 'admin'],
    ...nodes.flatMap(({ id, tcp, http }): [number, string][] => [
      [tcp, `node ${id}`],
      [http, `node ${id}, HTTP`],
    ]),
  ];
  const lines: string[] = [];
  for (const [port, use] of uses) {
    if (!(await isTaken(HOST, port))) continue;
    const owner = findPortOwner(port);
    lines.push(`port ${port} (${use}) is taken${owner === undefined ? '' : ` by ${owner}`}`);
  }
  return lines;
}

function welcome(seconds: number, missing: readonly Missing[]): string {
  const { gatewayUrl, adminUrl, rootKey } = cluster;
  const isGiven = (process.env['HOLDFAST_ROOT_KEY'] ?? '') !== '';
  const keyFile = shown(developmentKeyPath(dataDirectory));
  // Logs of CI are kept, and read by many: the key itself stays out of them.
  const bearer = `-H "Authorization: Bearer ${isGiven ? '$HOLDFAST_ROOT_KEY' : `$(cat '${keyFile}')`}"`;
  // The part behind # is never sent. Only a terminal gets it: what is written to a file may be read by others.
  const signIn = isGiven || !process.stdout.isTTY ? '' : `#key=${rootKey}`;
  const place = isGiven ? '; from HOLDFAST_ROOT_KEY' : `, for development; stored in ${keyFile}`;
  const key = `${gatewayUrl}/v1/keyspaces/default/keys/hello`;
  const isMissing = (name: string): boolean => missing.some((one) => one.name === name);
  const nodes = ports.nodes.map(({ id, tcp, http }) =>
    isMissing(nodeName(id))
      ? `  node ${id}    missing, see below`
      : `  node ${id}    ${HOST}:${tcp}   http://${HOST}:${http}/status`,
  );
  const without = missing.length === 0 ? '' : ` without ${missing.map(({ name }) => name).join(' and ')}`;
  const losses = missing.map(({ name, reason }) => `\n${reason}\n  ${wayBack(name)}\n`);
  return `
Holdfast is ready${without}, ${seconds.toFixed(1)} s after the first process.

  gateway   ${gatewayUrl}   API: ${gatewayUrl}/docs
  console   ${isMissing('admin') ? 'missing, see below' : `${adminUrl}/${signIn}`}
${nodes.join('\n')}
  data      ${shown(dataDirectory)}
  key       ${rootKey.slice(0, KEY_CHARACTERS_SHOWN)}…   all rights${place}

Try:
  curl -i -X PUT ${key} ${bearer} -H 'Content-Type: text/plain' -d 'world'
  curl -i ${key} ${bearer}
  curl ${adminUrl}/v1/nodes ${bearer}

${packaged ? '' : 'Break it: npm run cluster -- kill leader     Look: npm run cluster -- status     '}Stop: Ctrl-C
${losses.join('')}`;
}

/** How a process that ended, or never got ready, comes back. */
function wayBack(name: string): string {
  const id = /^node-(\d+)$/.exec(name)?.[1];
  if (id !== undefined && cluster.getLastOutput(name)?.code?.startsWith('HF_NODE_DISK_') === true)
    return `Its data is gone, and the others do not let an empty or outdated disk vote under its id. Put a new node in its place: Ctrl-C, then ${START_WITH} --replace ${id}`;
  if (packaged) return `Bring it back: Ctrl-C, then ${START}`;
  if (cluster.getPid(name) !== undefined)
    return 'It runs, and may still get ready: npm run cluster -- status';
  return `Bring it back: npm run cluster -- start ${id ?? name}`;
}

/** The ids of the nodes to run; one is new when one is to be replaced. */
function wantedNodes(args: readonly string[]): readonly number[] {
  try {
    const { values } = parseArgs({ args: [...args], options: { replace: { type: 'string' } } });
    const ids = parseNodeIds(dataDirectory);
    if (values.replace === undefined) return ids;
    const lost = Number(values.replace);
    const wanted = withReplaced(ids, lost);
    const empty = ids.find((id) => id !== lost && !existsSync(join(dataDirectory, nodeName(id))));
    if (empty !== undefined) throw new Error(`node ${empty} has no data: there is nothing to copy from`);
    return wanted;
  } catch (error) {
    return fail(error instanceof Error ? error.message : String(error));
  }
}

function shown(path: string): string {
  const inside = relative(process.cwd(), path);
  return inside === '' || inside.startsWith('..') ? path : `./${inside}`;
}

function fail(message: string): never {
  console.error(message);
  process.exit(1);
}
