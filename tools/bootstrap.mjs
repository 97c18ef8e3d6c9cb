/**
 * The entry of `npm start`, `npm test` and `npm run check`: brings the tree to what the lockfile says, then goes on
 * under the project's own Node. Plain JavaScript without dependencies, since it runs before anything is installed,
 * under any Node from 20.19.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bringNode, continueAs, isOlder, NODE_OLDEST, npm, TYPESCRIPT_FLAGS } from './node/project-node.mjs';

/** Older ones lack `node:ffi`, with which data nodes read files faster. `npm start` installs the project's own then. */
const NODE_FAST = [26, 0, 0];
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
  package: (args) => run('packages/main.ts', args, node === process.execPath ? TYPESCRIPT_FLAGS : []),
  run: (args) => run('tools/run.ts', args),
  /** For scripts that need more than `npm start` installs. */
  install: () => undefined,
};

const [name, ...rest] = process.argv.slice(2);
if (!Object.hasOwn(commands, name ?? '')) {
  fail(`usage: node tools/bootstrap.mjs ${Object.keys(commands).join('|')} [arguments]`);
}
const packedPart = name === 'package' ? findPackedPart(rest) : undefined;
// After the first start, npm runs this file with the project's own Node.js, which a new installation must not remove.
const keptNode = process.execPath.startsWith(modules) ? ['tools/node'] : [];
// Some platforms have no package with Node.js. So the record counts, and not what the workspace has brought.
if (name === 'start')
  installPart([...START, ...(isOlder(process.version, NODE_FAST) ? ['tools/node'] : keptNode)]);
else if (packedPart !== undefined) installPart([...packedPart, ...keptNode]);
else install();
const node = packedPart === undefined ? projectNode() : process.execPath;
commands[name](rest);

/** The workspaces for these arguments of `npm run package`, which any Node.js packs; undefined if it needs everything. */
function findPackedPart(args) {
  if (args.join() === 'client') return CLIENT;
  return args[0] === '--install' || args.join() === 'server' ? PROJECT : undefined;
}

/** Installs exactly the lockfile, unless what is installed already agrees with it. */
function install() {
  // `npm ci` begins by removing everything, which a running cluster and the user's shell may be using.
  if (existsSync(partRecord) && !installed()) {
    console.log('adding the remaining dependencies of the lockfile');
    npm(['install', '--no-save', '--no-audit', '--no-fund', '--loglevel=error'], IN_ROOT);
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
  const { status, error } = npm([...args, '--no-audit', '--no-fund', '--loglevel=error'], IN_ROOT);
  if (status !== 0) fail(`npm ${args[0]} failed${error ? `: ${error.message}` : ''}`);
  // The headers of Node.js are a third of it, and for compilers of add-ons.
  for (const name of readdirSync(modules))
    if (/^node-(bin-)?(darwin|linux)-/.test(name))
      rmSync(join(modules, name, 'include'), { recursive: true, force: true });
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

/** The Node that the lockfile names, else the one that runs this script, else one that is installed for the purpose. */
function projectNode() {
  const problems = [];
  for (const find of [
    () => join(bin, 'node'),
    () => process.execPath,
    () => bringNode(join(root, '.holdfast')),
  ]) {
    const candidate = find();
    if (candidate === undefined) continue;
    const problem = findProblem(candidate);
    if (problem === undefined) return candidate;
    problems.push(`  ${candidate}: ${problem}`);
  }
  return fail(
    `no Node.js runs Holdfast on this machine (${process.platform} ${process.arch}):\n${problems.join('\n')}\n` +
      `install Node.js ${NODE_OLDEST.join('.')} or later; images without glibc, such as Alpine, need one of their own`,
  );
}

/** Why this Node cannot be used; undefined when it runs and is new enough. */
function findProblem(candidate) {
  const { status, stdout, stderr, error } = spawnSync(candidate, ['--version'], { encoding: 'utf8' });
  if (status !== 0) return error?.message ?? stderr.trim();
  return isOlder(stdout.trim(), NODE_OLDEST) ? `is ${stdout.trim()}` : undefined;
}

function build() {
  const tsc = join(root, 'node_modules', '@typescript', 'native', 'bin', 'tsc');
  step([tsc, '-b', 'tsconfig.build.json'], 'the build failed');
  step([join('apps', 'admin', 'web', 'build.mjs')], 'the build of the dashboard failed');
  bundle();
}

function bundle() {
  step([join('tools', 'bundle', 'bundle.mjs')], 'the build failed');
}

function step(args, failure) {
  const { status } = spawnSync(node, args, IN_ROOT);
  if (status !== 0) fail(failure);
}

/** Runs a script under the project's Node and ends as it ends. */
function run(script, args, flags = []) {
  const path = [dirname(node), bin, process.env.PATH ?? ''].join(delimiter);
  process.chdir(root);
  continueAs(node, ['--disable-warning=ExperimentalWarning', ...flags, script, ...args], {
    ...process.env,
    PATH: path,
  });
}

function fail(message) {
  console.error(message);
  process.exit(1);
}
