import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts, until } from '@holdfast/launcher';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { WAIT_MS_MAX, ROOT, LaunchedCluster } from '../../framework/launched-cluster.ts';
import { skipIf } from '../../framework/skip-if.ts';

const CHROMIUM = ['chromium', 'chromium-browser', 'google-chrome'].find(
  (name) => spawnSync(name, ['--version']).status === 0,
);
const guide = readFileSync(join(ROOT, 'docs', 'guide', 'browsers.md'), 'utf8');
const exampleIn = (language: string): string =>
  new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\``, 'm').exec(guide)?.[1] ?? '';

let directory: string;
let cluster: LaunchedCluster;
let pagePort: number;
const processes: ChildProcess[] = [];
/** What the page shows, as it says itself. */
let shown = '';
const listener = createServer((request, response) => {
  response.setHeader('access-control-allow-origin', '*').end();
  let body = '';
  request.on('data', (chunk: Buffer) => (body += chunk.toString()));
  request.on('end', () => (shown = body));
});

/** The page of the guide, and a script that tells what a visitor sees. */
function pageThatTells(): string {
  const { port } = listener.address() as AddressInfo;
  // It begins like a page that has slept for longer than changes are kept.
  return `${exampleIn('html').replace('let revision;', 'let revision = 1;')}<script>
    new MutationObserver(() =>
      fetch('http://127.0.0.1:${port}', { method: 'POST', body: document.querySelector('ul').innerText }),
    ).observe(document.querySelector('ul'), { childList: true });
  </script>`;
}

/** @returns what the process has written to its standard error so far */
function start(
  program: string,
  args: readonly string[],
  environment: Readonly<Record<string, string>>,
): () => string {
  const env = { ...process.env, ...environment };
  const child = spawn(program, args, { cwd: directory, env, stdio: ['ignore', 'ignore', 'pipe'] });
  processes.push(child);
  let errors = '';
  child.stderr.on('data', (chunk: Buffer) => (errors += chunk.toString()));
  child.on('exit', () => child.stderr.destroy());
  return () => errors;
}

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'holdfast-browser-'));
  [pagePort] = await freePorts(1);
  cluster = await LaunchedCluster.start({
    isSingle: true,
    gatewaySettings: {
      HOLDFAST_CORS_ORIGINS: `http://127.0.0.1:${pagePort}`,
      HOLDFAST_LOG_LEVEL: 'trace',
    },
  });
  listener.listen(0, '127.0.0.1');
  await once(listener, 'listening');
});

afterAll(async () => {
  for (const child of processes) {
    child.kill('SIGKILL');
    if (child.exitCode === null && child.signalCode === null) await once(child, 'close');
  }
  listener.closeAllConnections();
  listener.close();
  await cluster[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
});

it(
  'a page of another origin lists and follows keys',
  skipIf(CHROMIUM === undefined, 'needs Chromium'),
  async () => {
    const put = (key: string, item: string) =>
      cluster.http.request('PUT', `/v1/keyspaces/default/keys/orders/${key}`, {
        body: JSON.stringify({ item }),
        headers: { 'content-type': 'application/json' },
      });
    await put('1', 'tea');
    // More than a page of a listing has.
    const earlier = Array.from({ length: 1001 }, (_, i) => `orders/0-${1000 + i}`);
    const values = Object.fromEntries(earlier.map((key) => [key, { item: 'salt' }]));
    await cluster.call(cluster.gatewayUrl, 'POST', '/v1/keyspaces/default/keys', values);
    const isShown = (rest: string) => shown === `${earlier.map((key) => `${key}: salt\n`).join('')}${rest}`;
    writeFileSync(join(directory, 'server.mjs'), exampleIn('js'));
    writeFileSync(join(directory, 'page.html'), pageThatTells());
    const getErrors = start(process.execPath, ['server.mjs'], {
      PORT: String(pagePort),
      HOLDFAST_URL: cluster.gatewayUrl,
      HOLDFAST_TOKEN: cluster.rootKey,
    });
    const address = `http://127.0.0.1:${pagePort}/`;
    await until(
      'the page is served',
      WAIT_MS_MAX,
      async () => (await fetch(address).catch(() => undefined))?.ok,
    ).catch((cause: unknown) => {
      throw new Error(`the server on port ${pagePort} has printed: ${getErrors()}`, { cause });
    });
    start(
      CHROMIUM ?? '',
      [
        '--headless',
        '--disable-gpu',
        '--disable-quic',
        '--no-first-run',
        '--disable-background-networking',
        '--disable-component-update',
        '--disable-sync',
        `--user-data-dir=${join(directory, 'profile')}`,
        // Chromium does not start as root with its sandbox.
        ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
        '--remote-debugging-port=0',
        address,
      ],
      {},
    );
    await until('the page has listed', WAIT_MS_MAX, () => isShown('orders/1: tea'));
    await put('2', 'rice');
    await until('the page has followed', WAIT_MS_MAX, () => isShown('orders/1: tea\norders/2: rice'));
    await cluster.http.request('DELETE', '/v1/keyspaces/default/keys/orders/1');
    await until('the page has followed', WAIT_MS_MAX, () => isShown('orders/2: rice'));
    expect(cluster.log).not.toContain('hft_');
  },
);
