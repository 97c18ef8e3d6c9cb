import { copyBytes, decodeInt64, encodeInt64, type Revision, Slab } from '@holdfast/io';
import type {
  Exact,
  GetOperation,
  IncrementOperation,
  Operation,
  OpResult,
  PutOperation,
  RequestedStep,
  Transport,
  WatchQuery,
} from '@holdfast/transport';
import {
  badRequest,
  Condition,
  Consistency,
  type ElementChange,
  encodeSetChange,
  HoldfastError,
  isJsonType,
  OpKind,
  type Outcome,
  type ScanRowsReader,
  type StepResult,
  toPutFlags,
} from '@holdfast/wire';
import { arrayOf, check, string } from './arguments/rules.ts';
import { bytes, type Codec, encodeValue, isPlainJson } from './codec.ts';
import { encodeCarrier, forKeyspace, type ModelCodec, TO_JSON_PATCH, TO_PUT } from './model.ts';
import type { ContentTypes } from './content-type.ts';
import { toFence } from '@holdfast/transactions';
import { idempotencyKeyBytes } from './idempotency-key.ts';
import type { ConcurrentValues, Counted, Item, Patched, StoredItem, SwapResult, Written } from './results.ts';
import type {
  LeaseReference,
  CompareOptions,
  ConsistencyName,
  DeleteOptions,
  PatchOptions,
  ReadOptions,
  SetOptions,
  IncrementOptions,
  WriteCallOptions,
} from './options.ts';
import { type Watch, watchStream, type WatchStreamOptions } from './watch-stream.ts';
import { encodeCondition, encodePatch } from './patch.ts';
import { refuseCarriers } from './unknown-members.ts';
import type { Row } from './scan.ts';
import { fillValue, readValue } from './unreadable-value.ts';

/** A write that can also be a step of a transaction. */
type StepWrite<Kind> = Exact<Kind> & Pick<RequestedStep, 'ttlMs'>;

const LEVELS: readonly ConsistencyName[] = ['strong', 'bounded', 'eventual', 'one', 'quorum', 'all'];

export function toConsistency({ consistency }: Pick<ReadOptions, 'consistency'>): Consistency | undefined {
  return consistency === undefined ? undefined : Consistency[consistency];
}

function keepsTtl({ keepTtl, ttlMs, lease }: SetOptions): boolean {
  if (keepTtl !== true) return false;
  if (lease !== undefined) throw badRequest('keepTtl and lease exclude each other');
  if (ttlMs !== undefined) throw badRequest('keepTtl and ttlMs exclude each other');
  return true;
}

const strings = arrayOf(string);

function toList(elements: Iterable<string> = []): readonly string[] {
  const list = Array.from(elements);
  check('elements', list, strings);
  return list;
}

/**
 * Converts calls on one keyspace to operations, and their results to those of the API. Sends nothing itself. Shared by
 * single calls, `many` and batches.
 */
export class KeyOperationMapper<T> {
  readonly keyspace: string;
  readonly #codec: ModelCodec<T>;
  readonly #contentTypes: ContentTypes;

  constructor(keyspace: string, codec: Codec<T>, contentTypes: ContentTypes) {
    this.keyspace = keyspace;
    this.#codec = forKeyspace(codec, keyspace);
    this.#contentTypes = contentTypes;
  }

  watch(transport: Transport, query: WatchQuery, options: WatchStreamOptions): Watch<T> {
    return watchStream(transport, query, options, this.#codec, this.#contentTypes);
  }

  with<U>(codec: Codec<U>): KeyOperationMapper<U> {
    return new KeyOperationMapper(this.keyspace, codec, this.#contentTypes);
  }

  /** @param keepsMembers false if the write can replace no document */
  #encodePut(value: T, keepsMembers: boolean): { readonly value: Uint8Array; readonly isPatch: boolean } {
    const codec = this.#codec;
    const put = keepsMembers ? codec[TO_PUT]?.(value) : undefined;
    if (put !== undefined) return put;
    if (!isPlainJson(codec)) return { value: encodeValue(codec, value), isPatch: false };
    const carrier = encodeCarrier(codec, value, this.keyspace, keepsMembers);
    if (carrier !== undefined) return carrier;
    const encoded = codec.encode(value);
    refuseCarriers(value, encoded);
    return { value: encoded, isPatch: false };
  }

  /** The encoded value, for a check. */
  readonly encoded = (value: T): Uint8Array => encodeValue(this.#codec, value);

  /** The result of a read in a transaction. */
  readonly stepItem = (result: StepResult, key: Uint8Array, outcome?: Outcome): StoredItem<T> | undefined => {
    if (!result.found) return undefined;
    const { revision, expiresAtMs, lease } = result;
    const item = {
      value: undefined as T | undefined,
      revision: revision as Revision,
      contentType: this.#contentTypes.decode(result.contentType),
      ...(expiresAtMs === 0 ? {} : { expiresAtMs }),
      ...(lease !== undefined && { lease }),
    };
    return fillValue(item, this.#codec, key, result.value, outcome);
  };

  readonly get = (key: Uint8Array, options: ReadOptions, revision: number | undefined): GetOperation => ({
    kind: OpKind.get,
    keyspace: this.keyspace,
    key,
    revision,
    consistency: toConsistency(options),
    maxStalenessMs: options.maxStalenessMs,
    minRevision: options.minRevision,
    deadlineMs: options.deadlineMs,
  });

  readonly set = (key: Uint8Array, given: T, options: SetOptions, isNew = false): StepWrite<PutOperation> => {
    const { contentType } = options;
    const isDocument = contentType === undefined || isJsonType(contentType);
    const { value, isPatch } = this.#encodePut(given, isDocument && !isNew);
    return {
      kind: OpKind.put,
      keyspace: this.keyspace,
      key,
      value,
      contentType: this.#contentTypes.encode(contentType ?? this.#codec.contentType),
      ttlMs: options.ttlMs,
      patchFlags: toPutFlags(isPatch, keepsTtl(options)),
      where: options.where === undefined ? undefined : encodeCondition(options.where, this.keyspace),
      fence: options.fence && toFence(options.fence),
      lease: toLeaseId(options.lease),
      returnExisted: options.returnExisted,
      idempotencyKey: idempotencyKeyBytes(options.idempotencyKey),
      consistency: toConsistency(options),
      minRevision: options.minRevision,
      context: options.context && copyBytes(options.context),
      deadlineMs: options.deadlineMs,
    };
  };

  /** @throws HoldfastError `HF_BAD_REQUEST` for an invalid patch. */
  readonly patch = (
    key: Uint8Array,
    patch: unknown,
    isJsonPatch: boolean,
    options: PatchOptions,
  ): StepWrite<PutOperation> => {
    const assignments = isJsonPatch
      ? undefined
      : this.#codec[TO_JSON_PATCH]?.(patch, options.create === true);
    const { value, patchFlags, ttlMs } = encodePatch(
      assignments ?? patch,
      isJsonPatch || assignments !== undefined,
      options,
    );
    return {
      kind: OpKind.put,
      keyspace: this.keyspace,
      key,
      value,
      patchFlags,
      ttlMs,
      contentType: this.#contentTypes.encode('application/json'),
      condition: options.ifRevision === undefined ? Condition.none : Condition.revisionEquals,
      revision: options.ifRevision,
      where: options.where === undefined ? undefined : encodeCondition(options.where, this.keyspace),
      fence: options.fence && toFence(options.fence),
      lease: toLeaseId(options.lease),
      returnExisted: true,
      idempotencyKey: idempotencyKeyBytes(options.idempotencyKey),
      deadlineMs: options.deadlineMs,
    };
  };

  /** The result of a patch, alone or as a step. */
  readonly patched = (
    { revision, found, value, replayed = false }: StepResult & { readonly replayed?: boolean },
    { key }: Pick<Operation, 'key'>,
  ): Patched<T> => {
    const result = { revision: revision as Revision, existed: found, replayed, value: undefined };
    // No JSON text is empty.
    return value.length === 0 ? result : fillValue(result, this.#codec, key, value, 'applied');
  };

  readonly delete = (key: Uint8Array, options: DeleteOptions): Operation => ({
    kind: OpKind.delete,
    keyspace: this.keyspace,
    key,
    condition: options.ifRevision === undefined ? Condition.none : Condition.revisionEquals,
    revision: options.ifRevision,
    where: options.where === undefined ? undefined : encodeCondition(options.where, this.keyspace),
    fence: options.fence && toFence(options.fence),
    returnExisted: true,
    idempotencyKey: idempotencyKeyBytes(options.idempotencyKey),
    consistency: toConsistency(options),
    minRevision: options.minRevision,
    context: options.context && copyBytes(options.context),
    deadlineMs: options.deadlineMs,
  });

  /** @throws HoldfastError `HF_BAD_REQUEST` unless there is exactly one condition. */
  readonly compareAndSet = (key: Uint8Array, value: T, options: CompareOptions): Operation => {
    const { ifRevision, ifAbsent } = options;
    if ((ifRevision === undefined) === (ifAbsent !== true)) {
      throw new HoldfastError('HF_BAD_REQUEST', {
        detail: 'compareAndSet needs either ifRevision or ifAbsent',
      });
    }
    return {
      ...this.set(key, value, options, ifAbsent === true),
      condition: ifRevision === undefined ? Condition.absent : Condition.revisionEquals,
      revision: ifRevision,
    };
  };

  readonly increment = (
    key: Uint8Array,
    delta: number,
    options: IncrementOptions,
  ): StepWrite<IncrementOperation> => {
    const value = encodeInt64(delta);
    return {
      kind: OpKind.increment,
      keyspace: this.keyspace,
      key,
      value,
      ttlMs: options.ttlMs,
      fence: options.fence && toFence(options.fence),
      lease: toLeaseId(options.lease),
      idempotencyKey: idempotencyKeyBytes(options.idempotencyKey),
      consistency: toConsistency(options),
      minRevision: options.minRevision,
      deadlineMs: options.deadlineMs,
    };
  };

  /** @throws HoldfastError `HF_BAD_REQUEST` for a change beyond the limits. */
  readonly change = (key: Uint8Array, elements: ElementChange, options: WriteCallOptions): Operation => ({
    kind: OpKind.changeSet,
    keyspace: this.keyspace,
    key,
    value: encodeSetChange({ add: toList(elements.add), remove: toList(elements.remove) }),
    consistency: toConsistency(options),
    minRevision: options.minRevision,
    deadlineMs: options.deadlineMs,
  });

  readonly item = (result: OpResult, { key }: Operation): Item<T> | undefined => {
    if (!result.found) return undefined;
    if (result.rowCount > 1) throw new HoldfastError('HF_CONCURRENT_VALUES');
    const item = {
      value: readValue(this.#codec, key, result.value),
      revision: result.revision,
      contentType: this.#contentTypes.decode(result.contentType),
      servedLevel: LEVELS[result.servedLevel],
      stalenessMs: result.stalenessMs,
    };
    const { expiresAtMs, lease } = result;
    if (lease !== undefined) return { ...item, lease };
    return expiresAtMs === 0 ? item : { ...item, expiresAtMs };
  };

  /** All values of a key. */
  readonly concurrent = (result: OpResult, operation: Operation): ConcurrentValues<T> => {
    const context = copyBytes(result.context);
    if (result.rowCount < 2) {
      const item = this.item(result, operation);
      return { values: item === undefined ? [] : [item], context };
    }
    const values: StoredItem<T>[] = [];
    const rows = result.rows();
    while (rows.next()) {
      const { expiresAtMs } = rows;
      values.push({
        value: readValue(this.#codec, operation.key, rows.value),
        revision: rows.revision,
        contentType: this.#contentTypes.ofRow(rows),
        ...(expiresAtMs > 0 && { expiresAtMs }),
      });
    }
    return { values, context };
  };

  /** The result of a write that read the previous state of the key. */
  readonly written = (result: OpResult): Written => ({
    ...this.writtenUnseen(result),
    existed: result.found,
  });

  /** The result of a write that did not. */
  readonly writtenUnseen = ({ revision, replayed, context }: OpResult): Written =>
    context.length === 0 ? { revision, replayed } : { revision, replayed, context: copyBytes(context) };

  readonly counted = (result: OpResult): Counted => ({
    value: decodeInt64(result.value),
    revision: result.revision,
    replayed: result.replayed,
  });

  readonly swapped = (result: OpResult): SwapResult => ({ swapped: true, revision: result.revision });

  /** The result for a failed condition; undefined for all other errors. */
  readonly notSwapped = (error: HoldfastError): SwapResult | undefined => {
    if (error.code !== 'HF_PRECONDITION_FAILED' || error.outcome !== 'not_applied') return undefined;
    return { swapped: false, revision: error.revision ?? (0 as Revision) };
  };

  /** Creates the rows of one scan. @param keysOnly rows have no values to decode */
  rowMaker(keysOnly: boolean): (rows: ScanRowsReader) => Row<T | undefined> {
    const codec = this.#codec;
    const contentTypes = this.#contentTypes;
    const slab = new Slab();
    const isRaw = (codec as Codec<unknown>) === bytes;
    return (rows) => {
      const keyBytes = rows.keyCopy();
      const { expiresAtMs, lease } = rows;
      const row = {
        key: rows.keyText(),
        keyBytes,
        value: isRaw && !keysOnly ? (slab.copy(rows.value) as T) : undefined,
        revision: rows.revision,
        contentType: contentTypes.ofRow(rows),
        ...(expiresAtMs > 0 && { expiresAtMs }),
        ...(lease !== undefined && { lease }),
      };
      return isRaw || keysOnly ? row : fillValue(row, codec, keyBytes, rows.value);
    };
  }
}

/** A `Keyspace`, as the argument of a transaction. */
export interface KeyspaceHandle<T> {
  /** @internal */
  requestsFor(transport: Transport): KeyOperationMapper<T>;
}

function toLeaseId(lease: LeaseReference | undefined): number | undefined {
  return typeof lease === 'object' ? lease.id : lease;
}
