import type { Address, NodeId } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { WARM_NODES_MAX } from '../../base/limits.ts';
import type { LinkOwner } from '../link/link-owner.ts';
import { NodeLink } from '../link/node-link.ts';
import type { RangeMap } from '../routing/range-map.ts';

/** One link per node, and links to the seeds while the nodes are unknown. */
export class LinkTable {
  readonly #owner: LinkOwner<NodeLink>;
  readonly #seeds: ReadonlySet<Address>;
  readonly #byAddress = new Map<Address, NodeLink>();
  readonly #byNode = new Map<NodeId, NodeLink>();
  /** Links that accept any node, to addresses at which another node than the expected one responds. Only to request a map. */
  readonly #probes = new Map<Address, NodeLink>();
  #rotation = 0;

  constructor(owner: LinkOwner<NodeLink>, seeds: readonly Address[]) {
    this.#owner = owner;
    this.#seeds = new Set(seeds);
    for (const seed of this.#seeds) this.#byAddress.set(seed, new NodeLink(owner, seed, 0));
  }

  /** Undefined when the node is not in the map. */
  of(node: NodeId): NodeLink | undefined {
    return this.#byNode.get(node);
  }

  all(): Iterable<NodeLink> {
    return this.#byAddress.values();
  }

  /** All links, each time starting with a different one. */
  rotated(): readonly NodeLink[] {
    const links = [...this.#byAddress.values()];
    const at = this.#rotation++ % Math.max(1, links.length);
    return [...links.slice(at), ...links.slice(0, at), ...this.#probes.values()];
  }

  /** Another node responds at the address. If nodes have exchanged their addresses, no link of the map can get a new one. */
  probe(address: Address): void {
    if (!this.#probes.has(address)) this.#probes.set(address, new NodeLink(this.#owner, address, 0));
  }

  /** Keeps links to exactly the nodes of the map. Opens the first few connections in advance. */
  follow(map: RangeMap): void {
    const leaving = new Set([...this.#byAddress.values(), ...this.#probes.values()]);
    this.#probes.clear();
    this.#byNode.clear();
    for (const { nodeId, address } of map.nodes) {
      let link = this.#byAddress.get(address);
      if (link === undefined || (link.expected !== 0 && link.expected !== nodeId)) {
        link = new NodeLink(this.#owner, address, nodeId);
        this.#byAddress.set(address, link);
      } else {
        leaving.delete(link);
        // If a seed is another node than in the map, it is not used until it has connected again.
        link.expect(nodeId);
      }
      this.#byNode.set(nodeId, link);
    }
    let warm = 0;
    for (const link of this.#byNode.values()) {
      if (warm++ < WARM_NODES_MAX) link.connect();
    }
    for (const link of leaving) {
      const isSeed = this.#seeds.has(link.address) && this.#byAddress.get(link.address) === link;
      if (isSeed) {
        link.rest();
        continue;
      }
      if (this.#byAddress.get(link.address) === link) this.#byAddress.delete(link.address);
      link.close(new HoldfastError('HF_UNAVAILABLE', { detail: `${link.address} has left the cluster` }));
    }
  }

  close(reason: HoldfastError): void {
    for (const link of this.rotated()) link.close(reason);
  }
}
