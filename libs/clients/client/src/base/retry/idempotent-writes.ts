import { type Random, storeU32, utf8, base64Url } from '@holdfast/io';
import {
  type DeleteRangeOperation,
  type Exact,
  ForwardingTransport,
  type IdempotencyScope,
  type KeyWrite,
  listQueueSteps,
  type Operation,
  type OpSink,
  type PutRowsOperation,
  type Ticket,
  type TransactionOperation,
  type Transport,
} from '@holdfast/transport';
import { isWrite, allSteps, takesIdempotencyKey } from '@holdfast/wire';
import { BRIEF_CALL_MS_MAX } from '../limits.ts';

type RecordedWrite = KeyWrite | Exact<TransactionOperation | PutRowsOperation | DeleteRangeOperation>;
/** Whether the transport itself makes a write idempotent. */
type IsCovered = (operation: Operation, deadlineMs: number) => boolean;

/** Size of the random part of the keys, in bytes. */
const ID_BYTES = 16;

/** Passes writes on with {@link IdempotencyKeys}. */
export class IdempotentWrites extends ForwardingTransport {
  readonly #keys: IdempotencyKeys;

  constructor(transport: Transport, random: Random, isCovered?: IsCovered) {
    super(transport);
    this.#keys = new IdempotencyKeys(random, isCovered);
  }

  submit(operation: Operation, sink: OpSink, tag: number): Ticket | undefined {
    return this.inner.submit(this.#keys.identify(operation, this.deadlineMs), sink, tag);
  }
}

/**
 * Gives every write without an idempotency key a generated one for all its attempts. The write is then applied once and
 * returns its first result, even if this client or a proxy repeats it. The cluster stores such a key for minutes.
 */
export class IdempotencyKeys {
  /**
   * Different for each client. Keys are short, because every replica stores each of them three times. It is drawn for the first write,
   * because a Worker has no random numbers while its modules load.
   */
  #prefix: string | undefined;
  readonly #random: Random;
  readonly #isCovered: IsCovered;
  #count = 0;

  constructor(random: Random, isCovered: IsCovered = () => false) {
    this.#isCovered = isCovered;
    this.#random = random;
  }

  /** The operation with a key, if it needs one. */
  identify(operation: Operation, defaultDeadlineMs: number): Operation {
    const { deadlineMs = defaultDeadlineMs } = operation;
    if (!this.#needsKey(operation, deadlineMs)) return operation;
    return { ...operation, idempotencyKey: this.#nextKey(), idempotencyScope: chooseScope(deadlineMs) };
  }

  /** A transaction without writes can be repeated anyway, and its response may be too large to be stored. */
  #needsKey(operation: Operation, deadlineMs: number): operation is RecordedWrite {
    const { kind, idempotencyKey, transaction } = operation;
    if (!takesIdempotencyKey(kind) || (idempotencyKey !== undefined && idempotencyKey.length > 0))
      return false;
    if (transaction === undefined) return !this.#isCovered(operation, deadlineMs);
    return listQueueSteps(transaction).length > 0 || allSteps(transaction).some((step) => isWrite(step.kind));
  }

  #nextKey(): Uint8Array {
    this.#prefix ??= drawPrefix(this.#random);
    return utf8(`${this.#prefix}${(++this.#count).toString(36)}`);
  }
}

function drawPrefix(random: Random): string {
  const id = new Uint8Array(ID_BYTES);
  for (let at = 0; at < ID_BYTES; at += 4) storeU32(id, at, random.nextU32());
  return base64Url(id);
}

/** The scope of a key that is generated for a call with this deadline. */
export function chooseScope(deadlineMs: number): IdempotencyScope {
  return deadlineMs <= BRIEF_CALL_MS_MAX ? 'call' : 'long-call';
}
