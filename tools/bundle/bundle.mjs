/**
 * `node tools/bundle/bundle.mjs`: the programs of `npm start` as bundles in `.holdfast/servers`, in the layout of the package
 * `holdfast`, unless these are newer than their sources. A process with a bundle loads a few modules instead of 1,900, and
 * needs half of the memory. Types are not checked. Plain JavaScript, since it also runs where only the dependencies of the
 * servers are installed.
 */
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { rolldown } from 'rolldown';
import { SERVER_OUTPUT } from '../../packages/server-output.ts';

const root = join(import.meta.dirname, '..', '..');
const servers = join(root, '.holdfast', 'servers');
const directory = join(servers, 'dist');
/** Has the time at which the latest complete build began. */
const stamp = join(directory, 'complete');
/** Two clusters of a checkout can be started at the same time. */
const begun = join(directory, `begun-${process.pid}`);
const page = join(root, 'apps', 'admin');

/** Threads start the module beside the one that asks for them, so they have names, too. */
const SERVERS = {
  'data-node': 'apps/data-node/src/main.ts',
  recover: 'apps/data-node/src/recover/main.ts',
  gateway: 'apps/gateway/src/main.ts',
  admin: 'apps/admin/src/main.ts',
  single: 'apps/single/src/main.ts',
  cli: 'apps/cli/src/main.ts',
  'compaction-worker': 'libs/storage/lsm-node/src/compaction-worker.ts',
  'log-writer-worker': 'libs/base/io-node/src/threads/log-writer-worker.ts',
};
/** Packages with files of their own that they read at run time. */
const EXTERNAL = [/^@node-rs\/crc32/, /^jiti/, /^lz4-napi/, /^swagger-ui-dist/];
/** Their modules only define things, so that unused ones can be left out. */
const DEFINITIONS = /\/libs\/([^/]+\/){1,2}src\/|\/node_modules\/zod\//;
/** Files of earlier builds are kept as long, in milliseconds, for a cluster that still runs and loads parts later. */
const KEPT_MS = 24 * 3600 * 1000;

function isFresh() {
  if (!existsSync(stamp)) return false;
  const builtMs = statSync(stamp).mtimeMs;
  const folders = globSync('{apps/*,libs/*,libs/*/*}/src', { cwd: root }).map((path) => join(root, path));
  folders.push(join(page, 'web'), import.meta.dirname);
  const files = folders
    .filter(existsSync)
    .flatMap((folder) => [
      folder,
      ...readdirSync(folder, { recursive: true }).map((name) => join(folder, name)),
    ]);
  files.push(join(root, 'package-lock.json'), join(root, 'packages', 'server-output.ts'));
  return files.every((path) => statSync(path).mtimeMs <= builtMs);
}

async function bundle(input) {
  const build = await rolldown({
    input,
    cwd: root,
    platform: 'node',
    // The apps have decorators.
    tsconfig: join(root, 'tsconfig.nest.json'),
    external: EXTERNAL,
    resolve: { conditionNames: ['holdfast-source', 'node', 'import', 'default'] },
    treeshake: { moduleSideEffects: (id) => !DEFINITIONS.test(id) },
    // Frameworks import optional packages, and find out at run time that these are missing.
    onLog: (level, log, report) => log.code !== 'UNRESOLVED_IMPORT' && report(level, log),
    checks: { pluginTimings: false, eval: false },
  });
  const { output } = await build.generate({
    dir: directory,
    entryFileNames: '[name].js',
    chunkFileNames: '[name]-[hash].js',
    ...SERVER_OUTPUT,
  });
  for (const { fileName, code, source } of output) {
    // A process that starts meanwhile reads a whole file.
    const path = join(directory, fileName);
    writeFileSync(`${path}.${process.pid}`, code ?? source);
    renameSync(`${path}.${process.pid}`, path);
  }
}

if (!isFresh()) {
  rmSync(stamp, { force: true });
  mkdirSync(directory, { recursive: true });
  writeFileSync(begun, '');
  await bundle(SERVERS);
  // Alone, since it would otherwise load what it shares with the servers.
  await bundle({ start: 'libs/server/launcher/src/bin/start.ts' });
  execFileSync(process.execPath, [join(page, 'web', 'build.mjs')], { cwd: root, stdio: 'inherit' });
  // Copied anew, so that it counts as one of this build.
  rmSync(join(directory, 'web'), { recursive: true, force: true, maxRetries: 5 });
  cpSync(join(page, 'dist', 'web'), join(directory, 'web'), { recursive: true });
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  writeFileSync(join(servers, 'package.json'), JSON.stringify({ version, type: 'module' }));
  // By the clock of the file system, which can differ from that of this process.
  const keptSinceMs = statSync(begun).mtimeMs - KEPT_MS;
  for (const name of readdirSync(directory)) {
    const path = join(directory, name);
    // Files of another build can be renamed meanwhile.
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats !== undefined && stats.mtimeMs < keptSinceMs) rmSync(path, { recursive: true });
  }
  renameSync(begun, stamp);
}
