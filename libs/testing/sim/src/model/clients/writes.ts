/** Sends writes of single keys, batches and transactions, and records their outcomes. */
import {
  type Atomic,
  BatchError,
  Condition,
  type Counted,
  encodeFieldCondition,
  HoldfastError,
  type Item,
  type KeyWrite as KeyOperation,
  OpKind,
  type Patched,
  type PatchOperation,
  sql,
  type StoredItem,
  type SwapResult,
  type Written,
} from '@holdfast/client';
import { decodeInt64, decodeUtf8, utf8 } from '@holdfast/io';
import { KEEP_TTL, toPatchFlags } from '@holdfast/wire';
import { violation } from '../checker/compare.ts';
import type { WriteOutcome } from '../history.ts';
import { selectToSql } from '../reference/statement.ts';
import { operandToSql } from '../reference/times.ts';
import {
  type Check,
  CREATED,
  type FieldCheck,
  type KeyCheck,
  type ScanCheck,
  type Step,
  type StepResult,
  type Transaction,
} from '../reference/transaction.ts';
import type { Idempotency, KeyWrite, RequestFor } from '../request.ts';
import { JSON_TYPE, type RowKey, type Value } from '../schema.ts';
import { recordGet } from './reads.ts';
import { type Session, toRow } from './session.ts';
import { canonical } from '../canonical.ts';

/** The errors with which the data, and not a fault, can refuse a write. */
const MISFITS = ['HF_VALUE_NOT_INTEGER', 'HF_PATCH_FAILED', 'HF_KEY_NOT_FOUND'];
const REFUSALS = ['HF_PRECONDITION_FAILED', ...MISFITS, 'HF_NOT_UNIQUE', 'HF_CONFLICT'];

/** Sends a write once, with this idempotency key. */
type Send = (idempotencyKey: string | undefined) => Promise<WriteOutcome>;

/** Undefined: the write was not applied, and the error says nothing about the data. */
export function toOutcome(session: Session, failure: unknown): WriteOutcome | undefined {
  const { code, outcome, revision = 0, conflict } = session.explain(failure, ...REFUSALS);
  if (outcome !== 'not_applied') return { status: 'unknown' };
  if (code === 'HF_PRECONDITION_FAILED')
    return { status: 'decided', failedCheck: 0, results: [{ revision }] };
  if (MISFITS.includes(code)) return { status: 'not-integer' };
  if (code !== 'HF_NOT_UNIQUE') return undefined;
  return {
    status: 'not-unique',
    index: conflict?.index ?? '',
    key: conflict?.key && decodeUtf8(conflict.key),
  };
}

export function recordWrite(
  session: Session,
  operation: string,
  startMs: number,
  transaction: Transaction,
  outcome: WriteOutcome | undefined,
): void {
  if (outcome === undefined) return;
  session.record(operation, startMs, { type: 'write', transaction, outcome });
  if (outcome.status !== 'decided') return;
  if (outcome.revision !== undefined) session.knowledge.sawRevision(outcome.revision);
  const steps = outcome.failedCheck === undefined ? transaction.success : transaction.failure;
  outcome.results.forEach(({ revision = 0, value }, i) => {
    const step = steps[i];
    session.knowledge.sawRow(
      step,
      step.op === 'delete' ? 0 : revision,
      step.op === 'put' ? step.value : value,
    );
  });
}

/** Sends a write, then uses its idempotency key again as the request says. All of that is one entry of the history. */
async function sendAndFollowUp(
  session: Session,
  { operation, idempotency }: { readonly operation: string; readonly idempotency: Idempotency | undefined },
  transaction: Transaction<KeyCheck>,
  send: Send,
): Promise<void> {
  const startMs = session.clock.nowMs();
  const attempt = (): Promise<WriteOutcome | undefined> =>
    send(idempotency?.key).catch((error: unknown) => toOutcome(session, error));
  const first = await attempt();
  if (idempotency !== undefined && first?.status === 'unknown') {
    const second = await attempt();
    // A refusal by a unique index is not stored, so the first request can still be applied after it.
    const isFinal = second !== undefined && second.status !== 'not-unique';
    return recordWrite(session, operation, startMs, transaction, isFinal ? second : first);
  }
  recordWrite(session, operation, startMs, transaction, first);
  if (idempotency === undefined || first?.status !== 'decided' || first.revision === undefined) return;
  const steps = first.failedCheck === undefined ? transaction.success : transaction.failure;
  const written = steps.find(({ op }) => op !== 'get');
  if (written === undefined) return;
  await session.clock.sleep(idempotency.afterMs);
  const followUpMs = session.clock.nowMs();
  const fail = (summary: string, second: unknown): never => {
    throw violation('idempotency', summary, { idempotency, transaction, first, second });
  };
  if (idempotency.followUp === 'repeat') {
    const second = await attempt();
    if (second === undefined || second.status === 'unknown') return;
    if (canonical(second) !== canonical(first)) fail('A repeated request got another response.', second);
  } else if (idempotency.followUp === 'lookup') {
    const record = await session.attempt(session.client.operation(idempotency.key, session.call));
    if (record instanceof HoldfastError) return;
    if (record?.revision !== first.revision)
      fail('The lookup of an applied write does not name its revision.', record);
  } else {
    // An idempotency key is known in the range of its write, which only a write of one key determines.
    if (operation === 'transaction') return;
    const options = { idempotencyKey: idempotency.key, ...session.call };
    const reused = session.keyspace(written.keyspace).set(written.key, -1, options);
    const second = await session.attempt(reused, 'HF_IDEMPOTENCY_MISMATCH');
    if (!(second instanceof HoldfastError))
      fail('Another request was applied under a used idempotency key.', second);
  }
  session.recorder.answered(`idempotent ${idempotency.followUp}`, {
    startMs: followUpMs,
    endMs: session.clock.nowMs(),
  });
}

function toTransaction(write: KeyWrite): Transaction<KeyCheck> {
  const { keyspace, key, condition } = write;
  // The response to a failed condition has the current revision, like a read.
  const failure = [{ keyspace, key, op: 'get' } as const];
  return {
    checks: condition === undefined ? [] : [{ keyspace, key, ...condition }],
    success: [write],
    failure,
  };
}

function decided(result: Partial<StepResult>): WriteOutcome {
  return { status: 'decided', revision: result.revision, results: [result] };
}

/** The members of a response that the model predicts. */
function toStepResult(result: Written | Counted | Patched<Value>): Partial<StepResult> {
  const { revision } = result;
  if ('value' in result) return result.value === undefined ? { revision } : { revision, value: result.value };
  return result.existed === undefined ? { revision } : { revision, existed: result.existed };
}

export function toOperations({
  id,
  delta,
  mail,
  create,
}: Step & { readonly op: 'patch' }): readonly PatchOperation<Value>[] {
  const members = {
    id,
    updates: 0,
    updatedBy: 0,
    ...(create && CREATED),
    ...(mail !== undefined && { mail }),
  };
  return [
    { op: 'increment', path: '/a', value: delta },
    ...Object.entries(members).map(([name, value]) => ({ op: 'add', path: `/${name}`, value })),
  ] as readonly PatchOperation<Value>[];
}

function toWhere(
  { aMin, or }: FieldCheck,
  keyspace: RowKey['keyspace'],
): { readonly where: ReturnType<typeof sql> } {
  if (or === undefined) return { where: sql`a >= ${aMin}` };
  const text = `a >= $1 OR ${operandToSql(or.operand, keyspace)} BETWEEN $2 AND $3`;
  return { where: { text, parameters: [aMin, or.low, or.high] } };
}

function encodeWhere(check: FieldCheck, keyspace: RowKey['keyspace']): Uint8Array {
  const { text, parameters } = toWhere(check, keyspace).where;
  return encodeFieldCondition({ text, parameters: parameters.map((one) => JSON.stringify(one)) }, keyspace);
}

/** Uses the operations on bytes, because only they offer every condition with every write. */
export function writeKey(session: Session, request: RequestFor<'put'>): Promise<void> {
  const { write } = request;
  const { keyspace, condition, returnExisted } = write;
  const operation = {
    kind: OpKind[write.op === 'patch' ? 'put' : write.op],
    keyspace,
    key: utf8(write.key),
    returnExisted,
    ...(condition !== undefined &&
      ('revision' in condition
        ? { condition: Condition.revisionEquals, revision: condition.revision }
        : 'aMin' in condition
          ? { where: encodeWhere(condition, keyspace) }
          : { condition: condition.exists ? Condition.exists : Condition.absent })),
    ...(write.op === 'put' && {
      value: utf8(JSON.stringify(write.value)),
      contentType: utf8(write.contentType ?? JSON_TYPE),
      patchFlags: write.keepTtl && KEEP_TTL,
    }),
    ...(write.op === 'patch' && {
      value: utf8(JSON.stringify(toOperations(write))),
      contentType: utf8(JSON_TYPE),
      patchFlags: toPatchFlags({
        isJsonPatch: true,
        create: write.create,
        returning: 'new',
        hasTtl: write.ttlMs !== undefined,
      }),
    }),
    ...(write.op === 'increment' && { value: new Uint8Array(BigInt64Array.of(BigInt(write.delta)).buffer) }),
    ...(write.op !== 'delete' && { ttlMs: write.ttlMs }),
    ...session.call,
  } as KeyOperation;
  return sendAndFollowUp(session, request, toTransaction(write), async (key) => {
    const { revision, found, value } = await session.client.execute({
      ...operation,
      idempotencyKey: key === undefined ? undefined : utf8(key),
    });
    if (write.op === 'increment') return decided({ revision, value: decodeInt64(value) });
    if (write.op === 'patch')
      return decided({ revision, value: JSON.parse(decodeUtf8(value) ?? '') as Value });
    return decided(returnExisted === true ? { revision, existed: found } : { revision });
  });
}

export async function batch(
  session: Session,
  { items: drawn, idempotencyKey }: RequestFor<'batch'>,
): Promise<void> {
  const startMs = session.clock.nowMs();
  const calls = session.client.batch();
  // Each item keeps the part of its condition that the methods of a batch can express.
  const items = drawn.map((item, i) => {
    const { key } = item;
    const keyspace = session.keyspace(item.keyspace);
    if (item.op === 'get') {
      calls.get(keyspace, key, item.freshness);
      return item;
    }
    const { condition } = item;
    const ifRevision = condition !== undefined && 'revision' in condition ? condition.revision : undefined;
    const ifAbsent =
      item.op === 'put' && condition !== undefined && 'exists' in condition && !condition.exists;
    const named = { idempotencyKey: idempotencyKey && `${idempotencyKey}-${i}` };
    if (item.op === 'increment') {
      calls.increment(keyspace, key, item.delta, { ...named, ttlMs: item.ttlMs });
      return { ...item, condition: undefined };
    }
    if (item.op === 'patch') {
      // Other conditions become one on a field, which would otherwise be the rarest option of the API.
      const check = condition === undefined || 'aMin' in condition ? condition : { aMin: 1 };
      calls.patch(keyspace, key, toOperations(item), {
        ...named,
        ...(check && toWhere(check, item.keyspace)),
        create: item.create,
        ttlMs: item.ttlMs,
      });
      return { ...item, condition: check };
    }
    if (item.op === 'delete')
      calls.delete(keyspace, key, { ...named, ...(ifRevision !== undefined && { ifRevision }) });
    else {
      const options = { ...named, ttlMs: item.ttlMs, keepTtl: item.keepTtl, contentType: item.contentType };
      if (ifAbsent) calls.compareAndSet(keyspace, key, item.value, { ...options, ifAbsent });
      else if (ifRevision !== undefined)
        calls.compareAndSet(keyspace, key, item.value, { ...options, ifRevision });
      else calls.set(keyspace, key, item.value, { ...options, returnExisted: item.returnExisted });
    }
    return { ...item, condition: ifAbsent || ifRevision !== undefined ? condition : undefined };
  });
  const results: readonly unknown[] = await calls.send(session.call).catch((error: unknown) => {
    if (error instanceof BatchError) return error.results;
    throw error;
  });
  /** The revision of the last write of each key: operations on one key are applied in their order. */
  const written = new Map<string, number>();
  items.forEach((item, i) => {
    const result = results[i];
    const name = `${item.keyspace}/${item.key}`;
    if (item.op === 'get') {
      if (result instanceof HoldfastError) return void session.explain(result);
      const { freshness } = item;
      const isStrong = freshness.revision === undefined && (freshness.consistency ?? 'strong') === 'strong';
      const ordered = isStrong ? { ...freshness, minRevision: written.get(name) ?? 0 } : freshness;
      return recordGet(session, 'batch', startMs, item, ordered, result as Item<Value> | undefined);
    }
    const outcome = batchOutcome(session, result as HoldfastError | Written | Counted | SwapResult);
    if (outcome?.status === 'decided' && outcome.revision !== undefined) {
      if (outcome.revision <= (written.get(name) ?? 0)) {
        throw violation('batch-order', 'Two writes of one key in a batch were reordered.', {
          items,
          results,
        });
      }
      written.set(name, outcome.revision);
    }
    recordWrite(session, 'batch', startMs, toTransaction(item), outcome);
  });
}

function batchOutcome(
  session: Session,
  result: HoldfastError | Written | Counted | SwapResult,
): WriteOutcome | undefined {
  if (result instanceof HoldfastError) return toOutcome(session, result);
  if (!('swapped' in result)) return decided(toStepResult(result));
  const { revision } = result;
  return result.swapped
    ? decided({ revision })
    : { status: 'decided', failedCheck: 0, results: [{ revision }] };
}

export function transaction(session: Session, request: RequestFor<'transaction'>): Promise<void> {
  const { checks, success, failure } = request.transaction;
  return sendAndFollowUp(session, request, request.transaction, async (idempotencyKey) => {
    const atomic = session.keyspace('docs').atomic();
    const within = ({ keyspace }: Step | KeyCheck): Atomic<Value> => atomic.in(session.keyspace(keyspace));
    for (const { keyspace, key, ...condition } of checks)
      atomic
        .in(session.keyspace(keyspace))
        .check(key, 'aMin' in condition ? toWhere(condition, keyspace) : condition);
    for (const step of success) addStep(within(step), step);
    for (const step of failure) within(step).otherwise((steps) => addStep(steps, step));
    const { revision, failedCheck, results } = await atomic.commit({ idempotencyKey, ...session.call });
    const steps = failedCheck === undefined ? success : failure;
    if (results.length !== steps.length) {
      throw violation('write', 'A transaction has not one result for each step.', {
        request,
        failedCheck,
        results,
      });
    }
    const toResult = (result: unknown, i: number): Partial<StepResult> => {
      if (steps[i].op !== 'get') return toStepResult(result as Written | Counted);
      return result === undefined ? { revision: 0 } : toRow(result as StoredItem<Value>);
    };
    // Over HTTP, the response to a failed check has no revision unless there are steps for that case.
    const named = steps.length === 0 ? undefined : revision;
    return { status: 'decided', revision: named, failedCheck, results: results.map(toResult) };
  });
}

function toInsert({ keyspace, key }: RowKey, value: Value): ReturnType<typeof sql> {
  return { text: `INSERT INTO ${keyspace} (_key, _value) VALUES ($1, $2)`, parameters: [key, value] };
}

/** An `INSERT` is a put of a key that must have no value. */
export async function insertRow(session: Session, request: RequestFor<'insert statement'>): Promise<void> {
  const { operation, keyspace, key, value } = request;
  const startMs = session.clock.nowMs();
  const outcome = await session.client
    .query(toInsert(request, value), undefined, session.call)
    .all()
    .then(
      (): WriteOutcome => ({ status: 'decided', results: [] }),
      (error: unknown): WriteOutcome | undefined => {
        // The error of a statement has no revision.
        const { code, outcome: known } = session.explain(error, ...REFUSALS);
        if (known !== 'not_applied') return { status: 'unknown' };
        return code === 'HF_PRECONDITION_FAILED'
          ? { status: 'decided', failedCheck: 0, results: [] }
          : undefined;
      },
    );
  const success = [{ keyspace, key, op: 'put', value } as const];
  recordWrite(
    session,
    operation,
    startMs,
    { checks: [{ keyspace, key, exists: false }], success, failure: [] },
    outcome,
  );
}

type StepBuilder = Parameters<Parameters<Atomic<Value>['otherwise']>[0]>[0];

function addStep(steps: Atomic<Value> | StepBuilder, step: Step): void {
  if (step.op === 'get') steps.get(step.key);
  else if (step.op === 'delete') steps.delete(step.key);
  else if (step.op === 'put')
    steps.set(step.key, step.value, {
      ttlMs: step.ttlMs,
      keepTtl: step.keepTtl,
      contentType: step.contentType,
    });
  else if (step.op === 'patch')
    steps.patch(step.key, toOperations(step), { ttlMs: step.ttlMs, create: step.create, returning: 'new' });
  else if (step.op === 'increment') steps.increment(step.key, step.delta, { ttlMs: step.ttlMs });
}

/** Records the last run of the function as a transaction whose checks are its reads. Earlier runs must have no effect. */
export async function interactiveTransaction(
  session: Session,
  request: RequestFor<'interactive transaction'>,
): Promise<void> {
  const startMs = session.clock.nowMs();
  const { scan, query } = request;
  let last: Transaction | undefined;
  const thrown = new Error('the function of the transaction has thrown');
  const ended: WriteOutcome = { status: 'decided', results: [] };
  const outcome = await session.client
    .transaction(async (tx) => {
      last = undefined;
      const checks: Check[] = [];
      const success: (Step & { readonly op: 'put' })[] = [];
      const runQuery = async ({ select, pauseMs }: NonNullable<typeof query>): Promise<void> => {
        checks.push({ select, pending: [...success], answer: await tx.query(selectToSql(select)) });
        await session.clock.sleep(pauseMs);
      };
      if (query?.seesWrites === false) await runQuery(query);
      for (const { keyspace, key } of request.reads) {
        const select = {
          text: `SELECT _revision AS revision, _value AS value FROM ${keyspace} WHERE _key = $1`,
          parameters: [key],
        };
        const item = request.usesSql
          ? (await tx.query<Pick<StoredItem<Value>, 'revision' | 'value'>>(select)).at(0)
          : await tx.in(session.keyspace(keyspace)).get(key);
        checks.push({ keyspace, key, revision: item?.revision ?? 0 });
        if (item !== undefined) checks.push({ keyspace, key, value: item.value });
      }
      if (scan !== undefined) {
        const { keyspace, rows: rowsMax, ...bounds } = scan;
        const iterator = tx.in(session.keyspace(keyspace)).scan(bounds);
        const rows: ScanCheck['rows'][number][] = [];
        while (rows.length < rowsMax) {
          const { done, value } = await iterator.next();
          if (done === true) break;
          rows.push({ key: value.key, revision: value.revision });
        }
        const end = rows.length < rowsMax ? bounds.end : `${rows.at(-1)?.key}\0`;
        checks.push({ keyspace, ...bounds, end, rows });
      }
      for (const { keyspace, key, document } of request.writes) {
        const value = { ...document, id: session.knowledge.nextId() };
        if (request.usesSql) {
          await tx.query({ text: `DELETE FROM ${keyspace} WHERE _key = $1`, parameters: [key] });
          await tx.query(toInsert({ keyspace, key }, value));
        } else {
          tx.in(session.keyspace(keyspace)).set(key, value);
        }
        success.push({ keyspace, key, op: 'put', value });
      }
      if (query?.seesWrites === true) await runQuery(query);
      last = { checks, success: request.throws ? [] : success, failure: [] };
      if (request.throws) throw thrown;
    }, session.call)
    .then(
      () => {
        if (!request.throws) return ended;
        throw violation('write', 'A transaction has not passed on the exception of its function.', {
          request,
        });
      },
      (error: unknown) => (error === thrown ? ended : toOutcome(session, error)),
    );
  if (last !== undefined) recordWrite(session, request.operation, startMs, last, outcome);
}
