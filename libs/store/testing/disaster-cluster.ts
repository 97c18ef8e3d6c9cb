import { DirectClient } from '@holdfast/client/direct';
import { nodeId, readWholeFile, replaceFile } from '@holdfast/io';
import { CLUSTER_ID, type Machine, SimulatedCluster } from '@holdfast/sim';
import {
  applyRecovery,
  type DiskReport,
  inspectDisk,
  type Member,
  Node,
  planRecovery,
  type RecoveryPlan,
  type StoppedNodeOptions,
} from '@holdfast/store';

const DIRECTORY = 'data';

/**
 * Nodes that a test starts, moves and recovers as an operator would. Their Raft groups are not checked, because an unsafe
 * recovery breaks their invariants on purpose.
 */
export class DisasterCluster extends SimulatedCluster {
  readonly nodes = new Map<number, Node>();
  /** Why a node has ended by itself. */
  readonly errors = new Map<number, unknown>();
  readonly #machines = new Map<number, Machine>();
  readonly #founders: readonly number[];
  #clients = 0;

  constructor(founders: number) {
    // The one server of the base class is never started.
    super({ nodes: 1 });
    this.#founders = Array.from({ length: founders }, (_, i) => i + 1);
  }

  /** Starts nodes. Those that are not founders wait to be added. @param membersPort that of the nodes in their settings */
  async startNodes(ids: readonly number[] = this.#founders, port = 7711, membersPort = port): Promise<void> {
    for (const id of ids) {
      const fatal = (error: unknown): void => void this.errors.set(id, error);
      const start = async (): Promise<void> => {
        const node = await Node.open({
          ...this.#machine(id).start(),
          directory: DIRECTORY,
          clusterId: CLUSTER_ID,
          nodeId: nodeId(id),
          address: getAddress(id, port),
          members: this.#founders.map((other): Member => ({
            id: nodeId(other),
            address: getAddress(other, membersPort),
          })),
          join: !this.#founders.includes(id),
          observer: { fatal },
        });
        this.nodes.set(id, node);
        await node.listen();
      };
      this.errors.delete(id);
      await this.settle(start().catch(fatal));
    }
  }

  powerOff(...ids: readonly number[]): void {
    for (const id of ids) {
      this.#machine(id).kill('power');
      this.nodes.delete(id);
    }
  }

  /** A new client that knows the running nodes. */
  client(): DirectClient {
    const seeds = Array.from(this.nodes.values(), ({ address }) => address);
    return new DirectClient({
      ...this.addClientMachine(this.#clients++),
      seeds,
      clusterId: CLUSTER_ID,
      deadlineMs: 20_000,
    });
  }

  /** Does what `holdfast cluster recover` does with the disks of these nodes, which are stopped. */
  async recoverFrom(...survivors: readonly number[]): Promise<RecoveryPlan> {
    const plan = await this.plan(...survivors);
    for (const id of survivors) await this.apply(id, plan);
    return plan;
  }

  async plan(...survivors: readonly number[]): Promise<RecoveryPlan> {
    const reports: DiskReport[] = [];
    for (const id of survivors) reports.push(await this.#offline(id, inspectDisk));
    return planRecovery(reports);
  }

  apply(id: number, plan: RecoveryPlan): Promise<void> {
    return this.#offline(id, (options) => applyRecovery(options, plan));
  }

  /** As {@link apply}, but the machine loses power after this many microseconds, unless it has ended by then. */
  async interrupt(id: number, plan: RecoveryPlan, afterUs: number): Promise<void> {
    const machine = this.#machine(id);
    applyRecovery({ ...machine.start(), directory: DIRECTORY }, plan).catch(() => undefined);
    await this.scheduler.runUntil(this.scheduler.nowUs + afterUs, () => false);
    machine.kill('power');
  }

  /** The files of a stopped node, by their paths. */
  snapshot(id: number): Promise<ReadonlyMap<string, Uint8Array>> {
    return this.#offline(id, async ({ disk }) => {
      const files = new Map<string, Uint8Array>();
      for (const { path } of this.#machine(id).disk.files()) files.set(path, await readWholeFile(disk, path));
      return files;
    });
  }

  /** The epoch in the directory of a running node. */
  async epochOf(id: number): Promise<number> {
    const bytes = await this.settle(readWholeFile(this.#machine(id).disk, `${DIRECTORY}/identity.json`));
    return (JSON.parse(Buffer.from(bytes).toString()) as { readonly epoch: number }).epoch;
  }

  /** Replaces the disk of a stopped node by a {@link snapshot}. */
  async revert(id: number, files: ReadonlyMap<string, Uint8Array>): Promise<void> {
    this.#machine(id).replaceDisk();
    await this.#offline(id, async ({ disk }) => {
      for (const [path, bytes] of files) {
        await disk.makeDirectory(path.slice(0, path.lastIndexOf('/')));
        await replaceFile(disk, path, bytes);
      }
    });
  }

  async #offline<R>(id: number, use: (options: StoppedNodeOptions) => Promise<R>): Promise<R> {
    const machine = this.#machine(id);
    try {
      return await this.settle(use({ ...machine.start(), directory: DIRECTORY }));
    } finally {
      machine.kill('kill');
    }
  }

  #machine(id: number): Machine {
    const machine = this.#machines.get(id) ?? this.machine(100 + id, `10.0.2.${id}`);
    this.#machines.set(id, machine);
    return machine;
  }
}

export function getAddress(id: number, port = 7711): string {
  return `10.0.2.${id}:${port}`;
}
