import type { OpResult, RequestedStep, StepResult } from '@holdfast/client';
import { HoldfastError, OpKind } from '@holdfast/wire';
import type { FastifyReply } from 'fastify';
import { readCounter, KeyReply, type KeyResponder, writtenFields } from '../keys/key-reply.ts';
import { returnedMembers } from '../values/patch.ts';
import { valueMembers } from '../values/json-value.ts';
import { lifetimeMember } from '../values/lifetime.ts';
import type { ValidatedTransaction } from './validate-transaction.ts';

/** Responds to a transaction through the framework. */
export class TransactionReply extends KeyReply {
  readonly #validated: ValidatedTransaction;

  constructor(reply: FastifyReply, validated: ValidatedTransaction) {
    super(reply);
    this.#validated = validated;
  }

  protected answer(result: OpResult): void {
    respondToTransaction(this, result, this.#validated);
  }
}

/** Responds with the results of the steps, or with a problem document if a check has failed and there is no `else`. */
export function respondToTransaction(
  responder: KeyResponder,
  result: OpResult,
  validated: ValidatedTransaction,
): void {
  const {
    operation: { transaction },
    onAcknowledged,
    checkPositions,
    hasElse,
    asBase64,
  } = validated;
  const { succeeded, replayed } = result;
  if (succeeded && !replayed && transaction.acknowledge !== undefined) onAcknowledged();
  const { failedCheck: expanded, results } = result.transaction();
  const failedCheck = expanded === undefined ? undefined : checkPositions[expanded];
  if (!succeeded && !hasElse) {
    const detail = `checks.${failedCheck} did not hold`;
    responder.sendProblem(new HoldfastError('HF_PRECONDITION_FAILED', { detail }), []);
    return;
  }
  const steps = succeeded ? transaction.success : transaction.failure;
  const texts = results.map((step, i) => stepText(steps[i], step, asBase64));
  const failed = failedCheck === undefined ? '' : `"failed_check":${failedCheck},`;
  const json = `{"succeeded":${succeeded},${failed}"revision":${result.revision},"results":[${texts.join(',')}]}`;
  responder.sendWritten(writtenFields(result, []), Buffer.from(json));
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
