/**
 * DynamoDB Streams. A stream is a change log of the keyspace, so it has the writes of all protocols. It has one shard, and the
 * position of an entry in the log is its sequence number.
 */
import { hash } from 'node:crypto';
import {
  CHANGE_LOG_RETENTION_MS,
  type ChangeLogEntry,
  type ChangeLogInfo,
  type ChangeLogPage,
  hasExpiredEntries,
  POSITION_DIGITS,
  positionAfter,
  revisionAt,
} from '@holdfast/coordination';
import { decodeUtf8 } from '@holdfast/io';
import { ClusterTime, revisionOfWallMs } from '@holdfast/wire';
import { z } from 'zod';
import { DynamoDbError, invalid, notFound } from '../errors.ts';
import { PAGE_BYTES_MAX } from '../limits.ts';
import type { Call } from '../requests/call.ts';
import { readShape, tableName } from '../requests/shapes.ts';
import { describeKeySchema, toStreamArn } from '../tables/description.ts';
import { reconcileStreams } from '../tables/reconcile.ts';
import { listVisible } from '../tables/table-operations.ts';
import type { StreamDefinition, Table } from '../tables/table.ts';
import { isSameItem, sizeOfItem } from '../values/attribute-value.ts';
import { pickKey } from '../values/item-key.ts';

const STREAM_ARN = /^arn:[\w-]+:dynamodb:[\w-]*:\d*:table\/([\w.-]{1,255})\/stream\/([\w:.-]+)$/;
const POSITION = new RegExp(`^\\d{${POSITION_DIGITS}}$`);
const ITERATOR_MS = 15 * 60 * 1000;
/** A client that asks for the present can have a clock that is so far ahead, in milliseconds. */
const CLOCK_AHEAD_MS = 1000;
const LISTED = 100;
const RECORDS = 1000;

const arn = z.string().min(37).max(1024);
const listShape = z.object({
  TableName: tableName.optional(),
  ExclusiveStartStreamArn: arn.optional(),
  Limit: z.int().min(1).max(LISTED).default(LISTED),
});
const describeShape = z.object({
  StreamArn: arn,
  ExclusiveStartShardId: z.string().optional(),
  // The only shard fits every limit, and has no children.
  Limit: z.int().min(1).optional(),
  ShardFilter: z
    .object({ Type: z.enum(['CHILD_SHARDS']).optional(), ShardId: z.string().optional() })
    .optional(),
});
const iteratorShape = z.object({
  StreamArn: arn,
  ShardId: z.string(),
  ShardIteratorType: z.enum([
    'TRIM_HORIZON',
    'LATEST',
    'AT_SEQUENCE_NUMBER',
    'AFTER_SEQUENCE_NUMBER',
    'AT_TIMESTAMP',
  ]),
  Timestamp: z.number().optional(),
  SequenceNumber: z.string().optional(),
});
const recordsShape = z.object({
  ShardIterator: z.string().min(1).max(2048),
  Limit: z.int().min(1).max(RECORDS).default(RECORDS),
});

interface Stream {
  readonly table: Table;
  readonly definition: StreamDefinition;
  readonly log: { readonly keyspace: string; readonly name: string };
  readonly info: ChangeLogInfo;
  readonly shardId: string;
}

/** `ListStreams`: up to 100 streams that the caller can see, including disabled ones, in the order of their ARNs. */
export async function listStreams(call: Call, json: unknown): Promise<object> {
  const { TableName: name, ExclusiveStartStreamArn: after = '', Limit: limit } = readShape(listShape, json);
  const tables = name === undefined ? await listVisible(call) : [await call.read(name)];
  const streams = tables
    .flatMap((table) =>
      table.streams.map(({ label }) => ({
        StreamArn: toStreamArn(table, call.region, label),
        TableName: table.name,
        StreamLabel: label,
      })),
    )
    .filter(({ StreamArn }) => StreamArn > after)
    .sort((a, b) => (a.StreamArn < b.StreamArn ? -1 : 1));
  const listed = new Set(streams.slice(0, limit).map(({ TableName }) => TableName));
  await Promise.all(
    tables.filter((table) => listed.has(table.name)).map((table) => reconcileStreams(call, table)),
  );
  return {
    Streams: streams.slice(0, limit),
    LastEvaluatedStreamArn: streams.length > limit ? streams[limit - 1].StreamArn : undefined,
  };
}

/** `DescribeStream`: the state of a stream and its only shard, which is closed when the stream has ended or failed. */
export async function describeStream(call: Call, json: unknown): Promise<object> {
  const {
    StreamArn,
    ExclusiveStartShardId: after = '',
    ShardFilter: children,
  } = readShape(describeShape, json);
  const { table, definition, info, shardId } = await openStream(call, StreamArn);
  const isOpen = info.state === 'running' || info.state === 'ending';
  const SequenceNumberRange = {
    StartingSequenceNumber: positionAfter(info.startRevision),
    EndingSequenceNumber: isOpen ? undefined : positionAfter(info.revision + 1),
  };
  const StreamDescription = {
    StreamArn,
    StreamLabel: definition.label,
    // An extension, which the SDKs ignore.
    HoldfastOwner: definition.owner && { Id: definition.owner.id, Tenant: definition.owner.tenant },
    StreamStatus: isOpen ? (definition.isEnabled ? 'ENABLED' : 'DISABLING') : 'DISABLED',
    StreamViewType: definition.viewType,
    CreationRequestDateTime: Date.parse(`${definition.label}Z`) / 1000,
    TableName: table.name,
    KeySchema: describeKeySchema(table.key),
    Shards: shardId > after && children === undefined ? [{ ShardId: shardId, SequenceNumberRange }] : [],
  };
  return { StreamDescription };
}

/** `GetShardIterator`: a position that is valid for 15 minutes. The caller must be able to read the whole table. */
export async function getShardIterator(call: Call, json: unknown): Promise<object> {
  const {
    StreamArn,
    ShardId,
    ShardIteratorType: type,
    SequenceNumber: number,
    Timestamp: seconds,
  } = readShape(iteratorShape, json);
  const stream = await openStream(call, StreamArn);
  call.rights.permit('read', stream.table.keyspace);
  if (ShardId !== stream.shardId) throw notFound('Shard does not exist');
  if (
    type.endsWith('_SEQUENCE_NUMBER') !== (number !== undefined) ||
    (number !== undefined && !POSITION.test(number))
  )
    throw invalid(`The SequenceNumber is not valid for the ShardIteratorType ${type}`);
  if ((type === 'AT_TIMESTAMP') !== (seconds !== undefined))
    throw invalid(`The Timestamp is not valid for the ShardIteratorType ${type}`);
  const now = await readNow(call, stream.table);
  let from = '';
  if (number !== undefined) {
    from = type === 'AFTER_SEQUENCE_NUMBER' ? next(number) : number;
    checkRetained(stream, now, from, await readLog(call, stream, from, 1));
  } else if (seconds !== undefined) {
    from = await findPositionAt(call, stream, now, Math.round(1000 * seconds));
  } else if (type === 'LATEST') {
    const revision = await call.retrying(() =>
      call.cluster.changeLogs.findRevision(stream.log.keyspace, call.remaining),
    );
    from = positionAfter(revision, stream.info.events);
  }
  return { ShardIterator: toIterator(now, StreamArn, from) };
}

/** The position of the first retained change at or after a time. @throws DynamoDbError for one in the future */
async function findPositionAt(call: Call, stream: Stream, now: number, atMs: number): Promise<string> {
  const present = new ClusterTime(now).toDate();
  if (atMs > present.getTime() + CLOCK_AHEAD_MS)
    throw invalid(`The Timestamp is in the future: the time of the cluster is ${present.toISOString()}`);
  const before = Math.max(revisionOfWallMs(Math.min(atMs, present.getTime())) - 1, stream.info.startRevision);
  const { entries } = await readLog(call, stream, positionAfter(before), 1);
  return entries.at(0)?.position ?? positionAfter(before, stream.info.events);
}

/**
 * `GetRecords`: up to 1,000 records, or about 1 MiB. It fails with `TrimmedDataAccessException` instead of skipping lost
 * changes.
 */
export async function getRecords(call: Call, json: unknown): Promise<object> {
  const { ShardIterator: iterator, Limit: limit } = readShape(recordsShape, json);
  const [streamArn, from, madeAt] = iterator.split('|');
  if (!STREAM_ARN.test(streamArn) || !(from === '' || POSITION.test(from)) || !/^\d+$/.test(madeAt))
    throw invalid('Invalid ShardIterator');

  // The state is read first: all entries up to its revision are then in the log.
  const stream = await openStream(call, streamArn);
  const { table, info } = stream;
  call.rights.permit('read', table.keyspace);
  const now = await readNow(call, table);
  if (new ClusterTime(now).msSince(new ClusterTime(Number(madeAt))) > ITERATOR_MS)
    throw new DynamoDbError('ExpiredIteratorException', 'The iterator has expired');
  const page = await readLog(call, stream, from, limit);
  if (from !== '') checkRetained(stream, now, from, page);
  const { entries, isComplete } = page;
  const isAtEnd = isComplete && entries.length === 0;
  if (isAtEnd && info.state === 'failed')
    throw new DynamoDbError(
      'TrimmedDataAccessException',
      `The stream has lost the changes after this position (${info.failure})`,
    );
  // Without entries the position advances too, so that an iterator from the trim horizon notices later gaps.
  const positions = [
    from,
    ...entries.slice(-1).map(({ position }) => next(position)),
    isComplete ? positionAfter(info.revision, info.events) : '',
  ];
  const position = positions.reduce((a, b) => (a > b ? a : b));
  return {
    Records: (await call.map(entries, (entry) => toRecord(stream, entry, call.region) ?? [])).flat(),
    NextShardIterator:
      isComplete && info.state === 'ended' ? undefined : toIterator(now, streamArn, position),
  };
}

/** The stream record of a log entry. Undefined for a row that is no item, and for a write that has changed nothing. */
function toRecord(
  { table, definition: { viewType } }: Stream,
  entry: ChangeLogEntry,
  region: string,
): object | undefined {
  const key = decodeUtf8(entry.key);
  const [old, current] = [entry.old, entry.new].map(
    (version) => version && table.toItem(key, version.value, version.contentType),
  );
  const item = current ?? old;
  if (item === undefined || (old !== undefined && current !== undefined && isSameItem(old, current)))
    return undefined;
  const Keys = pickKey(table.key, item);
  const OldImage = viewType.includes('OLD') ? old : undefined;
  const NewImage = viewType.includes('NEW') ? current : undefined;
  return {
    eventID: hash('sha256', `${table.definition.id} ${entry.position}`).slice(0, 32),
    eventName: old === undefined ? 'INSERT' : current === undefined ? 'REMOVE' : 'MODIFY',
    eventVersion: '1.1',
    eventSource: 'aws:dynamodb',
    awsRegion: region,
    userIdentity:
      entry.type === 'expire' ? { Type: 'Service', PrincipalId: 'dynamodb.amazonaws.com' } : undefined,
    dynamodb: {
      ApproximateCreationDateTime: Math.floor(
        new ClusterTime(revisionAt(entry.position)).toDate().getTime() / 1000,
      ),
      Keys,
      OldImage,
      NewImage,
      SequenceNumber: entry.position,
      SizeBytes: sizeOfItem(Keys) + sizeOfItem(OldImage) + sizeOfItem(NewImage),
      StreamViewType: viewType,
    },
  };
}

async function openStream(call: Call, streamArn: string): Promise<Stream> {
  const [, name, label] = STREAM_ARN.exec(streamArn) ?? [];
  if (name === undefined) throw invalid('Invalid StreamArn');
  const table = await call.find(name);
  const definition = table && table.streams.find((one) => one.label === label);
  if (table === undefined || definition === undefined) throw notFound(`Stream: ${streamArn} not found`);
  const log = { keyspace: table.keyspace.name, name: label };
  const readInfo = () => call.retrying(() => call.cluster.changeLogs.get(log, call.remaining));
  let info = await readInfo();
  if (info === undefined || (info.state === 'running' && !definition.isEnabled)) {
    await reconcileStreams(call, table);
    info = await readInfo();
  }
  if (info === undefined) throw notFound(`Stream: ${streamArn} not found`);
  return {
    table,
    definition,
    log,
    info,
    shardId: `shardId-${String(Date.parse(`${label}Z`)).padStart(20, '0')}-00000001`,
  };
}

/** A current revision. Positions and iterators age by its time, on which all gateways agree. */
function readNow(call: Call, { keyspace }: Table): Promise<number> {
  return call.readRevision(keyspace.id, Uint8Array.of(0));
}

async function readLog(call: Call, { log }: Stream, from: string, limit: number): Promise<ChangeLogPage> {
  const page = await call.retrying(() =>
    call.cluster.changeLogs.read(
      { ...log, from, limit, bytesMax: PAGE_BYTES_MAX },
      { ...call.remaining, tenant: call.rights.tenant.id },
    ),
  );
  call.rights.spend({ rows: page.entries.length });
  return page;
}

/** Refuses a position whose next entries have expired. @param page read from `position` */
function checkRetained({ info }: Stream, now: number, position: string, { entries }: ChangeLogPage): void {
  const ageMs = new ClusterTime(now).msSince(new ClusterTime(revisionAt(position)));
  if (ageMs <= CHANGE_LOG_RETENTION_MS || !hasExpiredEntries(position, entries.at(0), info)) return;
  throw new DynamoDbError(
    'TrimmedDataAccessException',
    'The position is older than the records that the stream keeps',
  );
}

/**
 * Encodes a shard iterator. It grants nothing, because each request is authorized by itself.
 *
 * @param from the first position; empty: the oldest one
 */
function toIterator(now: number, streamArn: string, from: string): string {
  return `${streamArn}|${from}|${now}`;
}

function next(position: string): string {
  return String(BigInt(position) + 1n).padStart(POSITION_DIGITS, '0');
}
