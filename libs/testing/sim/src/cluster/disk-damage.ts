import type { Membership } from '@holdfast/catalog';
import { type NodeId, pureKernels, type Random, randomInteger, randomPick } from '@holdfast/io';
import { parseSegmentNumber, readLastGroup } from '@holdfast/lsm';
import type { Coverage } from '../checkers/violation.ts';
import { SECTOR_BYTES } from '../world/disk-inode.ts';
import { HARD_STATE_DIRECTORY, LOG_DIRECTORY, TREE_DIRECTORY } from './directories.ts';
import { rotHardState } from './hard-state-rot.ts';
import type { Server } from './server.ts';
import type { Scheduler } from '../world/scheduler.ts';

/** Smaller logs are not damaged. */
const ROT_BYTES_MIN = 2_000;
/** After this time a node has durably recorded the disks of the others, in milliseconds. */
export const RECORD_DURABLE_MS = 2_000;

/** Kinds of damage to a table on disk. */
export type TableDamage = 'bit flip' | 'lost write' | 'misdirected write';

/** Damages the disks of a cluster at rest, as far as the other nodes can replace their content. */
export class DiskDamage {
  readonly #cluster: DamagedCluster;
  readonly #coverage: Coverage;

  constructor(cluster: DamagedCluster, coverage: Coverage) {
    this.#cluster = cluster;
    this.#coverage = coverage;
  }

  /**
   * Replaces the disk of at most one machine per run, and only if the others do not need it. False when nothing was
   * done.
   */
  disk(server: Server): boolean {
    if (server.out || server.wiped || server.rotten || server.rottenTables.size > 0) return false;
    if (!this.#mayRot(server) || !this.#isKnown(server)) return false;
    server.wanted = false;
    this.#cluster.wipe(server);
    return true;
  }

  /**
   * Whether every other node has recorded the disk. Before that, an empty disk looks like a first start, and nodes
   * without a record would accept its vote.
   */
  #isKnown({ id }: Server): boolean {
    return this.#cluster.servers.every(({ id: other, out, knownDisks }) => {
      const sinceMs = knownDisks.get(id);
      const isKept = sinceMs !== undefined && this.#cluster.scheduler.nowMs - sinceMs >= RECORD_DURABLE_MS;
      return other === id || out || isKept;
    });
  }

  /**
   * Flips one bit in an older part of a machine's log. At most one machine per run, because the others have the only
   * intact copies. Not near the end, where damage looks like a torn write. False when nothing was changed.
   */
  log(server: Server, random: Random): boolean {
    if (!this.#mayRot(server) || server.rottenTables.size > 0) return false;
    // Below such a layer, the stored bytes do not show where the records are.
    if (this.#cluster.options.wrapDisk !== undefined) return false;
    const segments = server.machine.disk.files(LOG_DIRECTORY).filter(({ path }) => /\/\d+\.log$/.test(path));
    if (segments.length === 0) return false;
    const { inode, path } = randomPick(random, segments);
    const bytes = inode.content();
    const written = bytes.findLastIndex((byte) => byte !== 0) + 1;
    if (written < ROT_BYTES_MIN) return false;
    const [offset, bit] = [randomInteger(random, 0, Math.floor(written / 2)), randomInteger(random, 0, 7)];
    // In a short log, the last group can begin in the first half.
    const segment = parseSegmentNumber(path.slice(path.lastIndexOf('/') + 1)) ?? 0;
    if (offset >= (readLastGroup(pureKernels, segment, bytes).at(0)?.offset ?? written)) return false;
    inode.flipBit(offset, bit);
    server.rotten = true;
    return true;
  }

  /**
   * Flips one bit of the stored hard state of a stopped machine. Any machine, at any time: its node must start with the
   * right state. Only once before each start, because two damaged copies cannot be repaired. False when nothing was
   * changed.
   */
  hardState(server: Server, random: Random): boolean {
    if (server.rottenHardState || server.out) return false;
    const { disk } = server.machine;
    const hit = rotHardState(disk, LOG_DIRECTORY, HARD_STATE_DIRECTORY, random);
    if (hit === undefined) return false;
    this.#coverage.hit(`rotten: ${hit}`);
    server.rottenHardState = true;
    return true;
  }

  /**
   * Damages a table on disk, on at most one machine per run: flips a bit, or replaces a sector by another sector of the
   * table or by zeros. False when nothing was changed.
   */
  table(server: Server, random: Random, damage: TableDamage = 'bit flip'): boolean {
    if (!this.#mayRot(server) || server.rotten) return false;
    const tables = server.machine.disk.files(TREE_DIRECTORY).filter(({ path }) => path.endsWith('.sst'));
    if (tables.length === 0) return false;
    const { path, inode } = randomPick(random, tables);
    const sectors = Math.ceil(inode.size / SECTOR_BYTES);
    const sector = (): number => randomInteger(random, 0, sectors - 1);
    if (damage === 'bit flip')
      inode.flipBit(randomInteger(random, 0, inode.size - 1), randomInteger(random, 0, 7));
    else if (!inode.misplaceSector(sector(), damage === 'lost write' ? undefined : sector())) return false;
    server.rottenTables.add(path);
    return true;
  }

  /**
   * Damage stays within a minority of the voters. Clusters with fewer founders are excluded: just after they have
   * grown, the new nodes may not know that the change is committed, and then need the old voters for an election.
   */
  #mayRot(server: Server): boolean {
    const isRotten = ({ rotten, rottenTables, wiped }: Server): boolean =>
      rotten || wiped || rottenTables.size > 0;
    const voters = this.#voters;
    return (
      this.#cluster.founders >= 3 &&
      voters.length >= 3 &&
      voters.includes(server.id) &&
      !this.#cluster.servers.some((other) => other !== server && isRotten(other))
    );
  }

  /** Nodes that vote in every range. */
  get #voters(): readonly NodeId[] {
    const { membership, servers } = this.#cluster;
    if (membership === undefined) {
      return servers.flatMap(({ id }) => (this.#cluster.isFounder(id) ? [id] : []));
    }
    return membership.nodes.flatMap(({ id, state }) => (state === 'voter' ? [id] : []));
  }
}

/** The part of a cluster that decides which disks may be damaged. */
export interface DamagedCluster {
  readonly options: { readonly wrapDisk?: unknown };
  readonly membership: Membership | undefined;
  readonly scheduler: Scheduler;
  /** All machines of nodes, including added and removed ones. */
  readonly servers: readonly Server[];
  /**
   * Turns the power off and replaces the disk by an empty one. After a restart the other nodes must reject the node.
   */
  wipe(server: Server): void;
  readonly founders: number;
  isFounder(id: NodeId): boolean;
}
