/** The interfaces that are programs of their own: the command line, and an application in Python. */
import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { ROOT } from '../../root.ts';
import type { HoldfastStore } from '../harness/stores.ts';
import { ROOT_KEY } from '../harness/systems/cluster-id.ts';
import {
  type Calls,
  DOCUMENTS,
  expectCount,
  type Feature,
  FEATURES,
  type Interface,
  selectByIndex,
  SMALL,
  toDocumentKey,
  toLockName,
  toOwner,
} from './features.ts';

/** It has the dependencies of the client. */
const PYTHON = join(ROOT, '.holdfast', 'python', 'bin', 'python');

const toEnvironment = ({ url }: HoldfastStore): NodeJS.ProcessEnv => ({
  ...process.env,
  HOLDFAST_URL: url,
  HOLDFAST_TOKEN: ROOT_KEY,
});

/** Each call starts the command. */
export async function prepareCommands(stack: AsyncDisposableStack, store: HoldfastStore): Promise<Calls> {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-interfaces-'));
  stack.defer(() => rmSync(directory, { recursive: true, force: true }));
  for (const [bytes, document] of DOCUMENTS)
    writeFileSync(join(directory, `${bytes}.json`), JSON.stringify(document));
  const cli = join(store.root, '.holdfast', 'servers', 'dist', 'cli.js');
  const options = { env: toEnvironment(store), cwd: directory, maxBuffer: 2 ** 24 };
  const holdfast = async (...args: readonly string[]): Promise<string> =>
    (await promisify(execFile)(process.execPath, [cli, ...args], options)).stdout;
  const expectLines = async (count: number, ...args: readonly string[]): Promise<void> =>
    expectCount((await holdfast(...args, '--json')).trimEnd().split('\n').length, count);
  const toKey = (bytes: number): string[] => [toDocumentKey(bytes, 0), '--keyspace', 'documents'];
  const nodes = (await store.db.cluster.status()).members.map(({ address }) => address);
  let backups = 0;
  return {
    backup: () =>
      holdfast('backup', 'create', '--url', `holdfast://${nodes.join()}`, '--to', `backup-${backups++}`),
    get: (bytes) => holdfast('get', ...toKey(bytes)),
    put: (bytes) =>
      holdfast('put', ...toKey(bytes), '--file', `${bytes}.json`, '--content-type', 'application/json'),
    patch: (bytes) => holdfast('patch', ...toKey(bytes), '[{"op":"increment","path":"/n","value":1}]'),
    listing: (rows) => expectLines(rows, 'scan', '--keyspace', 't', '--limit', String(rows)),
    index: (rows) => expectLines(rows, 'query', selectByIndex(rows), toOwner(0)),
    lock: (contenders) => holdfast('lock', toLockName(contenders, 0), '--', 'true'),
  };
}

/** One process with an `AsyncClient`, which runs a load for each line of its input. */
export function startPython(stack: AsyncDisposableStack, store: HoldfastStore, from: number): Interface {
  const env = { ...toEnvironment(store), PYTHONPATH: join(store.root, 'sdks', 'python', 'src') };
  const child = spawn(PYTHON, [join(import.meta.dirname, 'load.py')], {
    env,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  stack.defer(() => void child.kill());
  const counts = createInterface(child.stdout)[Symbol.asyncIterator]();
  return {
    name: 'Python',
    features: (Object.keys(FEATURES) as Feature[]).filter((feature) => feature !== 'backup'),
    async run(load) {
      const value = (load.feature === 'put' && DOCUMENTS.get(load.size)) || SMALL;
      child.stdin.write(`${JSON.stringify({ ...load, from, value, select: selectByIndex(load.size) })}\n`);
      const line = await counts.next();
      if (line.done === true) throw new Error('the Python program has ended');
      return Number(line.value);
    },
  };
}
