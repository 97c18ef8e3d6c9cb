import { findJsonProblem, skipSpace, skipValue } from '@holdfast/json';
import { HoldfastError, isPatchedPut, PatchFlag, SMALL_TRANSACTION_STEPS_MAX } from '@holdfast/wire';
import { WorkBudget } from '../value/work-budget.ts';
import { applyAssignment, applyOperation, type FindPrecision } from './json-patch.ts';
import { parseJsonPatch } from './json-patch-parser.ts';
import { EMPTY_OBJECT } from './json-text.ts';
import { applyMergePatch, parseMergePatch } from './merge-patch.ts';
import { PatchError } from './patch-error.ts';

// Replicas apply patches when they apply a log entry. So the results of this folder, the failures and the charged steps included,
// are part of the format of commands, and must be the same in every release: see ADR 0142.

/**
 * Most steps for the patches of one transaction in one range, and as many for its conditions on fields. An operation of a JSON
 * Patch needs one to three steps for each byte of the document, and storing the result needs 12.
 */
export const DOCUMENT_STEPS_MAX = 2 ** 26;
/**
 * The same for a list of more than 1,100 steps.
 *
 * With more, its changes might not fit into one frame of a watch.
 */
export const LARGE_DOCUMENT_STEPS_MAX = 5 * 2 ** 24;
/** Steps for each byte that a patch stores. They also limit the patched documents of a transaction to about 5 MiB. */
export const STORED_BYTE_STEPS = 12;
/** Steps to check and parse one byte of a patch. */
const PATCH_BYTE_STEPS = 4;

/** The version of commands that has added the operation `assign`, and puts with a patch. */
export const ASSIGN_VERSION = 7;

/** The budget for the patches of a transaction, or for its conditions on fields. @param count of those steps or checks */
export function createDocumentBudget(subject: string, count = 1): WorkBudget {
  return new WorkBudget(
    subject,
    count > SMALL_TRANSACTION_STEPS_MAX ? LARGE_DOCUMENT_STEPS_MAX : DOCUMENT_STEPS_MAX,
  );
}

/**
 * Applies a patch completely or not at all. It yields where its caller can pause.
 *
 * @param json the document; undefined: there is none, and the patch begins with an empty object
 * @param flags `PatchFlag`s, of which `jsonPatch`, `replaces` and `patchedPut` matter here
 * @param bytesMax the limit of the document, which holds after every operation that makes it longer
 * @param isValid the document is known to be JSON. That saves time, and no steps
 * @returns the new document, which can be a view of an argument
 * @throws PatchError, CostError. Nothing else is thrown for any bytes
 */
export function* applyPatch(
  json: Uint8Array | undefined,
  patch: Uint8Array,
  flags: number,
  bytesMax: number,
  budget: WorkBudget,
  findPrecision: FindPrecision,
  isValid = false,
): Generator<undefined, Uint8Array, undefined> {
  const checkSize = ({ length }: Uint8Array): void => {
    if (length > bytesMax)
      throw new PatchError('too-large', `the value would have ${length} bytes, the limit is ${bytesMax}`);
  };
  if ((flags & PatchFlag.replaces) !== 0 && !isPatchedPut(flags)) {
    checkSize(patch);
    return patch;
  }
  let document = json ?? EMPTY_OBJECT;
  budget.charge(PATCH_BYTE_STEPS * patch.length + document.length);
  if (!isWellFormed(patch)) throw new PatchError('malformed', 'the patch is not JSON');
  if (!isValid && !isWellFormed(document)) throw new PatchError('inapplicable', 'the value is not JSON');
  if ((flags & PatchFlag.jsonPatch) === 0) {
    document = yield* applyMergePatch(document, parseMergePatch(patch), patch.length, budget);
  } else {
    for (const [position, operation] of parseJsonPatch(patch).entries()) {
      yield;
      try {
        const before = document.length;
        document =
          operation.op === 'assign'
            ? yield* applyAssignment(document, json !== undefined || position > 0, operation, budget)
            : applyOperation(document, operation, budget, findPrecision);
        if (document.length > before) checkSize(document);
      } catch (error) {
        if (!(error instanceof PatchError)) throw error;
        throw new PatchError(error.failure, `operation ${position} (${operation.op}): ${error.message}`);
      }
    }
  }
  checkSize(document);
  budget.charge(STORED_BYTE_STEPS * document.length);
  return document;
}

/**
 * Rejects a patch that no document would accept, before it is sent.
 *
 * @param flags `PatchFlag`s
 * @throws HoldfastError `HF_BAD_REQUEST`
 */
export function checkPatch(patch: Uint8Array, flags: number): void {
  try {
    const problem = findJsonProblem(patch);
    if (problem !== undefined) throw new PatchError('malformed', `the patch is not valid JSON: ${problem}`);
    if ((flags & PatchFlag.jsonPatch) === 0) parseMergePatch(patch);
    else parseJsonPatch(patch);
  } catch (error) {
    throw error instanceof PatchError
      ? new HoldfastError('HF_BAD_REQUEST', { detail: error.message })
      : error;
  }
}

/** The oldest version of commands whose replicas can apply a patch. */
export function findPatchVersion(patch: Uint8Array, flags: number): number {
  if (isPatchedPut(flags)) return ASSIGN_VERSION;
  if ((flags & PatchFlag.jsonPatch) === 0 || !isWellFormed(patch)) return 0;
  try {
    return parseJsonPatch(patch).some(({ op }) => op === 'assign') ? ASSIGN_VERSION : 0;
  } catch (error) {
    if (error instanceof PatchError) return 0;
    throw error;
  }
}

function isWellFormed(json: Uint8Array): boolean {
  const end = skipValue(json, skipSpace(json, 0, json.length), json.length, 0);
  return end > 0 && skipSpace(json, end, json.length) === json.length;
}
