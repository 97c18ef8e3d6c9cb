import { requireOk, findEntryPoint, freeClusterPorts, freePorts, HOST } from '@holdfast/launcher';
import { ROOT } from '../../../root.ts';
import { LoggedChild, waitUntil } from './child.ts';
import { ROOT_KEY } from './cluster-id.ts';
import { holdfast, startApplication, startNodes } from './holdfast.ts';
import type { System } from './system.ts';
import { WORKLOAD_NAMES } from '../workloads.ts';

/** Our gateway application in front of three data node applications. */
export const holdfastHttp: System = {
  ...holdfast,
  name: 'holdfast-http',
  about: 'the gateway (NestJS, HTTP/1.1, a connection per client) in front of three data node applications',
  workloads: WORKLOAD_NAMES,
  async start(options) {
    const ports = await freeClusterPorts();
    const nodes = await startNodes(options, ports);
    const gatewayPorts = [ports.gateway, ...(await freePorts((options.gateways ?? 1) - 1))];
    const gateways = gatewayPorts.map((gateway) =>
      startApplication(options, { ...ports, gateway }, 'gateway'),
    );
    const children = [...nodes.children, ...gateways];
    const [address, ...otherAddresses] = gatewayPorts.map((port) => `${HOST}:${port}`);
    for (const one of [address, ...otherAddresses])
      await waitUntil('the gateway', children, () => requireOk(`http://${one}/readyz`));
    return {
      ...nodes,
      children,
      target: { kind: 'holdfast-http', address, otherAddresses },
      async stop() {
        await Promise.all(gateways.map((gateway) => gateway.stop()));
        await nodes.stop();
      },
    };
  },
};

/** Shows what idempotency keys that the caller chooses cost. */
export const holdfastHttpWithKeys: System = {
  ...holdfastHttp,
  name: 'holdfast-http-with-keys',
  about: 'the gateway and three data nodes; each put has an Idempotency-Key',
  async start(options) {
    const running = await holdfastHttp.start(options);
    const { target } = running;
    return { ...running, target: target.kind === 'holdfast-http' ? { ...target, hasKeys: true } : target };
  },
};

/** `holdfast start --single`. */
export const holdfastSingle: System = {
  ...holdfastHttp,
  name: 'holdfast-single',
  about: 'one data node, the gateway and the admin app in one process, each write synced',
  replicas: 1,
  async start({ directory, nodeFlags = [] }) {
    const { gateway, admin, nodes } = await freeClusterPorts();
    const settings = {
      HOLDFAST_DATA_DIR: directory,
      HOLDFAST_ROOT_KEY: ROOT_KEY,
      HOLDFAST_GATEWAY_PORT: String(gateway),
      HOLDFAST_ADMIN_PORT: String(admin),
      HOLDFAST_NODE_1_PORT: String(nodes[0].tcp),
      HOLDFAST_NODE_1_HTTP_PORT: String(nodes[0].http),
    };
    const child = new LoggedChild(directory, {
      name: 'single',
      entry: findEntryPoint(ROOT, 'single'),
      settings,
      nodeFlags,
    });
    const address = `${HOST}:${gateway}`;
    await waitUntil('the process', [child], () => requireOk(`http://${address}/readyz`));
    return {
      children: [child],
      target: { kind: 'holdfast-http', address },
      leader: () => Promise.resolve(undefined),
      restart: () => Promise.reject(new Error('a single process has no failover')),
      stop: async () => void (await child.stop()),
    };
  },
};
