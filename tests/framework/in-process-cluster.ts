import type { Client } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { Prng } from '@holdfast/io';
import { SystemClock } from '@holdfast/io-node';
import { readSettings } from '@holdfast/service';
import type { TestClientOptions } from '@holdfast/sim';
import { createLogger } from '@holdfast/telemetry';
import { startTestCluster, type TestCluster } from '@holdfast/testing';
import { openGateway } from '../../apps/gateway/src/open-gateway.ts';
import { settingsSchema } from '../../apps/gateway/src/settings.ts';
import type { ClientOver, GatewayCluster, RunningGateway, Settings, Way } from './gateway-cluster.ts';
import { Http } from './http.ts';
import { connect, LONG_DEADLINE_MS } from './patient-client.ts';
import { RealTimeCluster } from './real-time-cluster.ts';

const ROOT_KEY = 'the-root-key-of-a-simulated-cluster-0123456789';

/**
 * Simulated nodes behind the production gateway, all in this process. It needs no build. The time of the nodes passes only
 * while they have work, so a long poll ends without a real wait.
 */
export class InProcessCluster extends RealTimeCluster implements GatewayCluster {
  readonly rootKey = ROOT_KEY;
  readonly gatewayUrl: string;
  readonly http: Http;
  readonly #nodes: TestCluster;
  readonly #gateways: RunningGateway[];

  static async start(gatewaySettings: Settings = {}): Promise<InProcessCluster> {
    const nodes = await startTestCluster();
    return new InProcessCluster(nodes, await startGateway(nodes, gatewaySettings, 0));
  }

  private constructor(nodes: TestCluster, gateway: RunningGateway) {
    super();
    this.#nodes = nodes;
    this.#gateways = [gateway];
    this.gatewayUrl = gateway.url;
    this.http = new Http(gateway.url, ROOT_KEY);
  }

  get nowMs(): number {
    return this.#nodes.nowMs;
  }

  /** Lets the time of the nodes pass, in milliseconds. */
  advance(ms: number): Promise<void> {
    return this.#nodes.advance(ms);
  }

  newClient(options: TestClientOptions = {}): DirectClient {
    return this.own(this.#nodes.connect(options));
  }

  connect<W extends Way = 'holdfast://'>(way?: W): Promise<ClientOver<W>> {
    return this.#connect(way) as Promise<ClientOver<W>>;
  }

  async #connect(way: Way | undefined): Promise<Client> {
    if (way === 'http://') return connect(this.gatewayUrl, { token: ROOT_KEY });
    const client = this.#nodes.connect({ deadlineMs: LONG_DEADLINE_MS });
    await client.ready();
    return client;
  }

  async addGateway(settings: Settings = {}, port = 0): Promise<RunningGateway> {
    const gateway = await startGateway(this.#nodes, settings, port);
    this.#gateways.push(gateway);
    return gateway;
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await this.reset();
    await this.http.close();
    for (const gateway of this.#gateways) await gateway.stop();
    await this.#nodes.close();
  }
}

async function startGateway(nodes: TestCluster, settings: Settings, port: number): Promise<RunningGateway> {
  const environment = { HOLDFAST_ROOT_KEY: ROOT_KEY, HOLDFAST_WRAPPING_KEY: '1'.repeat(64), ...settings };
  const options = { exactlyOnce: false, deadlineMs: LONG_DEADLINE_MS, proxy: true };
  const client = nodes.connect(options);
  await client.ready();
  const gateway = await openGateway(
    readSettings(settingsSchema, environment),
    createLogger({ app: 'gateway', level: 'silent' }),
    {
      environment,
      cluster: {
        client,
        name: 'simulated gateway',
        clock: new SystemClock(),
        random: new Prng(1),
        metrics: [],
        tokens: () => [],
        close: () => client.close(),
      },
    },
  );
  await gateway.app.listen(port, '127.0.0.1');
  let stopped: Promise<void> | undefined;
  return { url: await gateway.app.getUrl(), stop: () => (stopped ??= gateway.close()) };
}
