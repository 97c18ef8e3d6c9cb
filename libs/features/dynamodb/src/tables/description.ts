import type { KeySchema } from '@holdfast/schema';
import type { DataSize } from '@holdfast/wire';
import { listKeyAttributes } from './definition.ts';
import type { Table, Throughput } from './table.ts';

export interface TableState {
  readonly status: 'ACTIVE' | 'DELETING';
  /** The serials of the indexes that are being built. */
  readonly building?: ReadonlySet<number>;
  /** An estimate of the items. Default: none are reported. */
  readonly size?: DataSize | undefined;
}

export function describeKeySchema(schema: KeySchema): readonly object[] {
  return schema.map(({ name }, i) => ({ AttributeName: name, KeyType: i === 0 ? 'HASH' : 'RANGE' }));
}

export function toStreamArn(table: Table, region: string, label: string): string {
  return `${table.arn(region)}/stream/${label}`;
}

/** The API defines the counts and sizes as figures that lag by hours. Those of indexes are always 0 here. */
export function describeTable(table: Table, region: string, { status, building, size }: TableState): object {
  const { definition, enabledStream } = table;
  const label = table.streams.at(-1)?.label;
  const describeIndexes = (isGlobal: boolean): readonly object[] | undefined => {
    const indexes = definition.indexes.filter((index) => index.isGlobal === isGlobal);
    if (indexes.length === 0) return undefined;
    return indexes.map(({ name, serial, key, projection, throughput }) => ({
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
        ProvisionedThroughput: describeThroughput(throughput),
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
    },
    ProvisionedThroughput: describeThroughput(definition.throughput),
    ItemCount: size?.rows ?? 0,
    TableSizeBytes: size?.bytes ?? 0,
    LocalSecondaryIndexes: describeIndexes(false),
    GlobalSecondaryIndexes: describeIndexes(true),
    StreamSpecification: enabledStream && { StreamEnabled: true, StreamViewType: enabledStream.viewType },
    LatestStreamLabel: label,
    LatestStreamArn: label && toStreamArn(table, region, label),
    DeletionProtectionEnabled: definition.isProtected,
    TableClassSummary: definition.tableClass && { TableClass: definition.tableClass },
  };
}

function describeThroughput(throughput: Throughput | undefined): object {
  return { NumberOfDecreasesToday: 0, ReadCapacityUnits: 0, WriteCapacityUnits: 0, ...throughput };
}
