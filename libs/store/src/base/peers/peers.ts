import type { NodeId } from '@holdfast/io';
import type { Message } from '@holdfast/raft';
import type { Member, MemberList } from '../member-list.ts';
import type { NodeContext } from '../node-context.ts';
import type { Service } from '../service.ts';
import type { Services } from '../services.ts';
import { PeerLink } from './peer-link.ts';
import { TICK_MS } from '../settings.ts';

/** One link to each other node, opened and closed as the members change. */
export class Peers implements Service {
  readonly #context: NodeContext;
  readonly #memberList: MemberList;
  /** Receive events of links and their frames. */
  readonly #services: Services;
  readonly #links = new Map<NodeId, PeerLink>();
  #started = false;

  constructor(context: NodeContext, memberList: MemberList, services: Services) {
    this.#context = context;
    this.#memberList = memberList;
    this.#services = services;
    this.follow(memberList.members, () => true);
  }

  get links(): ReadonlyMap<NodeId, PeerLink> {
    return this.#links;
  }

  connected(node: NodeId): boolean {
    return this.#links.get(node)?.connected === true;
  }

  /** The protocol version negotiated with the node; 0 while not connected. */
  getProtocol(node: NodeId): number {
    return this.#links.get(node)?.version ?? 0;
  }

  /** The round trip to the farthest connected node, in milliseconds. Every wait for a response of a peer must allow for it. */
  get roundTripMs(): number {
    let longest = 0;
    for (const link of this.#links.values())
      if (link.connected) longest = Math.max(longest, link.roundTripMs);
    return longest;
  }

  /** The ticks that the distance adds to a wait for one response, with a margin for its variation. */
  get roundTripTicks(): number {
    return Math.round((2 * this.roundTripMs) / TICK_MS);
  }

  start(): void {
    this.#started = true;
    for (const link of this.#links.values()) link.start();
  }

  tick(): void {
    for (const link of this.#links.values()) link.tick();
  }

  /** Adds a Raft message to the frame that {@link flush} sends to its receiver. */
  send(message: Message): void {
    this.#context.observer.sent?.(message);
    this.#links.get(message.to)?.send(message);
  }

  flush(): void {
    for (const link of this.#links.values()) link.flush();
  }

  /** Sends a frame after the messages before it. False when it was dropped. */
  sendFrame(to: NodeId, encode: (version: number) => Uint8Array): boolean {
    return this.#links.get(to)?.sendFrame(encode) ?? false;
  }

  /** Keeps links to `members` and to the nodes for which `keep` returns true. */
  follow(members: readonly Member[], keep: (node: NodeId) => boolean): void {
    const addresses = new Map(members.map(({ id, address }) => [id, address]));
    for (const [node, link] of this.#links) {
      const address = addresses.get(node);
      if (address === link.address || (address === undefined && keep(node))) continue;
      this.#links.delete(node);
      link.stop();
    }
    const { nodeId, lostNodes } = this.#context.self;
    for (const member of members) {
      if (member.id === nodeId || lostNodes.includes(member.id) || this.#links.has(member.id)) continue;
      const link = new PeerLink(this.#context, this.#memberList, this.#services, member);
      this.#links.set(member.id, link);
      if (this.#started) link.start();
    }
  }

  stop(): void {
    for (const link of this.#links.values()) link.stop();
  }

  failed(): void {
    this.stop();
  }
}
