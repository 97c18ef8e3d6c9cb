/**
 * `node infra/helm/deploy.ts --namespace staging [--release holdfast] [-- <arguments of helm upgrade>]`: installs or
 * upgrades the chart, writes and reads a key in the cluster (`helm test`), and runs the shortest load test. When one of
 * them fails, the release goes back to its last revision. Needs kubectl, k6, and Helm 4.2.4 or newer, which
 * reads the logs of a test with several containers. The namespace must exist, unless Helm gets `--create-namespace`.
 *
 * `KUBECONFIG_CONTENT` has the text of a kubeconfig, for a secret that exists only as a variable.
 */
import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';

const CHART = join(import.meta.dirname, 'holdfast');
const ROOT = dirname(dirname(import.meta.dirname));
const TIMEOUT = '15m';

const { values, positionals } = parseArgs({
  options: { namespace: { type: 'string' }, release: { type: 'string', default: 'holdfast' } },
  allowPositionals: true,
});
const { release, namespace } = values;
if (namespace === undefined) throw new Error('deploy.ts --namespace <name>');
const inNamespace = ['--namespace', namespace];

function run(program: string, ...args: readonly string[]): void {
  console.log(`$ ${program} ${args.join(' ')}`);
  execFileSync(program, args, { stdio: 'inherit' });
}

function read(program: string, ...args: readonly string[]): string {
  return execFileSync(program, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] });
}

/** Returns the path of a file that exists until this process ends. */
function writePrivateFile(content: string): string {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-deploy-'));
  process.once('exit', () => rmSync(directory, { recursive: true }));
  const file = join(directory, 'file');
  writeFileSync(file, content, { mode: 0o600 });
  return file;
}

/** Undefined when there is no such Secret. */
function readSecret(name: string, key: string): string | undefined {
  const secret = read(
    'kubectl',
    ...inNamespace,
    'get',
    'secret',
    name,
    '--ignore-not-found',
    '--output=json',
  );
  if (secret === '') return undefined;
  const { data } = JSON.parse(secret) as { readonly data: Readonly<Record<string, string>> };
  return Buffer.from(data[key] ?? '', 'base64').toString();
}

/** Makes `KUBECONFIG_CONTENT` the kubeconfig of the programs. */
function useGivenKubeconfig(): void {
  const content = process.env['KUBECONFIG_CONTENT'];
  if (content === undefined) return;
  if (content === '') throw new Error('KUBECONFIG_CONTENT is empty: its secret is not set');
  process.env['KUBECONFIG'] = writePrivateFile(content);
  delete process.env['KUBECONFIG_CONTENT'];
}

/** The revision that serves now; undefined before the first installation. */
function deployedRevision(): number | undefined {
  try {
    const status = read('helm', 'status', release, ...inNamespace, '--output', 'json');
    return (JSON.parse(status) as { readonly version: number }).version;
  } catch {
    return undefined;
  }
}

/** Runs `npm run load -- smoke` over a forwarded port. */
async function smokeLoad(): Promise<void> {
  const key = readSecret(`${release}-auth`, 'root-key');
  const authority = readSecret(`${release}-https-tls`, 'ca.crt');
  // k6 is a Go program, which takes its authorities from this file.
  const trust = authority === undefined ? undefined : { SSL_CERT_FILE: writePrivateFile(authority) };
  const forward = spawn('kubectl', [...inNamespace, 'port-forward', `service/${release}-gateway`, ':7700'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  try {
    const port = await new Promise<string>((resolve, reject) => {
      forward.once('close', () => reject(new Error('the port could not be forwarded')));
      forward.stdout.on('data', (text: Buffer) => {
        const found = /127\.0\.0\.1:(\d+)/.exec(text.toString())?.[1];
        if (found !== undefined) resolve(found);
      });
    });
    const url = `${trust === undefined ? 'http' : 'https'}://127.0.0.1:${port}`;
    const env = { ...process.env, ...trust, HOLDFAST_URL: url, HOLDFAST_TOKEN: key };
    execFileSync('npm', ['run', 'load', '--', 'smoke'], { cwd: ROOT, env, stdio: 'inherit' });
  } finally {
    forward.kill();
  }
}

useGivenKubeconfig();
const before = deployedRevision();
const upgrade = ['upgrade', '--install', release, CHART, ...inNamespace];
// Goes back by itself when a process does not become ready.
run('helm', ...upgrade, '--wait', '--timeout', TIMEOUT, '--rollback-on-failure', ...positionals);
try {
  run('helm', 'test', release, ...inNamespace, '--logs');
  await smokeLoad();
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  if (before === undefined) throw new Error('the first installation does not work', { cause: error });
  run('helm', 'rollback', release, String(before), ...inNamespace, '--wait', '--timeout', TIMEOUT);
  throw new Error(`back at revision ${before}: the new one does not work`, { cause: error });
}
