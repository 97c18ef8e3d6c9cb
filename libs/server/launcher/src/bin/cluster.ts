/** `npm run cluster`: inspects and disturbs the cluster that `npm start` runs with the same environment. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ClusterView, viewCluster } from '@holdfast/service';
import { resolveDataDirectory } from '../data-directory.ts';
import { requireOk, until } from '../deadline.ts';
import { httpUrl, nodeName, readPorts } from '../layout.ts';
import { busiestLeader } from '../local-cluster.ts';
import { parseNodeIds } from '../node-ids.ts';
import { readRunFile } from '../run-file.ts';
import { START_REQUEST_FILE, START_SIGNAL } from '../start-request.ts';

const USAGE = `usage: npm run cluster -- <command>

  status [--json]                       the nodes with pid, address and state, and the leader of every range
  kill leader|<node id>|gateway|admin   ends a process with SIGKILL, as a crash would
  start <node id>|gateway|admin         restarts a process that has ended, and waits until it is ready`;
const NOT_RUNNING = 'no cluster runs here: npm start';
const REPORT_MS = 1000;
const READY_MS = 30_000;

const dataDirectory = resolveDataDirectory(process.cwd(), process.env);
const ports = readPorts(process.env, parseNodeIds(dataDirectory));
const run = readRunFile(dataDirectory);
const findProcess = (name: string) => run?.processes.find((one) => one.name === name);

const [command, argument] = process.argv.slice(2);
if (command === 'status' && (argument ?? '--json') === '--json') await printStatus(argument !== undefined);
else if (command === 'kill' && argument !== undefined) await kill(argument);
else if (command === 'start' && argument !== undefined) await start(argument);
else fail(USAGE);

function fetchView(): Promise<ClusterView> {
  const targets = ports.nodes.map(({ id, http }) => ({
    id,
    url: findProcess(nodeName(id))?.url ?? httpUrl(http),
  }));
  return viewCluster(targets, REPORT_MS);
}

async function printStatus(asJson: boolean): Promise<void> {
  const view = await fetchView();
  const nodes = view.nodes.map(({ id, state, ready, pid, address, url }) => ({
    id,
    pid: pid ?? findProcess(nodeName(id))?.pid ?? null,
    address: address ?? null,
    http: url,
    state,
    ready,
  }));
  const ranges = view.ranges.map(({ id, leader, term }) => ({
    id,
    leader: leader === 0 ? null : leader,
    term,
  }));
  process.exitCode = nodes.some(({ state }) => state === 'serving') ? 0 : 1;
  if (asJson) {
    console.log(JSON.stringify({ nodes, ranges }));
    return;
  }
  console.log('node  state     ready  pid      address');
  for (const { id, state, ready, pid, address, http } of nodes) {
    const columns = [String(id).padEnd(6), state.padEnd(10), (ready ? 'yes' : 'no').padEnd(7)];
    console.log(`${columns.join('')}${String(pid ?? '-').padEnd(9)}${address ?? http}`);
  }
  console.log('\nrange  leader  term');
  for (const { id, leader, term } of ranges) {
    console.log(`${String(id).padEnd(7)}${String(leader ?? 'none').padEnd(8)}${term}`);
  }
}

async function kill(target: string): Promise<void> {
  if (run === undefined) fail(NOT_RUNNING);
  // An election can be in progress, and a busy node answers late.
  const view = await until('a range has a leader', READY_MS, async () => {
    const current = await fetchView();
    return (target !== 'leader' || busiestLeader(current) !== undefined) && current;
  }).catch(() => fail('no range has a leader'));
  const name = resolveName(target === 'leader' ? String(busiestLeader(view)) : target);
  const pid = findProcess(name)?.pid ?? fail(`${name} does not run`);
  process.kill(pid, 'SIGKILL');
  const led = view.ranges.filter(({ leader }) => nodeName(leader) === name).map(({ id }) => id);
  const role =
    led.length === 0 ? '' : `, leader of ${led.length === 1 ? 'range' : 'ranges'} ${led.join(', ')}`;
  console.log(`killed ${name} (pid ${pid})${role}`);
}

/** Asks the running `npm start` to do it, so that the process is supervised as before. */
async function start(target: string): Promise<void> {
  if (run === undefined) fail(NOT_RUNNING);
  const { name, pid, url } = findProcess(target) ?? findProcess(resolveName(target)) ?? fail(USAGE);
  if (pid !== undefined) fail(`${name} runs already (pid ${pid})`);
  writeFileSync(join(dataDirectory, START_REQUEST_FILE), name);
  process.kill(run.supervisor, START_SIGNAL);
  let started = false;
  const outcome = await until(`${name} is ready`, READY_MS, async () => {
    const runs = readRunFile(dataDirectory)?.processes.some(
      (one) => one.name === name && one.pid !== undefined,
    );
    if (started && runs !== true) return 'ended again; npm start says why';
    started ||= runs === true;
    await requireOk(`${url}/readyz`);
    return 'ready';
  });
  if (outcome !== 'ready') fail(`${name} has ${outcome}`);
  console.log(`${name} is ready`);
}

function resolveName(target: string): string {
  if (target === 'gateway' || target === 'admin') return target;
  if (!ports.nodes.some(({ id }) => String(id) === target)) fail(`there is no node ${target}`);
  return nodeName(Number(target));
}

function fail(message: string): never {
  console.error(message);
  process.exit(1);
}
