import { decodeSchemaRecord, type SchemaRecord, schemaRecordKey } from '@holdfast/catalog';
import { EMPTY_BYTES, type KeyspaceId } from '@holdfast/io';
import type { FieldCatalog, NamedField } from '@holdfast/query';
import { Schema } from '@holdfast/schema';
import type { CallOptions, Transport } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import { ClusterRecords } from '../cluster-records.ts';

/** A schema of this age is read again in the background, and one of `STALE_MS` before it is used. In milliseconds. */
const REFRESH_MS = 1000;
const STALE_MS = 5000;
/** The longest wait of a statement for a schema, in milliseconds. Statements do not depend on `meta`, and go unchecked without it. */
const WAIT_MS = 250;
/** Keyspaces whose schemas are kept. The least recently read one is forgotten first. */
const CACHED_KEYSPACES = 1024;
/** Further fields of a statement are not checked, because each can take a pass over the schema. */
const CHECKED_FIELDS = 256;
const FIRST_KEY = Uint8Array.of(0);

interface Cached {
  /** When the read began, by the monotonic clock. */
  atMs: number;
  /** Undefined unless the keyspace has a schema that is valid. Older rows can have any field. */
  schema: Schema | undefined;
  reading: Promise<void> | undefined;
}

/** Checks the fields of statements against cached schemas. An outdated schema can let a field pass, but never rejects one. */
export class SchemaFields implements FieldCatalog {
  readonly #transport: Transport;
  readonly #records: ClusterRecords<SchemaRecord>;
  readonly #cache = new Map<KeyspaceId, Cached>();

  constructor(transport: Transport) {
    this.#transport = transport;
    this.#records = new ClusterRecords(transport, decodeSchemaRecord);
  }

  async findImpossible(fields: readonly NamedField[], options: CallOptions): Promise<NamedField | undefined> {
    for (const [name, own] of Map.groupBy(fields.slice(0, CHECKED_FIELDS), ({ keyspace }) => keyspace)) {
      const id = this.#transport.parts(name, EMPTY_BYTES, FIRST_KEY)?.at(0)?.keyspaceId;
      if (id === undefined) continue;
      const cached = this.#cache.get(id) ?? { atMs: -Infinity, schema: undefined, reading: undefined };
      const ageMs = this.#transport.clock.monotonicMs() - cached.atMs;
      if (ageMs >= REFRESH_MS) cached.reading ??= this.#refresh(id, cached, options);
      if (ageMs >= STALE_MS) await cached.reading;
      const findIn = (schema: Schema | undefined): NamedField | undefined =>
        schema && own.find(({ steps }) => schema.findTypes(steps.map((step) => step ?? true)) === 0);
      const field = findIn(cached.schema) && findIn(await this.#read(id, options));
      if (field !== undefined) return field;
    }
    return undefined;
  }

  /** This client has changed the record of the schema. */
  forget(keyspace: KeyspaceId): void {
    this.#cache.delete(keyspace);
  }

  async #refresh(id: KeyspaceId, cached: Cached, options: CallOptions): Promise<void> {
    this.#cache.delete(id);
    this.#cache.set(id, cached);
    const [oldest] = this.#cache.keys();
    if (this.#cache.size > CACHED_KEYSPACES) this.#cache.delete(oldest);
    const atMs = this.#transport.clock.monotonicMs();
    // An internal error must not become an unhandled rejection of a read in the background.
    const schema = await this.#read(id, options).catch(() => undefined);
    Object.assign(cached, { atMs, schema, reading: undefined });
  }

  async #read(
    id: KeyspaceId,
    { deadlineMs = this.#transport.deadlineMs }: CallOptions,
  ): Promise<Schema | undefined> {
    try {
      const options = { deadlineMs: Math.min(WAIT_MS, Math.ceil(deadlineMs / 4)) };
      const { definition, findings } = (await this.#records.read(schemaRecordKey(id), options))?.record ?? {};
      return definition !== undefined && findings?.invalidRows === 0 ? Schema.compile(definition) : undefined;
    } catch (error) {
      if (error instanceof HoldfastError) return undefined;
      throw error;
    }
  }
}
