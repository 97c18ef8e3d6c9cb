/** Patches and increments as an interactive transaction computes them: in the client, so that its later reads see the result. */
import { applyPatch, CostError, createDocumentBudget, PatchError } from '@holdfast/expression';
import { EMPTY_BYTES, equalBytes, keyText, utf8 } from '@holdfast/io';
import type { RequestedStep } from '@holdfast/transport';
import {
  type ErrorCode,
  HoldfastError,
  isJsonType,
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

const PATCH_CODES: Readonly<Record<PatchError['failure'], ErrorCode>> = {
  malformed: 'HF_BAD_REQUEST',
  inapplicable: 'HF_PATCH_FAILED',
  'test-failed': 'HF_PATCH_TEST_FAILED',
  'too-large': 'HF_VALUE_TOO_LARGE',
};

/** @throws HoldfastError with the code with which a data node would refuse the patch */
export function patchContent(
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
    );
    let step = work.next();
    while (step.done !== true) step = work.next();
    return { value: step.value, contentType };
  } catch (error) {
    if (!(error instanceof PatchError || error instanceof CostError)) throw error;
    const code = error instanceof PatchError ? PATCH_CODES[error.failure] : 'HF_QUERY_TOO_LARGE';
    throw new HoldfastError(code, { detail: error.message });
  }
}

/** @throws HoldfastError `HF_VALUE_NOT_INTEGER` */
export function incrementContent(
  old: Content | undefined,
  delta: number,
): Content & { readonly counter: number } {
  const counter = (old === undefined ? 0 : (parseCounter(old.value) ?? Number.NaN)) + delta;
  const isUnsigned = old !== undefined && equalBytes(old.contentType, U64_TYPE);
  if (!Number.isSafeInteger(counter) || (isUnsigned && counter < 0))
    throw new HoldfastError('HF_VALUE_NOT_INTEGER');
  return { counter, value: utf8(String(counter)), contentType: isUnsigned ? old.contentType : JSON_TYPE };
}
