import { hash } from 'node:crypto';
import { isKeyspaceName, type Owner } from '@holdfast/catalog';
import type { KeyspaceInfo } from '@holdfast/client';
import { decodeUtf8, type KeyspaceId } from '@holdfast/io';
import { isJsonType, isStagingKeyspace } from '@holdfast/wire';
import type { Item } from '../values/attribute-value.ts';
import { decodeItem } from '../values/document.ts';
import { encodeKey, hasKey, type KeySchema } from '../values/item-key.ts';
import type { ThroughputSettings } from './throughput.ts';

/** The account in every ARN. */
export const ACCOUNT = '123456789012';

/** A secondary index, as the definition of its table stores it. */
export interface IndexDefinition extends ThroughputSettings {
  readonly name: string;
  /** A number that is never used again in its table. It names the index of the keyspace. */
  readonly serial: number;
  readonly isGlobal: boolean;
  readonly key: KeySchema;
  readonly projection: {
    readonly ProjectionType: 'ALL' | 'KEYS_ONLY' | 'INCLUDE';
    readonly NonKeyAttributes?: readonly string[] | undefined;
  };
}

/** The choices of what a stream record contains. */
export const VIEW_TYPES = ['NEW_IMAGE', 'OLD_IMAGE', 'NEW_AND_OLD_IMAGES', 'KEYS_ONLY'] as const;

/** A stream, as the definition of its table stores it. */
export interface StreamDefinition {
  /** The time at which it was enabled, in ISO 8601. It is also the name of its change log. */
  readonly label: string;
  readonly viewType: (typeof VIEW_TYPES)[number];
  readonly isEnabled: boolean;
  /** Who has enabled it. Any request can be the one that opens its log. */
  readonly owner?: Owner | undefined;
  /** A restore gives the keyspace another id, and so ends the stream. */
  readonly keyspaceId: number;
}

/** The member `table` of the record of a keyspace. It is the wanted state, from which the indexes and change logs follow. */
export interface TableDefinition extends ThroughputSettings {
  readonly name: string;
  /** A UUID. */
  readonly id: string;
  readonly createdAtMs: number;
  readonly key: KeySchema;
  readonly indexes: readonly IndexDefinition[];
  /** The serial of the next index. */
  readonly nextSerial: number;
  /** When the billing mode last became `PAY_PER_REQUEST`. */
  readonly onDemandAtMs?: number | undefined;
  /** The attribute with the time at which an item expires, and the serial of its index. */
  readonly ttl?: { readonly attribute: string; readonly serial: number } | undefined;
  /** The streams, from the oldest to the latest. */
  readonly streams: readonly StreamDefinition[];
  readonly tags: readonly { readonly Key: string; readonly Value: string }[];
  readonly isProtected: boolean;
  readonly tableClass?: string | undefined;
  readonly tableClassChangedAtMs?: number | undefined;
  /** Present if encryption was requested. Whether the table has it depends on the cluster: see `protections.ts`. */
  readonly encryptionType?: 'AES256' | 'KMS' | undefined;
  /** Present if point-in-time recovery was requested, which also depends on the cluster. */
  readonly recoveryDays?: number | undefined;
  /** Digests of the latest calls that have changed it. */
  readonly calls?: readonly string[] | undefined;
}

/** A table as it was read at one time. */
export class Table {
  readonly name: string;
  readonly keyspace: { readonly name: string; readonly id: KeyspaceId };
  /** The revision of the keyspace's record. */
  readonly revision: number;
  readonly definition: TableDefinition;

  private constructor(
    info: Pick<KeyspaceInfo, 'name' | 'id'> & { readonly revision: number },
    stored: TableDefinition,
  ) {
    const streams = stored.streams.map((one) => ({
      ...one,
      isEnabled: one.isEnabled && one.keyspaceId === info.id,
    }));
    const definition = { ...stored, streams };
    // A restore under another name makes a table of that name.
    this.name = toKeyspaceName(definition.name) === info.name ? definition.name : info.name;
    this.keyspace = { name: info.name, id: info.id as KeyspaceId };
    this.revision = info.revision;
    this.definition = definition;
  }

  /** Undefined for a keyspace that is no table, or is being deleted or restored. */
  static of(info: KeyspaceInfo | undefined): Table | undefined {
    if (info?.table === undefined || info.state !== 'active' || info.staging !== undefined) return undefined;
    return new Table(info, info.table as TableDefinition);
  }

  /** The same table with its stream disabled. */
  withoutStream(): Table {
    const streams = this.definition.streams.map((one) => ({ ...one, isEnabled: false }));
    return new Table({ ...this.keyspace, revision: this.revision }, { ...this.definition, streams });
  }

  get key(): KeySchema {
    return this.definition.key;
  }

  /** The streams of the present keyspace. Those from before a restore do not lead to the restored items. */
  get streams(): readonly StreamDefinition[] {
    return this.definition.streams.filter(({ keyspaceId }) => keyspaceId === this.keyspace.id);
  }

  get enabledStream(): StreamDefinition | undefined {
    return this.definition.streams.find(({ isEnabled }) => isEnabled);
  }

  /** The item of a row. Undefined unless it is a JSON document whose key attributes give the key of the row. */
  toItem(key: string | undefined, value: Uint8Array | string, contentType?: Uint8Array): Item | undefined {
    if (contentType !== undefined && !isJsonType(decodeUtf8(contentType) ?? '')) return undefined;
    const item = decodeItem(value);
    return item !== undefined && hasKey(this.key, item) && encodeKey(this.key, item) === key
      ? item
      : undefined;
  }

  arn(region: string): string {
    return `arn:aws:dynamodb:${region}:${ACCOUNT}:table/${this.name}`;
  }
}

const DIGEST_SUFFIX = /\.[0-9a-f]{32}$/;

/** The keyspace of a table. It has the name of the table if that is allowed, and otherwise its beginning and its digest. */
export function toKeyspaceName(table: string): string {
  const isAllowed = (name: string): boolean => isKeyspaceName(name) && !isStagingKeyspace(name);
  if (isAllowed(table) && !DIGEST_SUFFIX.test(table)) return table;
  const name = `${table.slice(0, 90)}.${hash('sha256', table).slice(0, 32)}`;
  return isAllowed(name) ? name : `table${name}`;
}
