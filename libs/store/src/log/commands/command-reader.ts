import { assert, EMPTY_BYTES, loadU16, loadU32, loadU53, toDataView } from '@holdfast/io';
import { keyspaceAt } from '../../base/tree-keys.ts';
import {
  type ConditionKind,
  countRevisions,
  readDeleteEnd,
  DELTA_BYTES,
  GOES_ON_BIT,
  HEAD_BYTES,
  MOMENT_BYTES,
  MutationKind,
  OP_HEAD_BYTES,
  RETURN_EXISTED_BIT,
} from './command.ts';
import { type CommandVersion, toCommandVersion, NewerFormatError } from '../../base/format-version.ts';

/** By their numbers. An unknown one would have the effect of another kind. */
const KNOWN_KINDS = new Uint8Array(RETURN_EXISTED_BIT);
for (const kind of Object.values(MutationKind)) KNOWN_KINDS[kind] = 1;

/** Iterates over the ops of a command without an object per op: `while (reader.next()) reader.key …`. */
export class CommandReader {
  readonly #bytes: Uint8Array;
  readonly version: CommandVersion;
  readonly ops: number;
  readonly baseRevision: number;
  /** Generation of the descriptor with which the leader has checked the keys. */
  readonly generation: number;
  /** Time of the leader that proposed the command, in milliseconds since 1970. */
  readonly timeMs: number;
  #next: number;
  #index = -1;
  #start = 0;
  /** The key of the current op, once it was read: a view costs more than most of what is done with it. */
  #key: Uint8Array | undefined;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.version = toCommandVersion(bytes[0]);
    this.#next = HEAD_BYTES;
    assert(bytes.length >= this.#next, 'a command has a head');
    this.ops = loadU16(bytes, 2);
    this.generation = loadU32(bytes, 4);
    this.baseRevision = loadU53(bytes, 8);
    this.timeMs = loadU53(bytes, 16);
  }

  /** A new reader of the same command, before its first op. */
  restart(): CommandReader {
    return new CommandReader(this.#bytes);
  }

  /** A reader at the only op of the command, if it has this kind. */
  onlyOp(kind: MutationKind): CommandReader | undefined {
    if (this.ops !== 1 || this.#bytes[HEAD_BYTES] !== kind) return undefined;
    const reader = this.restart();
    reader.next();
    return reader;
  }

  get isMergeStep(): boolean {
    return this.ops === 1 && this.#bytes[HEAD_BYTES] === MutationKind.merge;
  }

  /** The revision of the last op. For a command without ops: the revision that it closes. */
  get lastRevision(): number {
    return this.baseRevision + countRevisions(this.ops) - 1;
  }

  next(): boolean {
    if (this.#index + 1 >= this.ops) return false;
    this.#index++;
    this.#key = undefined;
    this.#start = this.#next;
    this.#next = this.#start + OP_HEAD_BYTES + this.#keyBytes + this.#valueBytes;
    assert(this.#next <= this.#bytes.length, 'an op ends inside its command');
    if (KNOWN_KINDS[this.kind] !== 1) throw new NewerFormatError(`an op of kind ${this.kind}`);
    return true;
  }

  /** Position of the current op in the batch, from 0. */
  get index(): number {
    return this.#index;
  }

  /** The revision of an op by its position. Steps of a transaction use that of the transaction instead. */
  get revision(): number {
    return this.baseRevision + this.#index;
  }

  get kind(): MutationKind {
    return (this.#bytes[this.#start] & ~RETURN_EXISTED_BIT) as MutationKind;
  }

  /** Whether to report if the key had a value. */
  get returnsExisted(): boolean {
    return (this.#bytes[this.#start] & RETURN_EXISTED_BIT) !== 0;
  }

  /** Increment: the number to add. */
  get delta(): number {
    return Number(toDataView(this.#bytes).getBigInt64(this.#start + OP_HEAD_BYTES + this.#keyBytes, true));
  }

  /** Increment: expiry of a counter that it creates, in milliseconds since 1970; 0 = never. */
  get counterExpiresAtMs(): number {
    return loadU53(this.value, DELTA_BYTES);
  }

  /** Deletion and increment: the id of their lease, if they have one. */
  get lease(): number | undefined {
    const { kind } = this;
    if (kind !== MutationKind.delete && kind !== MutationKind.increment) return undefined;
    const at = kind === MutationKind.delete ? 0 : DELTA_BYTES + MOMENT_BYTES;
    return this.#valueBytes > at ? loadU53(this.value, at) : undefined;
  }

  get conditionKind(): ConditionKind {
    return this.#bytes[this.#start + 1] as ConditionKind;
  }

  get conditionRevision(): number {
    return loadU53(this.#bytes, this.#start + 8);
  }

  /** Transaction: how many of the following ops are checks, success steps and failure steps. */
  get stepCounts(): readonly [checks: number, success: number, failure: number] {
    const { value } = this;
    return [loadU16(value, 0), loadU16(value, 2), loadU16(value, 4)];
  }

  /** `once`: identifies the request. */
  get fingerprint(): Uint8Array {
    return this.value.subarray(0, this.#valueBytes - MOMENT_BYTES);
  }

  /** `once`: expiry of the record, in milliseconds since 1970. */
  get recordExpiresAtMs(): number {
    return loadU53(this.value, this.#valueBytes - MOMENT_BYTES);
  }

  /** Deletion of a range: most keys. */
  get deleteLimit(): number {
    return loadU32(this.value, 0) % GOES_ON_BIT;
  }

  /** Deletion of a range: the request continues after its end. */
  get deleteGoesOn(): boolean {
    return loadU32(this.value, 0) >= GOES_ON_BIT;
  }

  /** Deletion of a range: the tree key after the last one. */
  get deleteEnd(): Uint8Array {
    return readDeleteEnd(this.value);
  }

  /** The keyspace of the current op, whose key is a data key. */
  get keyspace(): number {
    return keyspaceAt(this.#bytes, this.#start + OP_HEAD_BYTES);
  }

  /** Tree key of the current op: a view into the command. */
  get key(): Uint8Array {
    const from = this.#start + OP_HEAD_BYTES;
    return (this.#key ??= this.#bytes.subarray(from, from + this.#keyBytes));
  }

  /** Stored value of the current op: a view into the command. */
  get value(): Uint8Array {
    const from = this.#start + OP_HEAD_BYTES + this.#keyBytes;
    return from === this.#next ? EMPTY_BYTES : this.#bytes.subarray(from, this.#next);
  }

  get #keyBytes(): number {
    return loadU16(this.#bytes, this.#start + 2);
  }

  get #valueBytes(): number {
    return loadU32(this.#bytes, this.#start + 4);
  }
}
