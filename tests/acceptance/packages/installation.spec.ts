/** The installations of the README, from a new repository. */
import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { freePorts, until } from '@holdfast/launcher';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ROOT } from '../../framework/launched-cluster.ts';

const STEP_MS_MAX = 600_000;
const PORTS = ['GATEWAY', 'ADMIN', ...[1, 2, 3].flatMap((id) => [`NODE_${id}`, `NODE_${id}_HTTP`])];
const TEST = `
  import { startTestCluster } from '@holdfast/testing';
  const cluster = await startTestCluster();
  console.log((await cluster.connect().keyspace('default').increment('visits')).value);
  await cluster.close();
`;

const readme = readFileSync(join(ROOT, 'README.md'), 'utf8');
const [, example, output] = /^```js\n([^]*?)^```\n\n```text\n([^]*?)^```/m.exec(readme) ?? [];
const [, exampleCommand] = /^(HOLDFAST_TOKEN=.* node example\.mjs)/m.exec(readme) ?? [];
const directory = mkdtempSync(join(tmpdir(), 'holdfast-installation-'));
const clone = join(directory, 'holdfast');
const url = `git+file://${clone}`;
let env: NodeJS.ProcessEnv;

beforeAll(async () => {
  for (const path of execFileSync('git', ['ls-files'], { cwd: ROOT, encoding: 'utf8' }).trim().split('\n'))
    cpSync(join(ROOT, path), join(clone, path));
  const others = (process.env['PATH'] ?? '').split(delimiter).filter((path) => !path.startsWith(ROOT));
  env = {
    // The variables of the npm that runs the tests describe this repository.
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('npm_'))),
    PATH: [dirname(process.execPath), ...others].join(delimiter),
    npm_config_prefer_offline: 'true',
    npm_config_prefix: join(directory, 'global'),
  };
  await run(
    clone,
    'git init -q && git add . && git -c user.name=Ada -c user.email=ada@example.com commit -qm all',
  );
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

async function run(cwd: string, command: string): Promise<string> {
  return (await promisify(execFile)('sh', ['-c', command], { cwd, env, timeout: STEP_MS_MAX })).stdout;
}

function createProject(name: string): string {
  const project = join(directory, name);
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{}');
  return project;
}

/** Runs a cluster until the test ends, and returns the URLs of its gateway and its console. */
async function startCluster(cwd: string, command: string): Promise<readonly [string, string]> {
  const ports = await freePorts(PORTS.length);
  const settings = Object.fromEntries(PORTS.map((name, i) => [`HOLDFAST_${name}_PORT`, String(ports[i])]));
  const start = spawn('sh', ['-c', `exec ${command}`], {
    cwd,
    env: { ...env, ...settings },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = once(start, 'close');
  onTestFinished(async () => {
    start.kill('SIGTERM');
    await ended;
  });
  let printed = '';
  start.stdout.on('data', (chunk: Buffer) => (printed += chunk.toString()));
  await until(
    'a cluster',
    STEP_MS_MAX,
    () => printed.includes('Holdfast is ready') || start.exitCode !== null,
  );
  expect(printed).toContain('Holdfast is ready');
  return [`http://127.0.0.1:${ports[0]}`, `http://127.0.0.1:${ports[1]}`];
}

/** Starts the installed servers, and uses them with the example, the command and the console. */
async function followReadme(project: string): Promise<void> {
  const [gateway, admin] = await startCluster(project, 'node_modules/.bin/holdfast start');
  writeFileSync(join(project, 'example.mjs'), example.replace('http://127.0.0.1:7700', gateway));
  expect(await run(project, exampleCommand)).toBe(output);
  const get = `npx holdfast get 1 --keyspace users --url ${gateway} --token-file .holdfast/development-key`;
  expect(await run(project, get)).toBe('{"email":"ada@example.com"}');
  const [, script] = /<script [^>]*src="([^"]+)"/.exec(await (await fetch(admin)).text()) ?? [];
  expect((await fetch(new URL(script, admin))).headers.get('content-type')).toContain('javascript');
}

describe('npm install git+<URL>', { timeout: STEP_MS_MAX }, () => {
  it('installs the servers, the command and the client, and upgrades them', async () => {
    const project = createProject('from-git');
    await run(project, `npm install ${url}`);
    await run(clone, 'git -c user.name=Ada -c user.email=ada@example.com commit -q --allow-empty -m next');
    await run(project, `npm install ${url}`);
    const next = (await run(clone, 'git rev-parse HEAD')).trim();
    expect(readFileSync(join(project, 'package-lock.json'), 'utf8')).toContain(next);
    await followReadme(project);
  });

  it('names the command that installs it globally', async () => {
    const refusal = await run(directory, `! npm install --global ${url} 2>&1`);
    const [command] = /npm install --global ".*/.exec(refusal) ?? [refusal];
    await run(directory, command);
    expect(await run(directory, 'global/bin/holdfast --help')).toContain('holdfast start');
  });

  it('leaves a command that says what is missing when npm runs no scripts', async () => {
    const project = createProject('without-scripts');
    await run(project, `npm install --ignore-scripts ${url}`);
    expect(await run(project, '! npx holdfast 2>&1')).toContain('--ignore-scripts=false');
  });

  it('installs what the packages of the client and the servers depend on', () => {
    const dependenciesOf = (path: string): object =>
      (JSON.parse(readFileSync(join(ROOT, path, 'package.json'), 'utf8')) as { dependencies: object })
        .dependencies;
    expect(dependenciesOf('.')).toEqual({
      ...dependenciesOf('packages/client'),
      ...dependenciesOf('packages/server'),
      '@holdfast/client': 'file:.',
    });
  });

  it('exports what the package of the client does', () => {
    const read = (path) => readFileSync(join(ROOT, path, 'package.json'), 'utf8');
    const { exports } = JSON.parse(read('packages/client').replaceAll('./dist/', './packages/client/dist/'));
    expect(JSON.parse(read('.')).exports).toMatchObject(exports);
  });
});

describe('a clone', { timeout: STEP_MS_MAX }, () => {
  it('installs the packages in a new project, without the tools for development', async () => {
    const project = join(directory, 'from-clone');
    await run(clone, 'npm run package -- --install ../from-clone');
    for (const name of ['vitest', '@aws-sdk/client-s3'])
      expect(existsSync(join(clone, 'node_modules', name)), name).toBe(false);
    await followReadme(project);
    writeFileSync(join(project, 'test.js'), TEST);
    expect(await run(project, 'node test.js')).toBe('1\n');

    // The names of chunks have the hashes of their content, so no type or import has been lost with a missing module.
    for (const name of ['client', 'server', 'testing']) {
      const listFiles = (root: string): string[] => readdirSync(join(root, 'packages', name, 'dist'));
      expect(listFiles(clone)).toEqual(listFiles(ROOT));
    }
  });

  it('starts a cluster with npm start', async () => {
    const [gateway] = await startCluster(clone, 'npm start');
    const put = `node_modules/.bin/holdfast put a b --url ${gateway} --token-file .holdfast/development-key`;
    expect(await run(clone, put)).toMatch(/^revision \d+/);
    expect(existsSync(join(clone, 'node_modules', '@aws-sdk/client-s3'))).toBe(true);
    expect(existsSync(join(clone, 'node_modules', 'vitest'))).toBe(false);
  });
});
