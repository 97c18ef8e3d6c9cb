import { backoffCeilingMs, type Clock, type KeyspaceId, type Revision, sleep } from '@holdfast/io';
import { CostError } from '@holdfast/expression';
import {
  type CreateIndexStatement,
  type IndexStatement,
  parseIndexStatement,
  QueryError,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
} from '@holdfast/query';
import { locateError } from '@holdfast/query/script';
import { type CallOptions, capture, type Transport } from '@holdfast/transport';
import {
  afterChange,
  describeMissingKeyspace,
  hasCode,
  HoldfastError,
  indexFailureCode,
  withDetail,
} from '@holdfast/wire';
import type { IndexAdmin } from './index-admin.ts';
import { BUILDING, type IndexInfo } from './index-info.ts';
import type { RecordedCalls } from '../recorded-calls.ts';
import type { DefinitionOptions } from '../cluster-records.ts';

/** The intervals at which the state of a build is polled, in milliseconds. */
const POLL_MS = { base: 10, cap: 250 } as const;
/** The share of its deadline for which `CREATE INDEX` waits for the build. The rest is for the response. */
const WAITING_SHARE = 0.5;
/** Most builds of other requests that a statement waits for, and that fail. */
const TRIES_MAX = 20;
/** A statement can only be about an index if it has one of these words. */
const VERBS = /\b(?:CREATE|DROP)\b/i;

type State = IndexInfo['state'] | 'absent';

/** Executes `CREATE INDEX` and `DROP INDEX`, and passes on all other statements. */
export class IndexStatements implements StatementRunner {
  readonly #others: StatementRunner;
  readonly #indexes: IndexAdmin;
  readonly #calls: RecordedCalls;
  readonly #clock: Clock;
  readonly #deadlineMs: number;

  constructor(
    others: StatementRunner,
    indexes: IndexAdmin,
    calls: RecordedCalls,
    { clock, deadlineMs }: Pick<Transport, 'clock' | 'deadlineMs'>,
  ) {
    this.#others = others;
    this.#indexes = indexes;
    this.#calls = calls;
    this.#clock = clock;
    this.#deadlineMs = deadlineMs;
  }

  /** The result for an index is one row with its `name` and `state`. No rows are read, so the revision is 0. */
  async page(request: StatementRequest): Promise<StatementPage> {
    const statement = parse(request.text);
    if (statement === undefined && request.fence !== undefined)
      throw new HoldfastError('HF_BAD_REQUEST', {
        detail: 'of all statements, only CREATE INDEX and DROP INDEX take a fence',
      });
    if (statement === undefined) return this.#others.page(request);
    const { text } = request;
    return this.#run(request, statement).catch((error: unknown) => {
      throw error instanceof HoldfastError ? nameIndex(error, text, statement) : error;
    });
  }

  async #run(request: StatementRequest, statement: IndexStatement): Promise<StatementPage> {
    const {
      parameters,
      cursor,
      fence,
      revision = 0,
      permit,
      permitAdmin,
      idempotencyKey,
      idempotencyScope,
      deadlineMs = this.#deadlineMs,
    } = capture(request);
    if (request.transaction !== undefined)
      throw new HoldfastError('HF_BAD_REQUEST', {
        detail: 'CREATE INDEX and DROP INDEX cannot be part of a transaction',
      });
    if (permit !== undefined && permitAdmin === undefined) throw new HoldfastError('HF_FORBIDDEN');
    const keyspace = permitAdmin?.(statement.keyspace) ?? statement.keyspace;
    if (parameters.length > 0 || cursor !== undefined || revision !== 0) {
      const detail = 'CREATE INDEX and DROP INDEX take no parameters, cursor or revision';
      throw new HoldfastError('HF_BAD_REQUEST', { detail });
    }
    const startMs = this.#clock.monotonicMs();
    const options = (): DefinitionOptions => ({
      fence,
      deadlineMs: Math.max(1, Math.ceil(startMs + deadlineMs - this.#clock.monotonicMs())),
    });
    const call = {
      idempotencyKey,
      idempotencyScope,
      deadlineMs,
      request: { statement },
      isRepeatable: statement.kind !== 'drop',
    };
    const state = await this.#calls.run(call, () =>
      statement.kind === 'drop'
        ? this.#drop(keyspace, statement, options)
        : this.#create(keyspace, statement, options, startMs + WAITING_SHARE * deadlineMs),
    );
    const columns = ['name', 'state'].map((name) => ({ name, type: 'text' as const }));
    return { columns, rows: [JSON.stringify({ name: statement.name, state })], revision: 0 as Revision };
  }

  async #drop(
    keyspace: string | KeyspaceId,
    { name, isConditional }: Pick<IndexStatement, 'name' | 'isConditional'>,
    options: () => CallOptions,
  ): Promise<State> {
    try {
      await this.#indexes.delete(keyspace, name, options());
      return 'dropping';
    } catch (error) {
      if (isConditional && hasCode(error, 'HF_INDEX_NOT_FOUND')) return 'absent';
      throw error;
    }
  }

  /** @param waitsUntilMs on the monotonic clock */
  async #create(
    keyspace: string | KeyspaceId,
    statement: CreateIndexStatement,
    options: () => CallOptions,
    waitsUntilMs: number,
  ): Promise<State> {
    for (let tries = 1; ; tries++) {
      try {
        return await this.#tryCreate(keyspace, statement, options, waitsUntilMs);
      } catch (error) {
        // The index of another request is gone, probably because its build has failed. The name is free again.
        const isGone = hasCode(error, 'HF_INDEX_NOT_FOUND') && error.outcome === 'not_applied';
        if (!isGone || tries === TRIES_MAX) throw error;
      }
    }
  }

  async #tryCreate(
    keyspace: string | KeyspaceId,
    { name, fields, unique, global, where, isConditional }: CreateIndexStatement,
    options: () => CallOptions,
    waitsUntilMs: number,
  ): Promise<State> {
    const indexes = this.#indexes;
    const ensured = await indexes
      .ensure(keyspace, name, fields, { unique, global, where, ...options() })
      .catch((error: unknown) => {
        if (!isConditional || !hasCode(error, 'HF_INDEX_EXISTS')) throw error;
      });
    if (ensured === undefined) return (await indexes.describe(keyspace, name, options())).state;
    const { info, isNew, describe } = ensured;
    const wait = (): Promise<IndexInfo> => this.#awaitBuild(info, () => describe(options()), waitsUntilMs);
    const { state, reason } = await (isNew ? afterChange(BUILDING, wait) : wait());
    if (state !== 'failed') return state;
    if (isNew) {
      const failure = `the build of the index has failed (${reason})`;
      await afterChange(failure, () => this.#drop(keyspace, { name, isConditional: true }, options));
    }
    const detail = `${isNew ? 'it was not created' : 'it exists, and has failed; drop or rebuild it'}: ${reason}`;
    throw new HoldfastError(indexFailureCode(reason), { detail });
  }

  /** @throws HoldfastError `HF_INDEX_NOT_FOUND` when the index is dropped meanwhile */
  async #awaitBuild(
    first: IndexInfo,
    describe: () => Promise<IndexInfo>,
    untilMs: number,
  ): Promise<IndexInfo> {
    let info = first;
    for (let polls = 0; info.state === 'building'; polls++) {
      const pauseMs = backoffCeilingMs(POLL_MS, polls);
      if (this.#clock.monotonicMs() + pauseMs >= untilMs) break;
      await sleep(this.#clock, pauseMs);
      try {
        info = await describe();
      } catch (error) {
        // The build continues, as it does when the time to wait is over.
        if (error instanceof HoldfastError && error.retryable) break;
        throw error;
      }
    }
    if (info.state !== 'dropping') return info;
    throw new HoldfastError('HF_INDEX_NOT_FOUND', { detail: 'another request has dropped the index' });
  }
}

/** Names the index and its keyspace. A position in its condition becomes one in the statement. */
function nameIndex(error: HoldfastError, text: string, statement: IndexStatement): HoldfastError {
  const { name, keyspace } = statement;
  const { code, detail = error.info.title } = error;
  if (code === 'HF_KEYSPACE_NOT_FOUND') return withDetail(error, describeMissingKeyspace(keyspace) ?? detail);
  const where = statement.kind === 'create' ? statement.where : undefined;
  const inWhere =
    where === undefined
      ? undefined
      : locateError(detail, { text: where, at: text.lastIndexOf(where), line: 1, column: 1 });
  const reason = `the index ${JSON.stringify(name)} of ${JSON.stringify(keyspace)}: ${inWhere?.reason ?? detail}`;
  return withDetail(error, new QueryError(text, inWhere?.at, reason).message);
}

function parse(text: string): IndexStatement | undefined {
  try {
    return VERBS.test(text) ? parseIndexStatement(text) : undefined;
  } catch (error) {
    if (!(error instanceof QueryError || error instanceof CostError)) throw error;
    throw new HoldfastError('HF_QUERY_INVALID', { detail: error.message });
  }
}
