import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { requireOk, freePorts, until } from '@holdfast/launcher';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WAIT_MS_MAX, ROOT, sharedProcess, type LaunchedCluster } from '../../framework/launched-cluster.ts';
import { skipIf } from '../../framework/skip-if.ts';
import { connectToGateway } from '../../framework/patient-client.ts';

interface Proxy {
  readonly name: string;
  /** The blocks of the guide, and the files that they are written to. */
  readonly files: Readonly<Record<string, string>>;
  readonly program: string;
  readonly args: readonly string[];
  /** What the guide leaves out: modules, and where a server without rights may write. */
  readonly frame?: (configuration: string) => string;
  /** Longer than the default limit of a response, where the proxy has one. */
  readonly hold?: string;
}

const isRoot = process.getuid?.() === 0;
const MODULES = '/usr/lib/apache2/modules';
const apacheModules = ['mpm_event', 'authz_core', 'proxy', 'proxy_http']
  .map((name) => `LoadModule ${name}_module ${MODULES}/mod_${name}.so`)
  .join('\n');

const PROXIES: readonly Proxy[] = [
  {
    name: 'nginx',
    files: { nginx: 'nginx.conf' },
    program: 'nginx',
    args: ['-p', '.', '-c', 'nginx.conf', '-g', 'daemon off;'],
    frame: (configuration) => `
      ${isRoot ? 'user root;' : ''} pid nginx.pid; error_log stderr; events {}
      http { access_log off; client_body_temp_path body; proxy_temp_path proxy;
        fastcgi_temp_path f; uwsgi_temp_path u; scgi_temp_path s; ${configuration} }`,
  },
  {
    name: 'HAProxy',
    files: { haproxy: 'haproxy.cfg' },
    program: 'haproxy',
    args: ['-db', '-f', 'haproxy.cfg'],
  },
  {
    name: 'Apache',
    files: { apache: 'httpd.conf' },
    program: 'apache2',
    args: ['-X', '-d', '.', '-f', 'httpd.conf'],
    frame: (configuration) =>
      `ServerName localhost\nPidFile httpd.pid\nErrorLog error.log\n${apacheModules}\n${configuration}`,
  },
  {
    name: 'Caddy',
    files: { caddyfile: 'Caddyfile' },
    program: 'caddy',
    args: ['run', '--config', 'Caddyfile', '--adapter', 'caddyfile'],
    frame: (configuration) => `{\n  admin off\n}\n${configuration}`,
  },
  {
    name: 'Traefik',
    files: { traefik: 'traefik.yaml', 'traefik-routes': 'routes.yaml' },
    program: 'traefik',
    args: ['--configFile=traefik.yaml'],
  },
  {
    name: 'Envoy',
    files: { envoy: 'envoy.yaml' },
    program: 'envoy',
    args: ['-c', 'envoy.yaml', '--log-level', 'error'],
    hold: '17s',
  },
];

const guide = readFileSync(join(ROOT, 'docs', 'guide', 'proxies.md'), 'utf8');
const blockOf = (language: string): string =>
  new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\``, 'm').exec(guide)?.[1] ?? '';
const isInstalled = (program: string): boolean => spawnSync('which', [program]).status === 0;

let cluster: LaunchedCluster;
let directory: string;
let running: ChildProcess | undefined;
beforeAll(async () => {
  cluster = await sharedProcess();
  directory = mkdtempSync(join(tmpdir(), 'holdfast-proxies-'));
});
afterAll(async () => {
  rmSync(directory, { recursive: true, force: true });
});

async function stop(): Promise<void> {
  const process = running;
  running = undefined;
  if (process === undefined || process.exitCode !== null) return;
  const ended = new Promise((resolve) => process.once('close', resolve));
  process.kill('SIGTERM');
  await ended;
}

/** Starts a proxy with its configuration of the guide, and returns its address. */
async function start({ name, files, program, args, frame = (text) => text }: Proxy): Promise<string> {
  const [port] = await freePorts(1);
  const folder = join(directory, name);
  mkdirSync(folder, { recursive: true });
  const gatewayPort = new URL(cluster.gatewayUrl).port;
  for (const [language, file] of Object.entries(files)) {
    const configuration = blockOf(language)
      .replaceAll(/10\.0\.0\.\d/g, '127.0.0.1')
      .replaceAll('7700', gatewayPort)
      .replaceAll('8080', String(port));
    writeFileSync(join(folder, file), frame(configuration));
  }
  running = spawn(program, args, { cwd: folder, stdio: 'inherit' });
  const url = `http://127.0.0.1:${port}`;
  await until(`${name} serves`, WAIT_MS_MAX, () => requireOk(`${url}/readyz`));
  return url;
}

async function doctor(url: string, ...options: readonly string[]): Promise<readonly string[]> {
  const command = join(ROOT, 'apps/cli/bin/holdfast.js');
  const args = [command, 'doctor', url, '--json', '--token', cluster.rootKey, ...options];
  const { stdout } = await promisify(execFile)(process.execPath, args).catch((error: unknown) => {
    return error as { readonly stdout: string };
  });
  const findings = JSON.parse(stdout) as readonly { readonly ok: boolean; readonly text: string }[];
  return findings.filter(({ ok }) => !ok).map(({ text }) => text);
}

/** A proxy that buffers the response would deliver both results together. */
async function expectStreamedPipeline(url: string): Promise<void> {
  await using db = await connectToGateway(url, { token: cluster.rootKey });
  const keys = db.keyspace('default');
  const abort = new AbortController();
  // A read of the future waits in the cluster.
  const slow = keys.get('absent', { at: new Date(Date.now() + 9000), signal: abort.signal });
  expect(await keys.get('absent')).toBeUndefined();
  abort.abort();
  await expect(slow).rejects.toMatchObject({ code: 'HF_CANCELLED' });
}

it('finds nothing without a proxy', async () => {
  expect(await doctor(cluster.gatewayUrl)).toEqual([]);
});

/** CI installs these. The others are tested on machines that have them. */
const REQUIRED = ['nginx', 'haproxy'];

describe.each(PROXIES.filter(({ program }) => REQUIRED.includes(program) || isInstalled(program)))(
  '$name',
  (proxy) => {
    it(
      'changes nothing with the configuration of the guide',
      { ...skipIf(!isInstalled(proxy.program), `needs ${proxy.program}`), timeout: 3 * WAIT_MS_MAX },
      async () => {
        try {
          const url = await start(proxy);
          expect(await doctor(url, '--hold', proxy.hold ?? '0s')).toEqual([]);
          await expectStreamedPipeline(url);
        } finally {
          await stop();
        }
      },
    );
  },
);

it('names what a careless configuration changes', skipIf(!isInstalled('nginx'), 'needs nginx'), async () => {
  const [nginx] = PROXIES;
  const careless = {
    ...nginx,
    frame: (text: string) =>
      nginx.frame?.(
        text.replace('http://gateways;', 'http://gateways/;').replace('client_max_body_size 9m;', ''),
      ) ?? '',
  };
  try {
    expect(await doctor(await start(careless))).toEqual([
      'the key a//c is stored as a/c',
      'the key x/../d is stored as d',
      'the key x/./e is stored as x/e',
      expect.stringContaining('a request body of 8 MB does not arrive: 413'),
    ]);
  } finally {
    await stop();
  }
});
