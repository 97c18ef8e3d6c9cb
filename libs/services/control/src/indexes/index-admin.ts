import {
  awaitsRecovery,
  decodeIndexRecord,
  encodeIndexRecord,
  encodeIndexRequest,
  INDEX_COUNTER_KEY,
  INDEX_NAME_BYTES_MAX,
  INDEX_RECORDS,
  type IndexRecord,
  indexRecordKey,
  indexRecordInterval,
  type IndexRequest,
  isIndexName,
  KEYSPACE_COUNTER_KEY,
  KEYSPACE_INDEXES_MAX,
  schemaRecordKey,
  schemaUsersKey,
} from '@holdfast/catalog';
import { copyBytes, EMPTY_BYTES, type KeyspaceId, type Revision } from '@holdfast/io';
import {
  asIs,
  type CallOptions,
  execute,
  type OperationWithout,
  type OpResult,
  type RequestedStep,
  type Transport,
} from '@holdfast/transport';
import {
  afterChange,
  encodeMaintenanceRequest,
  HoldfastError,
  type IndexProgress,
  OpKind,
  readIndexStates,
} from '@holdfast/wire';
import { forStoredDefinitions, type KeyspaceSchema, NO_SCHEMA, toKeyspaceSchema } from '@holdfast/query';
import { createDefinition } from '@holdfast/schema';
import { dropPages } from '../keyspaces/drop-pages.ts';
import { estimateInRanges } from '../keyspaces/sizes.ts';
import type { KeyspaceAdmin } from '../keyspaces/keyspace-admin.ts';
import { checkNotRestoring, ClusterRecords, type RecordCheck } from '../cluster-records.ts';
import {
  endOfClaims,
  isUnfinished,
  mayLackClaims,
  readRecoveredAt,
  type Stored,
  succession,
} from './index-records.ts';
import { ignoreChange, IndexChangedError, retryOnChange } from './index-conflict.ts';
import type { DirectIndexes } from './indexes.ts';
import { rebuiltError, type VerifiedPage, verifyInPages, verifyPage } from './verification.ts';
import {
  BUILDING,
  type EnsuredIndex,
  type IndexFieldOption,
  type IndexInfo,
  toIndexInfo,
  type NewIndexOptions,
  isSameDefinition,
  recordDefinition,
  type VerifiedIndex,
  type VerifyOptions,
} from './index-info.ts';
import { readRecordedSchema } from '../schemas/schema-cache.ts';
import type { KeyspaceInfo } from '../keyspaces/keyspaces.ts';

const NAME_RULE = `an index name has at most ${INDEX_NAME_BYTES_MAX} letters, digits, "_" and "-", a letter or digit first`;

const KIND_RULE =
  'an index is unique or global: a lookup by a unique index asks only the range of its row anyway';

/**
 * Manages indexes on the nodes directly. The list of indexes is a record of the cluster. Each range has its own part of
 * an index, and builds it itself.
 */
export class IndexAdmin implements DirectIndexes {
  readonly #transport: Transport;
  readonly #keyspaces: Pick<KeyspaceAdmin, 'describe' | 'findById' | 'list'>;
  readonly #records: ClusterRecords<IndexRecord>;
  readonly #onCreated: (() => void) | undefined;

  /** @param onCreated is called at the end of each request that may have created an index */
  constructor(
    transport: Transport,
    keyspaces: Pick<KeyspaceAdmin, 'describe' | 'findById' | 'list'>,
    onCreated?: () => void,
  ) {
    this.#onCreated = onCreated;
    this.#transport = transport;
    this.#keyspaces = keyspaces;
    this.#records = new ClusterRecords(transport, decodeIndexRecord);
  }

  async create(...wanted: Parameters<DirectIndexes['create']>): Promise<IndexInfo> {
    return (await this.ensure(...wanted)).info;
  }

  /** As {@link create}, and tells whether this call has created the index. */
  ensure(...wanted: Parameters<DirectIndexes['create']>): Promise<EnsuredIndex> {
    const [, , , options = {}] = wanted;
    return retryOnChange(this.#transport, options, () => this.#ensure(...wanted)).finally(this.#onCreated);
  }

  /** As {@link create}, for a staging keyspace that gets this schema, or none, only after its indexes. */
  async createStaged(
    /** `schema` is JSON text. For `checksTypes`, see {@link IndexRecord}. */
    { schema, checksTypes }: { readonly schema: string | undefined; readonly checksTypes: boolean },
    ...[keyspace, name, fields, options]: Parameters<DirectIndexes['create']>
  ): Promise<void> {
    const future = forStoredDefinitions(
      toKeyspaceSchema(schema === undefined ? undefined : createDefinition(schema)),
    );
    await retryOnChange(this.#transport, options ?? {}, () =>
      this.#ensure(keyspace, name, fields, options, future, checksTypes),
    );
  }

  async #ensure(
    keyspace: string | KeyspaceId,
    name: string,
    fields: readonly IndexFieldOption[],
    { unique = false, global = false, where, ...options }: NewIndexOptions = {},
    futureSchema?: KeyspaceSchema,
    checksTypes = true,
  ): Promise<EnsuredIndex> {
    await checkNotRestoring(this.#transport, options);
    if (!isIndexName(name)) throw new HoldfastError('HF_INDEX_INVALID', { detail: NAME_RULE });
    if (unique && global) throw new HoldfastError('HF_INDEX_INVALID', { detail: KIND_RULE });
    const { id, name: keyspaceName, table } = await this.#keyspace(keyspace, options, true);
    const [existing, schema] = await Promise.all([
      this.#records.read(indexRecordKey({ keyspace: id, name }), options),
      // The indexes of a table follow from its description alone.
      table === undefined ? (futureSchema ?? readRecordedSchema(this.#transport, id, options)) : NO_SCHEMA,
    ]);
    // A deployment can repeat the request for an index whose field a later schema has removed.
    const isNew = existing === undefined || existing.record.state === 'dropping';
    const wanted = recordDefinition(
      fields,
      where,
      keyspaceName,
      isNew ? schema : forStoredDefinitions(schema),
      unique,
    );
    const isWanted = (record: IndexRecord): boolean =>
      record.keyspace === id &&
      isSameDefinition(record, wanted) &&
      (unique || global) === (record.claims !== undefined) &&
      global === (record.isGlobal === true);
    let seenId: number | undefined;
    const describe = async (call: CallOptions): Promise<IndexInfo> => {
      const stored = await this.#known(keyspace, name, call);
      seenId ??= stored.record.id;
      if (isWanted(stored.record) && stored.record.id === seenId) return this.#describe(stored, call);
      throw new HoldfastError('HF_INDEX_NOT_FOUND', {
        detail: 'another request has replaced or rebuilt the index',
      });
    };
    if (!isNew) {
      if (!isWanted(existing.record)) throw new HoldfastError('HF_INDEX_EXISTS');
      const isInterrupted = existing.record.state === 'defining';
      // After a recovery, `settle` begins it again.
      if (isInterrupted && !mayLackClaims(existing, await readRecoveredAt(this.#transport, options)))
        await this.#define(existing, options);
      return { info: await describe(options), isNew: false, describe };
    }
    if (existing !== undefined) await this.#drop(existing, options);
    const others = await this.#records.list(indexRecordInterval(id), options);
    if (others.length >= KEYSPACE_INDEXES_MAX) {
      const detail = `a keyspace has at most ${KEYSPACE_INDEXES_MAX} indexes`;
      throw new HoldfastError('HF_INDEX_INVALID', { detail });
    }
    const refused = await this.#begin(
      {
        keyspace: id,
        name,
        ...wanted,
        isGlobal: global || undefined,
        checksTypes: (unique && checksTypes) || undefined,
      },
      unique || global,
      undefined,
      options,
      schema.revision,
    );
    if (refused !== undefined) {
      await afterChange('a range has refused the index, which is listed as failed', () =>
        this.#drop(refused, options),
      );
      throw new HoldfastError('HF_INDEX_INVALID', { detail: refused.record.reason ?? '' });
    }
    return { info: await afterChange(BUILDING, () => describe(options)), isNew: true, describe };
  }

  async list(keyspace: string | KeyspaceId, options: CallOptions = {}): Promise<readonly IndexInfo[]> {
    const { id } = await this.#keyspace(keyspace, options);
    const stored = await this.#records.list(indexRecordInterval(id), options);
    if (stored.length === 0) return [];
    const ranges = await this.#ranges(id, options);
    const recoveredAt = await readRecoveredAt(this.#transport, options);
    return Promise.all(stored.map((one) => this.#toInfo(one, ranges, recoveredAt, options)));
  }

  async describe(keyspace: string | KeyspaceId, name: string, options: CallOptions = {}): Promise<IndexInfo> {
    return this.#describe(await this.#known(keyspace, name, options), options);
  }

  async #describe(stored: Stored, options: CallOptions): Promise<IndexInfo> {
    const ranges = await this.#ranges(stored.record.keyspace as KeyspaceId, options);
    return this.#toInfo(stored, ranges, await readRecoveredAt(this.#transport, options), options);
  }

  /** Whoever reports that an index is ready also records it, so that queries use its claims from then on. */
  async #toInfo(
    stored: Stored,
    ranges: readonly (readonly IndexProgress[])[],
    recoveredAt: number,
    options: CallOptions,
  ): Promise<IndexInfo> {
    const { record } = stored;
    const info = toIndexInfo(record, ranges, mayLackClaims(stored, recoveredAt));
    if (
      info.state === 'ready' &&
      record.state === 'active' &&
      record.claims !== undefined &&
      record.isBuilt !== true
    ) {
      // If this fails, `settle` does it.
      await this.#change(stored, { ...record, isBuilt: true }, options).catch(() => undefined);
    }
    if (info.state !== 'ready') return info;
    const { rows } = await estimateInRanges(
      this.#transport,
      record.keyspace as KeyspaceId,
      record.id,
      options,
    );
    return { ...info, rows };
  }

  async delete(keyspace: string | KeyspaceId, name: string, options: CallOptions = {}): Promise<void> {
    await checkNotRestoring(this.#transport, options);
    const doomed = await retryOnChange(this.#transport, options, async () => {
      const stored = await this.#known(keyspace, name, options);
      if (stored.record.state === 'dropping') return stored;
      return this.#change(stored, { ...stored.record, state: 'dropping' }, options);
    });
    await afterChange('the index is being dropped', () => this.#drop(doomed, options));
  }

  async rebuild(keyspace: string | KeyspaceId, name: string, options: CallOptions = {}): Promise<IndexInfo> {
    await checkNotRestoring(this.#transport, options);
    await retryOnChange(this.#transport, options, async () => {
      const stored = await this.#known(keyspace, name, options);
      const { record } = stored;
      if (record.state === 'dropping') throw new HoldfastError('HF_INDEX_NOT_FOUND');
      await this.#begin(record, record.claims !== undefined, stored, options);
    });
    return afterChange(BUILDING, () => this.describe(keyspace, name, options));
  }

  verify(keyspace: string | KeyspaceId, name: string, options: VerifyOptions = {}): Promise<VerifiedIndex> {
    return verifyInPages((after) => this.verifyPage(keyspace, name, after, options), options);
  }

  async verifyPage(
    keyspace: string | KeyspaceId,
    name: string,
    after: string,
    options: CallOptions = {},
  ): Promise<VerifiedPage> {
    const { record } = await this.#known(keyspace, name, options);
    const [result] = await Promise.allSettled([verifyPage(this.#transport, record, after, options)]);
    // The entries and claims of a replaced index are removed, so neither differences nor errors mean anything then.
    const current = await this.#known(keyspace, name, options);
    if (current.record.id !== record.id) throw rebuiltError();
    if (current.record.state === 'dropping') throw new HoldfastError('HF_INDEX_NOT_FOUND');
    if (result.status === 'rejected') throw result.reason;
    return result.value;
  }

  /**
   * Completes interrupted changes, and repairs the indexes after a recovery from the loss of a majority. Any number of clients
   * can call it at the same time.
   */
  async settle(options: CallOptions = {}): Promise<void> {
    const stored = await this.#records.list(INDEX_RECORDS, options);
    if (stored.length === 0) return;
    const keyspaces = new Set((await this.#keyspaces.list(options)).map(({ id }) => id));
    const recoveredAt = await readRecoveredAt(this.#transport, options);
    for (const one of stored) {
      const { record } = one;
      // The ranges that a recovery has created lack the index.
      const isRecovered = record.state === 'active' && one.revision < recoveredAt;
      try {
        // The entries were removed with the keyspace.
        if (!keyspaces.has(record.keyspace)) await this.#forget(one, options);
        else if (mayLackClaims(one, recoveredAt)) await this.#begin(record, true, one, options);
        else if (isRecovered || record.state === 'defining') await this.#define(one, options);
        else if (record.state === 'dropping') await this.#drop(one, options);
        else if (isUnfinished(record)) await this.#conclude(one, options);
      } catch (error) {
        // On a conflict, another client is already completing the change. A keyspace can be deleted meanwhile.
        const code = error instanceof HoldfastError ? error.code : undefined;
        if (code !== 'HF_CONFLICT' && code !== 'HF_KEYSPACE_NOT_FOUND') throw error;
      }
    }
  }

  /**
   * @param before the index that it replaces
   * @returns see `#define`
   */
  async #begin(
    {
      keyspace,
      name,
      fields,
      where,
      compiled,
      isGlobal,
      checksTypes,
    }: Pick<IndexRecord, 'keyspace' | 'name' | 'fields' | 'where' | 'compiled' | 'isGlobal' | 'checksTypes'>,
    hasClaims: boolean,
    before: Stored | undefined,
    options: CallOptions,
    schemaRevision?: number,
  ): Promise<Stored | undefined> {
    const id = await this.#records.count(INDEX_COUNTER_KEY, options);
    // As for the ids of other keyspaces.
    const claims = hasClaims ? (await this.#records.count(KEYSPACE_COUNTER_KEY, options)) + 1 : undefined;
    const { replaces: kept, givenUp } = succession(before?.record);
    const recoveredAt = before === undefined ? 0 : await readRecoveredAt(this.#transport, options);
    const isSuspect = before !== undefined && mayLackClaims(before, recoveredAt);
    const isRecovering = before !== undefined && awaitsRecovery(before.record, before.revision, recoveredAt);
    const replaces = kept && isSuspect ? { ...kept, mayLackClaims: true as const } : kept;
    const record: IndexRecord = {
      id,
      keyspace,
      name,
      fields,
      where,
      compiled,
      state: 'defining',
      claims,
      isGlobal,
      checksTypes,
      isRecovering: isRecovering || undefined,
      replaces,
    };
    const revision = before?.revision ?? (0 as Revision);
    const use = { kind: OpKind.put, key: schemaUsersKey(keyspace), value: EMPTY_BYTES };
    const schema =
      schemaRevision === undefined ? undefined : { key: schemaRecordKey(keyspace), revision: schemaRevision };
    const defined = await this.#change(
      { record, revision },
      record,
      options,
      [use, ...endOfClaims(givenUp)],
      schema,
    );
    return afterChange(BUILDING, async () => {
      const refused = await this.#define(defined, options).catch(ignoreChange);
      if (givenUp !== undefined) await this.#dropInRanges(record, givenUp, options);
      return refused ?? undefined;
    });
  }

  /**
   * Records that a unique index is complete, or that its build has failed in some range, and then drops what is no longer
   * needed. In this order, because a rebuild that begins meanwhile keeps the index that is in force.
   */
  async #conclude(stored: Stored, options: CallOptions): Promise<void> {
    const concluded = await this.#concluded(stored, options);
    if (concluded === undefined) return;
    const { record } = concluded;
    await this.#dropReplaced(record, options);
    if (record.state === 'failed') await this.#dropInRanges(record, record, options);
    if (record.replaces === undefined) return;
    const steps = endOfClaims(record.replaces);
    await this.#change(concluded, { ...record, replaces: undefined }, options, steps);
  }

  /** The record after the end of a build; undefined while the index is being built. */
  async #concluded(stored: Stored, options: CallOptions): Promise<Stored | undefined> {
    const { record } = stored;
    if (record.isBuilt === true || record.state === 'failed') return stored;
    const { state, reason } = toIndexInfo(record, await this.#ranges(record.keyspace as KeyspaceId, options));
    if (state === 'ready') return this.#change(stored, { ...record, isBuilt: true }, options);
    return state === 'failed' ? this.#fail(stored, reason, options) : undefined;
  }

  /**
   * Records that a build has failed. If it was to replace a complete unique index, that one stays in force: the two change
   * places in the record, so that the failed one is dropped.
   */
  async #fail(stored: Stored, reason: string | undefined, options: CallOptions): Promise<Stored> {
    const { record } = stored;
    const { id, claims, replaces } = record;
    if (replaces?.claims !== undefined && replaces.mayLackClaims !== true) {
      const kept: IndexRecord = {
        ...record,
        ...replaces,
        state: 'active',
        isBuilt: true,
        replaces: { id, claims },
      };
      const ranges = await this.#ranges(record.keyspace as KeyspaceId, options);
      if (toIndexInfo(kept, ranges).state === 'ready') {
        const failure = `the last rebuild failed: ${reason}`;
        return this.#change(stored, { ...kept, reason: failure }, options, endOfClaims(record));
      }
    }
    // From now on, no range requires unique values.
    const steps = [...endOfClaims(replaces), ...endOfClaims(record)];
    return this.#change(stored, { ...record, state: 'failed', reason }, options, steps);
  }

  async #dropReplaced(record: IndexRecord, options: CallOptions): Promise<void> {
    if (record.replaces !== undefined) await this.#dropInRanges(record, record.replaces, options);
  }

  /** The claims are closed first: a query that still knows the index must not read them once writes have stopped adding theirs. */
  async #dropInRanges(
    record: IndexRecord,
    { id, claims }: Pick<IndexRecord, 'id' | 'claims'>,
    options: CallOptions,
  ): Promise<void> {
    if (claims !== undefined) await dropPages(this.#transport, claims as KeyspaceId, 0, options);
    await this.#sendRequest(record, { do: 'drop', id }, options);
  }

  /** Returns the record of the failure if a range has refused the index. */
  async #define(stored: Stored, options: CallOptions): Promise<Stored | undefined> {
    const { record } = stored;
    const { id, name, compiled, claims, isGlobal, checksTypes } = record;
    try {
      await this.#sendRequest(
        record,
        { do: 'define', id, name, compiled, claims, isGlobal, checksTypes },
        options,
      );
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      // A range has dropped this id or a later one. If the record is still current, the index begins again with a new id.
      if (error.code === 'HF_INDEX_EXISTS') return this.#begin(record, claims !== undefined, stored, options);
      if (error.code !== 'HF_INDEX_INVALID') throw error;
      return this.#fail(stored, error.detail, options);
    }
    // Until a unique index is complete, only the previous one has all rows.
    const keepsReplaced = claims !== undefined;
    if (!keepsReplaced) await this.#dropReplaced(record, options);
    const rest = keepsReplaced ? record : { ...record, replaces: undefined };
    await this.#change(stored, { ...rest, state: 'active' }, options);
    return undefined;
  }

  async #drop(stored: Stored, options: CallOptions): Promise<void> {
    await this.#dropReplaced(stored.record, options);
    await this.#dropInRanges(stored.record, stored.record, options);
    await this.#forget(stored, options);
  }

  async #forget({ record, revision }: Stored, options: CallOptions): Promise<void> {
    const key = indexRecordKey(record);
    await this.#records.write(
      key,
      revision,
      [{ kind: OpKind.delete, key }, ...endOfClaims(record), ...endOfClaims(record.replaces)],
      options,
    );
  }

  /** @throws IndexChangedError */
  async #change(
    { revision }: Stored,
    record: IndexRecord,
    options: CallOptions,
    steps: readonly RequestedStep[] = [],
    other?: RecordCheck,
  ): Promise<Stored> {
    const key = indexRecordKey(record);
    const put = { kind: OpKind.put, key, value: encodeIndexRecord(record) };
    const changed = await this.#records.write(key, revision, [put, ...steps], options, other);
    if (changed === undefined) throw new IndexChangedError();
    return { record, revision: changed };
  }

  /** Sends a request to each range of the keyspace, one after the other. The requests are idempotent. */
  async #sendRequest({ keyspace }: IndexRecord, request: IndexRequest, options: CallOptions): Promise<void> {
    const value = encodeIndexRequest(request);
    await this.#eachRange({ kind: OpKind.index, keyspace: keyspace as KeyspaceId, value }, options);
  }

  async #ranges(keyspace: KeyspaceId, options: CallOptions): Promise<readonly (readonly IndexProgress[])[]> {
    const value = encodeMaintenanceRequest({ kind: 'indexes' });
    const responses = await this.#eachRange({ kind: OpKind.maintenance, keyspace, value }, options);
    return responses.map(readIndexStates);
  }

  async #eachRange(
    operation: OperationWithout<'key'>,
    { deadlineMs, signal }: CallOptions,
  ): Promise<readonly Uint8Array[]> {
    const responses: Uint8Array[] = [];
    for (let key: Uint8Array | undefined = EMPTY_BYTES; key !== undefined;) {
      const result: OpResult = await execute(
        this.#transport,
        { ...operation, key, deadlineMs },
        asIs,
        signal,
      );
      responses.push(result.value);
      key = result.resumeKey === undefined ? undefined : copyBytes(result.resumeKey);
    }
    return responses;
  }

  /** @param hasRanges the keyspace must be able to have indexes */
  async #keyspace(
    nameOrId: string | KeyspaceId,
    options: CallOptions,
    hasRanges = false,
  ): Promise<KeyspaceInfo & { readonly id: KeyspaceId }> {
    const info =
      typeof nameOrId === 'string'
        ? await this.#keyspaces.describe(nameOrId, options)
        : await this.#keyspaces.findById(nameOrId, options);
    if (info?.state !== 'active') throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
    if (hasRanges && info.replication !== 'raft')
      throw new HoldfastError('HF_UNSUPPORTED', { detail: 'a leaderless keyspace has no indexes' });
    return { ...info, id: info.id as KeyspaceId };
  }

  async #known(keyspace: string | KeyspaceId, name: string, options: CallOptions): Promise<Stored> {
    const { id } = await this.#keyspace(keyspace, options);
    const stored = isIndexName(name)
      ? await this.#records.read(indexRecordKey({ keyspace: id, name }), options)
      : undefined;
    if (stored === undefined) throw new HoldfastError('HF_INDEX_NOT_FOUND');
    return stored;
  }
}
