import type { RangeId } from '@holdfast/io';
import type { Ready } from '@holdfast/raft';
import { Phase } from '../world/scheduler.ts';
import type { StoreCluster } from './store-cluster.ts';
import type { Server } from './server.ts';

/** Selects a step of a node, before the node performs it. */
export type Moment = (server: Server, range: RangeId, ready: Ready) => boolean;

/** The steps of a fault that waits for moments. Its end reverts them, and cancels those that are still due. */
export class Ambush {
  readonly cluster: StoreCluster;
  readonly #ends: (() => void)[] = [];

  constructor(cluster: StoreCluster) {
    this.cluster = cluster;
  }

  /** Calls `strike` once, at the next such moment. That is inside the turn of the node, which `strike` must not end. */
  at(isMoment: Moment, strike: (server: Server, range: RangeId) => void): void {
    const { onReady } = this.cluster;
    const listener = (server: Server, range: RangeId, ready: Ready): void => {
      if (!isMoment(server, range, ready)) return;
      onReady.delete(listener);
      strike(server, range);
    };
    onReady.add(listener);
    this.atEnd(() => onReady.delete(listener));
  }

  /** Calls `strike` later, outside of the turns of the nodes. */
  after(delayUs: number, strike: () => void): void {
    this.atEnd(this.cluster.scheduler.schedule(delayUs, Phase.input, undefined, strike));
  }

  atEnd(revert: () => void): void {
    this.#ends.push(revert);
  }

  end(): void {
    for (const end of this.#ends) end();
  }
}
