import { Prng, randomChance, randomPick } from '@holdfast/io';
import { type CaseKind, CASES, type Request } from './cases.ts';
import { Genes, type Genome, mutate } from './genes.ts';
import { type Cost, ProbedCluster } from './probed-cluster.ts';

/** The longest iteration of an event loop that a request may cause, in milliseconds of processor time. */
export const BLOCK_MS_MAX = 50;
/** A process may grow by this many times the bytes that a case has sent, and by {@link GROWTH_BYTES_FREE}. */
const GROWTH_FACTOR_MAX = 32;
/** The young generation of the heap, memtables, and the groups of one statement. */
const GROWTH_BYTES_FREE = 192 * 1024 * 1024;
/**
 * A request costs the least that it has cost in up to this many runs of its case. Compilation, the collection of garbage from
 * earlier cases, and other processes that share the processor's caches only ever add time, and not to the same request in each run.
 */
const RUNS_MAX = 5;
/** Noise does not explain a block of this many times the limit, so two such runs are enough. */
const CERTAIN_FACTOR = 10;
/** Added to the size of a case, so that the fixed cost of a request does not make the smallest ones the fittest. */
const FIXED_BYTES = 64 * 1024;

export interface Case {
  readonly kind: CaseKind;
  readonly genome: Genome;
}

/** What a case has cost. Each member is a goal of the search. */
interface Fitness {
  readonly blockMs: number;
  /** The growth of memory as a share of its limit. */
  readonly growth: number;
  readonly cpuMsPerByte: number;
  readonly grownPerByte: number;
}

export interface Trial extends Case, Fitness {
  readonly costs: readonly Cost[];
}

const GOALS = ['blockMs', 'growth', 'cpuMsPerByte', 'grownPerByte'] as const;

function requestBytes({ path, headers, body = '' }: Request): number {
  return path.length + JSON.stringify(headers ?? {}).length + Buffer.byteLength(body);
}

/** For each request, the lesser of its costs in two runs. A run in which a process hung counts as it is. */
function leastCosts(earlier: readonly Cost[], later: readonly Cost[]): readonly Cost[] {
  return later.map((cost, i) => {
    const other = earlier.at(i);
    if (other === undefined || cost.blockMs === Infinity) return cost;
    const grownBytes = Math.min(cost.grownBytes, other.grownBytes);
    return { ...(cost.blockMs < other.blockMs ? cost : other), grownBytes };
  });
}

function computeFitness(costs: readonly Cost[]): Fitness {
  const most = (name: 'blockMs' | 'cpuMs' | 'grownBytes'): number =>
    Math.max(...costs.map((cost) => cost[name]));
  const bytes = costs.reduce((sum, { request }) => sum + requestBytes(request), 0);
  return {
    blockMs: most('blockMs'),
    growth: most('grownBytes') / (GROWTH_BYTES_FREE + GROWTH_FACTOR_MAX * bytes),
    cpuMsPerByte: most('cpuMs') / (bytes + FIXED_BYTES),
    grownPerByte: most('grownBytes') / (bytes + FIXED_BYTES),
  };
}

/**
 * Searches for requests that block an event loop or take much memory, in the manner of SlowFuzz (Petsios et al. 2017) and
 * PerfFuzz (Lemieux et al. 2018): for each kind of case and each goal it keeps the most expensive case, and mutates that.
 */
export class CostFuzzer implements AsyncDisposable {
  /** The fittest trial for each kind and goal. */
  readonly fittest = new Map<string, Trial>();
  readonly #root: string;
  readonly #blockMsMax: number;
  readonly #random: Prng;
  #cluster: ProbedCluster | undefined;

  /** @param root the checkout whose build is tested */
  constructor(root: string, seed: number, blockMsMax: number) {
    this.#blockMsMax = blockMsMax;
    this.#root = root;
    this.#random = new Prng(seed);
  }

  exceedsLimits({ blockMs, growth }: Fitness): boolean {
    return blockMs > this.#blockMsMax || growth > 1;
  }

  /** Runs a new or a mutated case. If it exceeds a limit, the result is the cheapest of several runs. */
  async step(kind: CaseKind): Promise<Trial> {
    const random = this.#random;
    const parent = this.fittest.get(`${kind} ${randomPick(random, [...GOALS, 'blockMs'])}`);
    const genome = parent !== undefined && randomChance(random, 0.6) ? mutate(parent.genome, random) : {};
    const trial = await this.confirm({ kind, genome });
    // Otherwise, the rest of the search would find the same fault again and again.
    if (this.exceedsLimits(trial)) return trial;
    for (const goal of GOALS) {
      const name = `${kind} ${goal}`;
      if (trial[goal] > (this.fittest.get(name)?.[goal] ?? 0)) this.fittest.set(name, trial);
    }
    return trial;
  }

  /** Runs a case until it stays within the limits, or has exceeded them often enough. */
  async confirm({ kind, genome }: Case): Promise<Trial> {
    const genes = new Genes(genome, this.#random);
    const requests = CASES[kind](genes);
    let costs: readonly Cost[] = [];
    for (let runs = 1; ; runs++) {
      this.#cluster ??= await ProbedCluster.start(this.#root);
      costs = leastCosts(costs, await this.#cluster.run(requests));
      const trial = { kind, genome: genes.genome, costs, ...computeFitness(costs) };
      // A log entry that hangs a node does so again after a restart, so the next case needs a new cluster.
      if (trial.blockMs === Infinity) await this[Symbol.asyncDispose]();
      const isCertain =
        trial.blockMs === Infinity || (runs > 1 && trial.blockMs > CERTAIN_FACTOR * this.#blockMsMax);
      if (isCertain || runs === RUNS_MAX || !this.exceedsLimits(trial)) return trial;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cluster?.[Symbol.asyncDispose]();
    this.#cluster = undefined;
  }
}

/** One line for each request of a trial that cost much. */
export function describeTrial({ costs, blockMs }: Trial): string {
  const grownMax = Math.max(...costs.map(({ grownBytes }) => grownBytes));
  const lines = costs
    .filter(
      (cost) =>
        cost.blockMs >= Math.min(blockMs, BLOCK_MS_MAX) ||
        (grownMax > GROWTH_BYTES_FREE && cost.grownBytes === grownMax),
    )
    .map(({ request, status, process, ...cost }) => {
      const block = cost.blockMs === Infinity ? 'hung or ended' : `blocked for ${cost.blockMs.toFixed(0)} ms`;
      const body = typeof request.body === 'string' ? request.body.slice(0, 160) : '';
      const sent = `${request.method} ${request.path.slice(0, 60)} (${requestBytes(request)} bytes)`;
      return `  ${sent}: ${status}, ${process} ${block}, grew by ${(cost.grownBytes / 2 ** 20).toFixed(0)} MiB  ${body}`;
    });
  return lines.join('\n');
}
