import { HEAT_WINDOW_MS, type Activity, type KeyHeat } from '../activity/activity.ts';
import { META_RANGE } from '../../range/bootstrap.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import type { Splits } from '../split/splits.ts';
import { middleKey } from './middle-key.ts';
import {
  planByDefinitions,
  planByLoad,
  planBySize,
  planByZones,
  sizeLimit,
  type SplitPlan,
} from './plan-split.ts';
import type { Catalog } from '../membership/catalog.ts';

/** Windows of load in a row after which a range is split. A short burst is no reason. */
const WINDOWS_MIN = 2;
const INDEXES_POLL_TICKS = 10;

/** Splits ranges that this node leads when they are too large, have too much load or too many definitions, or want leaders in several zones. */
export class SplitDecisions implements Service {
  readonly #context: Pick<NodeContext, 'tree' | 'settings' | 'observer'>;
  readonly #ranges: Pick<Ranges, 'get' | 'due'>;
  readonly #activity: Pick<Activity, 'heat' | 'rangeBytes'>;
  readonly #splits: Pick<Splits, 'request'>;
  readonly #catalog: Pick<Catalog, 'leaderZones'>;
  #ticks = 0;
  #window = 0;
  #isPolling = false;
  /** Windows in a row in which the range had too much load. */
  readonly #busy = new WeakMap<Replica, number>();

  constructor(
    context: Pick<NodeContext, 'tree' | 'settings' | 'observer'>,
    ranges: Pick<Ranges, 'get' | 'due'>,
    activity: Pick<Activity, 'heat' | 'rangeBytes'>,
    splits: Pick<Splits, 'request'>,
    catalog: Pick<Catalog, 'leaderZones'>,
  ) {
    this.#catalog = catalog;
    this.#context = context;
    this.#ranges = ranges;
    this.#activity = activity;
    this.#splits = splits;
  }

  tick(): void {
    // Indexes can be created faster than the windows of load pass.
    if (++this.#ticks % INDEXES_POLL_TICKS === 0) {
      for (const replica of this.#ranges.due) {
        if (maySplit(replica)) this.#split(replica, this.#byDefinitions(replica));
      }
    }
    const { heat } = this.#activity;
    if (heat.window === this.#window || this.#isPolling) return;
    this.#window = heat.window;
    this.#isPolling = true;
    const ended = (): void => {
      this.#isPolling = false;
    };
    // A damaged block or a closing tree: the next window tries again.
    this.#poll(heat).then(ended, ended);
  }

  async #poll({ ranges }: KeyHeat): Promise<void> {
    for (const heat of ranges) {
      const replica = this.#ranges.get(heat.id);
      if (replica === undefined || !maySplit(replica)) continue;
      const { start, end } = replica.descriptor;
      const plan = planByZones(start, end, this.#catalog.leaderZones) ?? this.#byDefinitions(replica);
      this.#split(replica, plan ?? (await this.#bySize(replica)) ?? this.#byLoad(replica, heat));
    }
  }

  #split(replica: Replica, plan: SplitPlan | undefined): void {
    if (plan === undefined) return;
    this.#context.observer.splits?.(replica.id, plan.reason, plan.key !== undefined);
    if (plan.key !== undefined && replica.isLeader)
      this.#splits.request(replica, plan.key, () => undefined, true);
  }

  #byDefinitions({ descriptor }: Replica): ReturnType<typeof planByDefinitions> {
    return this.#context.settings.splitAt.byIndexes === false ? undefined : planByDefinitions(descriptor);
  }

  async #bySize(replica: Replica): Promise<SplitPlan | undefined> {
    const { start, end } = replica.descriptor;
    const { tree, settings } = this.#context;
    const limit = sizeLimit(start, end, settings.splitAt);
    if (this.#activity.rangeBytes(replica.id) <= limit) return undefined;
    // The estimate can be from before the last split.
    const [bytes] = tree.spanBytes([{ start, end }]);
    if (bytes === undefined || bytes <= limit) return undefined;
    const middle = await middleKey(tree, { start, end });
    return middle === undefined ? undefined : planBySize(start, end, middle, bytes);
  }

  #byLoad(replica: Replica, { reads, writes }: KeyHeat['ranges'][number]): SplitPlan | undefined {
    const perSecond = ((reads.count + writes.count) * 1000) / HEAT_WINDOW_MS;
    const isBusy = perSecond > this.#context.settings.splitAt.loadMax;
    const windows = isBusy ? (this.#busy.get(replica) ?? 0) + 1 : 0;
    this.#busy.set(replica, windows);
    // A range that cannot be split is reported once.
    if (windows !== WINDOWS_MIN) return undefined;
    const { start, end } = replica.descriptor;
    return planByLoad(start, end, perSecond, [reads, writes]);
  }
}

function maySplit({ id, isLeader, descriptor: { splitting, foreignFrom, restoring } }: Replica): boolean {
  return (
    isLeader &&
    id !== META_RANGE &&
    splitting === undefined &&
    foreignFrom === undefined &&
    restoring === undefined
  );
}
