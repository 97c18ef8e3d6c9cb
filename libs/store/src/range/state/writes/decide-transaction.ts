import { BytesMap, copyBriefly, EMPTY_BYTES, encodeInt64, equalBytes } from '@holdfast/io';
import { createDocumentBudget, type WorkBudget } from '@holdfast/expression';
import {
  encodeTransactionAnswer,
  isStatementStep,
  RESULT_TYPE,
  STEP_RESULT_HEAD_BYTES,
  type StepResult,
  TRANSACTION_ANSWER_HEAD_BYTES,
  TRANSACTION_BYTES_MAX,
  RECORD_PAYLOAD_BYTES_MAX,
} from '@holdfast/wire';
import {
  firstFailedCheck,
  mergeResults,
  type OtherSteps,
  type StepProblem,
  type Votes,
} from '../transactions/votes.ts';
import { combined, isArithmetic } from './arithmetic.ts';
import { ABSENT, KEPT_BYTES_MAX, UNUSED, type LiveVersion } from './command-overlay.ts';
import { ConditionKind, isChange, MutationKind } from '../../../log/commands/command.ts';
import type { Decision, ReadLive } from './decision.ts';
import type { DocumentWork } from './document-work.ts';
import { after } from '../indexes/paced-work.ts';
import { APPLIED, isDocumentVerdict, type MutationOutcome, refused } from './outcome.ts';
import { type PlannedWrite, putAtRevision } from './planned-write.ts';
import { holds, incremented } from './step-effects.ts';
import { readLease, readStoredValue } from '../../../base/stored-value.ts';
import { findResult, type Step, type AtomicMutation } from './atomic-mutation.ts';

/** How many of the following steps are read in advance when one must be read from disk. */
const AHEAD_MAX = 8;
/** A large transaction pauses after this many checks or steps. They are not charged, because charges are part of the format. */
const TURN_STEPS = 2000;

/** The result of a statement without a document. Its one byte tells it from that of a put, also in the record of an idempotency key. */
const NOT_RETURNED = { value: Uint8Array.of(0), contentType: EMPTY_BYTES, expiresAtMs: 0 };

/** What a transaction knows about one of its keys. */
interface KeyState {
  readonly key: Uint8Array;
  /** The version that an earlier step has written or read (as a copy). */
  known: LiveVersion | undefined;
  isWritten: boolean;
  /** Of the last write. Earlier ones never become visible, so watches and indexes must not see them. */
  value: Uint8Array | undefined;
  /** See {@link PlannedWrite.replaced}. */
  replaced: LiveVersion | undefined;
  /** A step deletes the key. Every replica must then know whether it had a value, because only then is that a write. */
  isDeleted: boolean;
  hadValue: boolean | undefined;
}

/**
 * The evaluation of a transaction. It reads one version at a time, and keeps only small ones and what the response needs. The size of
 * the response is known before it is built, because a small request can name a large value many times. At most
 * TRANSACTION_BYTES_MAX and one value are copied for it; replicas without a waiting client copy nothing for it.
 */
export class TransactionEvaluator {
  readonly #unit: AtomicMutation;
  readonly #readLive: ReadLive;
  readonly #isAnswered: boolean;
  readonly #hasResults: boolean;
  readonly #documents: DocumentWork;
  /** Of the checks, and then of the steps. Created by the first one that needs it. */
  #budget: WorkBudget | undefined;
  #evaluateStatement: ReturnType<DocumentWork['openStatements']> | undefined;
  /** Why a check or a step has refused the transaction. */
  #refusal: MutationOutcome | undefined;
  readonly #keys = new BytesMap<KeyState>();
  /** In the order of their first writes. */
  readonly #writes: KeyState[] = [];
  #results: StepResult[] = [];
  /** Equal on all replicas, whether or not they build the response. */
  #answerBytes: number = TRANSACTION_ANSWER_HEAD_BYTES;
  /** The record of a statement always has its response. */
  readonly #answerBytesMax: number;

  constructor(unit: AtomicMutation, readLive: ReadLive, isAnswered: boolean, documents: DocumentWork) {
    this.#documents = documents;
    this.#unit = unit;
    this.#readLive = readLive;
    this.#isAnswered = isAnswered;
    this.#hasResults = isAnswered && unit.omitsResults !== true;
    const hasSmallRecord = unit.idempotencyKey?.isStatement === true && findResult(unit) === undefined;
    this.#answerBytesMax = hasSmallRecord ? RECORD_PAYLOAD_BYTES_MAX : TRANSACTION_BYTES_MAX;
  }

  decide(): Decision | Promise<Decision> {
    const { votes } = this.#unit;
    if (votes?.readAt !== undefined) return { outcome: outcomeOfRead(votes, votes.readAt), writes: [] };
    const failed = this.#walk(this.#unit.checks, (check, live) => this.#check(check, live));
    return failed instanceof Promise ? failed.then((late) => this.#perform(late)) : this.#perform(failed);
  }

  get #isTooLarge(): boolean {
    return this.#answerBytes > this.#answerBytesMax;
  }

  #check(check: Step, live: LiveVersion): boolean | Promise<boolean> {
    const { revision } = live;
    const isOfAnswer = check.condition === ConditionKind.sameAnswer;
    if (!isOfAnswer && check.condition !== ConditionKind.matches)
      return this.#concludeCheck(check, revision, holds(check, live));
    this.#budget ??= createDocumentBudget('checking the conditions', this.#unit.checks.length);
    const result = isOfAnswer
      ? this.#documents.hasSameAnswer(check, live, this.#budget)
      : this.#documents.matches(check, live, this.#budget);
    return after(result, (late) => this.#concludeCheck(check, revision, late));
  }

  #concludeCheck(check: Step, revision: number, result: boolean | MutationOutcome): boolean {
    if (typeof result !== 'boolean') this.#refusal = result;
    else if (!result && check.returnsExisted) this.#refusal = refused('condition-failed', revision);
    return result === true;
  }

  #perform(ownFailedCheck: number | undefined): Decision | Promise<Decision> {
    if (this.#refusal !== undefined) return { outcome: this.#refusal, writes: [] };
    this.#budget = undefined;
    const { success, failure, votes } = this.#unit;
    const failedCheck = votes === undefined ? ownFailedCheck : firstFailedCheck(votes, ownFailedCheck);
    const steps = failedCheck === undefined ? success : failure;
    if (votes !== undefined) {
      const others = failedCheck === undefined ? votes.success : votes.failure;
      if (others.problem !== undefined) return { outcome: refusedBy(others.problem, others), writes: [] };
      for (const result of others.results) this.#answerBytes += resultBytes(result);
    } else if (!this.#isAnswered && steps.every(({ kind }) => kind === MutationKind.get)) {
      // Without a waiting client, a transaction that only reads has no effect.
      return { outcome: APPLIED, writes: [] };
    }
    for (const { kind, key } of steps) if (kind === MutationKind.delete) this.#getState(key).isDeleted = true;
    const stopped = this.#walk(steps, (step, live, state) => this.#do(step, live, state));
    return after(
      after(stopped, (late) => late ?? this.#validate(steps)),
      (late) => this.#conclude(failedCheck, late),
    );
  }

  /** Only the last write of each key has to satisfy its schema. Returns the position of the step that has made an invalid one. */
  #validate(steps: readonly Step[]): number | undefined | Promise<number | undefined> {
    if (this.#documents.validator.schemas === undefined) return undefined;
    const writes = this.#writes;
    return after(this.#documents.validate(writes), (refusal) => {
      if (refusal === undefined) return undefined;
      this.#refusal = refusal;
      const { key } = writes[refusal.counter];
      return steps.findLastIndex((step) => isChange(step.kind) && equalBytes(step.key, key));
    });
  }

  #conclude(failedCheck: number | undefined, stopped: number | undefined): Decision {
    const { revision, votes } = this.#unit;
    const others = failedCheck === undefined ? votes?.success : votes?.failure;
    if (stopped !== undefined) {
      // The places of the other ranges are in order.
      const counter = (others?.places ?? []).reduce((own, place) => own + Number(place <= own), stopped);
      return {
        outcome: this.#refusal ? { ...this.#refusal, counter } : refused('not-integer', 0),
        writes: [],
      };
    }
    if (this.#isTooLarge) return { outcome: refused('answer-too-large', 0), writes: [] };
    const isMerged = others !== undefined && this.#hasResults;
    const results = isMerged ? mergeResults(others, this.#results) : this.#results;
    const answer = { failedCheck, results };
    const payload = this.#isAnswered ? encodeTransactionAnswer(answer) : EMPTY_BYTES;
    const outcome = { ...APPLIED, revision, succeeded: failedCheck === undefined, payload };
    const writes: readonly PlannedWrite[] = this.#writes.filter(
      ({ value, hadValue }) => value !== undefined || hadValue === true,
    );
    return { outcome, writes };
  }

  /**
   * Calls `visit` for each step with the version of its key, until `visit` returns false. Returns the position of that
   * step.
   */
  #walk(
    steps: readonly Step[],
    visit: (step: Step, live: LiveVersion, state: KeyState) => boolean | Promise<boolean>,
    from = 0,
    hasPaused = false,
  ): number | undefined | Promise<number | undefined> {
    for (let at = from; at < steps.length; at++) {
      if (at % TURN_STEPS === TURN_STEPS - 1 && !(hasPaused && at === from))
        return this.#documents.pause().then(() => this.#walk(steps, visit, at, true));
      const state = this.#getState(steps[at].key);
      const live = this.#live(steps[at], state);
      if (live instanceof Promise) this.#readAhead(steps, at + 1);
      const goesOn =
        live instanceof Promise
          ? live.then((late) => visit(steps[at], late, state))
          : visit(steps[at], live, state);
      if (goesOn instanceof Promise)
        return goesOn.then((late) => (late ? this.#walk(steps, visit, at + 1) : at));
      if (!goesOn) return at;
    }
    return undefined;
  }

  #getState(key: Uint8Array): KeyState {
    return this.#keys.getOrInsertComputed(key, createState);
  }

  #live({ key, kind }: Step, state: KeyState): LiveVersion | Promise<LiveVersion> {
    const { known, isDeleted } = state;
    if (kind === MutationKind.result) return ABSENT;
    if (known !== undefined) return known;
    const isBlind = kind === MutationKind.put || kind === MutationKind.putAtRevision;
    if (isBlind && !this.#hasResults && !isDeleted) return ABSENT;
    if (kind === MutationKind.get && this.#isTooLarge) return ABSENT;
    const live = this.#readLive(key);
    // A key is usually checked, written, and then needed for its index entries.
    if (live === UNUSED) state.known = state.replaced = live;
    else if (!(live instanceof Promise) && live.value !== undefined && live.value.length <= KEPT_BYTES_MAX)
      state.known = state.replaced = { revision: live.revision, value: copyBriefly(live.value) };
    return live;
  }

  /** Reads the blocks of the following steps in parallel. */
  #readAhead(steps: readonly Step[], from: number): void {
    for (const step of steps.slice(from, from + AHEAD_MAX)) {
      const early = this.#live(step, this.#getState(step.key));
      // The later read fails too and reports the error.
      if (early instanceof Promise) early.catch(() => undefined);
    }
  }

  /** False when a step is not possible: a patch, an increment, a sum, a minimum or a maximum. */
  #do(step: Step, live: LiveVersion, state: KeyState): boolean | Promise<boolean> {
    const { key, kind, value } = step;
    if (kind === MutationKind.patch)
      return isStatementStep({ patchFlags: value[0] })
        ? this.#evaluate(step, live, state)
        : this.#patch(step, live, state);
    if (kind === MutationKind.result) {
      const { revision } = this.#unit;
      this.#answer({ revision, found: false, value, contentType: RESULT_TYPE, expiresAtMs: 0 });
      return true;
    }
    if (kind === MutationKind.get) {
      this.#read(state, live);
      return true;
    }
    if (
      kind === MutationKind.delete &&
      step.lease !== undefined &&
      step.lease !== (live.value && readLease(live.value))
    ) {
      const { revision } = this.#unit;
      this.#answer({ revision, found: false, value: EMPTY_BYTES, contentType: EMPTY_BYTES, expiresAtMs: 0 });
      return true;
    }
    if (kind === MutationKind.put || kind === MutationKind.delete) {
      this.#write(state, kind === MutationKind.put ? value : undefined, live, EMPTY_BYTES);
      return true;
    }
    if (kind === MutationKind.putAtRevision) {
      this.#write(state, putAtRevision(key, value).value, live, EMPTY_BYTES);
      return true;
    }
    if (isArithmetic(kind)) {
      const result = combined(step, live);
      if (result !== undefined) this.#write(state, result, live, EMPTY_BYTES);
      return result !== undefined;
    }
    if (kind !== MutationKind.increment) throw new Error(`mutation of kind ${kind} among steps`);
    const made = incremented(step, live);
    if (made === undefined) return false;
    this.#write(state, made.stored, live, encodeInt64(made.counter));
    return true;
  }

  #createPatchBudget(): WorkBudget {
    const { success, failure } = this.#unit;
    return createDocumentBudget('patching', Math.max(success.length, failure.length));
  }

  #patch(step: Step, live: LiveVersion, state: KeyState): boolean | Promise<boolean> {
    const before = { revision: live.revision, value: undefined };
    this.#budget ??= this.#createPatchBudget();
    return after(this.#documents.patch(step, live, this.#budget), (result) => {
      if ('verdict' in result) this.#refusal = result;
      else this.#write(state, result.stored, before, EMPTY_BYTES, result);
      return this.#refusal === undefined;
    });
  }

  async #evaluate(step: Step, live: LiveVersion, state: KeyState): Promise<boolean> {
    const hadValue = live.revision !== 0;
    this.#budget ??= this.#createPatchBudget();
    this.#evaluateStatement ??= this.#documents.openStatements(this.#budget);
    const result = await this.#evaluateStatement(step, live);
    if ('verdict' in result) {
      this.#refusal = result;
      return false;
    }
    const { isChanged, stored: value, returned } = result;
    const { revision } = this.#unit;
    if (isChanged) {
      this.#plan(state, value);
      state.isDeleted = true;
      state.hadValue ??= hadValue;
    }
    const shown = returned?.value === undefined ? NOT_RETURNED : readStoredValue(returned.value);
    // A deleted row is returned with the revision that it had.
    this.#answer({
      ...shown,
      found: isChanged,
      revision: returned?.revision || revision,
      storedBytes: isChanged ? value?.length : 0,
    });
    return true;
  }

  #read(state: KeyState, live: LiveVersion): void {
    if (live.value === undefined) {
      this.#answer({
        revision: 0,
        found: false,
        value: EMPTY_BYTES,
        contentType: EMPTY_BYTES,
        expiresAtMs: 0,
      });
      return;
    }
    const { value, contentType } = readStoredValue(live.value);
    if (!this.#isAnswered || this.#answerBytes + value.length > TRANSACTION_BYTES_MAX) {
      this.#answer({ revision: 0, found: true, value, contentType, expiresAtMs: 0 });
      return;
    }
    const kept = (state.known ??= { revision: live.revision, value: live.value.slice() });
    this.#answer({ revision: kept.revision, found: true, ...readStoredValue(kept.value ?? EMPTY_BYTES) });
  }

  /** @param patch if the step is one: `returned` is a stored value for the result, in place of `answer` */
  #write(
    state: KeyState,
    value: Uint8Array | undefined,
    before: LiveVersion,
    answer: Uint8Array,
    patch?: { readonly returned?: Uint8Array | undefined },
  ): void {
    const { revision } = this.#unit;
    this.#plan(state, value);
    const found = before.revision !== 0;
    if (state.isDeleted) state.hadValue ??= found;
    const storedBytes = patch && value?.length;
    if (patch?.returned !== undefined)
      this.#answer({ revision, found, storedBytes, ...readStoredValue(patch.returned) });
    else
      this.#answer({ revision, found, storedBytes, value: answer, contentType: EMPTY_BYTES, expiresAtMs: 0 });
  }

  #plan(state: KeyState, value: Uint8Array | undefined): void {
    const { revision } = this.#unit;
    state.known = value === undefined ? ABSENT : { revision, value };
    state.value = value;
    if (!state.isWritten) this.#writes.push(state);
    state.isWritten = true;
  }

  #answer(result: StepResult): void {
    this.#answerBytes += resultBytes(result);
    if (this.#isTooLarge) this.#results = [];
    else if (this.#hasResults) this.#results.push(result);
  }
}

function createState(key: Uint8Array): KeyState {
  return {
    key,
    known: undefined,
    isWritten: false,
    value: undefined,
    replaced: undefined,
    isDeleted: false,
    hadValue: undefined,
  };
}

/** The outcome of a read-only transaction. @param votes of all its parts, at `revision` */
export function outcomeOfRead(
  { failedCheck, success, failure }: Pick<Votes, 'failedCheck' | 'success' | 'failure'>,
  revision: number,
): MutationOutcome {
  const steps = failedCheck === undefined ? success : failure;
  const { problem, results } = steps;
  if (problem !== undefined) return refusedBy(problem, steps);
  const bytes = results.reduce(
    (sum: number, result) => sum + resultBytes(result),
    TRANSACTION_ANSWER_HEAD_BYTES,
  );
  if (bytes > TRANSACTION_BYTES_MAX) return refused('answer-too-large', 0);
  const payload = encodeTransactionAnswer({ failedCheck, results });
  return { ...APPLIED, revision, succeeded: failedCheck === undefined, payload };
}

/** The outcome for a problem that another range has found. */
function refusedBy(problem: StepProblem, { places, results }: OtherSteps): MutationOutcome {
  if (!isDocumentVerdict(problem)) return refused(problem, 0);
  return { ...refused(problem, 0), counter: places[0], payload: results[0].value };
}

function resultBytes({ contentType, value }: StepResult): number {
  return STEP_RESULT_HEAD_BYTES + contentType.length + value.length;
}
