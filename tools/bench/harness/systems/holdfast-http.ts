import { answersOk, freeClusterPorts, HOST } from '@holdfast/launcher';
import { waitUntil } from './child.ts';
import { holdfast, startApplication, startNodes } from './holdfast.ts';
import type { System } from './system.ts';

/** Our gateway application in front of three data node applications. */
export const holdfastHttp: System = {
  ...holdfast,
  name: 'holdfast-http',
  about: 'the gateway (NestJS, HTTP/1.1, a connection per client) in front of three data node applications',
  workloads: ['put', 'get', 'stale', 'mixed'],
  async start(options) {
    const ports = await freeClusterPorts();
    const nodes = await startNodes(options, ports);
    const gateway = startApplication(options, ports, 'gateway');
    const children = [...nodes.children, gateway];
    const address = `${HOST}:${ports.gateway}`;
    await waitUntil('the gateway', children, () => answersOk(`http://${address}/readyz`));
    return {
      ...nodes,
      children,
      target: { kind: 'holdfast-http', address },
      async stop() {
        await gateway.stop();
        await nodes.stop();
      },
    };
  },
};
