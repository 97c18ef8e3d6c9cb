import { mayReadRevisions } from '@holdfast/expression';
import { compareBytes, type KeyInterval, maxKey, minKey, type NodeId, type RangeId } from '@holdfast/io';
import {
  allSteps,
  Condition,
  countStatementReads,
  type ErrorCode,
  readSeenRows,
  type Transaction,
} from '@holdfast/wire';
import { COMMAND_OPS_MAX, type Resolution } from '../../log/commands/command.ts';
import type { WriteFailure } from '../../range/proposals.ts';
import { findOpenMember, GROUP_BYTES_MAX } from '../../range/state/transactions/group-members.ts';
import type { MutationOutcome } from '../../range/state/writes/outcome.ts';
import type { UniqueConflict } from '../unique/claim-locks.ts';
import { countOps, type TransactionPart } from './partition.ts';
import type { TransactionRequest } from './transaction-request.ts';

/** What a check or a step needs in a message besides its key and its value. */
const STEP_BYTES = 32;
/** Most rows and index entries that the checks of several members read. A range applies nothing else meanwhile. */
const GROUP_READS_MAX = 10_000;

/** What earlier attempts have found out about a transaction. It only influences how soon the next one succeeds. */
export interface Hints {
  /** How it will probably end. The later members of its group are evaluated on that assumption. */
  expected: Resolution;
  /** The size of the largest group that it joins. */
  groupSizeMax: number;
  /** The range in which it has last met a lock. */
  contended: RangeId | undefined;
  /** The range that it has last failed to reach. It only joins others with the same one, so that it delays no healthy group. */
  unreachable: RangeId | undefined;
  /** See `INDEX_REFUSALS_MAX`. Of the deciding range. */
  indexRefusals: number;
}

/** A transaction as the ranges divide it. */
export interface Division {
  /** In the deciding range. */
  readonly own: TransactionPart;
  readonly others: readonly TransactionPart[];
}

/** What a member needs of the attempt that it is in. */
export interface Attempt {
  /** The decision is in the log, so no member can leave. */
  readonly isDeciding: boolean;
  tick(nowMs: number): void;
  /** Nothing of the member will be applied. */
  leave(member: Member): void;
}

/** A running transaction, as its queue and its attempts see it. An attempt calls one of the last four methods, unless it is left. */
export interface Member {
  readonly request: TransactionRequest;
  /** See `Age`. */
  readonly beganAt: number;
  /** When it has to be decided, in monotonic milliseconds. */
  readonly endsAtMs: number;
  readonly hints: Hints;
  readonly isOver: boolean;
  /** Divides it by the current ranges. Undefined: it cannot be attempted, and is ending. */
  divide(): Division | undefined;
  join(attempt: Attempt): void;
  /** @param code the response if no later attempt succeeds; undefined: as before */
  retry(code: ErrorCode | undefined, delayMs: number): void;
  giveUp(code: ErrorCode, conflicts?: readonly UniqueConflict[], detail?: string): void;
  settle(outcome: MutationOutcome): void;
  fail(failure: WriteFailure, leader: NodeId | 0): void;
}

/** A member with the division that its attempt uses. */
export interface DividedMember extends Division {
  readonly member: Member;
}

/** Collects the members of a group, as long as they fit into one command of each range. */
export class GroupBuilder {
  readonly members: DividedMember[] = [];
  #sizeMax = Number.POSITIVE_INFINITY;
  #ops = 0;
  #bytes = 0;
  #reads = 0;

  get isFull(): boolean {
    return this.members.length >= this.#sizeMax;
  }

  /** False: the transaction needs another group. The first one is always added. */
  add(divided: DividedMember): boolean {
    const { member, own, others } = divided;
    const { transaction, claims } = member.request;
    const isAlone = others.length === 0 || claims !== undefined;
    const sizeMax = Math.min(this.#sizeMax, isAlone ? 1 : member.hints.groupSizeMax);
    const first = this.members.at(0)?.member;
    if (first !== undefined) {
      if (this.members.length >= sizeMax || member.hints.unreachable !== first.hints.unreachable)
        return false;
      if (others.some(needsRevisions)) return false;
    }
    // Its idempotency key and its votes are two more ops.
    const ops = this.#ops + 2 + Math.max(...[own, ...others].map((part) => countOps(part.transaction)));
    let bytes = this.#bytes;
    for (const steps of [transaction.checks, allSteps(transaction)])
      for (const { key, value } of steps) bytes += STEP_BYTES + key.length + value.length;
    const reads = this.#reads + countReads(transaction);
    const fits = ops <= COMMAND_OPS_MAX && bytes <= GROUP_BYTES_MAX && reads <= GROUP_READS_MAX;
    if (first !== undefined && !fits) return false;
    [this.#sizeMax, this.#ops, this.#bytes, this.#reads] = [sizeMax, ops, bytes, reads];
    this.members.push(divided);
    return true;
  }
}

/**
 * Whether a part cannot be evaluated after other members. Only the deciding range knows the revisions of their writes: elsewhere it is
 * only certain that they differ from all that a client has seen.
 */
function needsRevisions({ transaction }: TransactionPart): boolean {
  return (
    mayReadRevisions(transaction) ||
    transaction.checks.some(({ revision }) => findOpenMember(revision) !== undefined)
  );
}

/** The rows and index entries that the checks of intervals read. */
function countReads({ checks }: Transaction): number {
  const scans = checks.filter(({ condition }) => condition === Condition.sameRows);
  return scans.reduce((sum, { value }) => sum + readSeenRows(value).count, countStatementReads(checks));
}

/** What the members of a group have in one range that does not decide it. */
export interface GroupPart {
  readonly range: RangeId;
  /** The least and the greatest tree key. */
  key: Uint8Array;
  lastKey: Uint8Array;
  /** Those of its first member. */
  readonly intervals: readonly KeyInterval[];
  /** In order: the position in the group, and the position of its part among its `others`. */
  readonly members: { readonly position: number; readonly part: number }[];
}

/** The parts are in the order of their keys, like those of one transaction. */
export function listGroupParts(members: readonly Division[]): readonly GroupPart[] {
  const parts = new Map<RangeId, GroupPart>();
  for (const [position, { others }] of members.entries()) {
    for (const [part, { range, keys, intervals }] of others.entries()) {
      const [{ key }, { key: lastKey }] = [keys[0], keys[keys.length - 1]];
      const known = parts.get(range) ?? { range, key, lastKey, intervals, members: [] };
      known.key = minKey(known.key, key);
      known.lastKey = maxKey(known.lastKey, lastKey);
      known.members.push({ position, part });
      parts.set(range, known);
    }
  }
  return [...parts.values()].sort((a, b) => compareBytes(a.key, b.key));
}
