import type { DirectClient } from '@holdfast/client/direct';
import { open } from '@holdfast/client/node';
import { asDirect, type TestClientOptions } from '@holdfast/sim';
import { LAUNCHED_KEY } from './patient-client.ts';
import { RealTimeCluster } from './real-time-cluster.ts';

/** Data nodes in real processes, which the caller starts and ends. */
export class ProcessCluster extends RealTimeCluster {
  /** `holdfast://…`, where new clients find the nodes. */
  nodesUrl: string;

  constructor(nodesUrl: string) {
    super();
    this.nodesUrl = nodesUrl;
  }

  newClient(options: TestClientOptions = {}): DirectClient {
    return asDirect(this.own(open(this.nodesUrl, { token: LAUNCHED_KEY, ...options })));
  }
}
