/** The definitions that `CreateTable` and `UpdateTable` ask for. Every function is pure, and throws a DynamoDbError. */
import type { KeyAttribute, KeySchema } from '@holdfast/schema';
import { z } from 'zod';
import { DynamoDbError, invalid, invalidParameter, notFound } from '../errors.ts';
import {
  GLOBAL_INDEXES_MAX,
  LOCAL_INDEXES_MAX,
  PROJECTED_ATTRIBUTES_MAX,
  TABLE_STREAMS_MAX,
  TAGS_MAX,
} from '../limits.ts';
import { attributeName, resourceName, tableName } from '../requests/shapes.ts';
import {
  type IndexDefinition,
  type StreamDefinition,
  type TableDefinition,
  type Throughput,
  VIEW_TYPES,
} from './table.ts';

const attributes = z
  .array(z.object({ AttributeName: attributeName, AttributeType: z.enum(['B', 'N', 'S']) }))
  .max(100);
const keySchema = z
  .array(z.object({ AttributeName: attributeName, KeyType: z.enum(['HASH', 'RANGE']) }))
  .min(1)
  .max(2);
const throughput = z.object({ ReadCapacityUnits: z.int().min(0), WriteCapacityUnits: z.int().min(0) });
const index = z.object({
  IndexName: resourceName,
  KeySchema: keySchema,
  Projection: z.object({
    ProjectionType: z.enum(['ALL', 'INCLUDE', 'KEYS_ONLY']),
    NonKeyAttributes: z.array(attributeName).min(1).max(20).optional(),
  }),
  ProvisionedThroughput: throughput.optional(),
});
const settings = {
  BillingMode: z.enum(['PROVISIONED', 'PAY_PER_REQUEST']).optional(),
  ProvisionedThroughput: throughput.optional(),
  StreamSpecification: z
    .object({ StreamEnabled: z.boolean(), StreamViewType: z.enum(VIEW_TYPES).optional() })
    .optional(),
  DeletionProtectionEnabled: z.boolean().optional(),
  TableClass: z.enum(['STANDARD', 'STANDARD_INFREQUENT_ACCESS']).optional(),
  SSESpecification: z.object({ Enabled: z.boolean().optional() }).optional(),
  ResourcePolicy: z.unknown().optional(),
  ReplicaUpdates: z.unknown().optional(),
};
export const tagsShape = z
  .array(z.object({ Key: z.string().min(1).max(128), Value: z.string().max(256) }))
  .max(TAGS_MAX);
export const createShape = z.object({
  TableName: resourceName,
  AttributeDefinitions: attributes,
  KeySchema: keySchema,
  LocalSecondaryIndexes: z.array(index).max(LOCAL_INDEXES_MAX).optional(),
  GlobalSecondaryIndexes: z.array(index).max(GLOBAL_INDEXES_MAX).optional(),
  Tags: tagsShape.default([]),
  ...settings,
});
const indexUpdate = z.object({
  Create: index.optional(),
  Update: z.object({ IndexName: resourceName, ProvisionedThroughput: throughput.optional() }).optional(),
  Delete: z.object({ IndexName: resourceName }).optional(),
});
export const updateShape = z.object({
  TableName: tableName,
  AttributeDefinitions: attributes.default([]),
  GlobalSecondaryIndexUpdates: z
    .array(indexUpdate)
    .max(2 * GLOBAL_INDEXES_MAX)
    .default([]),
  ...settings,
});

type Attributes = z.output<typeof attributes>;
type Settings = z.output<z.ZodObject<typeof settings>>;

/** The definition without its stream, which needs the id of the keyspace: see {@link changeStream}. */
export function defineTable(
  request: z.output<typeof createShape>,
  id: string,
  nowMs: number,
): TableDefinition {
  const {
    AttributeDefinitions: types,
    LocalSecondaryIndexes: local,
    GlobalSecondaryIndexes: global,
  } = request;
  checkSupported(request);
  if (request.KeySchema.length > types.length)
    throw invalid('Invalid KeySchema: Some index key attribute have no definition');
  if (local?.length === 0 || global?.length === 0)
    throw invalidParameter(`List of ${local?.length === 0 ? 'Local' : 'Global'}SecondaryIndexes is empty`);
  const isOnDemand = request.BillingMode === 'PAY_PER_REQUEST';
  let table: TableDefinition = {
    name: request.TableName,
    id,
    createdAtMs: nowMs,
    key: readKeySchema(request.KeySchema, types),
    indexes: [],
    nextSerial: 1,
    throughput: readThroughput(request.ProvisionedThroughput, isOnDemand),
    streams: [],
    tags: mergeTags([], request.Tags),
    isProtected: request.DeletionProtectionEnabled ?? false,
    tableClass: request.TableClass,
  };
  for (const one of local ?? []) table = addIndex(table, one, types, false);
  for (const one of global ?? []) table = addIndex(table, one, types, true);
  if (listKeyAttributes(table).length !== types.length)
    throw invalidParameter(
      'Number of attributes in KeySchema does not exactly match number of attributes defined in AttributeDefinitions',
    );
  return table;
}

export function changeTable(before: TableDefinition, request: z.output<typeof updateShape>): TableDefinition {
  const {
    AttributeDefinitions: types,
    GlobalSecondaryIndexUpdates: updates,
    BillingMode: mode,
    ProvisionedThroughput: units,
  } = request;
  checkSupported(request);
  const names = Object.keys(settings) as (keyof Settings)[];
  const changes =
    names.filter((name) => request[name] !== undefined && name !== 'BillingMode').length + updates.length;
  if (changes === 0 && mode === undefined)
    throw invalid(
      'At least one of ProvisionedThroughput, BillingMode, UpdateStreamEnabled or GlobalSecondaryIndexUpdates is required',
    );
  const isOnDemand = mode === undefined ? before.throughput === undefined : mode === 'PAY_PER_REQUEST';
  const wanted = readThroughput(isOnDemand ? units : (units ?? before.throughput), isOnDemand);
  if (
    changes === 1 &&
    wanted !== undefined &&
    units !== undefined &&
    JSON.stringify(wanted) === JSON.stringify(before.throughput)
  )
    throw invalid(
      'The provisioned throughput for the table will not change. The requested value equals the current value.',
    );
  for (const { name, type } of listKeyAttributes(before)) {
    if (types.some((one) => one.AttributeName === name && one.AttributeType !== type))
      throw invalidParameter(`Cannot change the type of the key attribute ${name}`);
  }
  const table: TableDefinition = {
    ...before,
    throughput: wanted,
    indexes: before.indexes.map((one) => (isOnDemand ? { ...one, throughput: undefined } : one)),
    isProtected: request.DeletionProtectionEnabled ?? before.isProtected,
    tableClass: request.TableClass ?? before.tableClass,
  };
  return updates.reduce((changed, update) => changeIndex(changed, update, types), table);
}

function changeIndex(
  table: TableDefinition,
  update: z.output<typeof indexUpdate>,
  types: Attributes,
): TableDefinition {
  const { Create: created, Update: changed, Delete: deleted } = update;
  if ([created, changed, deleted].filter((action) => action !== undefined).length !== 1)
    throw invalidParameter('A GlobalSecondaryIndexUpdate must have exactly one of Create, Update and Delete');
  if (created !== undefined) return addIndex(table, created, types, true);
  const name = (changed ?? deleted)?.IndexName;
  const old = table.indexes.find((one) => one.isGlobal && one.name === name);
  if (old === undefined) throw notFound(`Index ${name} for table ${table.name}`);
  const units = changed && readThroughput(changed.ProvisionedThroughput, table.throughput === undefined);
  const replacement = changed === undefined ? [] : [{ ...old, throughput: units }];
  return { ...table, indexes: table.indexes.flatMap((one) => (one === old ? replacement : one)) };
}

function addIndex(
  table: TableDefinition,
  request: z.output<typeof index>,
  types: Attributes,
  isGlobal: boolean,
): TableDefinition {
  const { IndexName: name, Projection: projection } = request;
  if (!isGlobal && table.key.length === 1)
    throw invalidParameter(
      'Table KeySchema does not have a range key, which is required when specifying a LocalSecondaryIndex',
    );
  const key = readKeySchema(request.KeySchema, types);
  if (!isGlobal && (key.length === 1 || key[0].name !== table.key[0].name))
    throw invalidParameter(
      `Index KeySchema must have the hash key of the table and a range key for index: ${name}`,
    );
  if (table.indexes.some((one) => one.name === name)) throw invalidParameter(`Duplicate index name: ${name}`);
  if ((projection.ProjectionType === 'INCLUDE') !== (projection.NonKeyAttributes !== undefined)) {
    const state = projection.NonKeyAttributes === undefined ? 'not specified' : 'specified';
    throw invalidParameter(
      `ProjectionType is ${projection.ProjectionType}, but NonKeyAttributes is ${state}`,
    );
  }
  const units = isGlobal
    ? readThroughput(request.ProvisionedThroughput, table.throughput === undefined)
    : undefined;
  const added: IndexDefinition = {
    name,
    serial: table.nextSerial,
    isGlobal,
    key,
    projection,
    throughput: units,
  };
  const indexes = [...table.indexes, added];
  if (indexes.filter((one) => one.isGlobal).length > GLOBAL_INDEXES_MAX)
    throw new DynamoDbError(
      'LimitExceededException',
      `A table has at most ${GLOBAL_INDEXES_MAX} global secondary indexes`,
    );
  if (indexes.flatMap((one) => one.projection.NonKeyAttributes ?? []).length > PROJECTED_ATTRIBUTES_MAX)
    throw invalidParameter(
      `Number of projected attributes in all indexes exceeds limit of ${PROJECTED_ATTRIBUTES_MAX}`,
    );
  return { ...table, indexes, nextSerial: table.nextSerial + 1 };
}

/** Enables or disables the stream. */
export function changeStream(
  table: TableDefinition,
  specification: Settings['StreamSpecification'],
  origin: Pick<StreamDefinition, 'keyspaceId' | 'owner'>,
  nowMs: number,
): TableDefinition {
  if (specification === undefined) return table;
  const { StreamEnabled: isEnabled, StreamViewType: viewType } = specification;
  if (isEnabled === table.streams.some((one) => one.isEnabled))
    throw invalid(
      isEnabled ? 'Table already has an enabled stream' : 'Table does not have an enabled stream',
    );
  if (!isEnabled) return { ...table, streams: table.streams.map((one) => ({ ...one, isEnabled })) };
  if (viewType === undefined) throw invalidParameter('StreamViewType is required when StreamEnabled is true');
  // Labels ascend, whatever the clocks of the gateways say.
  const atMs = Math.max(nowMs, ...table.streams.map(({ label }) => Date.parse(`${label}Z`) + 1));
  const label = new Date(atMs).toISOString().slice(0, -1);
  return {
    ...table,
    streams: [...table.streams, { label, viewType, isEnabled, ...origin }].slice(-TABLE_STREAMS_MAX),
  };
}

export function mergeTags(
  before: TableDefinition['tags'],
  added: TableDefinition['tags'],
): TableDefinition['tags'] {
  const tags = [...new Map([...before, ...added].map((tag) => [tag.Key, tag])).values()];
  if (tags.length > TAGS_MAX) throw invalidParameter(`A table has at most ${TAGS_MAX} tags`);
  return tags;
}

/** Each attribute of the keys of the table and its indexes once. */
export function listKeyAttributes(table: TableDefinition): readonly KeyAttribute[] {
  return [
    ...new Map([table, ...table.indexes].flatMap(({ key }) => key.map((one) => [one.name, one]))).values(),
  ];
}

function readKeySchema(elements: z.output<typeof keySchema>, types: Attributes): KeySchema {
  const [first, second] = elements;
  if (first.KeyType !== 'HASH')
    throw invalid('Invalid KeySchema: The first KeySchemaElement is not a HASH key type');
  if (second?.KeyType === 'HASH')
    throw invalid('Invalid KeySchema: The second KeySchemaElement is not a RANGE key type');
  if (first.AttributeName === second?.AttributeName)
    throw invalid('Both the Hash Key and the Range Key element in the KeySchema have the same name');
  return elements.map(({ AttributeName: name }) => {
    const type = types.find((one) => one.AttributeName === name)?.AttributeType;
    if (type === undefined)
      throw invalidParameter(
        `Some index key attributes are not defined in AttributeDefinitions. Keys: [${name}]`,
      );
    return { name, type };
  });
}

/** Some clients send zeros where there is no throughput. */
function readThroughput(given: Throughput | undefined, isOnDemand: boolean): Throughput | undefined {
  const units = [given?.ReadCapacityUnits ?? 0, given?.WriteCapacityUnits ?? 0];
  if (isOnDemand && units.some((count) => count > 0))
    throw invalidParameter(
      'Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is PAY_PER_REQUEST',
    );
  if (!isOnDemand && units.includes(0))
    throw invalidParameter(
      'ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is PROVISIONED',
    );
  return isOnDemand ? undefined : given;
}

/** Accepting one of these would promise a protection that the table does not get. */
function checkSupported({
  SSESpecification: encryption,
  ResourcePolicy: policy,
  ReplicaUpdates: replicas,
}: Settings): void {
  if (encryption?.Enabled === true)
    throw invalid('Keys of AWS KMS are not supported. Encryption at rest is a setting of the cluster.');
  if (policy !== undefined) throw invalid('Resource policies are not supported. Use the grants of API keys.');
  if (replicas !== undefined) throw invalid('Global tables are not supported.');
}
