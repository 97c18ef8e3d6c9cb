import {
  decodeSchemaChange,
  decodeSchemaRecord,
  schemaRecordKey,
  SYSTEM_KEYSPACE_ID,
} from '@holdfast/catalog';
import type { SchemaDefinition } from '@holdfast/schema';
import { execute, type Transport, type CallOptions, asIs } from '@holdfast/transport';
import { type Clock, copyBytes, keySuccessor, LruMap, sleep } from '@holdfast/io';
import {
  Consistency,
  HoldfastError,
  KEY_BYTES_MAX,
  OpKind,
  hasCode,
  isInternalKeyspace,
  keyspaceNotFound,
} from '@holdfast/wire';
import {
  type KeyspaceSchema,
  NO_SCHEMA,
  type SchemaCatalog,
  type SchemaRequest,
  encodeQueryRequest,
  affectsBinding,
  toKeyspaceSchema,
} from '@holdfast/query';
import { ClusterRecords } from '../cluster-records.ts';
import { readKeyspace } from '../keyspaces/read-keyspace.ts';

/** A schema serves the requests that begin within this many milliseconds of the beginning of its read. */
const LEASE_MS = 1000;
/** The monotonic clocks of two machines can run at different rates. */
const DRIFT_MS = 100;
/** When a range has not answered for so many milliseconds, `meta` is asked too. */
const HEDGE_MS = 250;
/** Schemas that are kept. The least recently read one is forgotten first. */
const CACHED_SCHEMAS = 1024;

/** No keyspace has this id, so a request that requires it fails even if its keyspace has just appeared. */
const IMPOSSIBLE_ID = -1;
/** The levels at which schemas are read and cached. Undefined is the default of the keyspace. */
const READ_LEVELS = [undefined, Consistency.strong, Consistency.eventual] as const;

/** Times are those of the monotonic clock. */
interface Entry {
  known?: { readonly beganMs: number; readonly schema: KeyspaceSchema };
  pending?:
    | { readonly beganMs: number; readonly endsAtMs: number; readonly schema: Promise<KeyspaceSchema> }
    | undefined;
}

/** Call this when no range serves the old schema any more. It returns when no request can begin with the types of that one. */
export async function awaitSchemaLeases(
  clock: Clock,
  old: SchemaDefinition | undefined,
  current: SchemaDefinition | undefined,
): Promise<void> {
  if (old?.text !== current?.text && [old, current].some(affectsBinding))
    await sleep(clock, LEASE_MS + DRIFT_MS);
}

/**
 * The schemas with which a client binds statements and conditions. As in F1 (Rae et al., "Online, Asynchronous Schema Change in F1",
 * VLDB 2013, section 4.2), a cached schema has a lease, and a change waits until all leases have expired. A request fails rather than
 * run with an expired one, but it needs only one of two sources: a range of its keyspace, or `meta`.
 */
export class SchemaCache implements SchemaCatalog {
  readonly #transport: Transport;
  readonly #entries = new LruMap<string, Entry>(CACHED_SCHEMAS);

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  get(request: SchemaRequest): KeyspaceSchema | Promise<KeyspaceSchema> {
    const { keyspace, consistency, deadlineMs = this.#transport.deadlineMs } = request;
    if (typeof keyspace === 'string' ? isInternalKeyspace(keyspace) : keyspace === SYSTEM_KEYSPACE_ID)
      return NO_SCHEMA;
    if (request.isLatest === true) return this.#getLatest(request, deadlineMs);
    const { clock } = this.#transport;
    const nowMs = clock.monotonicMs();
    const name = toEntryName(keyspace, toReadLevel(consistency));
    const { known, pending } = this.#entries.get(name) ?? {};
    if (known !== undefined && nowMs - known.beganMs < LEASE_MS) {
      // A failure is reported by the first request after the lease.
      if (pending === undefined && nowMs - known.beganMs > LEASE_MS / 2)
        this.#renew(name, request, deadlineMs).catch(() => undefined);
      return known.schema;
    }
    const endsAtMs = nowMs + deadlineMs;
    if (pending === undefined || nowMs - pending.beganMs >= LEASE_MS || pending.endsAtMs > endsAtMs + 1)
      return this.#renew(name, request, deadlineMs);
    const own = { ...request, key: copyBytes(request.key) };
    return pending.schema.catch(() => this.#renew(name, own, Math.max(1, endsAtMs - clock.monotonicMs())));
  }

  /** Without `meta`, the result is the leased schema, which has no revision. */
  async #getLatest(request: SchemaRequest, deadlineMs: number): Promise<KeyspaceSchema> {
    const [leased, recorded] = await Promise.all([
      this.get({ ...request, isLatest: false }),
      this.#readRecord(request.keyspace, deadlineMs / 2).catch((error: unknown) => {
        if (!(error instanceof HoldfastError)) throw error;
      }),
    ]);
    return recorded ?? { ...leased, revision: undefined };
  }

  async #renew(name: string, request: SchemaRequest, deadlineMs: number): Promise<KeyspaceSchema> {
    const entry = this.#entries.get(name) ?? {};
    this.#entries.set(name, entry);
    const beganMs = this.#transport.clock.monotonicMs();
    const schema = this.#read(request, deadlineMs).then((found) => {
      if (beganMs >= (entry.known?.beganMs ?? beganMs)) entry.known = { beganMs, schema: found };
      return found;
    }, ignoreMissing);
    entry.pending = { beganMs, endsAtMs: beganMs + deadlineMs, schema };
    try {
      return await schema;
    } finally {
      if (entry.pending?.schema === schema) entry.pending = undefined;
    }
  }

  forget(keyspace: SchemaRequest['keyspace']): void {
    for (const level of READ_LEVELS) {
      const name = toEntryName(keyspace, level);
      if (this.#entries.get(name)?.known !== undefined) this.#entries.delete(name);
    }
  }

  /** This client has changed a schema, so its next statement is checked against that. */
  clear(): void {
    this.#entries.clear();
  }

  /** The first answer counts, and otherwise the error of the range. */
  #read(request: SchemaRequest, deadlineMs: number): Promise<KeyspaceSchema> {
    const hedgeMs = Math.min(HEDGE_MS, deadlineMs / 4);
    return new Promise((resolve, reject) => {
      const cancel = this.#transport.clock.schedule(hedgeMs, () => {
        this.#readRecord(request.keyspace, deadlineMs - hedgeMs).then(resolve, () => undefined);
      });
      this.#readRange(request, deadlineMs).finally(cancel).then(resolve, reject);
    });
  }

  async #readRange(
    { keyspace, key: wanted, consistency }: SchemaRequest,
    deadlineMs: number,
  ): Promise<KeyspaceSchema> {
    // The interval is as small as possible, because a strong read waits for the transactions that have locked its keys.
    const key = copyBytes(wanted.subarray(0, KEY_BYTES_MAX - 1));
    const operation = {
      kind: OpKind.query,
      keyspace,
      key,
      endKey: keySuccessor(key),
      value: encodeQueryRequest({ kind: 'schema' }),
      consistency: toReadLevel(consistency),
      deadlineMs: Math.ceil(deadlineMs),
    };
    const { value, keyspaceId } = await execute(this.#transport, operation, asIs, undefined);
    const change = value.length === 0 ? undefined : decodeSchemaChange(value);
    return { ...toKeyspaceSchema(change?.definition), keyspaceId };
  }

  async #readRecord(keyspace: SchemaRequest['keyspace'], deadlineMs: number): Promise<KeyspaceSchema> {
    const options = { deadlineMs: Math.ceil(deadlineMs / 2) };
    // The id in the range map, or in a grant, can be that of a predecessor of the keyspace.
    const name =
      typeof keyspace === 'string' ? keyspace : this.#transport.knownKeyspaces?.keyspace(keyspace)?.name;
    const owner = name === undefined ? undefined : await readKeyspace(this.#transport, name, options);
    if (owner?.record.state !== 'active') throw keyspaceNotFound(name ?? '');
    return readRecordedSchema(this.#transport, owner.record.id, options);
  }
}

/** The latest schema of a keyspace, by its id. */
export async function readRecordedSchema(
  transport: Transport,
  keyspace: number,
  options: CallOptions,
): Promise<KeyspaceSchema> {
  const records = new ClusterRecords(transport, decodeSchemaRecord);
  const { record, revision = 0 } = (await records.read(schemaRecordKey(keyspace), options)) ?? {};
  return {
    ...toKeyspaceSchema(record?.definition),
    keyspaceId: keyspace,
    revision,
  };
}

/** The request itself reports that its keyspace is missing or leaderless. */
function ignoreMissing(error: unknown): KeyspaceSchema {
  if (hasCode(error, 'HF_KEYSPACE_NOT_FOUND')) return { ...NO_SCHEMA, keyspaceId: IMPOSSIBLE_ID };
  if (hasCode(error, 'HF_UNSUPPORTED')) return NO_SCHEMA;
  throw error;
}

function toReadLevel(consistency: Consistency | undefined): (typeof READ_LEVELS)[number] {
  return consistency === undefined || consistency === Consistency.strong ? consistency : Consistency.eventual;
}

function toEntryName(keyspace: SchemaRequest['keyspace'], level: (typeof READ_LEVELS)[number]): string {
  return `${level} ${typeof keyspace} ${keyspace}`;
}
