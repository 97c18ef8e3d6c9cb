import type { Cancel } from '@holdfast/io';
import type { Operation, OpSink, Ticket } from '@holdfast/transport';
import { isWrite, OpKind } from '@holdfast/wire';
import type { WindowedWrite } from '../base/retry/write-windows.ts';

/** Whether a lost response leaves the outcome unknown. */
export function changesData({ kind, isChange = false }: Operation): boolean {
  return isWrite(kind) || isChange;
}

/** One operation in progress through a gateway. */
export class RestCall implements Ticket, WindowedWrite {
  readonly serial = 0;
  readonly operation: Operation;
  readonly sink: OpSink;
  readonly tag: number;
  readonly isWrite: boolean;
  /** Its attempts have a `WriteWindow`. Those of a statement do not, because the gateway writes its rows. */
  readonly hasWindow: boolean;
  readonly idempotent: boolean;
  /** Its size for the limits of the client. */
  readonly bytes: number;
  deadlineAtMs = 0;
  attempts = 0;
  /** Those of the attempts that no gateway has answered while the outcome was unknown. They have no limit. */
  attemptsWithoutGateway = 0;
  /** An attempt ended without a known outcome. */
  maybeApplied = false;
  /** A revision from before the first attempt. */
  sinceRevision = 0;
  beforeRevision = 0;
  afterRevision = 0;
  attemptAtMs = 0;
  expirations = 0;
  lastError = '';
  /** Leaves the current request, which is cancelled when no other operation shares it. */
  underWay: Cancel | undefined = undefined;
  /** Cancels the current request for all its operations if none of it has been sent, and clears their `underWay`. */
  withdraw: (() => void) | undefined = undefined;
  /** Some attempt has got an HTTP response. */
  hasResponse = false;
  /** Leaves the wait for the next attempt. */
  cancelRetry: Cancel | undefined = undefined;
  cancelDeadline: Cancel | undefined = undefined;

  constructor(operation: Operation, sink: OpSink, tag: number) {
    this.operation = operation;
    this.sink = sink;
    this.tag = tag;
    this.isWrite = changesData(operation);
    this.hasWindow = isWrite(operation.kind);
    this.idempotent = (operation.idempotencyKey?.length ?? 0) > 0 || operation.kind === OpKind.changeSet;
    this.bytes = 64 + operation.key.length + (operation.value?.length ?? 0);
  }
}
