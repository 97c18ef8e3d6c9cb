import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { requireOk, freePorts, httpUrl, until } from '@holdfast/launcher';
import { onTestFinished } from 'vitest';
import { WAIT_MS_MAX, ROOT } from './launched-cluster.ts';

export const hasBalancer: boolean = spawnSync('haproxy', ['-v']).status === 0;

/** HAProxy with the configuration of the operators' page, in front of two gateways. It ends with the test. */
export class Balancer {
  readonly url: string;

  /** Resolves when a gateway answers through it. */
  static async start(gateways: readonly [number, number]): Promise<Balancer> {
    const page = readFileSync(join(ROOT, 'docs', 'operations', 'gateways.md'), 'utf8');
    const [, configuration = ''] = /^```haproxy\n([\s\S]*?)^```/m.exec(page) ?? [];
    const directory = mkdtempSync(join(tmpdir(), 'holdfast-balancer-'));
    const [port = 0] = await freePorts(1);
    const file = join(directory, 'haproxy.cfg');
    writeFileSync(
      file,
      configuration
        .replace(':8080', `127.0.0.1:${port}`)
        .replace('10.0.0.1:7700', `127.0.0.1:${gateways[0]}`)
        .replace('10.0.0.2:7700', `127.0.0.1:${gateways[1]}`),
    );
    const balancer = spawn('haproxy', ['-f', file, '-db'], { stdio: 'ignore' });
    onTestFinished(() => {
      balancer.kill('SIGKILL');
      rmSync(directory, { recursive: true });
    });
    const url = httpUrl(port);
    await until('the balancer serves', WAIT_MS_MAX, () => requireOk(`${url}/readyz`));
    return new Balancer(url);
  }

  private constructor(url: string) {
    this.url = url;
  }

  /** Resolves when it sends requests to both gateways. */
  async hasBoth(): Promise<void> {
    await until('the balancer has both gateways', WAIT_MS_MAX, async () => {
      const stats = await (await fetch(`${this.url}/balancer;csv`)).text();
      return (stats.match(/^gateways,gateway-\d,.*?,UP,/gm) ?? []).length === 2;
    });
  }
}
