import type { ClusterMember } from '@holdfast/client';
import { parseHost } from '@holdfast/io';
import type { ClusterView, NodeTarget } from '@holdfast/service';

/** Interval between two readings of the members, in milliseconds. */
const AGE_MS_MAX = 5000;

/** The data nodes whose state the admin app reads. */
export interface NodeTargets {
  /** By id. */
  readonly list: readonly NodeTarget[];
}

export interface MemberTargetsOptions {
  readonly members: () => Promise<readonly ClusterMember[]>;
  /** Nodes whose HTTP address is not at the host of their cluster address. */
  readonly configured: readonly NodeTarget[];
  /** The HTTP port that is assumed until a node has reported that of its peers. */
  readonly httpPort: number;
  readonly view: (targets: readonly NodeTarget[]) => Promise<ClusterView>;
  readonly now: () => number;
}

/** The current members of the cluster, so that a node which fails is missed although no setting lists it. */
export class MemberTargets implements NodeTargets {
  readonly #options: MemberTargetsOptions;
  readonly #ports = new Map<number, number>();
  #list: readonly NodeTarget[];
  #readAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: MemberTargetsOptions) {
    this.#options = options;
    this.#list = options.configured;
  }

  /** The last known members. They are read again for the next call if they are old. */
  get list(): readonly NodeTarget[] {
    const nowMs = this.#options.now();
    if (nowMs - this.#readAtMs > AGE_MS_MAX) {
      this.#readAtMs = nowMs;
      void this.#read();
    }
    return this.#list;
  }

  /** When no node responds, the last known members stay. */
  async #read(): Promise<void> {
    const { configured, httpPort, view } = this.#options;
    const members = await this.#options.members().catch(() => undefined);
    if (members === undefined) return;
    const targets = (): readonly NodeTarget[] =>
      members.map(
        ({ id, address }) =>
          configured.find((node) => node.id === id) ?? {
            id,
            address,
            url: `http://${parseHost(address)}:${this.#ports.get(id) ?? httpPort}`,
          },
      );
    if (targets().some((target) => !configured.includes(target))) {
      for (const { report } of (await view(targets())).nodes) {
        for (const peer of report?.peers ?? [])
          if (peer.httpPort !== undefined) this.#ports.set(peer.id, peer.httpPort);
      }
    }
    this.#list = targets();
  }
}
