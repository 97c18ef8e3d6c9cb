/** Bundles the published packages, so that an installation needs nothing of this repository. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { type InputOptions, rolldown } from 'rolldown';
import { dts } from 'rolldown-plugin-dts';
import { emitDeclarations, TSCONFIG } from './declarations.ts';
import { collectLicences } from './licences.ts';
import { SERVER_OUTPUT } from './server-output.ts';

const ROOT = join(import.meta.dirname, '..');

interface Bundle {
  /** Name in `dist` -> source. Threads start the module beside the one that asks for them, so they have names too. */
  readonly entry: Readonly<Record<string, string>>;
  readonly page: string;
  readonly types: boolean;
  /** Whether some of its entries also run outside of Node.js. */
  readonly isPortable?: boolean;
}

const BUNDLES: Readonly<Record<string, Bundle>> = {
  '@holdfast/client': {
    entry: {
      index: 'libs/clients/client/src/index.ts',
      node: 'libs/clients/client/src/platform/connect.ts',
      http: 'libs/clients/client/src/platform/connect-http.ts',
      fetch: 'libs/clients/client/src/platform/connect-fetch.ts',
      direct: 'libs/clients/client/src/direct/direct-client.ts',
      sync: 'libs/clients/client/src/platform/connect-sync.ts',
      // In a package of its own, it would have another `HoldfastError` than the client.
      migrate: 'libs/features/migrate/src/platform/migrate-directory.ts',
      keyv: 'libs/clients/adapters/src/keyv/holdfast-store.ts',
      nest: 'libs/clients/nest/src/index.ts',
      session: 'libs/clients/adapters/src/session/session-store.ts',
      'fastify-session': 'libs/clients/adapters/src/session/fastify-session-store.ts',
      unstorage: 'libs/clients/adapters/src/unstorage/holdfast-driver.ts',
      'sync-worker': 'libs/clients/client/src/platform/sync/sync-worker.ts',
    },
    page: 'libs/clients/client/README.md',
    isPortable: true,
    types: true,
  },
  '@holdfast/testing': {
    entry: { index: 'libs/testing/testing/src/index.ts' },
    page: 'libs/testing/testing/README.md',
    types: true,
  },
  '@holdfast/sdk': {
    entry: { index: 'sdks/typescript/src/index.ts' },
    page: 'sdks/typescript/README.md',
    isPortable: true,
    types: true,
  },
  holdfast: {
    entry: {
      holdfast: 'libs/server/launcher/src/bin/holdfast.ts',
      start: 'libs/server/launcher/src/bin/start.ts',
      run: 'libs/server/launcher/src/bin/run.ts',
      'data-node': 'apps/data-node/src/main.ts',
      pod: 'apps/data-node/src/pod/main.ts',
      recover: 'apps/data-node/src/recover/main.ts',
      gateway: 'apps/gateway/src/main.ts',
      handler: 'apps/gateway/src/create-handler.ts',
      admin: 'apps/admin/src/main.ts',
      single: 'apps/single/src/main.ts',
      cli: 'apps/cli/src/main.ts',
      'compaction-worker': 'libs/storage/lsm-node/src/compaction-worker.ts',
      'log-writer-worker': 'libs/base/io-node/src/threads/log-writer-worker.ts',
    },
    page: 'libs/server/launcher/src/bin/README.md',
    types: false,
  },
};

interface Manifest {
  readonly name: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
}

interface Package extends Bundle {
  readonly name: string;
  readonly directory: string;
  /** The names of the packages that npm installs with it. */
  readonly installed: readonly string[];
}

/** Modules that only define things, so that unused ones can be left out. */
const DEFINITIONS = /\/libs\/([^/]+\/){1,2}src\/|\/node_modules\/zod\//;
/** What the page `/docs` loads, and the licences of the code in it. */
const SWAGGER_FILES =
  /^(swagger-ui(\.css|-bundle\.js|-standalone-preset\.js)(\.LICENSE\.txt)?|favicon-.*|LICENSE|NOTICE)$/;

/** Writes `dist`, the page and the licence into the directory of each package. */
export async function bundlePackages(directories: readonly string[]): Promise<void> {
  const packages = directories.map(readPackage);
  if (packages.some(({ name }) => name === '@holdfast/sdk')) runNode('tools/sdk/typescript.ts');
  const declarations = emitDeclarations(
    packages.flatMap(({ entry, types }) => (types ? Object.values(entry) : [])),
  );
  for (const one of packages) {
    const { name, directory, page } = one;
    rmSync(join(directory, 'dist'), { recursive: true, force: true });
    await (name === 'holdfast' ? bundleServers(one) : bundleLibrary(one, declarations));
    if (join(ROOT, page) !== resolve(directory, 'README.md'))
      copyFileSync(join(ROOT, page), join(directory, 'README.md'));
    copyFileSync(join(ROOT, 'LICENSE'), join(directory, 'LICENSE'));
  }
}

function readPackage(directory: string): Package {
  const manifest = readFileSync(join(directory, 'package.json'), 'utf8');
  const { name, dependencies, peerDependencies } = JSON.parse(manifest) as Manifest;
  const bundle = BUNDLES[name];
  if (bundle === undefined) throw new Error(`${name} is not a published package`);
  return { ...bundle, name, directory, installed: Object.keys({ ...dependencies, ...peerDependencies }) };
}

async function bundleLibrary(library: Package, declarations: ReadonlyMap<string, string>): Promise<void> {
  const dir = join(library.directory, 'dist');
  // The test cluster exports no traces, so nothing of these stays in its bundle, and they need not be installed.
  const options = inputOptions({ ...library, installed: [...library.installed, '@opentelemetry'] });
  const code = await rolldown({
    ...options,
    transform: { target: library.isPortable ? 'es2025' : 'node26' },
  });
  await code.write({ dir });
  const emit = (_source: string, path: string): { code: string } | { error: string } => {
    const code = declarations.get(path);
    return code === undefined ? { error: `${path} has no declarations` } : { code };
  };
  const types = await rolldown({
    ...options,
    plugins: dts({ cwd: ROOT, tsconfig: TSCONFIG, dtsOnly: true, sourcemap: false, generator: { emit } }),
  });
  await types.write({ dir });
}

/**
 * The servers contain most of their dependencies: a process with a few modules instead of a thousand needs less memory
 * (docs/adr/0064-bundles-and-packages.md).
 */
async function bundleServers(servers: Package): Promise<void> {
  const dist = join(servers.directory, 'dist');
  const build = await rolldown({
    ...inputOptions(servers),
    transform: { target: 'node26' },
    checks: { pluginTimings: false, eval: false },
    // Frameworks import optional packages, and find out at run time that these are missing.
    onLog: (level, log, report) => log.code !== 'UNRESOLVED_IMPORT' && report(level, log),
  });
  const { output } = await build.write({ dir: dist, ...SERVER_OUTPUT });
  const modules = output.flatMap((file) => (file.type === 'chunk' ? file.moduleIds : []));
  writeFileSync(join(dist, 'licences.txt'), collectLicences(modules));
  const swagger = join(ROOT, 'node_modules', 'swagger-ui-dist');
  for (const file of readdirSync(swagger).filter((one) => SWAGGER_FILES.test(one)))
    cpSync(join(swagger, file), join(dist, 'swagger-ui', file));
  // Declarations cannot be generated for the whole bundle, and only this entry is imported by applications.
  copyFileSync(join(servers.directory, 'handler.d.ts'), join(dist, 'handler.d.ts'));
  runNode('apps/admin/web/build.mjs');
  cpSync(join(ROOT, 'apps', 'admin', 'dist', 'web'), join(dist, 'web'), { recursive: true });
}

function inputOptions({ name, entry, installed, isPortable = false }: Package): InputOptions {
  return {
    cwd: ROOT,
    input: Object.fromEntries(Object.entries(entry).map(([output, source]) => [output, join(ROOT, source)])),
    // For Node.js, Rolldown always imports `node:module`, which browsers lack.
    platform: isPortable ? 'neutral' : 'node',
    tsconfig: TSCONFIG,
    external: [/^node:/, ...installed.map((dependency) => new RegExp(`^${dependency}(/|$)`))],
    resolve: { conditionNames: ['holdfast-source', 'node', 'import', 'default'] },
    treeshake: { moduleSideEffects: (id) => !DEFINITIONS.test(id) },
    checks: { pluginTimings: false },
    plugins: {
      name: 'published-imports',
      generateBundle(_options, files) {
        const chunks = Object.values(files).filter((file) => file.type === 'chunk');
        // The library has entries for this repository alone, whose import would fail only where the code first runs.
        for (const id of chunks.flatMap((chunk) => [...chunk.imports, ...chunk.dynamicImports]))
          if (id.startsWith('@holdfast/') && !isPublished(id))
            throw new Error(`${name} imports ${id}, which is not published`);
      },
    },
  };
}

function isPublished(id: string): boolean {
  const [scope, library, entry = 'index'] = id.split('/');
  return BUNDLES[`${scope}/${library}`]?.entry[entry] !== undefined;
}

function runNode(script: string): void {
  execFileSync(process.execPath, [join(ROOT, script)], { stdio: 'inherit' });
}
