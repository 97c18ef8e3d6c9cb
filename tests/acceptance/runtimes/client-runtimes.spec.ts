import { copyFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import type { GatewayClient } from '@holdfast/client';
import { freePorts } from '@holdfast/launcher';
import { build } from 'rolldown';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { CHROMIUM, openBrowser } from '../../../tools/console/open-browser.ts';
import { denoBinary } from '../../../tools/deno/deno-programs.ts';
import { LaunchedCluster, ROOT } from '../../framework/launched-cluster.ts';
import { bunBinary, workerdBinary } from '../../framework/runtime-binaries.ts';
import { skipIf } from '../../framework/skip-if.ts';
import { Stranger } from '../../framework/stranger.ts';
import { CASES, OUTCOME_CASES } from './client-cases.ts';
import { LossyProxy } from './lossy-proxy.ts';
import { type RuntimeServer, startServer } from './runtime-server.ts';

const WORKERD = '1.20261217.1';
/** The export conditions of Wrangler. */
const OF_WORKERS = ['workerd', 'worker', 'browser'];
/** A tenth above the figure in docs/reference/client.md, in bytes. */
const GZIPPED_BYTES_MAX = 160_000;

/** The suite in one runtime. */
interface Runner extends AsyncDisposable {
  readonly run: (title: string, name: string) => Promise<unknown>;
  readonly log: () => string;
}

let cluster: LaunchedCluster;
let proxy: LossyProxy;
let stranger: Stranger;
let db: GatewayClient;
let names = 0;
const deno = await denoBinary();

beforeAll(async () => {
  cluster = await LaunchedCluster.start({ isSingle: true, gatewaySettings: { HOLDFAST_CORS_ORIGINS: '*' } });
  proxy = await LossyProxy.start(cluster.gatewayUrl);
  db = await cluster.connect('http://');
  stranger = await Stranger.create();
  await copyFile(join(import.meta.dirname, 'client-cases.ts'), inProject('client-cases.ts'));
});
afterAll(async () => {
  await db.close();
  for (const resource of [proxy, stranger, cluster]) await resource[Symbol.asyncDispose]();
});
beforeEach(async () => void (await takeTargets()));

const inProject = (file: string): string => join(stranger.directory, file);
const createName = (): string => `case-${++names}-x`;

/** Ends the current fault. @returns the targets of the requests since the last call */
async function takeTargets(): Promise<string[]> {
  return (await fetch(`${proxy.url}/fault?kind=none`)).json() as Promise<string[]>;
}

/** Writes a module in which `create()` returns the runner of the suite. @returns its name */
async function writeEntry(code: string): Promise<string> {
  const target = JSON.stringify({ url: proxy.url, token: cluster.rootKey });
  const prelude = `import { createRunner, toHandler } from './client-cases.ts'; const create = () => createRunner(${target});`;
  await writeFile(inProject('entry.js'), `${prelude}\n${code}`);
  return 'entry.js';
}

/** One minified module, as the bundler of an application makes it from the installed package. */
async function bundle(entry: string, conditions: readonly string[]): Promise<string> {
  const { output } = await build({
    cwd: stranger.directory,
    input: entry,
    platform: 'browser',
    transform: { target: 'es2024' },
    external: /^node:/,
    resolve: { conditionNames: [...conditions, 'import', 'default'] },
    output: { minify: true },
    write: false,
  });
  const [{ code }] = output;
  if (!conditions.includes('node')) expect(code).not.toMatch(/["'`]node:/);
  return code;
}

/** Serves a module with the configuration of the example. @param date another compatibility date */
async function startWorker(code: string, date?: string): Promise<RuntimeServer> {
  const [port] = await freePorts(1);
  const config = await readFile(join(ROOT, 'examples', 'worker', 'workerd.capnp'), 'utf8');
  await writeFile(inProject('workerd.capnp'), config.replace(/\d{4}-\d\d-\d\d/, date ?? '$&'));
  await writeFile(inProject('bundle.js'), code);
  const command = [
    await workerdBinary(WORKERD),
    'serve',
    'workerd.capnp',
    `--socket-addr=http=127.0.0.1:${port}`,
  ];
  const environment = { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey };
  return startServer(command, port, stranger.directory, environment);
}

function overHttp(server: RuntimeServer): Runner {
  const run: Runner['run'] = async (title, name) =>
    (await fetch(`${server.url}/?${new URLSearchParams({ title, name }).toString()}`)).json();
  return { ...server, run };
}

/** The client is created while the module loads, and each case is another request. */
async function inWorkerd(): Promise<Runner> {
  const entry = await writeEntry('export default { fetch: toHandler(create()) };');
  return overHttp(await startWorker(await bundle(entry, OF_WORKERS)));
}

async function inWorkerdAsNode(): Promise<Runner> {
  const entry = await writeEntry('export default { fetch: (request) => toHandler(create())(request) };');
  return overHttp(await startWorker(await bundle(entry, ['node']), '2026-12-01'));
}

async function inBun(version: string, isOnNodeHttp = false): Promise<Runner> {
  const [port] = await freePorts(1);
  const entry = await writeEntry(
    `Bun.serve({ hostname: '127.0.0.1', port: ${port}, idleTimeout: 0, fetch: toHandler(create()) });`,
  );
  if (isOnNodeHttp) await writeFile(inProject(entry), await bundle(entry, ['node']));
  return overHttp(await startServer([await bunBinary(version), entry], port, stranger.directory));
}

async function inDeno(): Promise<Runner> {
  const [port] = await freePorts(1);
  const entry = await writeEntry(
    `Deno.serve({ hostname: '127.0.0.1', port: ${port}, onListen() {} }, toHandler(create()));`,
  );
  return overHttp(await startServer([deno ?? '', 'run', '--allow-net', entry], port, stranger.directory));
}

/** The page has another origin than the gateway. */
async function inChromium(): Promise<Runner> {
  const content = await bundle(await writeEntry('globalThis.run = create();'), ['browser']);
  const browser = await openBrowser();
  const page = await browser.newPage();
  let log = '';
  page.on('pageerror', ({ message }) => (log += message));
  await page.goto(`${proxy.url.replace('127.0.0.1', 'localhost')}/fault?kind=none`);
  await page.addScriptTag({ content, type: 'module' });
  await page.waitForFunction('globalThis.run !== undefined');
  return {
    run: (title, name) => page.evaluate(`run(${JSON.stringify(title)}, ${JSON.stringify(name)})`),
    log: () => log,
    [Symbol.asyncDispose]: () => browser.close(),
  };
}

/** Declares the cases. @returns the runner, once the tests run */
function conformance(start: () => Promise<Runner>, cases = CASES): () => Runner {
  let runner: Runner;
  beforeAll(async () => {
    runner = await start();
    return () => runner[Symbol.asyncDispose]();
  });
  it.each(Object.keys(cases))('%s', async (title) => {
    expect(await runner.run(title, createName())).toEqual(cases[title].expected);
    expect(runner.log()).toBe('');
  });
  return () => runner;
}

describe('in workerd, the client', () => {
  const getRunner = conformance(inWorkerd);
  const runTogether = (step: string, name: string): Promise<unknown[]> =>
    Promise.all(Array.from({ length: 10 }, () => getRunner().run(step, name)));

  it('keeps the calls of concurrent requests apart', async () => {
    const name = createName();
    expect(await runTogether('burst', name)).toEqual(Array(10).fill(4));
    expect(await takeTargets()).not.toContain('/v1/pipeline');
    expect(await runTogether('add', name)).toEqual(Array(10).fill(1));
    expect((await db.keyspace('default').get(name))?.value).toBe(50);
    // workerd warns when one request resolves a promise of another.
    expect(getRunner().log()).toBe('');
  });

  it('is not held up by the calls of a request that has ended', async () => {
    expect(await getRunner().run('abandon', createName())).toBe(1);
    await takeTargets();
    const name = createName();
    expect([await getRunner().run('burst', name), await getRunner().run('add', name)]).toEqual([4, 1]);
  });
});

describe('in workerd, on its node:http, the client', () => void conformance(inWorkerdAsNode, OUTCOME_CASES));

describe.each(['1.3.9', '1.5.0'])(
  'in Bun %s, the client',
  (version) => void conformance(() => inBun(version)),
);

describe('in Bun 1.3.9, on its node:http, the client', () => {
  conformance(() => inBun('1.3.9', true), OUTCOME_CASES);
});

describe('in Deno, the client', skipIf(deno === undefined, 'Deno cannot be installed from npm'), () => {
  conformance(inDeno);
});

describe('in Chromium, the client', skipIf(CHROMIUM === undefined, 'needs Chromium'), () => {
  conformance(inChromium);
});

it('has the size that the reference states', async () => {
  await writeFile(inProject('size.js'), "export { open } from '@holdfast/client/http';");
  const code = await bundle('size.js', OF_WORKERS);
  expect(gzipSync(code).length).toBeLessThan(GZIPPED_BYTES_MAX);
});

it('runs the Worker of the examples, which sells each seat once', async () => {
  await copyFile(join(ROOT, 'examples', 'worker', 'worker.js'), inProject('worker.js'));
  await using worker = await startWorker(await bundle('worker.js', OF_WORKERS));
  const book = async (user: number): Promise<number> =>
    (await fetch(`${worker.url}/seats/7?user=${user}`, { method: 'POST' })).status;
  const statuses = await Promise.all([0, 1, 2, 3, 4].map(book));
  expect(statuses.toSorted((a, b) => a - b)).toEqual([201, 409, 409, 409, 409]);
  const booking = { seat: '7', user: String(statuses.indexOf(201)) };
  expect(await (await fetch(`${worker.url}/seats/7`)).json()).toEqual(booking);
  const messages = await db.queue('confirmations').receive({ maxMessages: 10 });
  expect(messages.map(({ body }) => body)).toEqual([booking]);
  expect(worker.log()).toBe('');
});
