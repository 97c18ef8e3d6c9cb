import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeEnding, type Ending, freeClusterPorts, freePorts, until } from '@holdfast/launcher';
import { type ClusterView, viewCluster } from '@holdfast/service';
import { WAIT_MS_MAX, ROOT } from './launched-cluster.ts';

export const CLUSTER = 'libs/server/launcher/src/bin/cluster.ts';
export const START = '.holdfast/servers/dist/start.js';

/** A script of the project, as npm runs it. */
export class Script {
  readonly process: ChildProcess;
  readonly ended: Promise<Ending>;
  output = '';

  constructor(args: readonly string[], environment: Readonly<Record<string, string>>) {
    this.process = spawn(
      process.execPath,
      ['--conditions=holdfast-source', '--disable-warning=ExperimentalWarning', ...args],
      {
        cwd: ROOT,
        env: { ...process.env, ...environment, NO_COLOR: '1' },
      },
    );
    const collect = (chunk: Buffer): void => void (this.output += chunk.toString());
    this.process.stdout?.on('data', collect);
    this.process.stderr?.on('data', collect);
    this.ended = new Promise((resolve) => {
      this.process.once('close', (code, signal) => resolve({ code, signal }));
    });
  }

  says(text: string): Promise<true> {
    return until(`"${text}" in the output`, WAIT_MS_MAX, () => this.output.includes(text)).catch(
      (error: unknown) => {
        throw new Error(this.output, { cause: error });
      },
    );
  }
}

export interface Status {
  readonly nodes: readonly { readonly id: number; readonly pid: number | null; readonly state: string }[];
  readonly ranges: readonly { readonly id: number; readonly leader: number | null }[];
}

/** The variables that give `npm start` free ports, also for a fourth node. */
export async function freePortSettings(): Promise<Record<string, string>> {
  const { gateway, admin, nodes } = await freeClusterPorts();
  const [tcp, http] = await freePorts(2);
  return {
    HOLDFAST_GATEWAY_PORT: String(gateway),
    HOLDFAST_ADMIN_PORT: String(admin),
    ...Object.fromEntries(
      [...nodes, { id: 4, tcp, http }].flatMap(({ id, tcp, http }) => [
        [`HOLDFAST_NODE_${id}_PORT`, String(tcp)],
        [`HOLDFAST_NODE_${id}_HTTP_PORT`, String(http)],
      ]),
    ),
  };
}

/** What `npm start` runs, on free ports and in a directory of its own. */
export class NpmStart implements AsyncDisposable {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'holdfast-start-'));
  readonly environment: Record<string, string>;
  /** The latest start. */
  script: Script;

  private constructor(environment: Readonly<Record<string, string>>) {
    this.environment = { HOLDFAST_DATA_DIR: this.directory, ...environment };
    this.script = this.start();
  }

  /** Starts a cluster and waits until it is ready. */
  static async ready(): Promise<NpmStart> {
    const started = new NpmStart(await freePortSettings());
    await started.script.says('Holdfast is ready');
    return started;
  }

  get gatewayUrl(): string {
    return `http://127.0.0.1:${this.environment['HOLDFAST_GATEWAY_PORT']}`;
  }

  get adminUrl(): string {
    return `http://127.0.0.1:${this.environment['HOLDFAST_ADMIN_PORT']}`;
  }

  /** The key that the first start has made. */
  get rootKey(): string {
    return readFileSync(join(this.directory, 'development-key'), 'utf8').trim();
  }

  start(...options: readonly string[]): Script {
    this.script = new Script([START, ...options], this.environment);
    return this.script;
  }

  /** As Ctrl-C does. */
  async interrupt(): Promise<Ending> {
    this.script.process.kill('SIGINT');
    return this.script.ended;
  }

  /** Runs another script of the project to its end. */
  async run(...args: readonly string[]): Promise<{ readonly ending: string; readonly output: string }> {
    const script = new Script(args, this.environment);
    return { ending: describeEnding(await script.ended), output: script.output };
  }

  /** What the nodes say, without a script in between. */
  view(): Promise<ClusterView> {
    const port = (id: number): string | undefined => this.environment[`HOLDFAST_NODE_${id}_HTTP_PORT`];
    return viewCluster(
      [1, 2, 3].map((id) => ({ id, url: `http://127.0.0.1:${port(id)}` })),
      WAIT_MS_MAX,
    );
  }

  async status(): Promise<Status> {
    return JSON.parse((await this.run(CLUSTER, 'status', '--json')).output) as Status;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.script.process.kill('SIGTERM');
    await this.script.ended;
    rmSync(this.directory, { recursive: true, force: true });
  }
}
