import type { KeyHeat, NodeActivity, NodeReport } from '@holdfast/service';
import type { ClusterReading, ClusterSource, NodeReading } from '../src/console/cluster-reading.ts';

/** A simulated cluster of any size. Each reading is one second after the previous one. */
export class SyntheticCluster implements ClusterSource {
  readonly #nodes: number;
  readonly #ranges: number;
  #seconds = 0;
  /** Nodes that do not respond. */
  readonly away = new Set<number>();

  constructor(nodes: number, ranges: number) {
    this.#nodes = nodes;
    this.#ranges = ranges;
  }

  read(): Promise<ClusterReading> {
    this.#seconds++;
    const nodes = Array.from({ length: this.#nodes }, (_, i) => this.#node(i + 1));
    const requests = 1000 * this.#seconds;
    const counts = {
      requests,
      failures: { not_applied: 0, unknown: 0 },
      durations: [[4, requests]] as const,
    };
    const gateway = { url: 'http://127.0.0.1:7700', atMs: this.#seconds * 1000, counts };
    return Promise.resolve({ nodes, gateways: [gateway] });
  }

  keyHeat(node: number): Promise<KeyHeat | undefined> {
    if (node !== 1) return Promise.resolve(undefined);
    const keys = Array.from({ length: 256 }, (_, i) =>
      treeKey(`users/${(i * i * 7 + this.#seconds) % 3000}`),
    );
    const reads = { count: 10_000, keys };
    const ranges = [{ id: 1, start: treeKey(''), reads, writes: { count: 0, keys: [] } }];
    return Promise.resolve({ window: this.#seconds, ranges });
  }

  #node(id: number): NodeReading {
    const atMs = this.#seconds * 1000;
    if (this.away.has(id)) return { id, atMs };
    return { id, atMs, report: this.#report(id), activity: this.#activity(id) };
  }

  #findLeader(range: number): number {
    for (let i = 0; i < this.#nodes; i++) {
      const node = 1 + ((range + i) % this.#nodes);
      if (!this.away.has(node)) return node;
    }
    return 0;
  }

  #report(id: number): NodeReport {
    const ranges = Array.from({ length: this.#ranges }, (_, i) => {
      const leader = this.#findLeader(i + 1);
      const applied = this.#seconds * 10;
      const role = leader === id ? 'leader' : 'follower';
      return { id: i + 1, role, leader, term: 1 + this.away.size, commit: applied, applied, last: applied };
    });
    return {
      id,
      pid: id,
      version: '0.1.0',
      address: `10.0.0.${id}:7711`,
      state: 'serving',
      ready: true,
      uptimeSeconds: this.#seconds,
      security: { isProduction: false, hasClientToken: false, hasMetricsToken: false },
      connected: [],
      peers: [],
      clock: { wallOffsetMs: 0, jumps: 0, isAgreed: true },
      requestsInFlight: 0,
      revision: 0,
      ranges,
    };
  }

  #activity(id: number): NodeActivity {
    const seconds = this.#seconds;
    const busy = (range: number): number => (this.#findLeader(range) === id ? seconds * (range % 50) : 0);
    const operations = {
      sumMs: seconds,
      buckets: [
        [1, seconds * 100],
        [4, seconds * (2 + (id % 3))],
      ] as [number, number][],
    };
    return {
      reads: operations,
      writes: operations,
      refused: [],
      logSyncs: operations,
      disk: { totalBytes: 1e12, freeBytes: 6e11 },
      logBytes: 1e8,
      tableBytes: 1e10,
      memtableBytes: 1e7,
      flushedBytes: seconds * 1e6,
      compactedBytes: seconds * 3e6,
      stalledMs: 0,
      watches: 3,
      isShortOfSpace: false,
      process: { cpuSeconds: seconds * (0.2 + id / 100), residentBytes: 3e8 + id * 1e6, heapBytes: 1e8 },
      ranges: Array.from({ length: this.#ranges }, (_, i) => ({
        id: i + 1,
        reads: busy(i + 1),
        writes: busy(i + 2),
        bytes: 1e7 * ((i % 13) + 1),
      })),
    };
  }
}

function treeKey(key: string): string {
  return Buffer.concat([Buffer.of(2, 0, 0, 0, 1), Buffer.from(key)]).toString('base64url');
}
