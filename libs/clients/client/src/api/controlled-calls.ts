/** The flow control of the calls that are no single operations (ADR 0172). A client that acts for others makes them at once. */
import {
  classifyStatement,
  isUpdateOrDelete,
  type Repetition,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
} from '@holdfast/query';
import type { ListedStatement, ListRunner } from '@holdfast/transactions';
import { type CallOptions, capture, type Transport } from '@holdfast/transport';
import { DEADLINE_MS_MAX, HoldfastError } from '@holdfast/wire';
import { findFlow, isControlled } from '../base/flow/admission.ts';
import { Call } from '../base/flow/call.ts';
import { FlowControlledTransport } from '../base/flow/flow-controlled-transport.ts';
import { Claim, LANE, type Resend } from '../base/flow/lane.ts';
import {
  FLOW_BATCH_BYTES,
  FLOW_DEADLINE_SHARE,
  FLOW_REQUEST_BYTES,
  FLOW_RESEND_MS_MAX,
  TRANSACTION_DEADLINES,
} from '../base/limits.ts';
import { passedByAllRanges } from '../base/retry/write-windows.ts';

interface ControlledRequest<Options, Result> {
  /** The cost of its content. Default 0. */
  readonly bytes?: number;
  /** Default: never. */
  readonly resend?: Resend;
  /** @param call only if this process does the work of the gateway, and so calls this for each attempt */
  readonly send: (options: Options, call?: Call) => Promise<Result>;
  /** Set if the work of the gateway ignores a signal: whether giving it up leaves the outcome unknown. */
  readonly mayWrite?: () => boolean;
}

/** Sends a request when the window has room for it. */
export function controlRequest<Options extends CallOptions, Result>(
  transport: Transport,
  options: Options,
  request: ControlledRequest<Options, Result>,
): Promise<Result> {
  const { resend = 'never' } = request;
  const { deadlineMs, signal } = options;
  const lane = deadlineMs !== undefined ? LANE.timed : resend === 'batch' ? LANE.bulk : LANE.requests;
  const bytes = (request.bytes ?? 0) + (resend === 'batch' ? FLOW_BATCH_BYTES : FLOW_REQUEST_BYTES);
  if (!isControlled(transport)) return sendUnlessAborted(request, options);
  // The route of a gateway is a call itself.
  if (!(transport instanceof FlowControlledTransport))
    return request.send({ ...options, admission: { lane, bytes, resend } });
  const { clock } = transport;
  const given = { ...options };
  const send = (): void => {
    const attempt = sendUnlessAborted(request, call.withRemainingDeadline(given, clock.monotonicMs()), call);
    attempt.then(
      (result) => call.done(result),
      (error: unknown) => (error instanceof HoldfastError ? call.failed(error) : call.done(attempt)),
    );
  };
  const call = new Call<Result | Promise<Result>>({ send });
  call.begin(lane, bytes, resend, clock.monotonicMs(), deadlineMs);
  return new Promise((done, failed) => call.start(transport.getFlow(), { done, failed }, 0, signal));
}

/** Ends as soon as the signal is aborted, although the cluster may still finish the work. */
function sendUnlessAborted<Options extends CallOptions, Result>(
  { send, mayWrite }: ControlledRequest<Options, Result>,
  options: Options,
  call?: Call,
): Promise<Result> {
  const { signal } = options;
  if (signal === undefined || mayWrite === undefined) return send(options, call);
  return new Promise((resolve, reject) => {
    const cancel = (outcome: 'unknown' | 'not_applied'): void =>
      reject(new HoldfastError('HF_CANCELLED', { outcome, cause: signal.reason }));
    if (signal.aborted) return cancel('not_applied');
    const onAbort = (): void => cancel(mayWrite() ? 'unknown' : 'not_applied');
    signal.addEventListener('abort', onAbort);
    void send(options, call)
      .then(resolve, reject)
      .finally(() => signal.removeEventListener('abort', onAbort));
  });
}

/** Sends each page of a statement when the window has room for it. */
export function controlStatements(transport: Transport, runner: StatementRunner): StatementRunner {
  const send = (request: StatementRequest): Promise<StatementPage> => runner.page(request);
  return {
    page(request) {
      const { text, cursor, permit, transaction } = request;
      const mayWrite = (): boolean =>
        transaction === undefined && !['read', 'explain'].includes(classifyStatement(text));
      if (!isControlled(transport)) return sendUnlessAborted({ send, mayWrite }, request);
      const bytes = countBytes(request);
      if (transaction !== undefined || classifyStatement(text) === 'read')
        return controlRequest(transport, request, { bytes, send, mayWrite, resend: 'refusal' });
      // The caller of a gateway has retries of its own.
      const isChange = permit === undefined && isUpdateOrDelete(text);
      const resend = isChange ? (cursor === undefined ? 'change' : 'batch') : 'refusal';
      return controlRequest(transport, capture(request), { bytes, send: keepKey(runner), mayWrite, resend });
    },
  };
}

/** Gives all attempts of a write the idempotency key that the runner has chosen for the first one. */
function keepKey(
  runner: StatementRunner,
): (request: StatementRequest, call?: Call) => Promise<StatementPage> {
  let repetition: Repetition | undefined;
  return (request, call) => {
    if (call === undefined) return runner.page(request);
    let { repeatedSince } = request;
    // A cursor names its keyspace by id, so only the first batch could reach a successor.
    if (call.maybeApplied && request.cursor === undefined)
      repeatedSince ??= passedByAllRanges(repetition?.repeatedSince ?? 0);
    const onRepeatable = (given: Repetition): void => {
      repetition = given;
      call.isNamed = true;
    };
    return runner.page({ ...request, ...repetition, repeatedSince, onRepeatable });
  };
}

/** Sends each list of statements when the window has room for it. */
export function controlLists(transport: Transport, lists: ListRunner): ListRunner {
  const describe = ({ statements }: { readonly statements: readonly ListedStatement[] }) =>
    ({ bytes: statements.reduce((sum, each) => sum + countBytes(each), 0), resend: 'refusal' }) as const;
  return {
    pages: (list) =>
      controlRequest(transport, list, {
        ...describe(list),
        send: (left) => lists.pages(left),
        mayWrite: () => false,
      }),
    transact: (list) =>
      controlRequest(transport, list, { ...describe(list), send: (left) => lists.transact(left) }),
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
  { deadlineMs, signal }: CallOptions,
  run: (options: CallOptions, getEndMs: () => number) => Promise<Result>,
): Promise<Result> {
  const flow = findFlow(transport);
  const { clock } = transport;
  const claim = new Claim().begin(
    LANE.transactions,
    FLOW_REQUEST_BYTES,
    'never',
    clock.monotonicMs(),
    deadlineMs,
  );
  if (flow?.tryAcquire(claim, claim.sinceMs) === false) await flow.acquire(claim, signal);
  const beganMs = clock.monotonicMs();
  // As for other calls, the default deadline begins again after a rate limit.
  const getEndMs = (): number => {
    if (deadlineMs !== undefined) return claim.deadlineAtMs;
    const limitedUntilMs = Math.min(flow?.limitedUntilMs ?? 0, beganMs + FLOW_RESEND_MS_MAX.call);
    return Math.max(beganMs, limitedUntilMs) + TRANSACTION_DEADLINES * transport.deadlineMs;
  };
  let hasRoom = true;
  const release = (): void => {
    if (hasRoom) flow?.release(claim);
    hasRoom = false;
  };
  const roomMs = FLOW_DEADLINE_SHARE * Math.min(transport.deadlineMs, DEADLINE_MS_MAX);
  const cancelTimer = flow && clock.schedule(roomMs, release);
  try {
    return await run(claim.withRemainingDeadline({ deadlineMs, signal }, beganMs), getEndMs);
  } finally {
    cancelTimer?.();
    release();
  }
}
