import type { OpResult, RequestedStep, StepResult } from '@holdfast/client';
import { HoldfastError, OpKind } from '@holdfast/wire';
import type { FastifyReply } from 'fastify';
import { readCounter, replyWritten } from '../keys/key-reply.ts';
import { ReplySink } from '../../core/reply-sink.ts';
import { wantsBase64 } from '../../core/request-options.ts';
import { returnedMembers } from '../values/patch.ts';
import { valueMembers } from '../values/json-value.ts';
import { lifetimeMember } from '../values/lifetime.ts';
import type { ParsedTransaction, Transaction } from './transaction-schema.ts';

/** Responds to a transaction. */
export class TransactionReply extends ReplySink {
  readonly #transaction: Transaction;
  readonly #checkPositions: readonly number[];
  readonly #hasElse: boolean;
  readonly #asBase64: boolean;

  constructor(reply: FastifyReply, { transaction, checkPositions }: ParsedTransaction, hasElse: boolean) {
    super(reply);
    this.#transaction = transaction;
    this.#checkPositions = checkPositions;
    this.#hasElse = hasElse;
    this.#asBase64 = wantsBase64(reply.request.headers);
  }

  protected answer(result: OpResult): void {
    const { succeeded } = result;
    const { failedCheck: expanded, results } = result.transaction();
    const failedCheck = expanded === undefined ? undefined : this.#checkPositions[expanded];
    if (!succeeded && !this.#hasElse) {
      const detail = `checks.${failedCheck} did not hold`;
      this.refuse(new HoldfastError('HF_PRECONDITION_FAILED', { detail }), 0);
      return;
    }
    const steps = succeeded ? this.#transaction.success : this.#transaction.failure;
    const texts = results.map((step, i) => stepText(steps[i], step, this.#asBase64));
    const failed = failedCheck === undefined ? '' : `"failed_check":${failedCheck},`;
    const json = `{"succeeded":${succeeded},${failed}"revision":${result.revision},"results":[${texts.join(',')}]}`;
    this.reply.request.exchange?.holdLarge(json.length);
    replyWritten(this.reply, result, Buffer.from(json));
  }
}

/** The result of one step as a JSON object. */
function stepText({ kind }: RequestedStep, result: StepResult, asBase64: boolean): string {
  const { revision, found, value, contentType } = result;
  switch (kind) {
    case OpKind.get: {
      if (!found) return '{"found":false}';
      return `{"found":true,"revision":${revision}${lifetimeMember(result)},${valueMembers(value, contentType, asBase64)}}`;
    }
    case OpKind.increment:
      return `{"revision":${revision},"value":${readCounter(result)}}`;
    default:
      return `{"revision":${revision},"existed":${found}${returnedMembers(result, asBase64)}}`;
  }
}
