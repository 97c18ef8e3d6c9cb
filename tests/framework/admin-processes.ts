import { answersOk, Child, findEntryPoint, freePorts, until } from '@holdfast/launcher';
import { WAIT_MS_MAX, BUNDLES, type TestCluster } from './cluster.ts';

/** Further admin processes of a cluster, which take over each other's jobs after two seconds. */
export class AdminProcesses implements Disposable {
  readonly #cluster: TestCluster;
  readonly #processes: Child[] = [];

  constructor(cluster: TestCluster) {
    this.#cluster = cluster;
  }

  async start(
    settings: Readonly<Record<string, string>> = {},
  ): Promise<{ readonly url: string; readonly process: Child }> {
    const [port] = await freePorts(1);
    const url = `http://127.0.0.1:${port}`;
    const all = {
      HOLDFAST_HTTP_PORT: String(port),
      HOLDFAST_SEEDS: this.#cluster.nodesUrl.replace('holdfast://', ''),
      HOLDFAST_ROOT_KEY: this.#cluster.rootKey,
      HOLDFAST_JOB_LEASE_MS: '2000',
      ...settings,
    };
    const spec = {
      name: 'admin',
      entry: findEntryPoint(BUNDLES, 'admin'),
      settings: all,
      url,
      ports: [port],
    };
    const process = new Child(spec, () => undefined);
    this.#processes.push(process);
    await until('the admin app is ready', WAIT_MS_MAX, () => answersOk(`${url}/readyz`));
    return { url, process };
  }

  /** Sends a request to an admin process with the root key. @throws Error for any status but 2xx. */
  async call<T>(url: string, method: string, path: string, body?: object): Promise<T> {
    const response = await fetch(url + path, {
      method,
      headers: { authorization: `Bearer ${this.#cluster.rootKey}`, 'content-type': 'application/json' },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    if (!response.ok) throw new Error(`${response.status}: ${await response.text()}`);
    return (await response.json()) as T;
  }

  [Symbol.dispose](): void {
    for (const process of this.#processes) process.signal('SIGKILL');
  }
}
