import { dirname } from 'node:path/posix';
import { DirectClient } from '@holdfast/client/direct';
import { type Clock, nodeId, readWholeFile, replaceFile } from '@holdfast/io';
import { nodeCodecs } from '@holdfast/lsm-node';
import {
  applyRecovery,
  type DiskReport,
  inspectDisk,
  Node,
  type NodeSettings,
  planRecovery,
  type RecoveryPlan,
} from '@holdfast/store';
import { expect } from 'vitest';
import { Machine } from '../../libs/testing/sim/src/world/machine.ts';
import { Scheduler } from '../../libs/testing/sim/src/world/scheduler.ts';
import { SimNetwork } from '../../libs/testing/sim/src/world/sim-network.ts';
import { CLUSTER_ID } from './store-nodes.ts';

/** The content of a data directory, as base64 by path. */
export type Files = Readonly<Record<string, string>>;

export const DIRECTORY = 'data';
export const MEMBER = { id: nodeId(1), address: '10.0.0.1:7711' };

/** A simulated cluster of one node. */
export class SingleNode {
  readonly #scheduler = new Scheduler('host');
  readonly #network = new SimNetwork(
    this.#scheduler,
    11,
    { minMs: 0.1, meanMs: 0.2, spikes: 0, bandwidth: 100_000 },
    20,
  );
  readonly #world = new Machine(this.#scheduler, this.#network, 1, { host: '10.0.0.1', seed: 1 }).start();
  readonly #storage = { ...this.#world, directory: DIRECTORY, tree: { options: { codecs: nodeCodecs } } };

  /** Lets simulated time pass until the work has ended. */
  async run(work: () => Promise<void>): Promise<void> {
    let hasEnded = false;
    const running = work().finally(() => (hasEnded = true));
    running.catch(() => undefined);
    await this.#scheduler.runUntil(this.#scheduler.nowUs + 60_000_000, () => hasEnded);
    expect(hasEnded).toBe(true);
    await running;
  }

  async open(settings: Partial<NodeSettings> = {}): Promise<Node> {
    const { id, address } = MEMBER;
    const identity = { clusterId: CLUSTER_ID, nodeId: id, address, members: [MEMBER] };
    const node = await Node.open({ ...this.#storage, ...identity, settings });
    await node.listen();
    return node;
  }

  /** Like `holdfast cluster recover --report`. */
  inspect(): Promise<DiskReport> {
    return inspectDisk(this.#storage);
  }

  /** Like `holdfast cluster recover`. */
  async recover(): Promise<RecoveryPlan> {
    const plan = planRecovery([await this.inspect()]);
    await applyRecovery(this.#storage, plan);
    return plan;
  }

  get clock(): Clock {
    return this.#world.clock;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#world.clock.schedule(ms, resolve));
  }

  connect(): DirectClient {
    const machine = new Machine(this.#scheduler, this.#network, 50, { host: '10.0.1.1', seed: 7 });
    return new DirectClient({ ...machine.start(), seeds: [MEMBER.address] });
  }

  async write(files: Files): Promise<void> {
    for (const [path, content] of Object.entries(files)) {
      await this.#world.disk.makeDirectory(dirname(path));
      await replaceFile(this.#world.disk, path, Buffer.from(content, 'base64'));
    }
  }

  /** Replaces all files of the stopped node. */
  async revert(files: Files): Promise<void> {
    for (const path of Object.keys(await this.read())) await this.#world.disk.remove(path);
    await this.write(files);
  }

  async read(directory = DIRECTORY): Promise<Files> {
    const files: Record<string, string> = {};
    for (const name of await this.#world.disk.list(directory)) {
      const path = `${directory}/${name}`;
      // Only directories cannot be read.
      const bytes = await readWholeFile(this.#world.disk, path).catch(() => undefined);
      Object.assign(
        files,
        bytes === undefined ? await this.read(path) : { [path]: Buffer.from(bytes).toString('base64') },
      );
    }
    return files;
  }
}
