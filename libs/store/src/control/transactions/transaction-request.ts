import { allSteps, type ErrorCode, type Transaction } from '@holdfast/wire';
import type { NodeContext } from '../../base/node-context.ts';
import type { CommandBuilder } from '../../log/commands/command-builder.ts';
import { MutationKind } from '../../log/commands/command.ts';
import type { WriteFailure, WriteWaiter } from '../../range/proposals.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import type { DecidedTransaction } from '../../range/state/transactions/records.ts';
import { encodeVotes, type Votes } from '../../range/state/transactions/votes.ts';
import type { Claim } from '../../range/state/unique/claim.ts';
import type { MutationOutcome } from '../../range/state/writes/outcome.ts';
import type { UniqueConflict } from '../unique/claim-locks.ts';
import { addTransaction } from './add-transaction.ts';
import { countOps, type TransactionPart } from './partition.ts';
import type { RangeLocator } from './range-locator.ts';
import type { RangeRpc } from './range-rpc.ts';

/** A client's write that involves several ranges, or rows of unique indexes. */
export interface TransactionRequest {
  /** Leads the range with the greatest key. */
  readonly replica: Replica;
  readonly transaction: Transaction;
  /** The write of one key, which is also the only step of `transaction`: adds its op to a command. */
  readonly single?: ((command: CommandBuilder) => void) | undefined;
  /** Claims that rows get without being written. The transaction checks their revisions. */
  readonly claims?: readonly Claim[] | undefined;
  /** From now, in milliseconds. */
  readonly deadlineMs: number;
  /** It has an idempotency key, so an earlier attempt may have been applied. */
  readonly isNamed: boolean;
  /** It only reads, and the log has no space for it. */
  readonly avoidsLog?: boolean | undefined;
  /** Adds the op with its idempotency key to a command. Only called if it {@link isNamed}. */
  addRecord(command: CommandBuilder): void;
  /** The client still waits. */
  wants(): boolean;
  /** Exactly one of these is called. */
  settled(outcome: MutationOutcome): void;
  failed(failure: WriteFailure, leader: Parameters<WriteWaiter['failed']>[2]): void;
  refused(code: ErrorCode, conflicts?: readonly UniqueConflict[], detail?: string): void;
}

export type CoordinatorContext = Pick<
  NodeContext,
  'clock' | 'time' | 'hybridClock' | 'settings' | 'tree' | 'random' | 'pacing'
>;

/** What a running transaction needs of its node. */
export interface TransactionContext {
  readonly context: CoordinatorContext;
  readonly ranges: Pick<Ranges, 'wake'>;
  readonly locator: RangeLocator;
  readonly calls: () => RangeRpc;
  nextId(replica: Replica): Uint8Array;
  /** An attempt begins, or has an outcome. */
  running(id: Uint8Array, attempt: { wound(): void } | undefined): void;
  /** The transaction is decided: the other ranges have to carry it out. */
  carryOut(replica: Replica, decided: DecidedTransaction): void;
}

/** Refusals after which another attempt can succeed. */
export const PASSING: ReadonlySet<ErrorCode> = new Set([
  'HF_CONFLICT',
  'HF_NOT_LEADER',
  'HF_WRONG_RANGE',
  'HF_CONNECTION_LOST',
  'HF_UNAVAILABLE',
  'HF_OVERLOADED',
  'HF_TIMEOUT',
  'HF_CANCELLED',
]);

/** Delay before another attempt after a range could not be reached, in milliseconds. */
export const RETRY_MS = 30;

/** A request as the deciding range applies it. */
export interface OwnPart {
  readonly request: TransactionRequest;
  readonly own: TransactionPart;
  /** Undefined if no other range is involved. */
  readonly votes: Votes | undefined;
}

/** The number of ops that {@link addOwnPart} adds. */
export function countOwnOps({ request, own, votes }: OwnPart): number {
  const steps = request.single === undefined ? countOps(own.transaction) : 1;
  return Number(request.isNamed) + Number(votes !== undefined) + steps;
}

/** Most bytes of a vote, and of the entry that decides a transaction. Each has to fit into a frame. */
export const ENTRY_BYTES_MAX: number = 15 * 1024 * 1024;

/** Bytes that a step, a result, a key or a claim needs at most in an entry, besides its content. */
const ITEM_BYTES = 48;

/** An upper bound for the bytes that {@link addOwnPart} adds for a transaction. */
export function measureOwnPart({ own: { transaction }, votes }: OwnPart): number {
  let bytes = 0;
  for (const { key, value } of transaction.checks) bytes += ITEM_BYTES + key.length + value.length;
  for (const { key, contentType, value } of allSteps(transaction))
    bytes += ITEM_BYTES + key.length + contentType.length + value.length;
  if (votes === undefined) return bytes;
  for (const { results } of [votes.success, votes.failure])
    for (const { contentType, value } of results) bytes += ITEM_BYTES + contentType.length + value.length;
  for (const { key } of votes.keys) bytes += ITEM_BYTES + key.length;
  for (const { key, row } of votes.granted?.claims ?? []) bytes += ITEM_BYTES + key.length + row.length;
  return bytes;
}

export function addOwnPart(
  command: CommandBuilder,
  { request, own, votes }: OwnPart,
  { time }: CoordinatorContext,
): void {
  if (request.isNamed) request.addRecord(command);
  if (votes !== undefined) command.note(MutationKind.decide, encodeVotes(votes));
  if (request.single !== undefined) request.single(command);
  else
    addTransaction(
      command,
      own.transaction,
      (ttlMs) => time.computeExpiry(ttlMs),
      request.transaction.checks,
    );
}
