/** Switches to the Node.js of a clone. Plain JavaScript without dependencies, for any Node.js from 20.19. */
import { spawn } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';

/** Oldest version that runs the servers and scripts. */
export const NODE_OLDEST = [24, 11, 0];

const root = join(import.meta.dirname, '..', '..');
const name = `node-${process.platform === 'win32' ? 'win' : process.platform}-${process.arch}`;
const version = NODE_OLDEST.join('.');
const directory = join(root, '.holdfast', 'node', version);
/** Installed only where that of the lockfile lacks a library, such as libatomic on small images. */
export const BROUGHT_NODE = {
  name,
  version,
  directory,
  binary: join(directory, 'node_modules', name, 'bin', 'node'),
};

/** @param given such as `v26.10.0` */
export function isOlder(given, than) {
  const parts = given.slice(1).split('.').map(Number);
  const differing = parts.findIndex((part, i) => part !== than[i]);
  return differing >= 0 && parts[differing] < than[differing];
}

/** Loads a program of the clone. If this Node.js is too old for it, the command starts again under that of the clone. */
export async function importProgram(url) {
  if (!isOlder(process.version, NODE_OLDEST)) return void (await import(url));
  const node = [BROUGHT_NODE.binary, join(root, 'node_modules', '.bin', 'node')].find(
    (path) => existsSync(path) && realpathSync(path) !== process.execPath,
  );
  if (node === undefined) {
    console.error(
      `This command needs Node.js ${version} or newer. Run npm start in ${root}, which installs it.`,
    );
    process.exit(2);
  }
  continueAs(node, process.argv.slice(1), process.env);
}

/** Runs another Node.js in place of this process, or as its child, and ends as that ends. */
export function continueAs(node, args, env) {
  // Node.js 22.15 and later. A parent would only wait and hold memory.
  if (process.platform !== 'win32' && typeof process.execve === 'function')
    process.execve(node, [node, ...args], env);
  const child = spawn(node, args, { stdio: 'inherit', env });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    // A terminal sends SIGINT to the whole group, and twice would mean "now" instead of "please".
    process.on(signal, () => (signal === 'SIGINT' && process.stdin.isTTY) || child.kill(signal));
  }
  child.on('error', (error) => {
    console.error(error.message);
    process.exit(1);
  });
  child.on('exit', (code, signal) => process.exit(code ?? 128 + constants.signals[signal]));
}
