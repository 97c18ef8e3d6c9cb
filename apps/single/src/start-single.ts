import { startAdmin } from '@holdfast/admin/start';
import { startDataNode } from '@holdfast/data-node/start';
import { startGateway } from '@holdfast/gateway/start';
import { pause } from '@holdfast/launcher';
import { type Fatal, releaseMemoryAfterStart, type Running } from '@holdfast/service';
import type { Logger } from '@holdfast/telemetry';
import { localUrl, type SingleSettings } from './settings.ts';

/** Interval between two checks of whether the node is ready, in milliseconds. */
const POLL_MS = 10;

/** Starts a data node, a gateway and the admin app in this process. They connect to each other as separate processes do. */
export async function startSingle(settings: SingleSettings, log: Logger, fatal: Fatal): Promise<Running> {
  const dataNode = await startDataNode(settings.node, log.child({ part: 'data-node' }), fatal);
  const gateway = await startGateway(settings.gateway, log.child({ part: 'gateway' }));
  const admin = await startAdmin(settings.admin, log.child({ part: 'admin' }));
  const workload = {
    countRequests: () => dataNode.countRequests() + (gateway.countRequests?.() ?? 0),
    readRotation: dataNode.readRotation,
  };
  releaseMemoryAfterStart(workload);
  let isStopping = false;
  // In a cluster that has grown, the node is ready only when a majority is back, which can take any time.
  void (async () => {
    for (; !isStopping; await pause(POLL_MS)) {
      const status = dataNode.node.status();
      if (status.ready) return console.error(welcome(settings));
      if (status.ranges.some(({ stopped }) => stopped !== undefined))
        return console.error(`\nHoldfast is not ready: ${dataNode.readiness.reason}`);
    }
  })();
  return {
    ...workload,
    async stop() {
      isStopping = true;
      await Promise.all([gateway.stop(), admin.stop()]);
      await dataNode.stop();
    },
  };
}

/** For the standard error, so that the standard output has only log records. */
function welcome({ gateway, admin, dataDirectory, keyFile }: SingleSettings): string {
  const [api, consoleUrl] = [gateway, admin].map(({ httpHost, httpPort, httpsCert }) =>
    localUrl(httpHost, httpPort, httpsCert !== undefined),
  );
  return `
Holdfast is ready in one process, after ${(performance.now() / 1000).toFixed(1)} s.

  gateway   ${api}   API: ${api}/docs
  console   ${consoleUrl}
  data      ${dataDirectory}
${keyFile === undefined ? '' : `  root key  ${keyFile}\n`}`;
}
