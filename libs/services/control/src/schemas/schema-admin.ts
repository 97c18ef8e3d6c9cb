import {
  ANY_ITEM,
  decodeSchemaProgress,
  decodeSchemaRecord,
  encodeSchemaJson,
  initialProgress,
  SCHEMA_PROGRESS_RECORDS,
  SCHEMA_RECORDS,
  schemaAwaitsRecovery,
  type SchemaFindings,
  type SchemaProgress,
  schemaProgressKey,
  type SchemaRecord,
  schemaRecordKey,
  decodeIndexRecord,
  indexRecordInterval,
  schemaUsersKey,
} from '@holdfast/catalog';
import { copyBytes, EMPTY_BYTES, formatKey, fromHex, type KeyspaceId, toHex } from '@holdfast/io';
import { parseJson } from '@holdfast/json';
import { Pacer } from '@holdfast/expression';
import { createDefinition, Schema, type SchemaDefinition, SchemaError } from '@holdfast/schema';
import { compareAndSet, CONFLICT, checkVersion } from '@holdfast/transactions';
import {
  type CallOptions,
  execute,
  type OpResult,
  type RequestedStep,
  type Transport,
} from '@holdfast/transport';
import {
  afterChange,
  badRequest,
  encodeMaintenanceRequest,
  hasCode,
  HoldfastError,
  KEY_BYTES_MAX,
  keyspaceNotFound,
  OpKind,
} from '@holdfast/wire';
import {
  affectsBinding,
  type FieldTypes,
  forStoredDefinitions,
  toFieldTypes,
  toKeyspaceSchema,
} from '@holdfast/query';
import {
  checkNotRestoring,
  ClusterRecords,
  type StoredRecord,
  type RecordCheck,
  type ConditionalOptions,
} from '../cluster-records.ts';
import { readRecoveredAt } from '../indexes/index-records.ts';
import type { KeyspaceAdmin } from '../keyspaces/keyspace-admin.ts';
import { checkRows, LISTED_VIOLATIONS_MAX } from './check-rows.ts';
import { toSchemaText } from './schema-text.ts';
import type {
  CheckedRows,
  CheckOptions,
  DirectSchemas,
  JsonSchema,
  SchemaInfo,
  ViolationPage,
} from './schemas.ts';
import type { KeyspaceInfo } from '../keyspaces/keyspaces.ts';
import { type SchemaCache, awaitSchemaLeases } from './schema-cache.ts';
import { isRetypedIndex } from '../indexes/index-info.ts';

type Stored = StoredRecord<SchemaRecord>;

/** The hexadecimal keys of the violations in a record. */
const LISTED_KEY_CHARS = 128 * 1024;
const APPLYING = 'the change of the schema is being applied';

/** What binds with the schemas, apart from indexes. */
export interface SchemaUsers {
  /** The schema cache of this client. */
  readonly cache: Pick<SchemaCache, 'clear'>;
  /** The names of the feeds of the keyspace whose conditions would mean something else with these types. */
  listRetypedFeeds(keyspace: string, types: FieldTypes, options: CallOptions): Promise<readonly string[]>;
}

/**
 * Manages schemas on the nodes directly. A change is recorded, then sent to one range after the other, and then the rows are checked.
 *
 * A keyspace has a `SchemaProgress` record exactly while one of these steps remains. It is written only together with the schema's
 * record or on the condition that this is unchanged, so it always belongs to the current version.
 */
export class SchemaAdmin implements DirectSchemas {
  readonly #transport: Transport;
  readonly #keyspaces: Pick<KeyspaceAdmin, 'describe' | 'findById'>;
  readonly #records: ClusterRecords<SchemaRecord>;
  readonly #progress: ClusterRecords<SchemaProgress>;
  readonly #pacer: Pacer;
  readonly #users: SchemaUsers;
  /** The recovery from the loss of a majority after which this client has checked all records. */
  #recoveredAt = 0;

  constructor(
    transport: Transport,
    keyspaces: Pick<KeyspaceAdmin, 'describe' | 'findById'>,
    users: SchemaUsers,
  ) {
    this.#transport = transport;
    this.#keyspaces = keyspaces;
    this.#records = new ClusterRecords(transport, decodeSchemaRecord);
    this.#progress = new ClusterRecords(transport, decodeSchemaProgress);
    this.#pacer = Pacer.on(transport.clock);
    this.#users = users;
  }

  async set(
    keyspace: string | KeyspaceId,
    schema: JsonSchema,
    options: ConditionalOptions = {},
  ): Promise<SchemaInfo> {
    const definition = define(schema);
    const id = await this.#findId(keyspace, options, true);
    await this.#change(id, definition, options);
    return afterChange('the schema is set', async () => {
      await this.#advance(id, true, options);
      const info = await this.#describe(id, options);
      if (info?.source === definition.text) return info;
      throw new HoldfastError('HF_CONFLICT', { detail: 'another request has changed the schema' });
    });
  }

  async describe(keyspace: string | KeyspaceId, options: CallOptions = {}): Promise<SchemaInfo | undefined> {
    return this.#describe(await this.#findId(keyspace, options), options);
  }

  async delete(keyspace: string | KeyspaceId, options: CallOptions = {}): Promise<void> {
    await this.#change(await this.#findId(keyspace, options), undefined, options);
  }

  /** Makes the ranges of a table of DynamoDB enforce its key. Its schema stays as it is. */
  async enforceKey(keyspace: KeyspaceId, options: CallOptions): Promise<void> {
    await this.#change(keyspace, 'current', options);
  }

  async validate(keyspace: string | KeyspaceId, options: CallOptions = {}): Promise<SchemaInfo> {
    const id = await this.#findId(keyspace, options);
    await checkNotRestoring(this.#transport, options);
    await this.#advance(id, true, options);
    return (await this.#describe(id, options)) ?? throwNotFound();
  }

  async check(
    keyspace: string | KeyspaceId,
    { schema, after, ...options }: CheckOptions = {},
  ): Promise<ViolationPage> {
    if (after !== undefined && (after.length > 2 * KEY_BYTES_MAX + 2 || !/^(?:[\da-f]{2})+$/.test(after)))
      throw badRequest('"after" must be the member "next" of the previous page');
    const given = schema === undefined ? undefined : define(schema);
    const id = await this.#findId(keyspace, options, given !== undefined);
    const definition = given ?? (await this.#read(id, options))?.record.definition ?? throwNotFound();
    const key = (await this.#keyspaces.findById(id, options))?.table?.key;
    const check = {
      keyspace: id,
      schema: Schema.compile(key === undefined ? definition : { ...definition, key }),
      from: fromHex(after ?? ''),
      listsAll: true,
    };
    const { next, ...found } = await checkRows(this.#transport, this.#pacer, check, options);
    return { ...toCheckedRows(found), next: next && toHex(next) };
  }

  async settle(options: CallOptions = {}): Promise<boolean> {
    await this.#repeatAfterRecovery(options);
    let hasWork = false;
    for (const { record } of await this.#progress.list(SCHEMA_PROGRESS_RECORDS, options)) {
      const id = record.keyspace as KeyspaceId;
      try {
        await checkNotRestoring(this.#transport, options);
        if ((await this.#keyspaces.findById(id, options)) === undefined) await this.#forget(id, options);
        else if (await this.#advance(id, false, options)) hasWork = true;
      } catch (error) {
        // A range without room has made `#apply` put the previous schema back.
        if (!hasCode(error, 'HF_CONFLICT', 'HF_KEYSPACE_NOT_FOUND', 'HF_SCHEMA_INVALID')) throw error;
      }
    }
    return hasWork;
  }

  /** The ranges that a recovery has created lack the schemas, and others can have gone back to an earlier one. */
  async #repeatAfterRecovery(options: CallOptions): Promise<void> {
    const recoveredAt = await readRecoveredAt(this.#transport, options);
    if (recoveredAt === this.#recoveredAt) return;
    for (const stored of await this.#records.list(SCHEMA_RECORDS, options)) {
      const { keyspace, definition } = stored.record;
      // A concurrent change can be the end of a validation, which keeps the version.
      if (
        getVersion(stored) < recoveredAt &&
        !(await this.#record({ keyspace, definition }, stored, options))
      )
        return;
    }
    this.#recoveredAt = recoveredAt;
  }

  /** Makes all ranges enforce a definition, or none. */
  async #change(
    keyspace: KeyspaceId,
    wanted: SchemaDefinition | undefined | 'current',
    options: ConditionalOptions,
  ): Promise<void> {
    await checkNotRestoring(this.#transport, options);
    const owner = await this.#keyspaces.findById(keyspace, options);
    const key = owner?.table?.key;
    return compareAndSet(this.#transport, options, async () => {
      const before = await this.#read(keyspace, options);
      const { definition: current, version, previous } = before?.record ?? {};
      const own = wanted === 'current' ? current : wanted;
      const definition = key === undefined ? own : { ...(own ?? ANY_ITEM), key };
      const isSame = current?.text === definition?.text && (key === undefined || current?.key !== undefined);
      if (isSame && before === undefined) return undefined;
      if (!isSame && options.ifVersion !== undefined)
        checkVersion('the schema', options.ifVersion, (await this.#describe(keyspace, options))?.version);
      const canRetype = !isSame && owner !== undefined && [current, definition].some(affectsBinding);
      const users = canRetype ? await this.#refuseRetyping(owner, current, definition, options) : undefined;
      const record = { keyspace, definition, previous: version === undefined ? previous : current };
      const isCurrent = isSame && !(await this.#awaitsRecovery(before, options));
      const stored = isCurrent ? before : await this.#record(record, before, options, users);
      if (stored === undefined) return CONFLICT;
      const refusal = await afterChange(APPLYING, () => this.#apply(stored, options));
      if (refusal !== undefined) throw refusal;
      return undefined;
    });
  }

  /**
   * Indexes and feeds keep the types that they were compiled with. With other types in the schema, such an index would no longer serve
   * its queries, and such a feed would select other rows than its condition does in a statement.
   *
   * @returns the check that holds until the keyspace gets another index or feed
   */
  async #refuseRetyping(
    { id, name }: Pick<KeyspaceInfo, 'id' | 'name'>,
    current: SchemaDefinition | undefined,
    next: SchemaDefinition | undefined,
    options: CallOptions,
  ): Promise<RecordCheck> {
    const key = schemaUsersKey(id);
    const { revision = 0 } = (await new ClusterRecords(this.#transport, () => true).read(key, options)) ?? {};
    const indexes = await new ClusterRecords(this.#transport, decodeIndexRecord).list(
      indexRecordInterval(id),
      options,
    );
    const listRetyped = async (definition: SchemaDefinition | undefined): Promise<readonly string[]> => {
      const schema = forStoredDefinitions(toKeyspaceSchema(definition));
      const types = toFieldTypes(() => schema);
      return [
        ...indexes
          .filter(({ record }) => record.state !== 'dropping' && isRetypedIndex(record, schema))
          .map(({ record }) => `the index ${record.name}`),
        ...(await this.#users.listRetypedFeeds(name, types, options)).map((feed) => `the feed ${feed}`),
      ];
    };
    const retyped = await listRetyped(next);
    // A definition of an earlier release can be one that the type checker refuses with either schema.
    const unaffected = retyped.length === 0 ? [] : await listRetyped(current);
    const user = retyped.find((one) => !unaffected.includes(one));
    if (user === undefined) return { key, revision };
    const detail = `this would change whether ${user} compares a field as text or as a time: drop it first, or replace it by one with ::timestamptz after that field`;
    throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
  }

  /** Records a new version. Undefined after a concurrent change. */
  async #record(
    next: SchemaRecord,
    before: Stored | undefined,
    options: CallOptions,
    users?: RecordCheck,
  ): Promise<Stored | undefined> {
    const record = { ...next, isRecovering: (await this.#awaitsRecovery(before, options)) || undefined };
    const steps = [putRecord(record), putProgress(initialProgress(record.keyspace))];
    const revision = await this.#records.write(
      schemaRecordKey(record.keyspace),
      before?.revision ?? 0,
      steps,
      options,
      users,
    );
    return revision === undefined ? undefined : { record, revision };
  }

  async #awaitsRecovery(stored: Stored | undefined, options: CallOptions): Promise<boolean> {
    if (stored === undefined) return false;
    return schemaAwaitsRecovery(
      stored.record,
      stored.revision,
      await readRecoveredAt(this.#transport, options),
    );
  }

  /** Sends a recorded version to all ranges, unless they have it. @returns the refusal of a range, after the change was undone */
  async #apply(stored: Stored, options: CallOptions): Promise<HoldfastError | undefined> {
    const { keyspace, definition, previous } = stored.record;
    if (stored.record.version !== undefined) return undefined;
    const version = stored.revision;
    try {
      await this.#visitRanges(OpKind.schema, keyspace, encodeSchemaJson({ version, definition }), options);
    } catch (error) {
      if (!hasCode(error, 'HF_SCHEMA_INVALID')) throw error;
      const undone = await this.#record({ keyspace, definition: previous }, stored, options);
      if (undone !== undefined) await this.#apply(undone, options);
      return error;
    }
    // A transaction across ranges was validated when it locked its keys. A strong read of all keys waits until those are written.
    await this.#visitRanges(
      OpKind.maintenance,
      keyspace,
      encodeMaintenanceRequest({ kind: 'indexes' }),
      options,
    );
    await awaitSchemaLeases(this.#transport.clock, previous, definition);
    const steps =
      definition === undefined ? forgetSchema(keyspace) : [putRecord({ keyspace, definition, version })];
    await this.#records.write(schemaRecordKey(keyspace), version, steps, options);
    return undefined;
  }

  /**
   * Does the next bounded piece of the remaining work.
   *
   * @param repeats a validation that has found invalid rows begins again
   * @returns whether this client should continue
   */
  async #advance(keyspace: KeyspaceId, repeats: boolean, options: CallOptions): Promise<boolean> {
    let stored = await this.#read(keyspace, options);
    if (stored !== undefined && stored.record.version === undefined) {
      await this.#apply(stored, options);
      stored = await this.#read(keyspace, options);
    }
    if (stored === undefined) return false;
    const { definition, version, findings } = stored.record;
    if (definition === undefined || version === undefined) return false;
    const [key, progressKey] = [schemaRecordKey(keyspace), schemaProgressKey(keyspace)];
    const progress = await this.#progress.read(progressKey, options);
    if (progress === undefined && !(repeats && findings?.invalidRows !== 0)) return false;
    const before = progress?.record ?? initialProgress(keyspace);
    const check = {
      keyspace,
      schema: Schema.compile(definition),
      from: fromHex(before.next),
      listsAll: false,
    };
    const { next, ...more } = await checkRows(this.#transport, this.#pacer, check, options);
    const found: SchemaFindings = {
      rows: before.rows + more.rows,
      invalidRows: before.invalidRows + more.invalidRows,
      violations: keepFirst([...before.violations, ...more.violations]),
    };
    const steps =
      next === undefined
        ? [putRecord({ ...stored.record, findings: found }), { kind: OpKind.delete, key: progressKey }]
        : [putProgress({ keyspace, next: toHex(next), ...found })];
    const unchanged = { key: progressKey, revision: progress?.revision ?? 0 };
    const revision = await this.#records.write(key, stored.revision, steps, options, unchanged);
    if (next === undefined) this.#users.cache.clear();
    return revision !== undefined && next !== undefined;
  }

  async #describe(keyspace: KeyspaceId, options: CallOptions): Promise<SchemaInfo | undefined> {
    // In this order, because a validation that ends in between moves its findings into the record.
    const progress = await this.#progress.read(schemaProgressKey(keyspace), options);
    const stored = await this.#read(keyspace, options);
    if (stored?.record.definition === undefined || stored.record.definition.text === ANY_ITEM.text)
      return undefined;
    const { definition, findings } = stored.record;
    const version = getVersion(stored);
    const isRunning =
      progress !== undefined && (findings === undefined || progress.revision > stored.revision);
    const enforced =
      stored.record.version !== undefined && version >= (await readRecoveredAt(this.#transport, options));
    const complete = enforced && findings !== undefined && !isRunning;
    const found =
      isRunning && progress.revision >= version ? progress.record : (findings ?? initialProgress(keyspace));
    return {
      schema: parseJson(definition.text) as SchemaInfo['schema'],
      source: definition.text,
      state: complete && found.invalidRows === 0 ? 'valid' : 'validating',
      version,
      enforced,
      complete,
      ...toCheckedRows(found),
    };
  }

  /** Sends a request to each range of a keyspace. Each names the key at which the next begins, so none is missed during splits. */
  async #visitRanges(
    kind: typeof OpKind.schema | typeof OpKind.maintenance,
    id: number,
    value: Uint8Array,
    { deadlineMs, signal }: CallOptions,
  ): Promise<void> {
    const keyspace = id as KeyspaceId;
    const next = ({ resumeKey }: OpResult): Uint8Array | undefined => resumeKey && copyBytes(resumeKey);
    for (let key: Uint8Array | undefined = EMPTY_BYTES; key !== undefined;)
      key = await execute(this.#transport, { kind, keyspace, key, value, deadlineMs }, next, signal);
  }

  async #forget(keyspace: KeyspaceId, options: CallOptions): Promise<void> {
    for (const { key } of forgetSchema(keyspace)) await this.#records.delete(key, options);
  }

  #read(keyspace: KeyspaceId, options: CallOptions): Promise<Stored | undefined> {
    return this.#records.read(schemaRecordKey(keyspace), options);
  }

  /** @param needsRanges the keyspace must be able to have a schema */
  async #findId(
    keyspace: string | KeyspaceId,
    options: CallOptions,
    needsRanges = false,
  ): Promise<KeyspaceId> {
    const isName = typeof keyspace === 'string';
    const info = await (isName
      ? this.#keyspaces.describe(keyspace, options)
      : this.#keyspaces.findById(keyspace, options));
    if (info?.state !== 'active') throw keyspaceNotFound(isName ? keyspace : '');
    if (needsRanges && info.replication !== 'raft') {
      const detail =
        'a leaderless keyspace cannot have a schema, because its replicas accept and merge writes independently';
      throw new HoldfastError('HF_UNSUPPORTED', { detail });
    }
    return info.id as KeyspaceId;
  }
}

/** @throws HoldfastError `HF_SCHEMA_INVALID` */
function define(schema: JsonSchema): SchemaDefinition {
  try {
    return createDefinition(toSchemaText(schema));
  } catch (error) {
    throw error instanceof SchemaError
      ? new HoldfastError('HF_SCHEMA_INVALID', { detail: error.message })
      : error;
  }
}

/** The first violations, as many as fit into a record beside the largest definitions. */
function keepFirst(violations: SchemaFindings['violations']): SchemaFindings['violations'] {
  let chars = 0;
  return violations
    .slice(0, LISTED_VIOLATIONS_MAX)
    .filter(({ key }) => (chars += key.length) <= LISTED_KEY_CHARS);
}

function getVersion({ record, revision }: Stored): number {
  return record.version ?? revision;
}

function putRecord(record: SchemaRecord): RequestedStep {
  return { kind: OpKind.put, key: schemaRecordKey(record.keyspace), value: encodeSchemaJson(record) };
}

function putProgress(progress: SchemaProgress): RequestedStep {
  return { kind: OpKind.put, key: schemaProgressKey(progress.keyspace), value: encodeSchemaJson(progress) };
}

function forgetSchema(keyspace: number): readonly RequestedStep[] {
  return [schemaRecordKey(keyspace), schemaProgressKey(keyspace)].map((key) => ({
    kind: OpKind.delete,
    key,
  }));
}

function toCheckedRows({ rows, invalidRows, violations }: SchemaFindings): CheckedRows {
  return {
    rows,
    invalidRows,
    violations: violations.map((one) => ({ ...one, key: formatKey(fromHex(one.key)) })),
  };
}

function throwNotFound(): never {
  throw new HoldfastError('HF_SCHEMA_NOT_FOUND');
}
