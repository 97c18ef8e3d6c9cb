import type { HoldfastError } from '@holdfast/client';
import {
  compareBytes,
  decodeUtf8,
  equalBytes,
  type Random,
  randomChance,
  randomPick,
  utf8,
} from '@holdfast/io';
import { DEFAULT_SPLITS } from '@holdfast/store';
import type { History } from '../checkers/history.ts';
import { type Coverage, Violation } from '../checkers/violation.ts';
import { RecordedWorkload } from '../workloads/recorded-workload.ts';
import { Worker, type WorkerWorld } from '../workloads/worker.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';
import type { StoreCluster } from './store-cluster.ts';
import { asDirect } from '../rig/as-direct.ts';

/**
 * Keys at which ranges are split and merged: those of a new cluster, keys of the other workloads, and keys between them. Not inside the groups of keys that
 * share a transaction.
 */
const KEYS = [
  ...DEFAULT_SPLITS,
  'apple',
  'banana',
  'bloom-1',
  'bread',
  'cherry',
  'flour',
  'frost-2',
  'gnats',
  'indexed/2',
  'indexed/35',
  'indexed/5',
  'kiwi',
  'lemon',
  'moths',
  'petal-',
  'salt',
  'strawberry',
  'thaw-3',
  'yeast',
];
/** First bytes of data keys: family, then the id of the default keyspace. */
const KEY_PREFIX = Uint8Array.of(2, 0, 0, 0, 1);

/** Longest time until all members have applied all splits, and the interval of checks. */
const CAUGHT_UP_MS = 30_000;
const POLL_INTERVAL_MS = 200;

/** Share of the steps that merge two ranges. */
const MERGE_CHANCE = 0.5;

interface SplitCall {
  readonly kind: 'split' | 'merge';
}
type SplitHistory = History<SplitCall, 'done' | 'refused'>;

/** Splits and merges ranges while the other workloads run. */
export class SplitWorkload extends RecordedWorkload<SplitCall, 'done' | 'refused'> {
  readonly name = 'split';
  override readonly changesCluster = true;
  readonly #cluster: StoreCluster;
  readonly #coverage: Coverage;

  constructor(cluster: SimulatedCluster) {
    super(cluster.clock);
    this.#cluster = cluster;
    this.#coverage = cluster.coverage;
  }

  protected createWorker(world: WorkerWorld): Worker {
    return new SplitWorker(world, this.history, this.#coverage);
  }

  /** A range begins where the last request was to split, and none where it was to merge, on every member. */
  async judge(): Promise<void> {
    const { clock } = this;
    const deadlineMs = clock.nowMs() + CAUGHT_UP_MS;
    for (let missing = this.#missing(); missing !== undefined; missing = this.#missing()) {
      if (clock.nowMs() > deadlineMs) throw new Violation('split-stays', missing);
      await clock.sleep(POLL_INTERVAL_MS);
    }
  }

  #missing(): string | undefined {
    const byKey = Map.groupBy(this.history.operations, ({ key }) => key);
    for (const [key, operations] of byKey) {
      const last = operations.at(-1);
      if (last === undefined || last.result !== 'done') continue;
      // A request without an answer can have its effect at any time.
      const { kind } = last.call;
      if (operations.some(({ call, outcome }) => outcome !== 'ok' && call.kind !== kind)) continue;
      const start = Uint8Array.from([...KEY_PREFIX, ...utf8(key)]);
      const replicas = this.#cluster.members.flatMap(({ id, node }) =>
        Array.from(node?.ranges.values() ?? [], ({ descriptor }) => ({ id, descriptor })),
      );
      // The cluster may have split the range there again.
      const first = replicas.find(
        ({ descriptor }) =>
          equalBytes(descriptor.start, start) && (kind === 'split' || descriptor.isMergeable !== true),
      );
      const whole = replicas.find(
        ({ descriptor }) =>
          compareBytes(descriptor.start, start) < 0 && compareBytes(start, descriptor.end) < 0,
      );
      if (kind === 'split' && first === undefined) return `no range begins at ${key}`;
      const wrong = kind === 'split' ? whole : first;
      if (wrong !== undefined) return `node ${wrong.id}: range ${wrong.descriptor.id}, ${kind} at ${key}`;
    }
    return undefined;
  }
}

class SplitWorker extends Worker<SplitHistory> {
  readonly #coverage: Coverage;

  constructor(world: WorkerWorld, history: SplitHistory, coverage: Coverage) {
    super(world, history);
    this.#coverage = coverage;
  }

  protected async step(random: Random): Promise<void> {
    const starts = new Set(
      asDirect(this.client)
        .cluster.ranges()
        .map(({ start }) => decodeUtf8(start.key)),
    );
    const begun = KEYS.filter((key) => starts.has(key));
    const kind = begun.length > 0 && randomChance(random, MERGE_CHANCE) ? 'merge' : 'split';
    const key = randomPick(random, kind === 'merge' ? begun : KEYS);
    const call = this.history.invoke(this.process, key, { kind });
    const result = await this.record<SplitCall, 'done' | 'refused'>(
      call,
      false,
      async () => {
        await this.client.cluster[kind]('default', key, { deadlineMs: this.pace.deadlineMs });
        return 'done';
      },
      ({ code }: HoldfastError) => (code === 'HF_CONFLICT' ? 'refused' : undefined),
    );
    if (result === 'done' && kind === 'split') this.#coverage.hit('range split');
  }
}
