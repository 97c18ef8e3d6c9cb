import { Prng, randomChance, randomPick } from '@holdfast/io';
import { type CaseKind, CASES, type Request } from './cases.ts';
import { Genes, type Genome, mutate } from './genes.ts';
import { type Cost, ProbedCluster } from './probed-cluster.ts';

/**
 * The longest iteration of an event loop that a request may cause, in milliseconds of processor time: a quarter of the shortest
 * election timeout. The work on one large row cannot pause, and can exceed the target.
 */
const BLOCK_MS_MAX = 250;
/** Longer blocks are counted, but do not fail a run. */
export const BLOCK_MS_TARGET = 50;
/** A process may grow by this many times the bytes that a case has sent, and by {@link GROWTH_BYTES_FREE}. */
const GROWTH_FACTOR_MAX = 32;
/** The young generation of the heap, memtables, and the groups of one statement. */
const GROWTH_BYTES_FREE = 192 * 1024 * 1024;
/** A cost counts only if it occurs in this many runs of its case, because compilation and garbage collection pause too. */
const CONFIRMATIONS = 3;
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

export function exceedsLimits({ blockMs, growth }: Fitness): boolean {
  return blockMs > BLOCK_MS_MAX || growth > 1;
}

/**
 * Searches for requests that block an event loop or take much memory, in the manner of SlowFuzz (Petsios et al. 2017) and
 * PerfFuzz (Lemieux et al. 2018): for each kind of case and each goal it keeps the most expensive case, and mutates that.
 */
export class CostFuzzer implements AsyncDisposable {
  /** The fittest trial for each kind and goal. */
  readonly fittest = new Map<string, Trial>();
  readonly #root: string;
  readonly #random: Prng;
  #cluster: ProbedCluster | undefined;

  /** @param root the checkout whose build is tested */
  constructor(root: string, seed: number) {
    this.#root = root;
    this.#random = new Prng(seed);
  }

  /** Runs a new or a mutated case. If it exceeds a limit, the result is the cheapest of several runs. */
  async step(kind: CaseKind): Promise<Trial> {
    const random = this.#random;
    const parent = this.fittest.get(`${kind} ${randomPick(random, [...GOALS, 'blockMs'])}`);
    const genome = parent !== undefined && randomChance(random, 0.6) ? mutate(parent.genome, random) : {};
    const trial = await this.confirm({ kind, genome });
    // Otherwise, the rest of the search would find the same fault again and again.
    if (exceedsLimits(trial)) return trial;
    for (const goal of GOALS) {
      const name = `${kind} ${goal}`;
      if (trial[goal] > (this.fittest.get(name)?.[goal] ?? 0)) this.fittest.set(name, trial);
    }
    return trial;
  }

  /** Runs a case until it stays within the limits, or has exceeded them often enough. */
  async confirm(given: Case): Promise<Trial> {
    let least = await this.#run(given);
    for (let runs = 1; runs < CONFIRMATIONS && exceedsLimits(least) && least.blockMs < Infinity; runs++) {
      const again = await this.#run(least);
      if (again.blockMs < least.blockMs || !exceedsLimits(again)) least = again;
    }
    return least;
  }

  async #run({ kind, genome }: Case): Promise<Trial> {
    const genes = new Genes(genome, this.#random);
    const requests = CASES[kind](genes);
    this.#cluster ??= await ProbedCluster.start(this.#root);
    const costs = await this.#cluster.run(requests);
    const most = (name: 'blockMs' | 'cpuMs' | 'grownBytes'): number =>
      Math.max(...costs.map((cost) => cost[name]));
    const [blockMs, grownBytes] = [most('blockMs'), most('grownBytes')];
    // A log entry that hangs a node does so again after a restart, so the next case needs a new cluster.
    if (blockMs === Infinity) await this[Symbol.asyncDispose]();
    const bytes = requests.reduce((sum, request) => sum + requestBytes(request), 0);
    return {
      kind,
      genome: genes.genome,
      costs,
      blockMs,
      growth: grownBytes / (GROWTH_BYTES_FREE + GROWTH_FACTOR_MAX * bytes),
      cpuMsPerByte: most('cpuMs') / (bytes + FIXED_BYTES),
      grownPerByte: grownBytes / (bytes + FIXED_BYTES),
    };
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
    .filter((cost) => cost.blockMs >= Math.min(blockMs, BLOCK_MS_MAX) || cost.grownBytes === grownMax)
    .map(({ request, status, process, ...cost }) => {
      const block = cost.blockMs === Infinity ? 'hung or ended' : `blocked for ${cost.blockMs.toFixed(0)} ms`;
      const body = typeof request.body === 'string' ? request.body.slice(0, 160) : '';
      const sent = `${request.method} ${request.path.slice(0, 60)} (${requestBytes(request)} bytes)`;
      return `  ${sent}: ${status}, ${process} ${block}, grew by ${(cost.grownBytes / 2 ** 20).toFixed(0)} MiB  ${body}`;
    });
  return lines.join('\n');
}
