import {
  base64,
  base64Url,
  decodeInt64,
  EMPTY_BYTES,
  encodeInt64,
  utf8,
  decodeUtf8,
  equalBytes,
  keyText,
} from '@holdfast/io';
import { JsonReader, skipDistinct } from '@holdfast/json';
import { decodeFieldCondition } from '@holdfast/query';
import { withParameters } from './rest-parameters.ts';
import {
  listQueueSteps,
  type Operation,
  type RequestedCheck,
  type RequestedStep,
  type TransactionRequest,
} from '@holdfast/transport';
import {
  Condition,
  findResultStep,
  isStatementStep,
  findRetryOf,
  findReturned,
  isStepKind,
  OpKind,
  isPatchedPut,
  PatchFlag,
  type StepResult,
  allSteps,
  type TransactionAnswer,
} from '@holdfast/wire';
import { coordinatedMembers } from './rest-coordinated.ts';
import { jsonIn, type JsonObject } from './rest-problem.ts';
import { readShownValue } from './rest-value.ts';

const JSON_TYPE = utf8('application/json');
/** Such a key is sent as text, which is shorter than base64 and costs both sides less. */
const UNESCAPED_KEY = /^[ !#-[\]-~]+$/;

/** Why a transaction is not possible through a gateway, or undefined. */
export function missingInTransaction({ transaction, keyspace }: Operation): string | undefined {
  if (transaction === undefined) return undefined;
  const steps = allSteps(transaction);
  const { fences = [] } = transaction;
  if (
    [...transaction.checks, ...steps, ...fences, ...listQueueSteps(transaction)].some(
      (part) => typeof (part.keyspace ?? keyspace) !== 'string',
    )
  )
    return 'keyspaces by number';
  if (steps.some(({ kind, value }) => kind === OpKind.increment && !Number.isSafeInteger(readDelta(value))))
    return 'increments beyond 2^53';
  if (findResultStep(transaction) !== undefined) return 'result steps';
  if (steps.some(({ kind }) => isStepKind(kind))) return 'steps of Deno KV';
  if (steps.some(({ kind, lease }) => lease !== undefined && kind === OpKind.delete))
    return 'deletions that depend on a lease';
  if (transaction.checks.some(({ isOptimistic }) => isOptimistic === true)) return 'optimistic checks';
  if (transaction.checks.some(({ isRequired }) => isRequired === true)) return 'required checks';
  const isOfInterval = ({ condition, sealed }: RequestedCheck): boolean =>
    condition === Condition.sameRows || (condition === Condition.sameMatches && sealed === undefined);
  if (transaction.checks.some(isOfInterval)) return 'checks of intervals';
  if (transaction.checks.some(({ condition }) => condition === Condition.sameAnswer))
    return 'unsealed checks of statements';
  return undefined;
}

/** The body of `POST /v1/transactions`. Always has `else`, so that a failed check is not an error. */
export function transactionBody({ transaction, keyspace }: Operation): string {
  const { checks, success, failure } = transaction as TransactionRequest;
  const steps = (list: readonly RequestedStep[]): string =>
    `[${list.map((step) => formatStep(step, keyspace)).join(',')}]`;
  const checked = checks.map((check) => {
    if (check.sealed !== undefined) return JSON.stringify({ reads: check.sealed });
    return check.condition === Condition.matches
      ? withCondition(toPlaceJson(check, keyspace), check.value)
      : `{${formatPlace(check, keyspace)},${formatCheck(check)}}`;
  });
  const retryOf = findRetryOf(checks);
  const retry = retryOf === undefined ? '' : `"retry_of":${retryOf},`;
  return `{${retry}"checks":[${checked.join(',')}],"then":${steps(success)},"else":${steps(failure)}${coordinatedMembers(transaction as TransactionRequest)}}`;
}

/** The value of a plain put is sent as JSON where that keeps its bytes, which costs both sides less than base64. */
function formatStep(step: RequestedStep, keyspace: Operation['keyspace']): string {
  const { kind, value = EMPTY_BYTES, contentType = EMPTY_BYTES, patchFlags, ttlMs, lease } = step;
  const isPlain =
    kind === OpKind.put && (patchFlags ?? ttlMs ?? lease) === undefined && equalBytes(contentType, JSON_TYPE);
  const text =
    isPlain && skipDistinct(value, 0, value.length, 0) === value.length ? decodeUtf8(value) : undefined;
  if (text === undefined) return JSON.stringify(toStepsJson([step], keyspace)[0]);
  return `{${formatPlace(step, keyspace)},"op":"put","value":${text}}`;
}

export function toStepsJson(
  steps: readonly RequestedStep[],
  keyspace: Operation['keyspace'],
): readonly JsonObject[] {
  return steps.map((step) => ({ ...toPlaceJson(step, keyspace), ...stepJson(step) }));
}

/** The text of an object that is not empty, with a condition on fields if there is one. */
export function withCondition(json: JsonObject, where: Uint8Array | undefined): string {
  if (where === undefined) return JSON.stringify(json);
  const condition = decodeFieldCondition(where);
  return withParameters({ ...json, where: condition.text }, condition);
}

function toPlaceJson(
  part: RequestedCheck | RequestedStep,
  byDefault: Operation['keyspace'],
): Pick<Operation, 'keyspace'> & Readonly<Partial<Record<'key' | 'key_base64url', string>>> {
  const keyspace = part.keyspace ?? byDefault;
  const key = keyText(part.key);
  // Gateways take the step of a statement only in the form in which they have returned it.
  const isText = UNESCAPED_KEY.test(key) && !('kind' in part && isStatementStep(part));
  return isText ? { keyspace, key } : { keyspace, key_base64url: base64Url(part.key) };
}

/** The members of {@link toPlaceJson}, whose keys need no escapes. */
function formatPlace(part: RequestedCheck | RequestedStep, byDefault: Operation['keyspace']): string {
  const { keyspace, key, key_base64url: encoded } = toPlaceJson(part, byDefault);
  return `"keyspace":${JSON.stringify(keyspace)},${key === undefined ? `"key_base64url":"${encoded}"` : `"key":"${key}"`}`;
}

function formatCheck({ condition, revision = 0, value = EMPTY_BYTES }: RequestedCheck): string {
  if (condition === Condition.valueEquals) return `"base64":"${base64(value)}"`;
  if (condition === Condition.exists) return '"exists":true';
  // No version has revision 0.
  return condition === Condition.absent || revision === 0
    ? '"exists":false'
    : `"revision":${JSON.stringify(revision)}`;
}

/** A step without its key, as a transaction and a batch have it. */
export function stepJson({
  kind,
  value = EMPTY_BYTES,
  contentType = EMPTY_BYTES,
  ttlMs,
  patchFlags,
  lease,
}: RequestedStep | Operation): JsonObject {
  if (kind === OpKind.delete) return { op: 'delete' };
  const expiry = { ttl_ms: ttlMs === 'never' ? 0 : ttlMs, lease };
  if (kind === OpKind.increment) return { op: 'increment', delta: readDelta(value), ...expiry };
  if (kind === OpKind.get) return { op: 'get' };
  if (patchFlags === PatchFlag.statement) return { op: 'evaluate', base64: base64(value) };
  if (patchFlags !== undefined && (patchFlags & PatchFlag.replaces) === 0) {
    return {
      op: (patchFlags & PatchFlag.jsonPatch) === 0 ? 'merge' : 'patch',
      base64: base64(value),
      create: (patchFlags & PatchFlag.creates) !== 0,
      return: findReturned({ patchFlags }),
      ...expiry,
    };
  }
  return {
    op: 'put',
    keep_ttl: ((patchFlags ?? 0) & PatchFlag.keepsExpiry) !== 0 || undefined,
    patch: isPatchedPut(patchFlags) || undefined,
    base64: base64(value),
    content_type: String.fromCharCode(...contentType),
    ...expiry,
  };
}

/** The response of a gateway to a transaction. */
export interface TransactionResult {
  readonly succeeded: boolean;
  readonly answer: TransactionAnswer;
}

/** @returns undefined when the body is not that of a gateway. */
export function readTransaction({ transaction }: Operation, body: Uint8Array): TransactionResult | undefined {
  if (transaction === undefined) return undefined;
  try {
    const reader = new JsonReader(body);
    let succeeded: unknown;
    let failedCheck: unknown;
    const sources: string[] = [];
    reader.object((name) => {
      if (name === 'succeeded') succeeded = reader.value();
      else if (name === 'failed_check') failedCheck = reader.value();
      else if (name === 'results') reader.array(() => sources.push(reader.source()));
    });
    reader.end();
    if (typeof succeeded !== 'boolean') return undefined;
    const steps = succeeded ? transaction.success : transaction.failure;
    if (sources.length !== steps.length) return undefined;
    const results: StepResult[] = [];
    for (const [i, step] of steps.entries()) {
      // The puts of a batch usually have the same result.
      const isSame =
        i > 0 && sources[i] === sources[i - 1] && isPlainWrite(step) && isPlainWrite(steps[i - 1]);
      results.push(isSame ? results[i - 1] : readStep(step, sources[i]));
    }
    const answer = { failedCheck: typeof failedCheck === 'number' ? failedCheck : undefined, results };
    return { succeeded, answer };
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

function isPlainWrite({ kind, patchFlags }: RequestedStep): boolean {
  return kind === OpKind.put && patchFlags === undefined;
}

/** @throws SyntaxError for an invalid result of the step. */
function readStep(step: RequestedStep, source: string): StepResult {
  const { kind } = step;
  const result = jsonIn(source) ?? {};
  if (kind === OpKind.get) {
    if (result['found'] === false) return NOTHING;
    const { value, contentType, revision, expiresAtMs, lease } = readShownValue(new JsonReader(utf8(source)));
    if (revision === 0) throw new SyntaxError('a value without revision');
    return { found: true, revision, value, contentType, expiresAtMs, lease };
  }
  const { revision, existed, value } = result;
  if (!Number.isSafeInteger(revision)) throw new SyntaxError('a write without revision');
  if (findReturned(step) !== undefined)
    return { ...readShownValue(new JsonReader(utf8(source))), found: existed === true };
  const isIncrement = kind === OpKind.increment;
  if (isIncrement && !Number.isFinite(value)) throw new SyntaxError('a counter without value');
  return {
    ...NOTHING,
    revision: Number(revision),
    found: existed === true,
    value: isIncrement ? counterBytes(Number(value)) : EMPTY_BYTES,
  };
}

const NOTHING: StepResult = {
  revision: 0,
  found: false,
  value: EMPTY_BYTES,
  contentType: EMPTY_BYTES,
  expiresAtMs: 0,
};

/** The number to add, from its eight bytes. */
export function readDelta(value: Uint8Array = EMPTY_BYTES): number {
  return value.length === 8 ? decodeInt64(value) : Number.NaN;
}

export function counterBytes(value: number): Uint8Array {
  return encodeInt64(Math.trunc(value) || 0);
}
