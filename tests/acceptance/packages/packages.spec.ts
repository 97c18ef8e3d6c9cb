import { execFile } from 'node:child_process';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { builtinModules } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { clusterOfFile, type LaunchedCluster } from '../../framework/launched-cluster.ts';
import { Stranger } from '../../framework/stranger.ts';

const openCluster = clusterOfFile();

/** The published packages as a stranger has them, run by plain Node and checked by TypeScript. */
const ROOT = join(import.meta.dirname, '..', '..', '..');
const BIN = join(ROOT, 'node_modules', '.bin');
const PACKAGES = ['@holdfast/client', '@holdfast/sdk', '@holdfast/testing', 'holdfast'];
const run = promisify(execFile);

interface Manifest {
  readonly license: string;
  readonly exports?: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly bin?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
}

const findExamples = async (page: string): Promise<readonly string[]> =>
  [...(await readFile(join(ROOT, page), 'utf8')).matchAll(/^```(?:ts|typescript)\n([\s\S]*?)^```/gm)].map(
    ([, code]) => code,
  );
/** The examples of the client's page that go on from each other, as one program. */
const clientProgram = (await findExamples('libs/clients/client/README.md')).slice(0, 2).join('\n');

let cluster: LaunchedCluster;
let stranger: Stranger;

beforeAll(async () => {
  cluster = await openCluster();
  stranger = await Stranger.create();
});
afterAll(async () => {
  await stranger[Symbol.asyncDispose]();
});

const atThisRun = (code: string): string =>
  code
    .replaceAll('127.0.0.1:7711', cluster.addresses[0])
    .replaceAll('127.0.0.1:7712', cluster.addresses[1])
    .replaceAll('http://127.0.0.1:7700', cluster.gatewayUrl)
    .replaceAll('process.env.HOLDFAST_TOKEN', `'${cluster.rootKey}'`);

describe.each(PACKAGES)('the package %s', (name) => {
  const manifestOf = async (): Promise<Manifest> =>
    JSON.parse(await readFile(join(stranger.installed(name), 'package.json'), 'utf8')) as Manifest;

  it('is a bundle with its page and the licence, and nothing else', async () => {
    const files = await readdir(stranger.installed(name));
    // npm puts versions there that differ from those of other packages.
    expect(files.filter((file) => file !== 'node_modules').toSorted()).toEqual([
      'LICENSE',
      'README.md',
      'dist',
      'package.json',
    ]);
    const licence = await readFile(join(ROOT, 'LICENSE'), 'utf8');
    expect(await readFile(join(stranger.installed(name), 'LICENSE'), 'utf8')).toBe(licence);
    expect((await manifestOf()).license).toBe('Apache-2.0');
  });

  it('has every file that it names', async () => {
    const { exports = {}, bin = {} } = await manifestOf();
    const named = [
      ...Object.values(exports).flatMap((conditions) => Object.values(conditions)),
      ...Object.values(bin),
    ];
    expect(named.length).toBeGreaterThan(0);
    for (const path of named) await readFile(join(stranger.installed(name), path));
  });

  it('imports only what it names as a dependency', async () => {
    const dist = join(stranger.installed(name), 'dist');
    const { dependencies = {}, peerDependencies = {} } = await manifestOf();
    const known = new Set([...Object.keys({ ...dependencies, ...peerDependencies }), ...builtinModules]);
    for (const file of (await readdir(dist)).filter((file) => file.endsWith('.js'))) {
      const code = await readFile(join(dist, file), 'utf8');
      for (const [, specifier] of code.matchAll(/^(?:import|export)\b[^'"]*["']([^"'.][^"']*)["'];$/gm)) {
        const packageName = specifier.replace(/^node:/, '').replace(/^((?:@[^/]+\/)?[^/]+)(?:\/.*)?$/, '$1');
        expect(known, `${file} imports ${specifier}`).toContain(packageName);
      }
    }
  });
});

it('installs nothing that reports the installation', async () => {
  const lockfile = await readFile(join(stranger.installed('holdfast'), '..', '.package-lock.json'), 'utf8');
  const { packages } = JSON.parse(lockfile) as { packages: Record<string, { hasInstallScript?: boolean }> };
  const withScripts = Object.keys(packages).filter((path) => packages[path].hasInstallScript === true);
  // An optional dependency of BullMQ, whose script selects a prebuilt binary.
  expect(withScripts.filter((path) => path !== 'node_modules/msgpackr-extract')).toEqual([]);
});

it('runs the examples of the client, by plain Node', async () => {
  const { stdout, stderr } = await stranger.run('example.ts', atThisRun(clientProgram), process.execPath);
  expect(stdout.split('\n')).toEqual(['Ada true', 'Ada true', 'true', '43 Edsger', '420 Edsger', 'put', '']);
  expect(stderr).toBe('');
});

it.each([
  ['keyv', "{ name: 'Ada' }\n"],
  ['unstorage', "{ name: 'Ada' }\n"],
])('runs the example of the adapter for %s', async (name, printed) => {
  const [program] = await findExamples(`libs/clients/adapters/src/${name}/README.md`);
  expect((await stranger.run(`${name}.ts`, atThisRun(program), process.execPath)).stdout).toBe(printed);
});

it('applies migrations from code, as their guide shows', async () => {
  const [example] = await findExamples('docs/guide/migrations.md');
  const program = `import { mkdirSync, writeFileSync } from 'node:fs';
    mkdirSync(new URL('migrations', import.meta.url));
    writeFileSync(new URL('migrations/1.sql', import.meta.url), 'CREATE KEYSPACE migrated');
    ${atThisRun(example)}`;
  expect((await stranger.run('migrate.ts', program, process.execPath)).stdout).toBe('1 applied\n');
});

it('runs the gateway as a function, as its guide shows', async () => {
  const [example] = await findExamples('docs/guide/serverless.md');
  const key = 'root-key-of-this-test-0123456789abcdef';
  const settings = {
    ...cluster.appSettings,
    HOLDFAST_ROOT_KEY: key,
    HOLDFAST_LOG_LEVEL: 'error',
  };
  const program = `
    Object.assign(process.env, ${JSON.stringify(settings)});
    ${example}
    const init = { method: 'PUT', headers: { authorization: 'Bearer ${key}' }, body: 'value' };
    console.log((await handle(new Request('http://function/v1/keyspaces/default/keys/function', init))).ok);
    await handle.close();
  `;
  expect((await stranger.run('function.ts', program, process.execPath)).stdout).toBe('true\n');
});

it('connects to what the environment names', async () => {
  const program = `
    import { connect } from '@holdfast/client/node';
    Object.assign(process.env, ${JSON.stringify(cluster.nodesEnvironment)});
    const db = await connect();
    console.log((await db.keyspace('default').increment('environment')).value);
    await db.close();
  `;
  expect((await stranger.run('environment.js', program, process.execPath)).stdout).toBe('1\n');
});

describe.each([
  ['nodenext', 'nodenext'],
  ['esnext', 'bundler'],
])('the types, for a project with module %s', (module, moduleResolution) => {
  const check = async (name: string, code: string): Promise<string> => {
    const file = join(stranger.directory, `${name}-${module}.ts`);
    await writeFile(file, code);
    const strictness = ['--strict', '--exactOptionalPropertyTypes', '--skipLibCheck', 'false'];
    const options = ['--noEmit', '--target', 'es2024', '--lib', 'es2024,esnext.disposable,dom,dom.iterable'];
    const types = ['--typeRoots', join(ROOT, 'node_modules', '@types'), '--types', 'node'];
    const modules = ['--module', module, '--moduleResolution', moduleResolution];
    return run(join(BIN, 'tsc'), [...options, ...strictness, ...types, ...modules, file], {
      cwd: stranger.directory,
    }).then(
      () => '',
      (error: unknown) => (error as { readonly stdout: string }).stdout,
    );
  };

  it('accept the examples', async () => {
    expect(await check('client', clientProgram)).toBe('');
  });

  it('accept settings of the environment that may be missing', async () => {
    const code = `
      import { connect } from '@holdfast/client/node';
      await connect('http://127.0.0.1:7700', { token: process.env.HOLDFAST_TOKEN });
    `;
    expect(await check('environment', code)).toBe('');
  });

  it('let the adapters take a client of another entry point', async () => {
    const code = `
      import { HoldfastStore } from '@holdfast/client/keyv';
      import { HoldfastHealth } from '@holdfast/client/nest';
      import { connect } from '@holdfast/client/node';
      import { HoldfastSessionStore } from '@holdfast/client/session';
      const client = await connect();
      new HoldfastStore(undefined, { client });
      new HoldfastSessionStore(undefined, { client });
      new HoldfastHealth(client);
    `;
    expect(await check('adapters', code)).toBe('');
  });

  it('refuse a value of another type', async () => {
    const wrong = `${clientProgram}\nawait users.set('42', { name: 42 });\n`;
    expect(await check('wrong', wrong)).toMatch(/TS2322.*'number' is not assignable to type 'string'/);
  });
});
