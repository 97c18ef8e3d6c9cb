/** What the pending steps of a transaction make of a row, for its own later reads. The commit evaluates them again (ADR 0174). */
import {
  applyPatch,
  CostError,
  createDocumentBudget,
  type Pacing,
  PatchError,
  type Row,
  StatementPatcher,
} from '@holdfast/expression';
import { decodeInt64, EMPTY_BYTES, equalBytes, keyText, utf8 } from '@holdfast/io';
import type { RequestedStep } from '@holdfast/transport';
import {
  type ErrorCode,
  HoldfastError,
  isJsonType,
  isPatchedPut,
  isStatementStep,
  OpKind,
  parseCounter,
  PatchFlag,
  U64_TYPE,
  VALUE_BYTES_MAX,
} from '@holdfast/wire';

/** The encoded value of a key, with its media type as UTF-8. */
export interface Content {
  readonly value: Uint8Array;
  readonly contentType: Uint8Array;
}

const JSON_TYPE = utf8('application/json');
/** Steps to parse and to write one byte of a document. */
const PATCH_BYTE_STEPS = 8;

const PATCH_CODES: Readonly<Record<PatchError['failure'], ErrorCode>> = {
  malformed: 'HF_BAD_REQUEST',
  inapplicable: 'HF_PATCH_FAILED',
  'test-failed': 'HF_PATCH_TEST_FAILED',
  'too-large': 'HF_VALUE_TOO_LARGE',
};

/** Whether the result of a step depends on the value before it. */
export function isRelativeStep({ kind, patchFlags }: Pick<RequestedStep, 'kind' | 'patchFlags'>): boolean {
  if (patchFlags === undefined) return kind === OpKind.increment;
  return (patchFlags & PatchFlag.replaces) === 0 || isPatchedPut(patchFlags);
}

/**
 * The value of a key after any step but a statement; undefined if it has none.
 *
 * @throws HoldfastError with the code with which a data node would refuse the step
 */
export function applyStep(old: Content | undefined, step: RequestedStep): Content | undefined {
  const { kind, value = EMPTY_BYTES, contentType = EMPTY_BYTES } = step;
  if (kind === OpKind.increment) return incrementContent(old, decodeInt64(value));
  if (isPatchedPut(step.patchFlags)) {
    const document = old !== undefined && isJsonType(keyText(old.contentType)) ? old : undefined;
    return { value: patchContent(document, step).value, contentType };
  }
  if (isRelativeStep(step)) return patchContent(old, step);
  return kind === OpKind.delete ? undefined : { value, contentType };
}

/**
 * A row after the steps of its key. It has the revision 0, and the expiry of the stored row.
 *
 * @throws HoldfastError as {@link applyStep}
 */
export async function applySteps(
  stored: Row | undefined,
  steps: readonly RequestedStep[],
  pacing: Pacing,
): Promise<Row | undefined> {
  let row = stored;
  for (const step of steps) {
    if (pacing.isOver) await pacing.wait();
    const old = row && { value: row.bytes.subarray(row.start, row.end), contentType: utf8(row.contentType) };
    if (isRelativeStep(step)) pacing.charge(PATCH_BYTE_STEPS * (old?.value.length ?? 0));
    const next = isStatementStep(step) ? await applyStatement(row, step, pacing) : applyStep(old, step);
    row = next && {
      key: step.key,
      revision: 0,
      contentType: keyText(next.contentType),
      expiresAtMs: row?.expiresAtMs ?? 0,
      lease: row?.lease,
      bytes: next.value,
      start: 0,
      end: next.value.length,
      epoch: 0,
    };
  }
  return row;
}

async function applyStatement(
  row: Row | undefined,
  { key, value = EMPTY_BYTES }: RequestedStep,
  pacing: Pacing,
): Promise<Content | undefined> {
  const effect = await new StatementPatcher(createDocumentBudget('the statement'), pacing)
    .apply(value, key, row, VALUE_BYTES_MAX)
    .catch(throwRefusal);
  if (effect.kind === 'delete') return undefined;
  const isNew = effect.kind === 'put' && effect.isReplaced;
  const document = effect.kind === 'put' ? effect.document : row?.bytes.subarray(row.start, row.end);
  return document && { value: document, contentType: isNew || !row ? JSON_TYPE : utf8(row.contentType) };
}

function throwRefusal(error: unknown): never {
  if (!(error instanceof PatchError || error instanceof CostError)) throw error;
  const code = error instanceof PatchError ? PATCH_CODES[error.failure] : 'HF_QUERY_TOO_LARGE';
  throw new HoldfastError(code, { detail: error.message });
}

function patchContent(
  old: Content | undefined,
  { value: patch = EMPTY_BYTES, patchFlags = 0 }: Pick<RequestedStep, 'value' | 'patchFlags'>,
): Content {
  if (old === undefined && (patchFlags & PatchFlag.creates) === 0)
    throw new HoldfastError('HF_KEY_NOT_FOUND', { detail: 'the key has no value to patch' });
  const contentType = old?.contentType ?? JSON_TYPE;
  if (!isJsonType(keyText(contentType)))
    throw new HoldfastError(PATCH_CODES.inapplicable, {
      detail: 'the content type of the value is not JSON',
    });
  try {
    const work = applyPatch(
      old?.value,
      patch,
      patchFlags,
      VALUE_BYTES_MAX,
      createDocumentBudget('the patch'),
      () => 'operands',
    );
    let step = work.next();
    while (step.done !== true) step = work.next();
    return { value: step.value, contentType };
  } catch (error) {
    return throwRefusal(error);
  }
}

function incrementContent(old: Content | undefined, delta: number): Content {
  const counter = (old === undefined ? 0 : (parseCounter(old.value) ?? Number.NaN)) + delta;
  const isUnsigned = old !== undefined && equalBytes(old.contentType, U64_TYPE);
  if (!Number.isSafeInteger(counter) || (isUnsigned && counter < 0))
    throw new HoldfastError('HF_VALUE_NOT_INTEGER');
  return { value: utf8(String(counter)), contentType: isUnsigned ? old.contentType : JSON_TYPE };
}
