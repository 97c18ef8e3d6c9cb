import { type Buggify, decodeUtf8, type NodeId } from '@holdfast/io';
import {
  allSteps,
  describeFailedStep,
  ERRORS,
  RESTORING_DETAIL,
  RECORD_PAYLOAD_BYTES_MAX,
} from '@holdfast/wire';
import { toTransaction } from '../../base/peers/to-transaction.ts';
import { INDEX_REFUSALS_MAX } from '../../range/state/transactions/range-locks.ts';
import { OF_CONDITION } from '../../range/state/writes/document-work.ts';
import { isDocumentVerdict, type MutationOutcome, VERDICT_CODE } from '../../range/state/writes/outcome.ts';
import { mayBreak, type NodeBuggifyPoint } from '../../base/buggify.ts';
import {
  hasUnknownOutcome,
  type WriteFailure,
  type WriteWaiter,
  WRITE_FAILURE,
} from '../../range/proposals.ts';
import type { DataCall } from '../../base/peers/data-call.ts';
import { toAnswerFlags, findWriteKind } from './write-kinds.ts';
/** Suggested delay with `HF_OVERLOADED`: the duration of one or two group commits. */
export const RETRY_AFTER_MS = 50;

const FAILURE_DETAILS: Readonly<Partial<Record<WriteFailure, { detail: string; retryAfterMs?: number }>>> = {
  overloaded: { retryAfterMs: RETRY_AFTER_MS, detail: 'writes wait for a majority' },
  'apply-failed': {
    detail: 'the log entry with this write could not be applied, and has stopped a replica of its range',
  },
};

/** @param holder the id of a lock on index entries that the op has met, or empty */
type Retry = (op: number, holder: Uint8Array, isWide: boolean) => void;

/**
 * Sends the responses to the writes of a call. Replicas call it while they apply entries, so an exception here only
 * ends one op, and never reaches the state machine.
 */
export class CallWriteWaiter implements WriteWaiter {
  readonly #call: DataCall;
  readonly #buggify: Buggify<NodeBuggifyPoint>;
  readonly #retry: Retry;
  /** How often the log has refused each op because of locked index entries. */
  #indexRefusals: Map<number, number> | undefined;

  /**
   * @param retry called for an op without effect, because a transaction has locked its keys, or because its row needs a claim,
   * or because it was postponed: executes it again
   */
  constructor(call: DataCall, buggify: Buggify<NodeBuggifyPoint>, retry: Retry) {
    this.#call = call;
    this.#buggify = buggify;
    this.#retry = retry;
  }

  wants(op: number): boolean {
    return this.#call.waitsFor(op);
  }

  applied(op: number, revision: number): void {
    try {
      mayBreak(this.#buggify, 'verdict-breaks');
      this.#call.written(op, revision, 0);
    } catch (error) {
      this.#call.onException(op, 'verdict', error, 'applied');
    }
  }

  settled(op: number, outcome: MutationOutcome): void {
    if (outcome.verdict === 'locked' || outcome.verdict === 'unclaimed' || outcome.verdict === 'postponed') {
      const holder = outcome.payload;
      const refusals = (this.#indexRefusals?.get(op) ?? 0) + Number(holder.length > 0);
      if (refusals > 0) (this.#indexRefusals ??= new Map()).set(op, refusals);
      this.#retry(op, holder, refusals >= INDEX_REFUSALS_MAX);
      return;
    }
    try {
      mayBreak(this.#buggify, 'verdict-breaks');
      this.#answer(op, outcome);
    } catch (error) {
      this.#call.onException(op, 'verdict', error, outcome.verdict === 'applied' ? 'applied' : 'not_applied');
    }
  }

  failed(op: number, failure: WriteFailure, leaderHint: NodeId | 0): void {
    const outcome = hasUnknownOutcome(failure) ? 'unknown' : 'not_applied';
    try {
      this.#call.refuse(op, WRITE_FAILURE[failure], { leaderHint, outcome, ...FAILURE_DETAILS[failure] });
    } catch (error) {
      this.#call.onException(op, 'verdict', error, outcome);
    }
  }

  #answer(op: number, outcome: MutationOutcome): void {
    const call = this.#call;
    const { verdict, revision } = outcome;
    const flags = toAnswerFlags(outcome);
    if (verdict === 'answer-not-kept') {
      const branch = outcome.succeeded
        ? 'all checks of the transaction held, and its steps were applied'
        : 'a check of the transaction failed, and only its else steps were executed';
      const detail = `${branch}; the response had more than ${RECORD_PAYLOAD_BYTES_MAX} bytes and was not stored`;
      call.refuse(op, VERDICT_CODE[verdict], { revision, flags, outcome: 'applied', detail });
    } else if (verdict === 'applied') {
      findWriteKind(call.reader, op).answer(call, op, outcome, flags);
    } else if (isDocumentVerdict(verdict)) {
      const transaction = toTransaction(call.reader, op);
      // A client session keeps no reasons.
      const reason = decodeUtf8(outcome.payload) || ERRORS[VERDICT_CODE[verdict]].description;
      const isOfStep =
        !reason.startsWith(OF_CONDITION) && transaction !== undefined && allSteps(transaction).length > 1;
      const detail = isOfStep ? describeFailedStep(outcome.counter, reason) : reason;
      call.refuse(op, VERDICT_CODE[verdict], { flags, detail });
    } else if (verdict === 'too-many-indexes' || verdict === 'too-many-schemas' || verdict === 'range-full') {
      call.refuse(op, VERDICT_CODE[verdict], { detail: decodeUtf8(outcome.payload) ?? '' });
    } else {
      const detail = verdict === 'restoring' ? { detail: RESTORING_DETAIL } : {};
      call.refuse(op, VERDICT_CODE[verdict], { revision, flags, ...detail });
    }
  }
}
