import { briefBytes, copyBriefly, EMPTY_BYTES, keyText, loadU32, utf8 } from '@holdfast/io';
import {
  applyPatch,
  CostError,
  DOCUMENT_STEPS_MAX,
  type FindPrecision,
  givesSameAnswer,
  matchesCondition,
  MismatchError,
  type Pacing,
  PatchError,
  type Row,
  StatementPatcher,
  TYPED_VERSION,
  type WorkBudget,
  ProgramError,
} from '@holdfast/expression';
import { describeViolation, isJsonType, PatchFlag, FINGERPRINT_BYTES, readSeenAnswer } from '@holdfast/wire';
import type { CommandVersion } from '../../../base/format-version.ts';
import {
  isMarkedPlainJson,
  markPlainJson,
  readStoredValue,
  storedValueBytes,
  writeStoredValue,
} from '../../../base/stored-value.ts';
import { decodeKeyspaceId, decodeUserKey } from '../../../base/tree-keys.ts';
import { ConditionKind, MutationKind, PATCH_HEAD_BYTES } from '../../../log/commands/command.ts';
import { finish, type Work } from '../indexes/paced-work.ts';
import { RowValidator } from '../schemas/row-validator.ts';
import type { AtomicMutation, Step } from './atomic-mutation.ts';
import type { LiveVersion } from './command-overlay.ts';
import { type DocumentVerdict, type MutationOutcome, refused } from './outcome.ts';
import type { PlannedWrite } from './planned-write.ts';

/**
 * Steps for patches, conditions on fields and schemas after which a command postpones further ones. A patch of a few bytes can read and write
 * a whole document, and the leader cannot know its size at that position of the log. So this limits the time and the memory of a
 * command, which its own size does not.
 */
const COMMAND_DOCUMENT_STEPS = 2 ** 24;

/** The beginning of a reason that is about a check, and not about a step. */
export const OF_CONDITION = 'a condition: ';

/** The effect of a patch. Both are stored values. */
export interface Patched {
  readonly stored: Uint8Array;
  /** The version that the caller has asked for, if there is one. */
  readonly returned: Uint8Array | undefined;
}

/** The effect of a step that is a statement. */
export interface Evaluated {
  readonly isChanged: boolean;
  /** The new stored value; undefined for a deletion, and if nothing is changed. */
  readonly stored: Uint8Array | undefined;
  /** The version that the caller has asked for, if there is one. */
  readonly returned: LiveVersion | undefined;
}

const JSON_TYPE = utf8('application/json');

/** Evaluates the patches, the conditions on fields and the schemas of one command after the other, with pauses. */
export class DocumentWork {
  /** Follows the descriptor. */
  validator: RowValidator = new RowValidator(undefined);
  readonly #pacing: Pacing;
  #nowMs = 0;
  #version: CommandVersion = 0;
  /** Of the current command. Equal on all replicas. */
  #steps = 0;

  constructor(pacing: Pacing) {
    this.#pacing = pacing;
  }

  /** A command begins. @param nowMs its time */
  begin(nowMs: number, version: CommandVersion): this {
    this.#version = version;
    this.#nowMs = nowMs;
    this.#steps = 0;
    return this;
  }

  /** Resolves in a later turn of the event loop. */
  pause(): Promise<void> {
    return this.#pacing.wait();
  }

  /** The first mutation of a command is never postponed, so that every one is applied eventually. */
  findRefusal({ checks, success, failure }: AtomicMutation): 'postponed' | undefined {
    if (this.#steps < COMMAND_DOCUMENT_STEPS) return undefined;
    const isConcerned = ({ kind, condition, key }: Step): boolean =>
      kind === MutationKind.patch ||
      condition === ConditionKind.matches ||
      condition === ConditionKind.sameAnswer ||
      this.validator.has(decodeKeyspaceId(key));
    return [checks, success, failure].some((steps) => steps.some(isConcerned)) ? 'postponed' : undefined;
  }

  /** Whether the expression of a check is true, or the refusal of its transaction. */
  matches(
    { key, value }: Step,
    live: LiveVersion,
    budget: WorkBudget,
  ): boolean | MutationOutcome | Promise<boolean | MutationOutcome> {
    const stored = toRow(key, live);
    const row = stored && { ...stored, lease: undefined };
    const before = budget.steps;
    let result: boolean | MutationOutcome;
    try {
      result = matchesCondition(value.subarray(FINGERPRINT_BYTES), row, this.#nowMs, budget, this.#version);
    } catch (error) {
      if (!(error instanceof ProgramError || error instanceof CostError || error instanceof MismatchError))
        throw error;
      // Work that ends at a limit has not been charged.
      this.#steps += COMMAND_DOCUMENT_STEPS / 4;
      result = refusal(
        error instanceof CostError ? 'too-costly' : 'invalid-condition',
        OF_CONDITION + error.message,
      );
    }
    this.#steps += budget.steps - before;
    this.#pacing.charge(typeof result === 'boolean' ? budget.steps - before : COMMAND_DOCUMENT_STEPS);
    return this.#pacing.isOver ? this.#pacing.wait().then(() => result) : result;
  }

  /** Whether a check with a `SeenAnswer` holds. Its program runs only if the row has been written since it was read. */
  hasSameAnswer(
    { key, value, conditionRevision }: Step,
    live: LiveVersion,
    budget: WorkBudget,
  ): boolean | Promise<boolean> {
    const seen = readSeenAnswer(value);
    if (seen.keyspace !== decodeKeyspaceId(key)) return false;
    if (live.revision === conditionRevision) return true;
    const before = budget.steps;
    const isSame = givesSameAnswer(seen, toRow(key, live), budget, this.#version);
    this.#steps += budget.steps - before;
    this.#pacing.charge(budget.steps - before);
    return this.#pacing.isOver ? this.#pacing.wait().then(() => isSame) : isSame;
  }

  /**
   * The shortcut of {@link validate} for a plain put: whether it can be stored at once. If not, nothing has been counted, so all
   * replicas count the same steps, although they pause at different places.
   */
  accepts(key: Uint8Array, stored: Uint8Array): boolean {
    if (this.#steps >= COMMAND_DOCUMENT_STEPS || this.#pacing.isOver) return false;
    const { violation, steps = 0 } = this.validator.validate(key, stored) ?? {};
    this.#pacing.charge(steps);
    if (violation === undefined) this.#steps += steps;
    return violation === undefined;
  }

  /**
   * Checks the writes of one mutation against the schemas of their keyspaces. Returns its refusal, whose `counter` is the position
   * of the first invalid write; undefined: all may be stored.
   *
   * @param from the writes before it are valid, and have needed `steps`
   */
  validate(
    writes: readonly PlannedWrite[],
    from = 0,
    steps = 0,
  ): MutationOutcome | undefined | Promise<MutationOutcome | undefined> {
    let total = steps;
    for (let at = from; at < writes.length; at++) {
      const { key, value } = writes[at];
      const verdict = value && this.validator.validate(key, value);
      if (verdict === undefined) continue;
      total += verdict.steps;
      this.#steps += verdict.steps;
      this.#pacing.charge(verdict.steps);
      let outcome: MutationOutcome | undefined;
      if (verdict.violation !== undefined)
        outcome = {
          ...refused('violates-schema', 0),
          counter: at,
          payload: utf8(describeViolation(verdict.violation).toWellFormed()),
        };
      else if (total > DOCUMENT_STEPS_MAX)
        outcome = {
          ...refusal(
            'too-costly',
            `validating needs more than ${DOCUMENT_STEPS_MAX} steps of work: write fewer values at once`,
          ),
          counter: at,
        };
      if (this.#pacing.isOver)
        return this.#pacing.wait().then(() => outcome ?? this.validate(writes, at + 1, total));
      if (outcome !== undefined) return outcome;
    }
    return undefined;
  }

  /** Applies a step of the kind `patch`, or refuses its transaction. */
  patch(
    step: Step,
    live: LiveVersion,
    budget: WorkBudget,
  ): Patched | MutationOutcome | Promise<Patched | MutationOutcome> {
    return finish(withLentCopy(live.value, (old) => this.#patch(step, old, budget)));
  }

  /** For the steps of one transaction that are statements. */
  openStatements(
    budget: WorkBudget,
  ): (step: Step, live: LiveVersion) => Promise<Evaluated | MutationOutcome> {
    const patcher = new StatementPatcher(budget, this.#pacing, this.#version);
    return async (step, { revision, value }) => {
      const before = budget.steps;
      try {
        // The version can be a view that is not valid after a pause.
        return await this.#evaluate(patcher, step, { revision, value: value && copyBriefly(value) });
      } catch (error) {
        if (!(error instanceof PatchError || error instanceof CostError)) throw error;
        return refusal(error instanceof PatchError ? error.failure : 'too-costly', error.message);
      } finally {
        this.#steps += budget.steps - before;
      }
    };
  }

  async #evaluate(patcher: StatementPatcher, { key, value }: Step, old: LiveVersion): Promise<Evaluated> {
    const given = readStoredValue(value, PATCH_HEAD_BYTES);
    const effect = await patcher.apply(given.value, decodeUserKey(key), toRow(key, old), loadU32(value, 1));
    const returnsOld = (value[0] & PatchFlag.returnsOld) !== 0;
    if (effect.kind !== 'put') {
      const isChanged = effect.kind === 'delete';
      return { isChanged, stored: undefined, returned: isChanged && returnsOld ? old : undefined };
    }
    const current = old.value && readStoredValue(old.value);
    const contentType = effect.isReplaced ? JSON_TYPE : (current?.contentType ?? EMPTY_BYTES);
    const stored = this.#toStored(effect.document, contentType, current ?? given);
    const returnsNew = (value[0] & PatchFlag.returnsNew) !== 0;
    return { isChanged: true, stored, returned: returnsNew ? { revision: 0, value: stored } : undefined };
  }

  #toStored(
    document: Uint8Array,
    contentType: Uint8Array,
    { expiresAtMs, lease }: Pick<ReturnType<typeof readStoredValue>, 'expiresAtMs' | 'lease'>,
  ): Uint8Array {
    const stored = briefBytes(storedValueBytes(contentType.length, document.length, expiresAtMs, lease));
    writeStoredValue(stored, 0, contentType, document, expiresAtMs, lease);
    markPlainJson(stored);
    return stored;
  }

  *#patch(
    { key, value }: Step,
    old: Uint8Array | undefined,
    budget: WorkBudget,
  ): Work<Patched | MutationOutcome> {
    const has = (flag: number): boolean => (value[0] & flag) !== 0;
    const given = readStoredValue(value, PATCH_HEAD_BYTES);
    const current = old && readStoredValue(old);
    const isPartial = current !== undefined && !has(PatchFlag.replaces);
    if (current === undefined && !has(PatchFlag.creates))
      return refusal('no-document', 'the key has no value to patch');
    const isDocument = current !== undefined && isJsonType(keyText(current.contentType));
    if (isPartial && !isDocument) return refusal('inapplicable', 'the content type of the value is not JSON');
    const before = budget.steps;
    const document = yield* patchDocument(
      isDocument ? current.value : undefined,
      given.value,
      value[0],
      loadU32(value, 1),
      budget,
      this.#pacing,
      this.#version < TYPED_VERSION ? () => 'double' : this.validator.findPrecision(key),
      isDocument && old !== undefined && isMarkedPlainJson(old),
    );
    this.#steps += budget.steps - before;
    if ('verdict' in document) return document;
    const { contentType } = isPartial ? current : given;
    const lifetime = current !== undefined && has(PatchFlag.keepsExpiry) ? current : given;
    const stored = this.#toStored(document, contentType, lifetime);
    return {
      stored,
      returned: has(PatchFlag.returnsNew)
        ? stored
        : has(PatchFlag.returnsOld)
          ? old && copyBriefly(old)
          : undefined,
    };
  }
}

/** `applyPatch` with pauses. Returns the new document, or the refusal of its transaction. */
export function* patchDocument(
  json: Uint8Array | undefined,
  patch: Uint8Array,
  flags: number,
  bytesMax: number,
  budget: WorkBudget,
  pacing: Pacing,
  findPrecision: FindPrecision,
  isValid = false,
): Work<Uint8Array | MutationOutcome> {
  const work = applyPatch(json, patch, flags, bytesMax, budget, findPrecision, isValid);
  let result: Uint8Array | MutationOutcome | undefined;
  while (result === undefined) {
    const before = budget.steps;
    try {
      result = work.next().value;
    } catch (error) {
      if (!(error instanceof PatchError || error instanceof CostError)) throw error;
      result = refusal(error instanceof PatchError ? error.failure : 'too-costly', error.message);
    }
    pacing.charge(budget.steps - before);
    if (pacing.isOver) yield pacing.wait();
  }
  return result;
}

/** A version as the input of expressions; undefined if it has no value. @param key its tree key */
export function toRow(key: Uint8Array, { revision, value: stored }: LiveVersion): Row | undefined {
  if (stored === undefined) return undefined;
  const { contentType, expiresAtMs, lease, value: bytes } = readStoredValue(stored);
  const place = { bytes, start: 0, end: bytes.length, epoch: 0 };
  return {
    key: decodeUserKey(key),
    revision,
    contentType: keyText(contentType),
    expiresAtMs,
    lease,
    ...place,
  };
}

/** Longest reason, in characters. It is stored with the idempotency key. */
const REASON_CHARS_MAX = 300;

function refusal(verdict: DocumentVerdict, reason: string): MutationOutcome {
  return { ...refused(verdict, 0), payload: utf8(reason.slice(0, REASON_CHARS_MAX).toWellFormed()) };
}

/** The memory of {@link withLentCopy} while no patch of this thread uses it. */
let spare: Uint8Array = EMPTY_BYTES;

/**
 * A version can be a view that is not valid after a pause, so a patch works on a copy, which is valid until it ends. New memory for a
 * large one would cost more than the patch.
 */
function* withLentCopy<T>(
  bytes: Uint8Array | undefined,
  use: (copy: Uint8Array | undefined) => Work<T>,
): Work<T> {
  if (bytes === undefined) return yield* use(undefined);
  const memory = spare.length >= bytes.length ? spare : new Uint8Array(bytes.length);
  spare = EMPTY_BYTES;
  memory.set(bytes);
  const result = yield* use(memory.subarray(0, bytes.length));
  spare = memory;
  return result;
}
