import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Child, findEntryPoint, freePorts } from '@holdfast/launcher';
import { BUNDLES, ROOT } from './cluster.ts';

export const CLUSTER_ID = '0a1b2c3d4e5f60718293a4b5c6d7e8f9';
const run = promisify(execFile);

export interface RunningNode {
  readonly id: number;
  readonly address: string;
  readonly http: string;
  readonly child: Child;
}

/** Data nodes that come and go, each in its own process and directory. All are gone at the end. */
export class MemberProcesses implements AsyncDisposable {
  readonly log: string[] = [];
  readonly #directory = mkdtempSync(join(tmpdir(), 'holdfast-members-'));
  readonly #children: Child[] = [];

  /**
   * @param settings of a node that joins; without them, it founds a cluster
   * @param further settings of either kind of node
   */
  async start(
    id: number,
    settings?: Readonly<Record<string, string>>,
    further: Readonly<Record<string, string>> = {},
  ): Promise<RunningNode> {
    const [tcp, http] = await freePorts(2);
    const address = `127.0.0.1:${tcp}`;
    const spec = {
      name: `node-${id}`,
      entry: findEntryPoint(BUNDLES, 'data-node'),
      settings: {
        HOLDFAST_NODE_ID: String(id),
        HOLDFAST_CLUSTER_ID: CLUSTER_ID,
        HOLDFAST_ADDRESS: address,
        HOLDFAST_DATA_DIRECTORY: join(this.#directory, `node-${id}`),
        HOLDFAST_HTTP_PORT: String(http),
        ...(settings ?? { HOLDFAST_MEMBERS: `${id}=${address}` }),
        ...further,
      },
      url: `http://127.0.0.1:${http}`,
      ports: [tcp, http],
    };
    const child = new Child(spec, (line) => this.log.push(`${id} | ${line}`));
    this.#children.push(child);
    return { id, address, http: spec.url, child };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#children) child.signal('SIGKILL');
    await Promise.all(this.#children.map(({ ended }) => ended));
    rmSync(this.#directory, { recursive: true, force: true });
  }
}

/** `holdfast cluster …`, the command that operators use. */
export async function clusterCommand(
  url: string,
  ...words: readonly string[]
): Promise<readonly { id: number; state: string; drained?: true }[]> {
  const command = join(ROOT, 'apps/cli/bin/holdfast.js');
  const args = ['cluster', ...words, '--url', url, '--json', '--deadline-ms', '20000'];
  const { stdout } = await run(process.execPath, [command, ...args]);
  return (JSON.parse(stdout) as { members: { id: number; state: string }[] }).members;
}
