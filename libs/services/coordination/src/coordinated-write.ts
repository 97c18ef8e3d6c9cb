/** Writes with a lease, a fence or messages. Each becomes one ordinary transaction, with checks and steps on internal rows. */
import { assert, EMPTY_BYTES, type Kernels, type Revision } from '@holdfast/io';
import { type ConflictLoop, type Ending, FORMAT_6_ATTEMPTS_MAX, toAttemptKey } from '@holdfast/transactions';
import {
  changeResult,
  computeFingerprint,
  isKeyWrite,
  type Named,
  type Operation,
  type OpResult,
  type RequestedCheck,
  type RequestedStep,
  toKeyTransaction,
  type TransactionOperation,
  type TransactionRequest,
} from '@holdfast/transport';
import {
  allSteps,
  badRequest,
  HoldfastError,
  isWrite,
  OpKind,
  type StepResult,
  type TransactionAnswer,
} from '@holdfast/wire';
import { keyEntry } from './leases/attachments.ts';
import type { Leases } from './leases/leases.ts';
import { checkInteger, MESSAGES_MAX } from './limits.ts';
import type { Locks } from './locks/locks.ts';
import { addMessageSteps, type ChangeStep } from './queues/message-steps.ts';
import { checkMessage, parseReceipt } from './queues/message.ts';
import type { QueueKeys } from './queues/queue-keys.ts';
import { QueueWriter } from './queues/queue-writer.ts';
import type { Queues } from './queues/queues.ts';
import { type Call } from './rows/call.ts';
import type { Directory } from './rows/directory.ts';
import { Draft } from './rows/draft.ts';

interface Parts {
  readonly kernels: Pick<Kernels, 'sha256'>;
  readonly conflicts: ConflictLoop;
  readonly directory: Directory;
  readonly leases: Leases;
  readonly locks: Locks;
  readonly queues: Queues;
}

const attaches = ({ lease, kind }: RequestedStep): boolean => lease !== undefined && kind !== OpKind.delete;

/** Whether nodes cannot execute the operation as it is. */
export function isCoordinated({ lease, fence, transaction }: Operation): boolean {
  if (lease !== undefined || fence !== undefined) return true;
  if (transaction === undefined) return false;
  const { fences, enqueue, acknowledge, cancel, reschedule } = transaction;
  return (
    (fences ?? enqueue ?? acknowledge ?? cancel ?? reschedule) !== undefined ||
    allSteps(transaction).some(attaches)
  );
}

/**
 * Executes a write for which {@link isCoordinated} is true.
 *
 * @throws HoldfastError as its transaction; `HF_LOCK_NOT_HELD`, `HF_LEASE_NOT_FOUND` or `HF_RECEIPT_STALE` if an internal check
 * fails
 */
export async function executeCoordinated(write: Operation, parts: Parts, call: Call): Promise<OpResult> {
  const operation = isKeyWrite(write) ? toKeyTransaction(write, 'read') : write;
  assert(operation.kind === OpKind.transaction, 'no other kind has leases, fences or messages');
  const requested = operation.transaction;
  if (requested.failure.some(({ kind }) => isWrite(kind)))
    throw badRequest('a transaction with a lease, a fence or messages cannot write after a failed check');
  const attachments = await listAttachments(operation, parts, call);
  const known = await Promise.all(
    attachments.map(([lease, entries]) => parts.leases.prepare(lease, entries, call)),
  );
  const fingerprint = operation.idempotencyKey && (await identify(operation, parts, call));
  const budget = { getEndMs: () => call.endsAtMs, signal: call.options.signal };
  let recordedConflicts = 0;
  return parts.conflicts.run(budget, async (): Promise<Ending<OpResult>> => {
    const draft = new Draft();
    const writers = await addLocksAndQueues(draft, operation, parts, call);
    for (const [lease, entries] of attachments)
      parts.leases.attach(draft, lease, entries, !known.includes(false));
    const idempotencyKey =
      operation.idempotencyKey && toAttemptKey(operation.idempotencyKey, recordedConflicts);
    const result = await commit({ ...operation, idempotencyKey, fingerprint }, draft, call);
    if (typeof result === 'string') {
      if (result === 'recorded' && ++recordedConflicts === FORMAT_6_ATTEMPTS_MAX) throw keepsMovingError();
      return { conflict: { remedy: 'avoided' } };
    }
    if (result.succeeded) for (const [keys, writer] of writers) parts.queues.committed(keys, writer);
    return { result: operation === write ? result : toSingleResult(result, result.transaction().results[0]) };
  });
}

function keepsMovingError(): HoldfastError {
  return new HoldfastError('HF_CONFLICT', {
    detail:
      'a message of the transaction keeps moving in its queue; use a new idempotency key for another attempt',
    retryable: false,
  });
}

/**
 * The fingerprint of the request. The internal steps cannot identify it, because they depend on which keys its leases have already.
 * It has the names of keyspaces, because tokens of one tenant can refer to the same keyspace by name and by id.
 */
async function identify(
  { keyspace, transaction }: TransactionOperation,
  { directory, kernels }: Parts,
  call: Call,
): Promise<Uint8Array> {
  const { checks, success, failure, fences = [], enqueue = [], acknowledge = [] } = transaction;
  const changes = listChanges(transaction);
  const describe = async <Part extends { readonly keyspace?: Operation['keyspace'] | undefined }>(
    parts: readonly Part[],
    toFields: (part: Part) => unknown,
  ): Promise<unknown[]> => {
    const described: unknown[] = [];
    for (const part of parts)
      described.push([await directory.name(part.keyspace ?? keyspace, call), toFields(part)]);
    return described;
  };
  const withoutKeyspace = (part: object): object => ({ ...part, keyspace: undefined });
  return computeFingerprint(kernels, [
    await describe(checks, listCheckFields),
    await describe(success, listStepFields),
    await describe(failure, listStepFields),
    await describe(fences, ({ name, isElection = false, token }) => [name, isElection, token]),
    await describe(enqueue, withoutKeyspace),
    await describe(acknowledge, withoutKeyspace),
    ...(await describe(changes, ({ name, id, delayMs, ifWaiting = false }) => [
      name,
      id,
      delayMs,
      ifWaiting,
    ])),
  ]);
}

function listChanges({ cancel = [], reschedule = [] }: TransactionRequest): Omit<ChangeStep, 'keys'>[] {
  return [...cancel, ...reschedule];
}

// A write can be retried alone or in a batch, whose routes spell the defaults differently.

function listCheckFields({ key, condition, revision = 0, value = EMPTY_BYTES }: RequestedCheck): unknown[] {
  return [key, condition, revision, value];
}

function listStepFields(step: RequestedStep): unknown[] {
  const { kind, key, value = EMPTY_BYTES, contentType = EMPTY_BYTES, ttlMs, patchFlags, lease } = step;
  return [kind, key, value, contentType, ttlMs === 'never' ? 0 : ttlMs, patchFlags, lease];
}

/**
 * Executes the requested transaction together with internal checks and steps, and leaves those out of the result.
 *
 * @returns `moved` if a message has moved since it was found, and `recorded` if format 6 has recorded that under the idempotency key
 */
async function commit(
  operation: TransactionOperation,
  draft: Draft,
  call: Call,
): Promise<OpResult | 'moved' | 'recorded'> {
  const requested = operation.transaction;
  const placed = <Part extends RequestedCheck | RequestedStep>(part: Part): Part => ({
    ...part,
    keyspace: part.keyspace ?? operation.keyspace,
  });
  // The internal checks come first, so that a lost lock is reported even if a check of the caller fails too.
  const moves = listChanges(requested).length;
  const checks = [
    ...draft.checks.map((check, i) => (i < moves ? { ...check, isOptimistic: true } : check)),
    ...requested.checks.map(placed),
  ];
  const success = [...requested.success.map(placed), ...draft.success];
  const first: RequestedCheck | RequestedStep | undefined = checks[0] ?? success[0];
  if (first?.keyspace === undefined) throw badRequest('a transaction needs at least one step');
  const result = await call.execute({
    ...operation,
    keyspace: first.keyspace,
    keyspaceId: undefined,
    key: first.key,
    transaction: { checks, success, failure: requested.failure.map(placed) },
  });
  const { failedCheck, results } = result.transaction();
  if (failedCheck !== undefined && failedCheck < moves) return result.replayed ? 'recorded' : 'moved';
  const refusal = failedCheck === undefined ? undefined : draft.refusals[failedCheck];
  if (refusal !== undefined) throw refusal();
  const answer: TransactionAnswer =
    failedCheck === undefined
      ? { failedCheck, results: results.slice(0, requested.success.length) }
      : { failedCheck: failedCheck - draft.checks.length, results };
  return changeResult(result, { transaction: () => answer });
}

async function addLocksAndQueues(
  draft: Draft,
  { transaction: requested, mayReadPrefix }: TransactionOperation,
  { locks, queues }: Parts,
  call: Call,
): Promise<Iterable<readonly [QueueKeys, QueueWriter]>> {
  const { fences = [], enqueue = [], acknowledge = [] } = requested;
  const changes = listChanges(requested);
  for (const [what, list] of Object.entries({
    fences,
    'enqueued messages': enqueue,
    acknowledgements: acknowledge,
    'cancelled and rescheduled messages': changes,
  }))
    checkInteger(`the number of ${what}`, list.length, 0, MESSAGES_MAX);
  const writers = new Map<string, readonly [QueueKeys, QueueWriter]>();
  const findWriter = (keys: QueueKeys): QueueWriter => {
    const found = writers.get(keys.id) ?? [keys, new QueueWriter(draft, keys)];
    writers.set(keys.id, found);
    return found[1];
  };
  const bind = ({ keyspace }: Named): Call =>
    mayReadPrefix === undefined
      ? call
      : call.restart({ ...call.remaining, mayReadPrefix: (prefix) => mayReadPrefix(prefix, keyspace) });
  const steps: ChangeStep[] = [];
  for (const change of changes) steps.push({ ...change, keys: await queues.find(change, call) });
  if (steps.length > 0) await addMessageSteps(draft, steps, findWriter, bind);
  for (const fence of fences) await locks.addFence(draft, fence, call);
  for (const delivery of acknowledge)
    findWriter(await queues.findDelivery(delivery, bind(delivery))).acknowledge(
      parseReceipt(delivery.receipt),
    );
  for (const [index, message] of enqueue.entries())
    findWriter(await queues.find(message, call)).enqueue(message, index, checkMessage(message));
  for (const [, writer] of writers.values()) writer.finish();
  return writers.values();
}

/** Each lease of the transaction, with the distinct entries for its keys. */
async function listAttachments(
  { keyspace, transaction: { success } }: TransactionOperation,
  { directory }: Parts,
  call: Call,
): Promise<readonly (readonly [number, readonly string[]])[]> {
  const attachments: [number, string[]][] = [];
  for (const [lease, steps] of Map.groupBy(success.filter(attaches), (step) => step.lease ?? 0)) {
    const entries = new Set<string>();
    for (const step of steps)
      entries.add(keyEntry(await directory.name(step.keyspace ?? keyspace, call), step.key));
    attachments.push([lease, [...entries]]);
  }
  return attachments;
}

function toSingleResult(
  result: OpResult,
  { found, value, contentType, expiresAtMs, lease, revision }: StepResult,
): OpResult {
  if (!result.succeeded)
    throw new HoldfastError('HF_PRECONDITION_FAILED', { revision: revision as Revision });
  return changeResult(result, { found, value, contentType, expiresAtMs, lease });
}
