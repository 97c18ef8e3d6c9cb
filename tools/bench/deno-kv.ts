/**
 * Gets and atomic writes of Deno KV against three nodes and a gateway:
 * `npm run bench -- deno-kv [<seconds>] [--denokv <program>]`, where the program is a build of the server of
 * denoland/denokv, which is measured in the same way.
 *
 * Needs Deno from npm: see `tools/deno/deno-programs.ts`.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Child, freePorts, until } from '@holdfast/launcher';
import { cpuSeconds } from './harness/process-usage.ts';
import { denoPrograms } from '../deno/deno-programs.ts';
import { describeMachine } from './harness/environment.ts';
import { withCluster } from '../temporary-cluster.ts';

const READY_MS = 10_000;
const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { denokv: { type: 'string' } },
});
const [seconds = '8'] = positionals;
const run = await denoPrograms();
if (run === undefined) throw new Error('Deno cannot be installed from npm');

/** @param pids processes of the server, whose processor time is printed */
async function measure(server: string, url: string, token: string, pids: readonly number[]): Promise<void> {
  const used = (): number => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  for (const client of ['deno', 'node'] as const) {
    let before = used();
    for await (const line of run!(client, 'load.js', [url, seconds], token)) {
      const now = used();
      const each = ((now - before) * 1e6) / Number(/(\d+) in all/.exec(line)?.[1]);
      const name = client === 'deno' ? 'Deno' : '@deno/kv';
      console.log(`${server}, ${name}, ${line}, ${each.toFixed(0)} us of processor time each`);
      before = now;
    }
  }
}

/** @param program the server of denoland/denokv */
async function measureDenokv(program: string): Promise<void> {
  const directory = mkdtempSync(join(process.env['HOLDFAST_DATA_DIR'] ?? tmpdir(), 'denokv-measure-'));
  const [port] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const token = 'token-of-this-measurement';
  const args = ['--sqlite-path', join(directory, 'kv.sqlite'), 'serve', '--addr', `127.0.0.1:${port}`];
  const server = new Child(
    { name: 'denokv', command: program, args: [...args, '--access-token', token] },
    () => undefined,
  );
  try {
    await until('denokv answers', READY_MS, async () => (await fetch(url)).status > 0);
    await measure('denokv', url, token, [server.pid]);
  } finally {
    await server.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

console.log(describeMachine());
if (values.denokv !== undefined) await measureDenokv(values.denokv);
await withCluster((cluster) => {
  const pids = cluster.names.filter((name) => name !== 'admin').map((name) => cluster.getPid(name) ?? 0);
  return measure('Holdfast', `${cluster.gatewayUrl}/kv/default`, cluster.rootKey, pids);
});
