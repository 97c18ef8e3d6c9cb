/**
 * `node --conditions=holdfast-source infra/docker/try-images.ts`: builds the images with buildah and runs them, without a container engine and
 * without a registry. The base image is made of files of this machine, and the first stage of the Dockerfile is replaced
 * by its result, which is assembled here. Needs Linux, root, buildah, and installed modules; `STORAGE_DRIVER=vfs` where no
 * overlay can be mounted, which copies every layer.
 *
 * The processes run as in a container: as PID 1 of a PID namespace, as the user of the image, on a read-only root file
 * system with its volume and /tmp.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { requireOk, freePorts, until } from '@holdfast/launcher';

const RUNTIME_IMAGE = 'localhost/runtime-base';
const CLUSTER_ID = 'c0c0a0c0c0a0c0c0a0c0c0a0c0c0a0c0';
const ROOT_KEY = 'a-root-key-that-only-this-trial-uses';
const NODE_TOKEN = 'a-node-token-that-only-this-trial-uses';
const NODE = '/nodejs/bin/node';
/** Exits with 0 when the file system is read-only. */
const WRITE_TO_ROOT = [
  NODE,
  '-e',
  `try { require('node:fs').writeFileSync('/opt/file', ''); } catch ({ code }) { process.exit(code === 'EROFS' ? 0 : 1); }
   process.exit(1);`,
];
const work = mkdtempSync(join(tmpdir(), 'holdfast-images-'));
const started: ChildProcess[] = [];

interface Config {
  readonly User: string;
  readonly Env: readonly string[];
  readonly Entrypoint: readonly string[];
  readonly Cmd?: readonly string[];
  readonly Healthcheck?: { readonly Test: readonly string[] };
}

function buildah(...args: readonly string[]): string {
  const storage = [
    '--root',
    join(work, 'storage'),
    '--runroot',
    join(work, 'run'),
    '--storage-driver',
    process.env['STORAGE_DRIVER'] ?? 'overlay',
  ];
  return execFileSync('buildah', [...storage, ...args], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    maxBuffer: 64 * 2 ** 20,
  }).trim();
}

function copyFile(from: string, to: string): void {
  mkdirSync(dirname(to), { recursive: true });
  copyFileSync(from, to);
}

/** Node.js, and the libraries that it loads. */
function makeBase(): void {
  const files = join(work, 'base');
  const libraries = execFileSync('ldd', [process.execPath], { encoding: 'utf8' }).matchAll(/(\/\S+) \(0x/g);
  for (const [, library = ''] of libraries) copyFile(library, join(files, library));
  copyFile(process.execPath, join(files, 'nodejs/bin/node'));
  // Native modules load it, and it is part of every Debian image.
  const realtime = `/lib/${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu/librt.so.1`;
  copyFile(realtime, join(files, realtime));
  for (const directory of ['dev', 'proc', 'tmp']) mkdirSync(join(files, directory));
  const container = buildah('from', 'scratch');
  buildah('copy', container, files, '/');
  buildah('commit', container, RUNTIME_IMAGE);
}

/** What the first stage leaves to the others, and a Dockerfile that takes it from there. */
function assemble(): void {
  const to = join(work, 'out');
  execFileSync(process.execPath, [join(import.meta.dirname, 'assemble.ts'), to], { stdio: 'inherit' });
  const whole = readFileSync(join(import.meta.dirname, 'Dockerfile'), 'utf8');
  const rest = whole.replace(
    /^FROM \$\{BUILD_IMAGE\}[\s\S]*?\n\n/m,
    'FROM scratch AS build\nCOPY . /out\n\n',
  );
  if (rest === whole) throw new Error('the Dockerfile has another first stage');
  writeFileSync(join(work, 'Dockerfile'), rest);
}

function build(target: string): Config {
  const options = ['--isolation', 'chroot', '--format', 'docker', '--pull-never', '--layers'];
  const base = ['--build-arg', `RUNTIME_IMAGE=${RUNTIME_IMAGE}`];
  const file = ['--file', join(work, 'Dockerfile'), '--target', target, '--tag', target];
  buildah('build', ...options, ...base, ...file, join(work, 'out'));
  const { Docker } = JSON.parse(buildah('inspect', '--type', 'image', target)) as {
    readonly Docker: { readonly config: Config };
  };
  return Docker.config;
}

/** A container of an image. */
class Container {
  readonly #config: Config;
  readonly #root: string;
  readonly #environment: Readonly<Record<string, string>>;

  constructor(image: string, config: Config, settings: Readonly<Record<string, string>> = {}) {
    this.#config = config;
    this.#root = buildah('mount', buildah('from', '--pull-never', image));
    const defaults = config.Env.map((line) => line.split('=', 2) as [string, string]);
    this.#environment = { ...Object.fromEntries(defaults), ...settings };
  }

  get megabytes(): number {
    return Number(execFileSync('du', ['-sm', this.#root], { encoding: 'utf8' }).split('\t')[0]);
  }

  /** Runs the image's process, or another command of the image, as PID 1. */
  start(
    command: readonly string[] = [...this.#config.Entrypoint, ...(this.#config.Cmd ?? [])],
  ): ChildProcess {
    const volume = join(this.#root, 'var/lib/holdfast');
    const mounts = [
      'mount --make-rprivate /',
      'mount --bind "$0" "$0"',
      'mount -t proc proc "$0/proc"',
      'mount --rbind /dev "$0/dev"',
      'mount -t tmpfs -o mode=1777 tmpfs "$0/tmp"',
      existsSync(volume) ? 'mount --bind "$0/var/lib/holdfast" "$0/var/lib/holdfast"' : 'true',
      'mount -o remount,bind,ro "$0"',
      `exec chroot --userspec=${this.#config.User} --groups= "$0" "$@"`,
    ].join(' && ');
    const namespaces = ['--mount', '--pid', '--fork', '--kill-child'];
    const child = spawn('unshare', [...namespaces, 'sh', '-c', mounts, this.#root, ...command], {
      env: { ...this.#environment, PATH: '/usr/sbin:/usr/bin:/sbin:/bin' },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    started.push(child);
    return child;
  }

  /** The exit code of the HEALTHCHECK. */
  health(): Promise<number | null> {
    const [, ...command] = this.#config.Healthcheck?.Test ?? [];
    return awaitExit(this.start(command));
  }
}

function awaitExit(child: ChildProcess): Promise<number | null> {
  return new Promise((resolve) => {
    child.once('close', (code) => resolve(code));
  });
}

/** The process in the namespaces: `unshare` itself passes no signal on. */
function signalInside(child: ChildProcess, signal: 'SIGTERM'): void {
  const children = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8');
  process.kill(Number(children.trim()), signal);
}

function check(what: string, holds: boolean): void {
  console.log(`${holds ? 'ok    ' : 'FAILED'}  ${what}`);
  if (!holds) process.exitCode = 1;
}

/** Everything that a container engine and Kubernetes expect of an image of a server. */
async function tryServer(
  target: string,
  settings: Readonly<Record<string, string>>,
): Promise<{ readonly container: Container; readonly child: ChildProcess }> {
  const config = build(target);
  const container = new Container(target, config, settings);
  console.log(`${target}: ${container.megabytes} MB, user ${config.User}`);
  check(`${target} is not root`, Number.parseInt(config.User, 10) > 0);
  check(
    `${target} cannot write to its root file system`,
    (await awaitExit(container.start(WRITE_TO_ROOT))) === 0,
  );
  check(`${target} is not healthy before its start`, (await container.health()) === 1);
  const child = container.start();
  const ready = `http://127.0.0.1:${settings['HOLDFAST_HTTP_PORT']}/readyz`;
  await until(`${target} is ready`, 60_000, () => requireOk(ready));
  check(`${target} is healthy`, (await container.health()) === 0);
  return { container, child };
}

async function tryCommand(connection: Readonly<Record<string, string>>): Promise<void> {
  const config = build('cli');
  const container = new Container('cli', config, connection);
  console.log(`cli: ${container.megabytes} MB`);
  const run = (...args: readonly string[]): Promise<number | null> =>
    awaitExit(container.start([...config.Entrypoint, ...args]));
  check('the command writes', (await run('put', 'hello', 'world')) === 0);
  check('the command reads', (await run('get', 'hello')) === 0);
}

/** A signal before the first line of the program: PID 1 has no default action for it. */
async function tryEarlySignal(container: Container): Promise<void> {
  const child = container.start();
  await delay(300);
  const end = awaitExit(child);
  const sentMs = performance.now();
  signalInside(child, 'SIGTERM');
  await end;
  const tookMs = performance.now() - sentMs;
  check(`a starting process stops within 10 s (${Math.round(tookMs)} ms)`, tookMs < 10_000);
}

async function main(): Promise<void> {
  makeBase();
  assemble();
  const [tcp, nodeHttp, gatewayHttp, adminHttp] = await freePorts(4);
  const gatewayUrl = `http://127.0.0.1:${gatewayHttp}`;
  const shared = {
    HOLDFAST_NODE_TOKEN: NODE_TOKEN,
    HOLDFAST_ALLOW_INSECURE: 'plain-http,plain-tcp,unencrypted-disk,unencrypted-backups,open-metrics',
  };
  const access = { ...shared, HOLDFAST_SEEDS: `127.0.0.1:${tcp}`, HOLDFAST_ROOT_KEY: ROOT_KEY };
  const node = await tryServer('data-node', {
    ...shared,
    HOLDFAST_CLUSTER_ID: CLUSTER_ID,
    HOLDFAST_NODE_ID: '1',
    HOLDFAST_MEMBERS: `1=127.0.0.1:${tcp}`,
    HOLDFAST_HTTP_PORT: String(nodeHttp),
  });
  const gateway = await tryServer('gateway', {
    ...access,
    HOLDFAST_HTTP_PORT: String(gatewayHttp),
    HOLDFAST_LEAVE_MS: '0',
  });
  const admin = await tryServer('admin', {
    ...access,
    HOLDFAST_HTTP_PORT: String(adminHttp),
    HOLDFAST_NODES: `1=http://127.0.0.1:${nodeHttp}`,
    HOLDFAST_GATEWAYS: gatewayUrl,
  });
  await tryCommand({ HOLDFAST_URL: gatewayUrl, HOLDFAST_TOKEN: ROOT_KEY });
  for (const [name, { child }] of Object.entries({ admin, gateway, node })) {
    const end = awaitExit(child);
    signalInside(child, 'SIGTERM');
    check(`${name} stops as PID 1 with 0`, (await end) === 0);
  }
  await tryEarlySignal(gateway.container);
}

try {
  await main();
} finally {
  for (const child of started) child.kill('SIGKILL');
  buildah('umount', '--all');
  rmSync(work, { recursive: true, force: true });
}
