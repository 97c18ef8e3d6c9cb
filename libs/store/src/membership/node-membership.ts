import { asError, type NodeId } from '@holdfast/io';
import type { ErrorCode } from '@holdfast/wire';
import { META_RANGE } from './bootstrap.ts';
import { type DirectoryIdentity, ExpelledError, writeIdentity } from './identity.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { Service } from '../node/service.ts';
import type { Placement } from '../placement/placement.ts';
import type { Peers } from '../peers/peers.ts';
import type { Sessions } from '../peers/sessions.ts';
import type { Ranges } from '../range/ranges.ts';
import { Admission, type Admit, type HelloRefusal } from './admission.ts';
import type { Catalog } from './catalog.ts';
import { Reconciler } from './reconciler.ts';
import type { Roster } from './roster.ts';

/** Version of commands up to which directories have the first format. */
const FIRST_FORMAT_MAX = 2;

/**
 * The membership of this node: it decides which nodes to accept, moves the ranges that it leads to the wanted members,
 * and detects its own removal.
 */
export class NodeMembership implements Service {
  readonly #context: NodeContext;
  readonly #roster: Roster;
  #identity: DirectoryIdentity;
  /** The last update of the identity on disk. */
  #written: Promise<void> = Promise.resolve();
  readonly #ranges: Ranges;
  readonly #peers: Peers;
  readonly #sessions: Pick<Sessions, 'dropPeers' | 'dropClients'>;
  readonly #admission: Admission;
  readonly #reconciler: Reconciler;
  /** Peers that have rejected this node as removed. */
  readonly #expelledBy = new Set<NodeId>();
  /** The removal of this node is recorded, or about to be. */
  #removal: Promise<void> | undefined;
  /** Increases when the configurations that determine the links change. */
  /** Of the ranges, when the links were chosen. */
  #changes = -1;

  constructor(
    context: NodeContext,
    parts: {
      readonly roster: Roster;
      readonly identity: DirectoryIdentity;
      readonly ranges: Ranges;
      readonly peers: Peers;
      readonly sessions: Pick<Sessions, 'dropPeers' | 'dropClients'>;
      readonly placement: Pick<Placement, 'ordered' | 'orderFor' | 'haveFollowed'>;
      readonly catalog: Pick<Catalog, 'needsNode'>;
    },
  ) {
    const { roster, identity, ranges } = parts;
    this.#context = context;
    this.#roster = roster;
    this.#identity = identity;
    this.#ranges = ranges;
    this.#peers = parts.peers;
    this.#sessions = parts.sessions;
    this.#admission = new Admission(roster, ranges, identity.nodeId, identity.diskId);
    this.#reconciler = new Reconciler(
      context,
      ranges,
      roster,
      this.#admission,
      parts.placement,
      parts.catalog,
    );
  }

  tick(): void {
    const meta = this.#ranges.get(META_RANGE);
    if (meta !== undefined) {
      this.#roster
        .refresh(meta.applied.index, () => this.#changed())
        .catch((error: unknown) => {
          this.#context.life.fail(asError(error));
        });
    }
    let format = 0;
    for (const { applied } of this.#ranges.due) format = Math.max(format, applied.commandVersion ?? 0);
    if (format > Math.max(this.#identity.format, FIRST_FORMAT_MAX)) {
      // Only a clearer message depends on it: older releases cannot read the commands either.
      this.#update({ format }).catch(() => undefined);
    }
    // A node that was removed from the record is still needed until the last configuration here has dropped it.
    const { changes } = this.#ranges;
    if (changes !== this.#changes) this.#follow();
    this.#changes = changes;
    this.#reconciler.tick();
  }

  /**
   * Returns why a handshake is rejected; undefined when it is accepted. A certificate of the cluster does not prove the
   * identity of a node, since gateways have one too: it must name the address of the node.
   */
  helloRefusal(...[hello, connection]: Parameters<Admit>): HelloRefusal | undefined {
    const { nodeId } = hello;
    const address = this.#roster.members.find(({ id }) => id === nodeId)?.address ?? hello.address;
    if (connection.speaksFor?.(address) === false) {
      const detail = `the certificate does not name ${address}, the address of node ${nodeId}`;
      return { code: 'HF_UNAUTHENTICATED', detail };
    }
    if (this.#roster.introduce(hello.nodeId, hello.address, hello.membership ?? 0)) this.#follow();
    return this.#admission.refusalOf(hello);
  }

  /**
   * A peer has rejected the handshake of this node. After one rejection as removed, this node stops serving clients:
   * the rejection is based on a committed record. It stops voting only when a majority rejects it; until then the
   * others may need its vote.
   */
  refusedBy(peer: NodeId, code: ErrorCode, detail: string): void {
    this.#context.observer.refusedBy?.(peer, code, detail);
    if (code === 'HF_NODE_DISK_LOST') {
      this.#context.life.fail(
        new ExpelledError(code, `${detail}: take it out of the cluster and add a node with a new id`),
      );
    }
    if (code !== 'HF_NODE_REMOVED') return;
    this.#expelledBy.add(peer);
    this.#stopServing();
    const others = this.#roster.members.filter(
      ({ id }) => id !== this.#identity.nodeId && this.#roster.record(id)?.state !== 'leaving',
    );
    const agreeing = others.filter(({ id }) => this.#expelledBy.has(id)).length;
    if (agreeing * 2 <= others.length) return;
    const gone = (): void =>
      this.#context.life.fail(
        new ExpelledError(code, `node ${this.#identity.nodeId} was removed from the cluster`),
      );
    this.recordRemoval().then(gone, gone);
  }

  /**
   * Records in the directory that this node was removed, so that it never starts again. For callers that have read it
   * in the record of the cluster, too: few remaining nodes may never be a majority of those that this node knows.
   */
  recordRemoval(): Promise<void> {
    this.#removal ??= this.#update({ removed: true });
    return this.#removal;
  }

  async stop(): Promise<void> {
    await this.#written;
  }

  #update(change: Partial<DirectoryIdentity>): Promise<void> {
    const { disk, directory } = this.#context;
    this.#identity = { ...this.#identity, ...change };
    const writing = this.#written.then(() => writeIdentity(disk, directory, this.#identity));
    this.#written = writing.catch(() => undefined);
    return writing;
  }

  #stopServing(): void {
    const { life } = this.#context;
    if (!life.isServing) return;
    life.enter('expelled');
    this.#sessions.dropClients(new Error('this node was removed from the cluster'));
  }

  #changed(): void {
    const { membership, revision } = this.#roster;
    if (membership !== undefined) this.#context.observer.membership?.(membership, revision);
    // The record must be durable in the tree, not only in the log: a restarted node knows what the tree has, and
    // applies the log only after an election. In that election it could otherwise accept the vote of a node whose disk
    // was replaced, and which has forgotten its votes.
    this.#flush();
    this.#follow();
  }

  /** A broken tree reports an event of its own. A flush that fails on a full disk is retried (`FlushRetry`). */
  #flush(): void {
    this.#context.tree.flush().catch(() => undefined);
  }

  #follow(): void {
    const admits = (node: NodeId): boolean => this.#admission.admits(node);
    this.#peers.follow(this.#roster.members, admits);
    this.#sessions.dropPeers(admits);
  }
}
