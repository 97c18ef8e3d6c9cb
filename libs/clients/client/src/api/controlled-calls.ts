/** The flow control of the calls that are no single operations (ADR 0172). A client that acts for others makes them at once. */
import type { Random } from '@holdfast/io';
import {
  classifyStatement,
  isUpdateOrDelete,
  type Repetition,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
} from '@holdfast/query';
import {
  generateStatementKey,
  isWritingList,
  type ListedStatement,
  type ListRunner,
} from '@holdfast/transactions';
import { type CallOptions, capture, type Transport } from '@holdfast/transport';
import { DEADLINE_MS_MAX, HoldfastError } from '@holdfast/wire';
import { finalError, isRefusal } from '../base/error-classification.ts';
import { findFlow } from '../base/flow/flow-controlled-transport.ts';
import { Claim } from '../base/flow/lane.ts';
import { FLOW_BATCH_BYTES, FLOW_DEADLINE_SHARE, FLOW_REQUEST_BYTES } from '../base/limits.ts';
import { chooseScope } from '../base/retry/idempotent-writes.ts';
import { passedByAllRanges } from '../base/retry/write-windows.ts';

interface ControlledRequest<Options, Result> {
  /** The cost of its content. Default 0. */
  readonly bytes?: number;
  /** Gets the options with what is left of an explicit deadline. */
  readonly send: (options: Options) => Promise<Result>;
  /** Whether it can be sent again after this error, although a proxy may have delivered another copy of it. Default: no. */
  readonly isRepeatable?: (error: HoldfastError, isCongested: boolean) => boolean;
  /** See {@link Claim.isChange}. */
  readonly isChange?: boolean;
  /** It continues a large change. */
  readonly isBatch?: boolean;
}

/** Sends a request when the window has room for it. */
export async function controlRequest<Options extends CallOptions, Result>(
  transport: Transport,
  given: Options,
  { bytes = 0, send, isRepeatable, isChange = false, isBatch = false }: ControlledRequest<Options, Result>,
): Promise<Result> {
  const control = findFlow(transport)?.control;
  if (control === undefined) return send(given);
  const { clock } = transport;
  const { deadlineMs, signal } = given;
  const { timed, bulk, requests } = control.lanes;
  const lane = deadlineMs !== undefined ? timed : isBatch ? bulk : requests;
  const cost = bytes + (isBatch ? FLOW_BATCH_BYTES : FLOW_REQUEST_BYTES);
  const claim = new Claim(lane).begin(lane, cost, clock.monotonicMs(), deadlineMs);
  claim.isChange = isChange;
  let wait = control.tryAcquire(claim, claim.sinceMs) ? undefined : control.acquire(claim, signal);
  for (let options = given; ;) {
    if (wait !== undefined) {
      options = { ...options };
      await wait;
      options = claim.withRemainingDeadline(options, clock.monotonicMs());
    }
    try {
      const result = await send(options);
      control.complete(claim);
      return result;
    } catch (error) {
      const failure = error instanceof HoldfastError ? error : undefined;
      wait =
        failure !== undefined && isRepeatable?.(failure, control.isCongested) === true
          ? control.reacquire(claim, failure, signal)
          : undefined;
      if (wait !== undefined) continue;
      control.complete(claim, failure);
      throw error;
    }
  }
}

/** Sends each page of a statement when the window has room for it. */
export function controlStatements(transport: Transport, runner: StatementRunner): StatementRunner {
  // Below the queue, so that a statement which is aborted while it waits is known to have had no effect.
  const statements: StatementRunner = { page: (request) => loadPage(runner, request) };
  if (findFlow(transport) === undefined) return statements;
  return {
    page: (request) =>
      request.transaction !== undefined || classifyStatement(request.text) === 'read'
        ? controlRequest(transport, request, {
            bytes: countBytes(request),
            send: (left) => statements.page(left),
            isRepeatable: isRefusal,
          })
        : controlWrite(transport, statements, capture(request)),
  };
}

/** Ends as soon as the signal of the request is aborted, although the cluster may still finish the page. */
function loadPage(runner: StatementRunner, request: StatementRequest): Promise<StatementPage> {
  const { signal, text, transaction } = request;
  const mayWrite = (): boolean =>
    transaction === undefined && !['read', 'explain'].includes(classifyStatement(text));
  return unlessAborted(signal, () => runner.page(request), mayWrite);
}

function unlessAborted<T>(
  signal: CallOptions['signal'],
  send: () => Promise<T>,
  mayWrite: () => boolean = () => false,
): Promise<T> {
  if (signal === undefined) return send();
  return new Promise((resolve, reject) => {
    const cancel = (outcome: 'unknown' | 'not_applied'): void =>
      reject(new HoldfastError('HF_CANCELLED', { outcome, cause: signal.reason }));
    if (signal.aborted) return cancel('not_applied');
    const onAbort = (): void => cancel(mayWrite() ? 'unknown' : 'not_applied');
    signal.addEventListener('abort', onAbort);
    void send()
      .then(resolve, reject)
      .finally(() => signal.removeEventListener('abort', onAbort));
  });
}

/** All attempts have the same idempotency key. An `UPDATE` or `DELETE` that may have begun is repeated after any transient error (ADR 0173). */
function controlWrite(
  transport: Transport,
  statements: StatementRunner,
  request: StatementRequest,
): Promise<StatementPage> {
  const { cursor, permit, text } = request;
  // The caller of a gateway has retries of its own.
  const isChange = permit === undefined && isUpdateOrDelete(text);
  let { repeatedSince } = request;
  let repetition: Repetition | undefined;
  let maybeApplied = false;
  const onRepeatable = (given: Repetition): void => void (repetition = given);
  return controlRequest(transport, request, {
    bytes: countBytes(request),
    isChange,
    isBatch: isChange && cursor !== undefined,
    send: (left) => statements.page({ ...left, ...repetition, repeatedSince, onRepeatable }),
    isRepeatable: (error, isCongested) => {
      maybeApplied ||= error.outcome !== 'not_applied';
      if (!isChange) return isRefusal(error);
      if (!maybeApplied && cursor === undefined) return isRefusal(error) || (isCongested && isLate(error));
      // A cursor names its keyspace by id, so only the first batch could reach a successor.
      if (cursor === undefined) repeatedSince ??= passedByAllRanges(repetition?.repeatedSince ?? 0);
      return error.retryable && error.outcome !== 'applied' && (!maybeApplied || repetition !== undefined);
    },
  }).catch((error: unknown) => {
    if (!(error instanceof HoldfastError)) throw error;
    throw finalError({ isWrite: true, idempotent: false, maybeApplied }, error, false);
  });
}

function isLate({ code }: HoldfastError): boolean {
  return code === 'HF_TIMEOUT' || code === 'HF_DEADLINE_EXCEEDED';
}

/** Sends each list of statements when the window has room for it. All attempts have the same idempotency key. */
export function controlLists(
  transport: Transport,
  lists: ListRunner,
  random: Random,
): Omit<ListRunner, 'isRemote'> {
  const control = <Request extends CallOptions & { readonly statements: readonly ListedStatement[] }, Result>(
    request: Request,
    send: (left: Request) => Promise<Result>,
  ): Promise<Result> => {
    const bytes = request.statements.reduce((sum, statement) => sum + countBytes(statement), 0);
    return controlRequest(transport, request, { bytes, send, isRepeatable: isRefusal });
  };
  return {
    pages: (request) => control(request, (left) => unlessAborted(left.signal, () => lists.pages(left))),
    transact(request) {
      const needsKey = lists.isRemote && request.idempotencyKey === undefined && isWritingList(request);
      const idempotencyScope = chooseScope(request.deadlineMs ?? transport.deadlineMs);
      const named = needsKey ? { ...request, ...generateStatementKey(random), idempotencyScope } : request;
      return control(named, (left) => lists.transact(left));
    },
  };
}

function countBytes({ text, parameters }: ListedStatement): number {
  return parameters.reduce((sum, { length }) => sum + length, text.length);
}

/**
 * Begins an interactive transaction when the window has room for it. Otherwise the commits of a burst would wait behind all its reads.
 * The room is returned after a while, because the function may be waiting for a transaction that has not begun.
 */
export async function controlTransaction<Result>(
  transport: Transport,
  given: CallOptions,
  run: (options: CallOptions) => Promise<Result>,
): Promise<Result> {
  const control = findFlow(transport)?.control;
  if (control === undefined) return run(given);
  const { clock } = transport;
  const lane = control.lanes.transactions;
  const claim = new Claim(lane).begin(lane, FLOW_REQUEST_BYTES, clock.monotonicMs(), given.deadlineMs);
  let options = given;
  if (!control.tryAcquire(claim, claim.sinceMs)) {
    options = { ...given };
    await control.acquire(claim, options.signal);
    options = claim.withRemainingDeadline(options, clock.monotonicMs());
  }
  let hasRoom = true;
  const release = (): void => {
    if (hasRoom) control.release(claim);
    hasRoom = false;
  };
  const cancelTimer = clock.schedule(
    FLOW_DEADLINE_SHARE * Math.min(transport.deadlineMs, DEADLINE_MS_MAX),
    release,
  );
  try {
    return await run(options);
  } finally {
    cancelTimer();
    release();
  }
}
