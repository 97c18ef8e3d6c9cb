import type {
  GrantedRows,
  PlanStep,
  StatementPage,
  StatementRequest,
  StatementRunner,
} from '@holdfast/client';
import { HoldfastError } from '@holdfast/wire';

/** Most statements in the log. The one that was slow least recently is evicted. */
export const SLOW_QUERIES_MAX = 100;
/** A plan with a longer JSON text is not kept. */
const PLAN_CHARS_MAX = 32_768;
const EXPLAIN_MS_MAX = 5000;
/** Errors that the statement is not to blame for. Without them, a caller without grants cannot fill the log. */
const REJECTIONS: ReadonlySet<string> = new Set([
  'HF_QUERY_INVALID',
  'HF_FORBIDDEN',
  'HF_KEYSPACE_NOT_FOUND',
]);

/** The slow executions of one statement text. Each page of a result is one execution. */
export interface SlowQuery {
  readonly text: string;
  readonly count: number;
  readonly msTotal: number;
  readonly msMax: number;
  /** The end of the latest one, in milliseconds since 1970. */
  readonly lastAtMs: number;
  /** The error code of the latest one, if it has failed. */
  readonly lastError: string | undefined;
  /** From `EXPLAIN` right after a slow execution, with its parameters and its caller's grants. */
  readonly plan: PlanStep | undefined;
}

interface LogClock {
  monotonicMs(): number;
  wallMs(): number;
}

/** Runs statements, and remembers those that reach a threshold. The log is in memory, and covers this gateway only. */
export class SlowQueryLog implements StatementRunner {
  /** In milliseconds; 0 turns the log off. */
  readonly thresholdMs: number;
  readonly #statements: StatementRunner;
  readonly #clock: LogClock;
  /** By text, in the order of the latest slow execution. */
  readonly #queries = new Map<string, SlowQuery>();
  #isExplaining = false;

  constructor(statements: StatementRunner, clock: LogClock, thresholdMs: number) {
    this.#statements = statements;
    this.#clock = clock;
    this.thresholdMs = thresholdMs;
  }

  /** The one with the most total time first. */
  get queries(): readonly SlowQuery[] {
    return [...this.#queries.values()].toSorted((a, b) => b.msTotal - a.msTotal);
  }

  async page(given: StatementRequest): Promise<StatementPage> {
    const startMs = this.#clock.monotonicMs();
    const { first, again } = recordPermits(given.permit);
    try {
      const page = await this.#statements.page({ ...given, permit: first });
      if (page.plan === undefined) this.#record({ ...given, permit: again }, startMs, undefined);
      return page;
    } catch (error) {
      if (error instanceof HoldfastError && !REJECTIONS.has(error.code))
        this.#record({ ...given, permit: again }, startMs, error.code);
      throw error;
    }
  }

  #record(request: StatementRequest, startMs: number, lastError: string | undefined): void {
    const ms = this.#clock.monotonicMs() - startMs;
    if (this.thresholdMs === 0 || ms < this.thresholdMs) return;
    const { text } = request;
    const { count = 0, msTotal = 0, msMax = 0, plan } = this.#queries.get(text) ?? {};
    this.#queries.delete(text);
    this.#queries.set(text, {
      text,
      count: count + 1,
      msTotal: msTotal + ms,
      msMax: Math.max(msMax, ms),
      lastAtMs: this.#clock.wallMs(),
      lastError,
      plan,
    });
    const [oldest = ''] = this.#queries.keys();
    if (this.#queries.size > SLOW_QUERIES_MAX) this.#queries.delete(oldest);
    void this.#explain(request);
  }

  /** Plans one statement at a time, so that the log adds little to a cluster that is already slow. Planning runs the subqueries. */
  async #explain({ text, parameters, parameterTypes, tenant, permit }: StatementRequest): Promise<void> {
    if (this.#isExplaining) return;
    this.#isExplaining = true;
    try {
      const request = {
        text: `EXPLAIN ${text}`,
        parameters,
        parameterTypes,
        tenant,
        permit,
        deadlineMs: EXPLAIN_MS_MAX,
      };
      const { plan } = await this.#statements.page(request);
      const query = this.#queries.get(text);
      if (query !== undefined && plan !== undefined && JSON.stringify(plan).length <= PLAN_CHARS_MAX)
        this.#queries.set(text, { ...query, plan });
    } catch {
      // The statement stays in the log with its previous plan, or without one.
    } finally {
      this.#isExplaining = false;
    }
  }
}

type Permit = StatementRequest['permit'];

/** `again` grants exactly the rows that `first` has granted, without counting another access for the caller. */
function recordPermits(permit: Permit): { readonly first: Permit; readonly again: Permit } {
  if (permit === undefined) return { first: undefined, again: undefined };
  const granted = new Map<string, GrantedRows>();
  return {
    first(keyspace, kind) {
      const rows = permit(keyspace, kind);
      granted.set(`${kind} ${keyspace}`, rows);
      return rows;
    },
    again(keyspace, kind) {
      const rows = granted.get(`${kind} ${keyspace}`);
      if (rows === undefined) throw new HoldfastError('HF_FORBIDDEN');
      return rows;
    },
  };
}
