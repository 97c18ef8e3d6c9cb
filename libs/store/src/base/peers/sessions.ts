import type { Connection, Listener, NodeId } from '@holdfast/io';
import { type Admit, Session, type SessionParts } from './session.ts';
import type { Peers } from './peers.ts';
import type { NodeContext } from '../node-context.ts';
import type { Service } from '../service.ts';
import type { Services } from '../services.ts';

/** Number of connections above which clients are rejected. Nodes are always accepted. */
export const SESSIONS_MAX = 10_000;
/** Most connections without a finished handshake. A further one replaces the oldest. */
export const STRANGERS_MAX = 1_000;
/** Most connections of clients that a node relays to other nodes. */
const RELAYS_MAX = 256;

/** The accepted connections of a node. Limits their number and closes silent ones. */
export class Sessions implements Service {
  readonly #context: NodeContext;
  readonly #services: Services;
  readonly #parts: SessionParts;
  readonly #sessions = new Set<Session>();
  /** Sessions without a handshake at the last check, oldest first. */
  readonly #strangers = new Set<Session>();
  #listener: Listener | undefined;

  /** @param services receive frames and the end of connections */
  constructor(context: NodeContext, services: Services, peers: Pick<Peers, 'links'>, admit: Admit) {
    this.#context = context;
    this.#services = services;
    this.#parts = {
      services,
      admit,
      hasCapacity: () => this.#sessions.size <= SESSIONS_MAX,
      findRelayTarget: (node) =>
        [...this.#sessions].filter(({ isRelay }) => isRelay).length < RELAYS_MAX
          ? peers.links.get(node)?.connectedAddress
          : undefined,
      onClose: (session, reason) => this.#closed(session, reason),
    };
  }

  /** Whether a client can still send requests. */
  get hasClients(): boolean {
    return [...this.#sessions].some(({ peer, version }) => peer === 0 && version !== 0);
  }

  /** Starts to accept connections. @throws when it cannot listen on the address */
  async listen(): Promise<void> {
    const { network, self } = this.#context;
    this.#listener = await network.listen(self.address, (connection) => this.#accept(connection));
  }

  tick(): void {
    for (const session of this.#sessions) session.tick();
  }

  /** Stops accepting connections, and asks clients to use another node. */
  async drain(drainMs: number): Promise<void> {
    await this.#listener?.close();
    for (const session of this.#sessions) if (session.peer === 0) session.goAway(drainMs);
  }

  /** Ends the sessions of nodes that are no longer admitted. */
  dropPeers(admits: (node: NodeId) => boolean): void {
    for (const session of this.#sessions) {
      if (session.peer !== 0 && !admits(session.peer)) {
        session.destroy(new Error(`node ${session.peer} has left the cluster`));
      }
    }
  }

  /** Ends the sessions of clients. */
  dropClients(reason: Error): void {
    for (const session of this.#sessions) if (session.peer === 0) session.destroy(reason);
  }

  stop(): void {
    for (const session of this.#sessions) session.close();
  }

  failed(error: Error): void {
    void this.#listener?.close();
    for (const session of this.#sessions) session.destroy(error);
  }

  #accept(connection: Connection): void {
    const session = new Session(this.#context, this.#parts, connection);
    this.#makeRoom();
    this.#sessions.add(session);
    this.#strangers.add(session);
    session.start();
  }

  /** Closes the oldest connection without a handshake if there are too many. Members shake hands at once. */
  #makeRoom(): void {
    if (this.#strangers.size < STRANGERS_MAX) return;
    for (const session of this.#strangers)
      if (session.version !== 0 || session.isRelay) this.#strangers.delete(session);
    if (this.#strangers.size < STRANGERS_MAX) return;
    const [oldest] = this.#strangers;
    this.#strangers.delete(oldest);
    oldest.destroy(new Error('no handshake, and others wait for the place'));
  }

  #closed(session: Session, reason: Error | undefined): void {
    this.#sessions.delete(session);
    this.#strangers.delete(session);
    for (const service of this.#services) service.disconnected?.(session);
    const { peer } = session;
    this.#context.observer.disconnected?.(session.remoteAddress, peer, reason);
    if (peer === 0 || [...this.#sessions].some((other) => other.peer === peer)) return;
    for (const service of this.#services) service.linkLost?.(peer);
  }
}
