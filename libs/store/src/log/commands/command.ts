import { toDataView, writeU53 } from '@holdfast/io';
import type { CommandVersion } from '../../base/format-version.ts';

/**
 * The payload of a normal Raft entry: a batch of mutations of one range. Keys and values are in the format of the tree,
 * so applying them only copies bytes.
 *
 * ```
 * u8 version | u8 0 | u16 ops | u32 generation | u64 revision of op 0     16 bytes, little-endian
 * u64 time of the leader, ms since 1970                                    8 bytes
 * per op: u8 kind and bit 0x80 | u8 condition | u16 key bytes | u32 value bytes | u64 condition revision
 *         key | value, by kind:
 *
 * put            tree key            stored value
 * delete, get    tree key
 * increment      tree key            i64 delta | u64 expiry of a counter that begins, ms since 1970, 0 = never
 * check          tree key            value to compare with (`valueEquals`), `SeenRows`, `SeenMatches`, `SeenAnswer`, or an expression (`matches`)
 * transaction                        u16 checks | u16 success | u16 failure: numbers of its steps, which follow. Condition revision:
 *                                    the number of optimistic checks, with those of other ranges
 * idempotencyKey idempotency key     fingerprint | u64 expiry, ms since 1970: applies to the next op
 * expire         expiry key          condition revision: the version to remove
 * deleteRange    first tree key      u32 most keys | tree key after the last; the only op of its command
 * dropKeyspace   first tree key      like deleteRange
 * index          first tree key      a change of an index of the keyspace; only op
 * schema         tree key            a `SchemaChange` of the keyspace, for the range that has the key; only op
 * restoreStep    first tree key      a `RestoreRequest`; only op
 * restoreRows    first tree key      u8 `RestoreFlag`s | stored rows of the keyspace; only op
 * putRows        last tree key       a block of rows, see `row-block.ts` of `libs/base/wire`; only op. Its condition applies to each key.
 *                                    With bit 0x80, it has the key of a `result`, which follows as its second step
 * prepare                            `PrepareHead`: applies to the next ops, one transaction for each member of the group. They
 *                                    lock their keys and write nothing yet
 * decide                             `Votes`: applies to the next op, a transaction. It also applies to
 *                                    a put, with the claims of its row
 * resolve                            transaction id | for each member of the group: u64 revision | u8 `Resolution`
 * forget                             transaction id
 * released                           keys of `ReleasedValues`, as fields; condition revision: the highest of their records
 * split          first tree key      a `SplitStep`: the key is that of the right half; only op
 * merge                              a `MergeStep`; only op
 * sum, min, max  tree key            stored value, a number: see `arithmetic.ts`; steps of transactions
 * putAtRevision  tree key            stored value; its key ends in `keyOfNextRevision`; likewise
 * patch          tree key            u8 `PatchFlag`s | u32 limit of the result | stored value, whose bytes are the patch; likewise
 * result         tree key            the bytes to return; likewise
 * ```
 *
 * `generation` is that of the descriptor with which the leader has checked the keys, modulo 2^32. If
 * the range has another one when the command is applied, it may have been split, and every key is checked again.
 *
 * A stored value can have a lease. In steps of transactions, the value of a `delete` or an `increment` can end with
 * the u64 id of a lease: the deletion applies only to a key with that lease, and the increment attaches the counter to it.
 *
 * A fingerprint has 16 bytes. A write of a client session has none (`sequenced-key.ts` of `libs/base/wire`).
 * That can be a transaction of one step. With bit 0x80, the idempotency key is that of a statement.
 *
 * The leader determines the end of a deletion so that each replica reads a bounded number of
 * versions; the highest bit of the limit then means that the request continues after that end.
 *
 * Op `i` gets revision `base + i`, so two writes of one batch never have the same ETag. All steps of a transaction get
 * the revision of the transaction, so one that is alone in its command can have more steps than there are revisions. Bit 0x80 of the kind: report whether the key had a value; for a check: its failure refuses the
 * transaction; for a put among the steps of a transaction, from version 7 on: it needs no result.
 */

export const HEAD_BYTES = 24;
export const OP_HEAD_BYTES = 16;
export const RETURN_EXISTED_BIT = 0x80;
export const LEASE_BYTES = 8;
export const DELTA_BYTES = 8;
export const STEP_COUNTS_BYTES = 6;
export const LIMIT_BYTES = 4;
/** Bit of the limit of a deletion. */
export const GOES_ON_BIT = 2 ** 31;
export const MOMENT_BYTES = 8;
export const PATCH_HEAD_BYTES = 5;

/** Most mutations in one command: the revisions of a millisecond, without the two for restored rows. */
export const COMMAND_OPS_MAX = 4094;
/** Most ops of a command that has only one transaction, from version 7 on. It has no more revisions than any other command. */
export const LARGE_COMMAND_OPS_MAX = 0xffff;

/** How many revisions a command with this many ops takes. */
export function countRevisions(ops: number): number {
  return Math.min(ops, COMMAND_OPS_MAX);
}

/** A larger command accepts no further ops. One op of the largest size still fits after this. Bytes. */
export const COMMAND_BYTES_TARGET = 1024 * 1024;

/** Numbers are part of the log format. */
export const MutationKind = {
  put: 1,
  delete: 2,
  /** Adds to an integer value; a missing key counts as 0. */
  increment: 3,
  /** Its steps follow: checks, then the steps if all checks hold, then the steps if not. */
  transaction: 4,
  /** Applies the next op at most once, however often it is proposed. */
  idempotencyKey: 5,
  /** Removes one version of a key if it has expired and is still the newest. */
  expire: 6,
  deleteRange: 7,
  /** Step of a transaction: its condition. */
  check: 8,
  /** Step of a transaction: a read. */
  get: 9,
  /** Closes a keyspace permanently and removes keys of it. */
  dropKeyspace: 10,
  /** Changes the state of an index in the range, and its entries. */
  index: 11,
  /** A step of a restore of the range. */
  restoreStep: 12,
  /** Writes rows of a backup. */
  restoreRows: 13,
  /** Locks the keys of the next ops, which are parts of transactions over several ranges. */
  prepare: 14,
  /** Decides such a transaction and applies the next op, the part of this range. */
  decide: 15,
  /** Applies what a part has prepared, or drops it, and ends its locks. */
  resolve: 16,
  /** Removes a decision that all ranges have carried out. */
  forget: 17,
  /** A step of splitting the range. */
  split: 20,
  /** A step of merging the range with a neighbour. */
  merge: 21,
  /** Forgets values that rows have left, because their claims are removed. */
  released: 25,
  /** Steps of transactions: the value becomes the sum, or the smaller or greater number. */
  sum: 28,
  min: 29,
  max: 30,
  /** Step of a transaction: a put whose key ends in the revision of the transaction. */
  putAtRevision: 31,
  /** Step of a transaction: a change of the value that the key has at this position of the log. */
  patch: 32,
  /** Sets or removes the schema of a keyspace in the range. */
  schema: 33,
  /** Last step of a transaction, from version 7 on: returns its value, and only a success is recorded. */
  result: 34,
  /** A transaction of puts as one block, from version 7 on. */
  putRows: 35,
} as const;
export type MutationKind = (typeof MutationKind)[keyof typeof MutationKind];

/** Whether a step of a transaction can change its key. */
export function isChange(kind: MutationKind): boolean {
  return kind !== MutationKind.get && kind !== MutationKind.result;
}

/** Numbers are part of the log format. */
export const ConditionKind = {
  none: 0,
  absent: 1,
  exists: 2,
  revisionEquals: 3,
  valueEquals: 4,
  /** Of an interval. Only in a command with one mutation, or with one group. */
  sameRows: 5,
  /** An expression is true for the document of the key. */
  matches: 6,
  /** Of an interval, like `sameRows`. */
  sameMatches: 7,
  /** The key has the same revision, or a program gives the same answer for it. */
  sameAnswer: 8,
} as const;
export type ConditionKind = (typeof ConditionKind)[keyof typeof ConditionKind];

/** A command without ops. It closes `revision`: no later command writes at or below it. It also records the time. */
export function closeCommand(revision: number, version: CommandVersion, timeMs: number): Uint8Array {
  const command = new Uint8Array(HEAD_BYTES);
  writeHead(toDataView(command), version, 0, revision + 1, timeMs);
  return command;
}

/** The end of a deletion: the tree key after the last one. @param value of its op */
export function readDeleteEnd(value: Uint8Array): Uint8Array {
  return value.subarray(LIMIT_BYTES);
}

/** Writes the head of a command. @param generation of the descriptor */
export function writeHead(
  view: DataView,
  version: CommandVersion,
  ops: number,
  baseRevision: number,
  timeMs: number,
  generation = 0,
): void {
  view.setUint8(0, version);
  view.setUint8(1, 0);
  view.setUint16(2, ops, true);
  view.setUint32(4, generation, true);
  writeU53(view, 8, baseRevision);
  writeU53(view, 16, timeMs);
}

/** How a prepared part ends. Numbers are part of the log format. */
export const Resolution = { dropped: 0, success: 1, failure: 2 } as const;
export type Resolution = (typeof Resolution)[keyof typeof Resolution];
