import { EMPTY_BYTES, type KeyspaceId } from '@holdfast/io';
import { CorruptionError, REVISION_MAX } from '@holdfast/lsm';
import type { Catalog } from '../../control/membership/catalog.ts';
import type { NodeContext } from '../../base/node-context.ts';
import { dataKey, decodeKeyspaceId } from '../../base/tree-keys.ts';
import type { LeaderlessKeyspace } from './keyspace-replicas.ts';
import { KeyspaceVersions } from './keyspace-versions.ts';
import type { LeaderlessTree } from './leaderless-tree.ts';

/** The leaderless keyspaces of which this node is a replica. */
export class OpenKeyspaces {
  readonly #context: Pick<NodeContext, 'self' | 'tree' | 'hybridClock'>;
  readonly #catalog: Pick<Catalog, 'leaderless' | 'current'>;
  readonly #tree: LeaderlessTree;
  readonly #open = new Map<KeyspaceId, LeaderlessKeyspace>();
  #seen: Catalog['leaderless'] | undefined;
  #following: Promise<void> | undefined;

  constructor(
    context: Pick<NodeContext, 'self' | 'tree' | 'hybridClock'>,
    catalog: Pick<Catalog, 'leaderless' | 'current'>,
    tree: LeaderlessTree,
  ) {
    this.#context = context;
    this.#catalog = catalog;
    this.#tree = tree;
  }

  /** A deleted keyspace is gone as soon as the catalog knows that, although it is closed only with the next tick. */
  get(id: KeyspaceId): LeaderlessKeyspace | undefined {
    const recorded = this.#catalog.leaderless.get(id);
    const open = this.#open.get(id);
    if (recorded === undefined || open === undefined) return undefined;
    const { write, read } = recorded;
    if (open.replication.write === write && open.replication.read === read) return open;
    // Changed replicas wait for the next tick, but a raised level must apply as soon as its record can be read here.
    return { ...open, replication: { ...open.replication, write, read } };
  }

  values(): Iterable<LeaderlessKeyspace> {
    return this.#open.values();
  }

  /** Whether every recorded keyspace with a replica here is open. */
  get areAllOpen(): boolean {
    const { nodeId } = this.#context.self;
    return Array.from(this.#catalog.leaderless).every(
      ([id, { replicas }]) => this.#open.has(id) || !replicas.some(({ node }) => node === nodeId),
    );
  }

  /** Opens and closes keyspaces after a change of their records. @param opened called when that is done */
  tick(opened: () => void): void {
    const { leaderless } = this.#catalog;
    if (leaderless === this.#seen || this.#following !== undefined) return;
    this.#seen = leaderless;
    if (leaderless.size === 0 && this.#tree.tree === undefined) return;
    this.#following = this.#follow(leaderless)
      .then(opened)
      // The disk is full or damaged: keyspaces that are not open redirect their clients.
      .catch(() => (this.#seen = undefined))
      .finally(() => (this.#following = undefined));
  }

  async #follow(leaderless: Catalog['leaderless']): Promise<void> {
    // A node that starts without a majority has only the records in its tree, so they have to be there.
    this.#context.tree.flush().catch(() => undefined);
    for (const id of this.#open.keys()) if (!leaderless.has(id)) this.#open.delete(id);
    await this.#tree.open();
    for (const [id, replication] of leaderless) {
      const replica = replication.replicas.find(({ node }) => node === this.#context.self.nodeId);
      if (replica === undefined) {
        this.#open.delete(id);
        continue;
      }
      const opening = {
        isNew: replica.isLater !== true,
        values: replication.values ?? ('latest' as const),
        observe: (revision: number) => this.#context.hybridClock.observe(revision),
      };
      const versions = this.#open.get(id)?.versions ?? (await KeyspaceVersions.open(this.#tree, id, opening));
      await versions.takePlace(replica.place);
      this.#open.set(id, { id, replication, versions });
    }
    try {
      await this.#dropOthers();
    } catch (error) {
      // Keys cannot be listed while a table is damaged. The next change of the records does it, or the next start.
      if (!(error instanceof CorruptionError)) throw error;
    }
  }

  /** Removes the data of keyspaces that were deleted. Their ids are never used again. */
  async #dropOthers(): Promise<void> {
    const { tree } = this.#tree;
    if (tree === undefined) return;
    let from = dataKey(0, EMPTY_BYTES);
    const others: KeyspaceId[] = [];
    for (;;) {
      const cursor = tree.iterator({ start: from, end: DATA_END });
      let found: KeyspaceId | undefined;
      try {
        if (cursor.next() || (await cursor.load())) found = decodeKeyspaceId(cursor.key);
      } finally {
        cursor.close();
      }
      if (found === undefined) break;
      if (!this.#open.has(found)) others.push(found);
      from = dataKey(found + 1, EMPTY_BYTES);
    }
    // This node may lag behind a new keyspace. Only a majority can confirm that one was deleted.
    if (others.length === 0 || !(await this.#catalog.current())) return;
    for (const id of others) {
      if (this.#catalog.leaderless.has(id)) continue;
      await tree.deleteRange(dataKey(id, EMPTY_BYTES), dataKey(id + 1, EMPTY_BYTES), REVISION_MAX);
    }
  }
}

/** After the data of every keyspace. */
const DATA_END = Uint8Array.of(0x03);
