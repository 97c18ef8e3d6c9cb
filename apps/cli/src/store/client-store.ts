import {
  bytes as asBytes,
  BatchError,
  combinePuts,
  type Client,
  Condition,
  encodeFieldCondition,
  hasCode,
  HoldfastError,
  type Keyspace,
  type KeyspaceInfo,
  type KeyWrite,
  OpKind,
  type OpResult,
  type PutOperation,
  toPatchFlags,
  TTL_MS_MAX,
  userKeyspace,
} from '@holdfast/client';
import type { WriteFailure } from '@holdfast/import';
import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { toClusterError, isOfConnection } from '../client-error.ts';
import {
  type ConnectionOptions,
  connectTo,
  currentToken,
  isGateway,
  resolveTarget,
  type Target,
} from '../connection.ts';
import {
  asBuffer,
  type Change,
  type Entry,
  type PutOptions,
  type ReadOptions,
  type Row,
  type ScanOptions,
  type StoredValue,
  type WatchOptions,
  type IncrementOptions,
  type WriteOptions,
  toTtlMs,
} from './store.ts';

const DAY_MS = 24 * 60 * 60 * 1000;

/** The keys of a cluster as commands use them: bytes with a media type. Failures are `HoldfastError`s. */
export class ClientStore implements AsyncDisposable {
  /** Stores with the same scope share their idempotency keys: a gateway keeps those of each tenant apart. Contains the token. */
  readonly keyScope: string;
  /** Undefined for a client of the caller. */
  readonly target: Target | undefined;
  readonly #client: Client;

  /** The caller must dispose of it. @throws UsageError, HoldfastError */
  static async open(options: ConnectionOptions): Promise<ClientStore> {
    const target = resolveTarget(options, process.env);
    return new ClientStore(
      await connectTo(target),
      isGateway(target) ? `gateway ${currentToken(target) ?? ''}` : 'nodes',
      target,
    );
  }

  constructor(client: Client, keyScope: string, target?: Target) {
    this.target = target;
    this.keyScope = keyScope;
    this.#client = client;
  }

  /**
   * The settings of a keyspace, and the id that distinguishes it from earlier ones with its name.
   * Undefined when there is none, or the token may not see it.
   *
   * @param isRequired otherwise, it is also undefined while the cluster has no quorum, where weak reads still work
   */
  async describe(keyspace: string, isRequired: boolean): Promise<KeyspaceInfo | undefined> {
    try {
      return await this.#client.keyspaces.describe(keyspace);
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code === 'HF_UNAUTHENTICATED') throw error;
      if (!(isRequired && error.retryable)) return undefined;
      throw error;
    }
  }

  /** The JSON text of the schema of a keyspace. Undefined when there is none, or the token may not see it. */
  async findSchema(keyspace: string): Promise<string | undefined> {
    try {
      return (await this.#client.schemas.describe(keyspace))?.source;
    } catch (error) {
      if (hasCode(error, 'HF_FORBIDDEN', 'HF_KEYSPACE_NOT_FOUND')) return undefined;
      throw error;
    }
  }

  /** False only if the keyspace is known to have none. A token can lack the right to list the indexes. */
  async mayHaveUniqueIndex(keyspace: string): Promise<boolean> {
    try {
      return (await this.#client.indexes.list(keyspace)).some(({ unique }) => unique);
    } catch (error) {
      if (error instanceof HoldfastError) return true;
      throw error;
    }
  }

  /** @throws HoldfastError */
  async isEmpty(keyspace: string): Promise<boolean> {
    const first = this.scan(keyspace, { limit: 1, keysOnly: true, consistency: 'strong' });
    return (await Array.fromAsync(first)).length === 0;
  }

  /** Undefined when the key has no value. */
  async get(
    keyspace: string,
    key: Buffer,
    { consistency, revision }: ReadOptions,
  ): Promise<StoredValue | undefined> {
    const item = await this.#keyspace(keyspace).get(key, { consistency, revision });
    return item && { bytes: copy(item.value), contentType: item.contentType, revision: item.revision };
  }

  async put(keyspace: string, key: Buffer, value: Buffer, options: PutOptions): Promise<number> {
    const { contentType, ttlMs } = options;
    const result = await this.#execute({
      kind: OpKind.put,
      keyspace,
      key,
      value,
      ttlMs,
      ...write(keyspace, options),
      contentType: Buffer.from(contentType, 'latin1'),
    });
    return result.revision;
  }

  /** Applies a JSON Patch if the text is an array, and a merge patch otherwise. Returns the new document. */
  async patch(
    keyspace: string,
    key: Buffer,
    patch: Buffer,
    options: WriteOptions & { readonly create?: boolean | undefined; readonly ttlMs?: number | undefined },
  ): Promise<StoredValue> {
    const { create, ttlMs } = options;
    const isJsonPatch = patch.toString().trimStart().startsWith('[');
    const patchFlags = toPatchFlags({ isJsonPatch, create, returning: 'new', hasTtl: ttlMs !== undefined });
    const { value, contentType, revision } = await this.#execute({
      kind: OpKind.put,
      keyspace,
      key,
      value: patch,
      contentType: Buffer.from('application/json'),
      patchFlags,
      ttlMs,
      ...write(keyspace, options),
    });
    return { bytes: copy(value), contentType: latin1(contentType), revision };
  }

  async delete(keyspace: string, key: Buffer, options: WriteOptions): Promise<number> {
    return (await this.#execute({ kind: OpKind.delete, keyspace, key, ...write(keyspace, options) }))
      .revision;
  }

  async increment(keyspace: string, key: Buffer, delta: number, { ttlMs, idempotencyKey }: IncrementOptions) {
    const { value, revision } = await this.#keyspace(keyspace).increment(key, delta, {
      ttlMs,
      idempotencyKey,
    });
    return { value, revision };
  }

  async *scan(keyspace: string, options: ScanOptions): AsyncGenerator<Row> {
    const { prefix, start, end, reverse, keysOnly, limit, consistency, revision } = options;
    if (prefix !== undefined && (start ?? end) !== undefined) {
      throw new HoldfastError('HF_BAD_REQUEST', { detail: 'prefix cannot be combined with start or end' });
    }
    const rows = this.#keyspace(keyspace).scan({
      ...(prefix && { prefix }),
      ...(start && { start }),
      ...(end && { end }),
      ...(options.snapshot === false && revision === undefined && { snapshot: false }),
      reverse,
      keysOnly,
      limit,
      consistency,
      revision,
    });
    for await (const row of rows) {
      const { keyBytes, value = EMPTY_BYTES, contentType, expiresAtMs, lease } = row;
      yield {
        key: copy(keyBytes),
        bytes: asBuffer(value),
        contentType,
        revision: row.revision,
        expiresAtMs,
        lease,
      };
    }
  }

  /**
   * Writes entries without an expiry time in one transaction.
   *
   * @returns `refused` if a key has a value, or they have to be written separately for another reason
   * @throws ClusterError when the outcome is unknown.
   */
  async putTogether(
    keyspace: string,
    entries: readonly Entry[],
    { ifAbsent, idempotencyKey }: Pick<WriteOptions, 'ifAbsent' | 'idempotencyKey'>,
  ): Promise<'written' | 'refused' | WriteFailure> {
    const ttlMs = toTtlMs(entries[0]);
    if (entries.some((entry) => toTtlMs(entry) !== ttlMs)) return 'refused';
    const types = new Map<string, Uint8Array>();
    const rows = entries.map(({ key, bytes, contentType }) => ({
      key,
      value: bytes,
      contentType: types.getOrInsertComputed(contentType, utf8),
    }));
    try {
      const { succeeded } = await this.#execute(
        combinePuts(rows, {
          keyspace,
          ttlMs,
          condition: ifAbsent === true ? Condition.absent : undefined,
          idempotencyKey: idempotencyKey === undefined ? undefined : utf8(idempotencyKey),
        }),
      );
      return succeeded ? 'written' : 'refused';
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      if (error.outcome !== 'not_applied') throw toClusterError(error);
      return error.retryable ? toWriteFailure(error) : 'refused';
    }
  }

  /** The values of these keys, in order. */
  async getMany(keyspace: string, keys: readonly Buffer[]): Promise<readonly (Entry | undefined)[]> {
    const items = await this.#keyspace(keyspace).getMany(keys);
    return items.map((item, i) => item && { ...item, key: keys[i], bytes: copy(item.value) });
  }

  /**
   * Writes entries independently, and returns the failure of each, in order.
   *
   * @throws ClusterError when the outcome of an entry is unknown.
   */
  async putMany(
    keyspace: string,
    entries: readonly Entry[],
    ifAbsent: boolean,
  ): Promise<readonly (WriteFailure | undefined)[]> {
    const values = this.#keyspace(keyspace);
    const batch = this.#client.batch();
    const exact = await Promise.all(
      entries.map((entry) => this.#putWithExactExpiry(keyspace, entry, ifAbsent)),
    );
    const settled = entries.map((entry, i) => {
      if (exact[i] !== undefined) return exact[i];
      try {
        const { key, bytes, contentType, idempotencyKey } = entry;
        const options = { contentType, ttlMs: toTtlMs(entry), idempotencyKey };
        if (ifAbsent) batch.compareAndSet(values, key, bytes, { ...options, ifAbsent });
        else batch.set(values, key, bytes, options);
        return undefined;
      } catch (error) {
        if (error instanceof HoldfastError) return error;
        throw error;
      }
    });
    const results: readonly unknown[] = await batch.send().catch((error: unknown) => {
      if (error instanceof BatchError) return error.results;
      throw error;
    });
    const open = [...settled, ...results].find(
      (result) => result instanceof HoldfastError && result.outcome === 'unknown',
    );
    if (open instanceof HoldfastError) throw toClusterError(open);
    let next = 0;
    return settled.map((outcome) => {
      const result = outcome ?? results[next++];
      if (result instanceof HoldfastError) return toWriteFailure(result);
      const isSwapped = (result as { readonly swapped?: boolean }).swapped !== false;
      return isSwapped ? undefined : toWriteFailure(new HoldfastError('HF_PRECONDITION_FAILED'));
    });
  }

  /** Undefined when the entry is left to a batch: it does not expire, or a gateway is used, which takes only durations. */
  async #putWithExactExpiry(
    keyspace: string,
    entry: Entry,
    ifAbsent: boolean,
  ): Promise<HoldfastError | 'written' | undefined> {
    const { key, bytes: value, contentType, expiresAtMs, idempotencyKey } = entry;
    if (expiresAtMs === undefined || !Number.isFinite(expiresAtMs)) return undefined;
    // The nodes would take it as a time, but a file must not depend on the kind of connection.
    if (expiresAtMs - Date.now() > TTL_MS_MAX) {
      const detail = `expires_at is more than ${(TTL_MS_MAX / DAY_MS).toLocaleString('en-US')} days away; write null for a row that never expires`;
      return new HoldfastError('HF_BAD_REQUEST', { detail });
    }
    // A batch reports an invalid content type.
    if (!/^[ -~]*$/.test(contentType)) return undefined;
    const put = { kind: OpKind.put, keyspace, key, value, contentType: Buffer.from(contentType) };
    try {
      await this.#execute({
        ...put,
        ...write(keyspace, { idempotencyKey, ifAbsent }),
        ttlMs: { atMs: expiresAtMs },
      });
      return 'written';
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      return error.code === 'HF_UNSUPPORTED' ? undefined : error;
    }
  }

  /** Changes in the order of their revisions, each exactly once. Reconnects when necessary. */
  async *watch(keyspace: string, { prefix, from, signal }: WatchOptions): AsyncGenerator<Change> {
    // A watch tries to connect for ever, so a wrong address must fail here.
    await this.#client.ready();
    const options = { prefix, signal, ...(from === undefined ? {} : { from }) };
    for await (const event of this.#keyspace(keyspace).watch(options)) {
      if (event.type === 'progress') continue;
      const { type, revision, resume } = event;
      const [value, contentType] = type === 'put' ? [event.value, event.contentType] : [EMPTY_BYTES, ''];
      yield { type, revision, resume, key: copy(event.keyBytes), bytes: copy(value), contentType };
    }
  }

  #keyspace(name: string): Keyspace<Uint8Array> {
    return this.#client.keyspace(name, asBytes);
  }

  /** For writes that combine conditions, or whose documents must stay as they are written. */
  #execute(operation: KeyWrite | ReturnType<typeof combinePuts>): Promise<OpResult> {
    if (typeof operation.keyspace === 'string') userKeyspace(operation.keyspace);
    return this.#client.execute(operation);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client.close();
  }
}

function write(
  keyspace: string,
  { ifRevision, ifAbsent = false, idempotencyKey, where }: WriteOptions,
): Pick<PutOperation, 'where' | 'condition' | 'revision' | 'idempotencyKey'> {
  return {
    ...(where === undefined
      ? {}
      : { where: encodeFieldCondition({ text: where, parameters: [] }, keyspace) }),
    ...(ifRevision === undefined ? {} : { condition: Condition.revisionEquals, revision: ifRevision }),
    ...(ifAbsent ? { condition: Condition.absent } : {}),
    ...(idempotencyKey === undefined ? {} : { idempotencyKey: Buffer.from(idempotencyKey) }),
  };
}

function toWriteFailure(error: HoldfastError): WriteFailure {
  const failure = toClusterError(error);
  const { code, message, retryable } = failure;
  return { code, message, retryable, fatal: isOfConnection(error) ? failure : undefined };
}

function copy(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes);
}

function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}
