import { assert, EMPTY_BYTES, toDataView, writeU53 } from '@holdfast/io';
import { DATA_KEY_PREFIX_BYTES, writeDataKey } from '../../base/tree-keys.ts';
import {
  COMMAND_BYTES_TARGET,
  COMMAND_OPS_MAX,
  ConditionKind,
  DELTA_BYTES,
  GOES_ON_BIT,
  HEAD_BYTES,
  LARGE_COMMAND_OPS_MAX,
  LEASE_BYTES,
  LIMIT_BYTES,
  MOMENT_BYTES,
  MutationKind,
  OP_HEAD_BYTES,
  PATCH_HEAD_BYTES,
  RETURN_EXISTED_BIT,
  STEP_COUNTS_BYTES,
  writeHead,
} from './command.ts';
import { COMMAND_VERSION_MAX, type CommandVersion } from '../../base/format-version.ts';
import {
  markPlainJson,
  type StoredValue,
  storedValueBytes,
  writeStoredValue,
} from '../../base/stored-value.ts';

/** Initial size of a command in bytes. Most have one op or a few. */
const COMMAND_BYTES_FIRST = 512;

/** Builds a command. Every method copies its arguments; the caller can reuse the buffers at once. */
export class CommandBuilder {
  #bytes: Uint8Array = new Uint8Array(COMMAND_BYTES_FIRST);
  #view: DataView = toDataView(this.#bytes);
  #length = HEAD_BYTES;
  #ops = 0;
  #version: CommandVersion = COMMAND_VERSION_MAX;
  #generation = 0;
  #restoresRows = false;

  get ops(): number {
    return this.#ops;
  }

  /** Whether the command has rows of a backup, which share it only with their idempotency key. */
  get restoresRows(): boolean {
    return this.#restoresRows;
  }

  /** Size of its buffer in bytes. */
  get capacity(): number {
    return this.#bytes.length;
  }

  /**
   * Starts a command.
   * @param generation of the descriptor with which its keys are checked
   */
  begin(version: CommandVersion, generation = 0): this {
    assert(this.#ops === 0, 'a command has one version');
    this.#version = version;
    this.#generation = generation;
    this.#restoresRows = false;
    return this;
  }

  /** Generation of the descriptor with which its keys were checked. */
  get generation(): number {
    return this.#generation;
  }

  /** Position of the next op, for {@link rewind}. */
  get length(): number {
    return this.#length;
  }

  /** Removes all ops that were added after the command had `ops` ops and `length` bytes. */
  rewind(ops: number, length: number): void {
    assert(ops <= this.#ops && length <= this.#length, 'a command is rewound to where it has been');
    this.#ops = ops;
    this.#length = length;
  }

  /** Whether the command has room for this many further ops. If not, the caller starts a new one. */
  takes(ops: number): boolean {
    return this.#ops + ops <= COMMAND_OPS_MAX && this.#length < COMMAND_BYTES_TARGET;
  }

  /** @param expiresAtMs 0: never @param returnExisted report whether the key had a value */
  put(
    keyspace: number,
    userKey: Uint8Array,
    contentType: Uint8Array,
    value: Uint8Array,
    expiresAtMs: number,
    condition: ConditionKind = ConditionKind.none,
    conditionRevision = 0,
    returnExisted = false,
  ): void {
    const valueBytes = storedValueBytes(contentType.length, value.length, expiresAtMs);
    const at = this.#open(
      MutationKind.put,
      keyspace,
      userKey,
      valueBytes,
      condition,
      conditionRevision,
      returnExisted,
    );
    this.#length = writeStoredValue(this.#bytes, at, contentType, value, expiresAtMs);
    markPlainJson(this.#bytes, at, this.#length);
  }

  delete(
    keyspace: number,
    userKey: Uint8Array,
    condition: ConditionKind = ConditionKind.none,
    conditionRevision = 0,
    returnExisted = false,
  ): void {
    const kind = MutationKind.delete;
    this.write(kind, keyspace, userKey, EMPTY_BYTES, condition, conditionRevision, returnExisted);
  }

  /**
   * @param delta a safe integer
   * @param expiresAtMs expiry of a counter that this op creates; an existing counter keeps its own. 0: never.
   */
  increment(
    keyspace: number,
    userKey: Uint8Array,
    delta: number,
    expiresAtMs = 0,
    condition: ConditionKind = ConditionKind.none,
    conditionRevision = 0,
    returnExisted = false,
  ): void {
    const kind = MutationKind.increment;
    const valueBytes = DELTA_BYTES + MOMENT_BYTES;
    const at = this.#open(kind, keyspace, userKey, valueBytes, condition, conditionRevision, returnExisted);
    this.#view.setBigInt64(at, BigInt(delta), true);
    writeU53(this.#view, at + DELTA_BYTES, expiresAtMs);
    this.#length = at + valueBytes;
  }

  /** A step that deletes the key only if it has this lease. */
  deleteLeased(keyspace: number, userKey: Uint8Array, lease: number): void {
    const at = this.#open(MutationKind.delete, keyspace, userKey, LEASE_BYTES, ConditionKind.none, 0, false);
    writeU53(this.#view, at, lease);
    this.#length = at + LEASE_BYTES;
  }

  /** A step that increments a counter, and attaches it to this lease. */
  incrementLeased(keyspace: number, userKey: Uint8Array, delta: number, lease: number): void {
    const valueBytes = DELTA_BYTES + MOMENT_BYTES + LEASE_BYTES;
    const at = this.#open(
      MutationKind.increment,
      keyspace,
      userKey,
      valueBytes,
      ConditionKind.none,
      0,
      false,
    );
    this.#view.setBigInt64(at, BigInt(delta), true);
    writeU53(this.#view, at + DELTA_BYTES, 0);
    writeU53(this.#view, at + DELTA_BYTES + MOMENT_BYTES, lease);
    this.#length = at + valueBytes;
  }

  /** Applies the next op at most once. Its outcome is stored under `key` until `expiresAtMs`. */
  idempotencyKey(key: Uint8Array, fingerprint: Uint8Array, expiresAtMs: number, isStatement = false): void {
    const kindByte = MutationKind.idempotencyKey | (isStatement ? RETURN_EXISTED_BIT : 0);
    const at = this.#openRaw(kindByte, key, fingerprint.length + MOMENT_BYTES, 0);
    this.#bytes.set(fingerprint, at);
    writeU53(this.#view, at + fingerprint.length, expiresAtMs);
    this.#length = at + fingerprint.length + MOMENT_BYTES;
  }

  /** The caller adds the steps immediately afterwards: checks, success, failure. */
  transaction(checks: number, success: number, failure: number, optimisticChecks = 0): void {
    const at = this.#openRaw(MutationKind.transaction, EMPTY_BYTES, STEP_COUNTS_BYTES, optimisticChecks);
    this.#view.setUint16(at, checks, true);
    this.#view.setUint16(at + 2, success, true);
    this.#view.setUint16(at + 4, failure, true);
    this.#length = at + STEP_COUNTS_BYTES;
  }

  check(
    keyspace: number,
    userKey: Uint8Array,
    condition: ConditionKind,
    conditionRevision: number,
    value: Uint8Array,
    isRequired = false,
  ): void {
    this.write(MutationKind.check, keyspace, userKey, value, condition, conditionRevision, isRequired);
  }

  /** @param flags `PatchFlag`s @param bytesMax the limit of the patched value */
  patch(
    keyspace: number,
    userKey: Uint8Array,
    { contentType, value, expiresAtMs, lease }: StoredValue,
    flags: number,
    bytesMax: number,
  ): void {
    const length = PATCH_HEAD_BYTES + storedValueBytes(contentType.length, value.length, expiresAtMs, lease);
    const at = this.#open(MutationKind.patch, keyspace, userKey, length, ConditionKind.none, 0, false);
    this.#bytes[at] = flags;
    this.#view.setUint32(at + 1, bytesMax, true);
    this.#length = writeStoredValue(
      this.#bytes,
      at + PATCH_HEAD_BYTES,
      contentType,
      value,
      expiresAtMs,
      lease,
    );
  }

  get(keyspace: number, userKey: Uint8Array): void {
    this.write(MutationKind.get, keyspace, userKey, EMPTY_BYTES);
  }

  /** @param revision of the version to remove */
  expire(expiryKey: Uint8Array, revision: number): void {
    this.#length = this.#openRaw(MutationKind.expire, expiryKey, 0, revision);
  }

  /**
   * @param end the tree key after the last one
   * @param limit most keys
   * @param goesOn the request continues after `end`
   */
  deleteRange(keyspace: number, start: Uint8Array, end: Uint8Array, limit: number, goesOn = false): void {
    this.#interval(MutationKind.deleteRange, keyspace, start, end, limit, goesOn);
  }

  /** Like {@link deleteRange}, and closes the keyspace. @param limit most keys; 0 only closes */
  dropKeyspace(keyspace: number, start: Uint8Array, end: Uint8Array, limit: number, goesOn = false): void {
    this.#interval(MutationKind.dropKeyspace, keyspace, start, end, limit, goesOn);
  }

  /** Any op with one key and a content. @param content its format depends on the kind, see `command.ts` */
  write(
    kind: MutationKind,
    keyspace: number,
    userKey: Uint8Array,
    content: Uint8Array,
    condition: ConditionKind = ConditionKind.none,
    conditionRevision = 0,
    returnExisted = false,
  ): void {
    this.#restoresRows = kind === MutationKind.restoreRows;
    const { length } = content;
    const at = this.#open(kind, keyspace, userKey, length, condition, conditionRevision, returnExisted);
    this.#bytes.set(content, at);
    this.#length = at + length;
  }

  /** An op without a key. @param revision see `command.ts` */
  note(kind: MutationKind, content: Uint8Array, revision = 0): void {
    const at = this.#openRaw(kind, EMPTY_BYTES, content.length, revision);
    this.#bytes.set(content, at);
    this.#length = at + content.length;
  }

  #interval(
    kind: MutationKind,
    keyspace: number,
    start: Uint8Array,
    end: Uint8Array,
    limit: number,
    goesOn: boolean,
  ): void {
    const valueBytes = LIMIT_BYTES + end.length;
    const at = this.#open(kind, keyspace, start, valueBytes, ConditionKind.none, 0, false);
    this.#view.setUint32(at, goesOn ? limit + GOES_ON_BIT : limit, true);
    this.#bytes.set(end, at + LIMIT_BYTES);
    this.#length = at + valueBytes;
  }

  /**
   * Returns the command and clears the builder. The caller owns the bytes.
   * @param timeMs the time of the leader; 0: unchanged.
   */
  finish(baseRevision: number, timeMs = 0): Uint8Array {
    assert(this.#ops > 0, 'a command has at least one op');
    writeHead(this.#view, this.#version, this.#ops, baseRevision, timeMs, this.#generation);
    const command = this.#bytes.slice(0, this.#length);
    this.#length = HEAD_BYTES;
    this.#ops = 0;
    return command;
  }

  #open(
    kind: MutationKind,
    keyspace: number,
    userKey: Uint8Array,
    valueBytes: number,
    condition: ConditionKind,
    conditionRevision: number,
    returnExisted: boolean,
  ): number {
    const keyBytes = DATA_KEY_PREFIX_BYTES + userKey.length;
    const at = this.#openOp(
      returnExisted ? kind | RETURN_EXISTED_BIT : kind,
      keyBytes,
      valueBytes,
      condition,
      conditionRevision,
    );
    return writeDataKey(this.#bytes, at, keyspace, userKey);
  }

  /** An op whose key is already a tree key. */
  #openRaw(kindByte: number, key: Uint8Array, valueBytes: number, revision: number): number {
    const at = this.#openOp(kindByte, key.length, valueBytes, ConditionKind.none, revision);
    this.#bytes.set(key, at);
    return at + key.length;
  }

  /** Writes the head of an op and reserves space for the rest. Returns the position of the key. */
  #openOp(
    kindByte: number,
    keyBytes: number,
    valueBytes: number,
    condition: ConditionKind,
    conditionRevision: number,
  ): number {
    assert(this.#ops < LARGE_COMMAND_OPS_MAX, 'a command of LARGE_COMMAND_OPS_MAX ops takes no further one');
    const start = this.#length;
    this.#reserve(start + OP_HEAD_BYTES + keyBytes + valueBytes);
    const view = this.#view;
    view.setUint8(start, kindByte);
    view.setUint8(start + 1, condition);
    view.setUint16(start + 2, keyBytes, true);
    view.setUint32(start + 4, valueBytes, true);
    writeU53(view, start + 8, conditionRevision);
    this.#ops++;
    return start + OP_HEAD_BYTES;
  }

  /** Makes room for about this many further bytes at once. Growing step by step would copy a large command several times. */
  expect(bytes: number): void {
    this.#reserve(this.#length + bytes);
  }

  #reserve(length: number): void {
    if (length <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(length, this.#bytes.length * 2));
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
    this.#view = toDataView(grown);
  }
}
