import type { Clock, KeyspaceId, Revision } from '@holdfast/io';
import {
  CostError,
  type CreateIndexStatement,
  type IndexStatement,
  parseIndexStatement,
  QueryError,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
} from '@holdfast/query';
import { capture, type CallOptions } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import type { IndexInfo } from './index-info.ts';
import type { Indexes } from './indexes.ts';

/** The pauses between two looks at a build, in milliseconds. */
const POLL_MS = { first: 10, longest: 250 } as const;
/** The share of its deadline for which `CREATE INDEX` waits for the build. The rest is for the response. */
const WAITING_SHARE = 0.5;
/** A statement can only be about an index if it has one of these words. */
const VERBS = /\b(?:CREATE|DROP)\b/i;

type State = IndexInfo['state'] | 'absent';

/** Executes `CREATE INDEX` and `DROP INDEX`, and passes on all other statements. */
export class IndexStatements implements StatementRunner {
  readonly #others: StatementRunner;
  readonly #indexes: Indexes;
  readonly #clock: Clock;
  readonly #deadlineMs: number;

  /** @param deadlineMs of requests without one */
  constructor(others: StatementRunner, indexes: Indexes, clock: Clock, deadlineMs: number) {
    this.#others = others;
    this.#indexes = indexes;
    this.#clock = clock;
    this.#deadlineMs = deadlineMs;
  }

  /** The result for an index is one row with its `name` and `state`. No rows are read, so the revision is 0. */
  async page(request: StatementRequest): Promise<StatementPage> {
    const statement = parse(request.text);
    if (statement === undefined) return this.#others.page(request);
    const {
      parameters,
      cursor,
      revision = 0,
      permit,
      permitAdmin,
      deadlineMs = this.#deadlineMs,
    } = capture(request);
    if (permit !== undefined && permitAdmin === undefined) throw new HoldfastError('HF_FORBIDDEN');
    const keyspace = permitAdmin?.(statement.keyspace) ?? statement.keyspace;
    if (parameters.length > 0 || cursor !== undefined || revision !== 0) {
      const detail = 'CREATE INDEX and DROP INDEX take no parameters, cursor or revision';
      throw new HoldfastError('HF_BAD_REQUEST', { detail });
    }
    const startMs = this.#clock.monotonicMs();
    const options = (): CallOptions => ({
      deadlineMs: Math.max(1, Math.ceil(startMs + deadlineMs - this.#clock.monotonicMs())),
    });
    const state =
      statement.kind === 'drop'
        ? await this.#drop(keyspace, statement, options)
        : await this.#create(keyspace, statement, options, startMs + WAITING_SHARE * deadlineMs);
    return { rows: [JSON.stringify({ name: statement.name, state })], revision: 0 as Revision };
  }

  async #drop(
    keyspace: string | KeyspaceId,
    { name, isConditional }: IndexStatement,
    options: () => CallOptions,
  ): Promise<State> {
    try {
      await this.#indexes.delete(keyspace, name, options());
      return 'dropping';
    } catch (error) {
      if (isConditional && error instanceof HoldfastError && error.code === 'HF_INDEX_NOT_FOUND')
        return 'absent';
      throw error;
    }
  }

  /** @param waitsUntilMs on the monotonic clock */
  async #create(
    keyspace: string | KeyspaceId,
    { name, fields, unique, where, isConditional }: CreateIndexStatement,
    options: () => CallOptions,
    waitsUntilMs: number,
  ): Promise<State> {
    const indexes = this.#indexes;
    const known = await indexes.list(keyspace, options());
    const isNew = !known.some((index) => index.name === name && index.state !== 'dropping');
    let info: IndexInfo;
    try {
      info = await indexes.create(keyspace, name, fields, { unique, where, ...options() });
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      // On a conflict, a gateway has completed the change, or another caller has made one. The second attempt tells them apart.
      if (error.code === 'HF_CONFLICT')
        info = await indexes.create(keyspace, name, fields, { unique, where, ...options() });
      else if (error.code === 'HF_INDEX_EXISTS' && isConditional)
        return (await indexes.describe(keyspace, name, options())).state;
      else throw error;
    }
    let pauseMs: number = POLL_MS.first;
    while (info.state === 'building' && this.#clock.monotonicMs() + pauseMs < waitsUntilMs) {
      await this.#pause(pauseMs);
      pauseMs = Math.min(POLL_MS.longest, 2 * pauseMs);
      try {
        info = await indexes.describe(keyspace, name, options());
      } catch (error) {
        // The index has been created, which the outcome of this error would deny.
        if (error instanceof HoldfastError && error.retryable) break;
        throw error;
      }
    }
    if (info.state !== 'failed') return info.state;
    if (isNew) await indexes.delete(keyspace, name, options());
    const detail = `${isNew ? 'the index was not created' : 'the index exists, and has failed; drop or rebuild it'}: ${info.reason}`;
    throw new HoldfastError(unique ? 'HF_NOT_UNIQUE' : 'HF_INDEX_INVALID', { detail });
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#clock.schedule(ms, resolve));
  }
}

function parse(text: string): IndexStatement | undefined {
  try {
    return VERBS.test(text) ? parseIndexStatement(text) : undefined;
  } catch (error) {
    if (!(error instanceof QueryError || error instanceof CostError)) throw error;
    throw new HoldfastError('HF_QUERY_INVALID', { detail: error.message });
  }
}
