/**
 * The entry of `npm start`, `npm test` and `npm run check`: brings the tree to what the lockfile says, then runs the
 * command. Plain JavaScript without dependencies, since it runs before anything is installed, and must tell a
 * Node.js that is too old from one that works.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The oldest Node.js that runs Holdfast. In 26.10, a request in tiny chunks holds a server for seconds. */
const NODE_OLDEST = '26.15';
/** The workspaces that the bundles of the servers are made from. */
const SERVERS = [
  'apps/admin',
  'apps/admin/web',
  'apps/cli',
  'apps/data-node',
  'apps/gateway',
  'apps/single',
  'libs/server/launcher',
  'tools/bundle',
];
/** The root has the libraries that the servers load for S3, traces and BullMQ, which packing does not need. */
const ROOT_WORKSPACE = '.';
/** Those that `npm start` needs. With their dependencies, they are a quarter of all. */
const START = [...SERVERS, ROOT_WORKSPACE];
/** Those that `npm run package -- client` needs. */
const CLIENT = ['libs/clients/client', 'libs/clients/nest', 'libs/features/migrate', 'tools/pack'];
/** Those that `npm run package -- --install` needs. */
const PROJECT = [...SERVERS, ...CLIENT, 'libs/testing/testing'];
/** npm installs it as an optional peer, but only editors and linters read it. */
const UNUSED = '@typescript/old';
const root = dirname(dirname(fileURLToPath(import.meta.url)));
const IN_ROOT = { cwd: root, stdio: 'inherit' };
const modules = join(root, 'node_modules');
const bin = join(modules, '.bin');
/** npm's record of what is installed. */
const installedRecord = join(modules, '.package-lock.json');
/** Where only a part of the lockfile is installed: the hash of that lockfile, and the workspaces. */
const partRecord = join(modules, '.holdfast-part');

const commands = {
  start: (args) => {
    bundle();
    // It saves a twentieth of a second with bundles, and takes 4 MB of each process.
    process.env.NODE_DISABLE_COMPILE_CACHE ??= '1';
    run(join('.holdfast', 'servers', 'dist', 'start.js'), args);
  },
  test: (args) => run('tools/stages/main.ts', args),
  build,
  package: (args) => run('packages/main.ts', args),
  run: (args) => run('tools/run.ts', args),
  /** For scripts that need more than `npm start` installs. */
  install: () => undefined,
};

const [name, ...rest] = process.argv.slice(2);
if (!Object.hasOwn(commands, name ?? '')) {
  fail(`usage: node tools/bootstrap.mjs ${Object.keys(commands).join('|')} [arguments]`);
}
if (process.versions.node.localeCompare(NODE_OLDEST, 'en', { numeric: true }) < 0) {
  fail(`Holdfast needs Node.js ${NODE_OLDEST} or newer; this is ${process.version}.`);
}
const part = name === 'start' ? START : name === 'package' ? findPackedPart(rest) : undefined;
if (part === undefined) install();
else installPart(part);
commands[name](rest);

/** The workspaces for these arguments of `npm run package`; undefined if it needs everything. */
function findPackedPart(args) {
  if (args.join() === 'client') return CLIENT;
  return args[0] === '--install' || args.join() === 'server' ? PROJECT : undefined;
}

/** Installs exactly the lockfile, unless what is installed already agrees with it. */
function install() {
  // `npm ci` begins by removing everything, which a running cluster and the user's shell may be using.
  if (existsSync(partRecord) && !installed()) {
    console.log('adding the remaining dependencies of the lockfile');
    npm(['install', '--no-save', '--no-audit', '--no-fund', '--loglevel=error']);
  }
  if (!installed()) installWith(['ci']);
  // It stays when `npm install` has added the rest.
  rmSync(partRecord, { force: true });
}

/** Installs the part of the lockfile that these workspaces need, unless that or everything is there. */
function installPart(workspaces) {
  // Tools for development that were installed stay so when the lockfile changes.
  if (existsSync(installedRecord) && !existsSync(partRecord)) {
    install();
    return;
  }
  const lock = createHash('sha256')
    .update(readFileSync(join(root, 'package-lock.json')))
    .digest('hex');
  const [recorded, ...present] = existsSync(partRecord) ? readFileSync(partRecord, 'utf8').split('\n') : [];
  const kept = recorded === lock ? present : [];
  if (workspaces.every((path) => kept.includes(path)) || installed()) return;
  const all = [...new Set([...kept, ...workspaces])];
  // Another part may be in use, by a running cluster for example, and `npm ci` would remove it first.
  const command = kept.length === 0 ? ['ci'] : ['install', '--no-save'];
  const selection = all.flatMap((path) =>
    path === ROOT_WORKSPACE ? ['--include-workspace-root'] : ['-w', path],
  );
  installWith([...command, '--omit=dev', ...selection]);
  rmSync(join(modules, UNUSED), { recursive: true, force: true });
  writeFileSync(partRecord, [lock, ...all].join('\n'));
}

function installWith(args) {
  console.log('installing dependencies from the lockfile');
  const { status, error } = npm([...args, '--no-audit', '--no-fund', '--loglevel=error']);
  if (status !== 0) fail(`npm ${args[0]} failed${error ? `: ${error.message}` : ''}`);
}

function npm(args) {
  // npm's own entry when npm started us: it is certain to exist and to be the version the user chose.
  const entry = process.env.npm_execpath;
  return entry?.endsWith('npm-cli.js')
    ? spawnSync(process.execPath, [entry, ...args], IN_ROOT)
    : spawnSync('npm', args, IN_ROOT);
}

/** True when npm's record of the installed tree holds the packages of the lockfile: no more, no fewer, no other. */
function installed() {
  if (!existsSync(installedRecord)) return false;
  const present = listPackages(installedRecord);
  const wanted = listPackages(join(root, 'package-lock.json'));
  for (const [path, entry] of Object.entries(wanted)) {
    if (!path.startsWith('node_modules/')) continue;
    const found = present[path];
    // An optional package belongs to another platform when it is absent.
    if (found === undefined ? !(entry.optional || entry.devOptional) : !samePackage(found, entry))
      return false;
  }
  return Object.keys(present).every((path) => Object.hasOwn(wanted, path));
}

function listPackages(lockfile) {
  return JSON.parse(readFileSync(lockfile, 'utf8')).packages;
}

function samePackage(a, b) {
  return a.version === b.version && a.integrity === b.integrity && a.link === b.link;
}

function build() {
  const tsc = join(root, 'node_modules', '@typescript', 'native', 'bin', 'tsc');
  step([tsc, '-b', 'tsconfig.build.json'], 'the build failed');
  step([join('apps', 'admin', 'web', 'build.mjs')], 'the build of the console failed');
  bundle();
}

function bundle() {
  step([join('tools', 'bundle', 'bundle.mjs')], 'the build failed');
}

function step(args, failure) {
  const { status } = spawnSync(process.execPath, args, IN_ROOT);
  if (status !== 0) fail(failure);
}

/** Runs a script in place of this process, or on Windows as its child, and ends as it ends. */
function run(script, args) {
  const { execPath } = process;
  const command = ['--disable-warning=ExperimentalWarning', script, ...args];
  const env = { ...process.env, PATH: [dirname(execPath), bin, process.env.PATH ?? ''].join(delimiter) };
  process.chdir(root);
  // A parent would only wait and hold memory.
  if (process.platform !== 'win32') process.execve(execPath, [execPath, ...command], env);
  // The console sends Ctrl+C to the child too, which decides when to end.
  process.on('SIGINT', () => undefined);
  process.exit(spawnSync(execPath, command, { stdio: 'inherit', env }).status ?? 1);
}

function fail(message) {
  console.error(message);
  process.exit(1);
}
