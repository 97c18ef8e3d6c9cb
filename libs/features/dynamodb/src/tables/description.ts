import type { DataSize } from '@holdfast/wire';
import { toSeconds } from '../requests/shapes.ts';
import { type KeySchema, keyTypeAt } from '../values/item-key.ts';
import { listKeyAttributes } from './definition.ts';
import type { Table } from './table.ts';
import { describeThroughput } from './throughput.ts';

/** What the description of a table needs besides its definition. */
export interface TableState {
  readonly status: 'ACTIVE' | 'DELETING';
  /** The serials of the indexes that are being built. */
  readonly building?: ReadonlySet<number>;
  /** An estimate of the items. Default: none are reported. */
  readonly size?: DataSize | undefined;
  /** Encryption was requested for the table, and the cluster has it. */
  readonly isEncrypted?: boolean;
}

/** The member `KeySchema` of a table, an index or a stream. */
export function describeKeySchema(schema: KeySchema): readonly object[] {
  return schema.map(({ name }, i) => ({ AttributeName: name, KeyType: keyTypeAt(schema, i) }));
}

/** The ARN of the stream with this label. */
export function toStreamArn(table: Table, region: string, label: string): string {
  return `${table.arn(region)}/stream/${label}`;
}

/**
 * The `TableDescription` of a response. The API defines the counts and sizes as figures that lag by hours. Those of indexes are
 * always 0 here.
 */
export function describeTable(
  table: Table,
  region: string,
  { status, building, size, isEncrypted }: TableState,
): object {
  const { definition, enabledStream } = table;
  const label = table.streams.at(-1)?.label;
  const describeIndexes = (isGlobal: boolean): readonly object[] | undefined => {
    const indexes = definition.indexes.filter((index) => index.isGlobal === isGlobal);
    if (indexes.length === 0) return undefined;
    return indexes.map(({ name, serial, key, projection, ...settings }) => ({
      IndexName: name,
      IndexArn: `${table.arn(region)}/index/${name}`,
      KeySchema: describeKeySchema(key),
      Projection: projection,
      ItemCount: 0,
      IndexSizeBytes: 0,
      ...(isGlobal && {
        ...(building?.has(serial) === true
          ? { IndexStatus: 'CREATING', Backfilling: true }
          : { IndexStatus: status }),
        ...describeThroughput(settings, building?.has(serial) === true ? 'CREATING' : status),
      }),
    }));
  };
  return {
    TableName: table.name,
    TableId: definition.id,
    TableArn: table.arn(region),
    TableStatus: status,
    CreationDateTime: definition.createdAtMs / 1000,
    AttributeDefinitions: listKeyAttributes(definition).map(({ name, type }) => ({
      AttributeName: name,
      AttributeType: type,
    })),
    KeySchema: describeKeySchema(definition.key),
    BillingModeSummary: {
      BillingMode: definition.throughput === undefined ? 'PAY_PER_REQUEST' : 'PROVISIONED',
      LastUpdateToPayPerRequestDateTime: toSeconds(definition.onDemandAtMs),
    },
    ...describeThroughput(definition, status),
    ItemCount: size?.rows ?? 0,
    TableSizeBytes: size?.bytes ?? 0,
    LocalSecondaryIndexes: describeIndexes(false),
    GlobalSecondaryIndexes: describeIndexes(true),
    StreamSpecification: enabledStream && { StreamEnabled: true, StreamViewType: enabledStream.viewType },
    LatestStreamLabel: label,
    LatestStreamArn: label && toStreamArn(table, region, label),
    DeletionProtectionEnabled: definition.isProtected,
    TableClassSummary: definition.tableClass && {
      TableClass: definition.tableClass,
      LastUpdateDateTime: toSeconds(definition.tableClassChangedAtMs),
    },
    SSEDescription:
      isEncrypted === true ? { Status: 'ENABLED', SSEType: definition.encryptionType } : undefined,
  };
}
