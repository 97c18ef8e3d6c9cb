import {
  assert,
  type Address,
  copyBytes,
  EMPTY_BYTES,
  type Kernels,
  type KeyspaceId,
  type NodeId,
  type RangeId,
} from '@holdfast/io';
import { type Builder, Encoding } from 'flatbuffers';
import { buildTable, openTable, toText, toU53 } from './control-codec.ts';
import { encodeFrame, FrameType } from './frame.ts';
import { Keyspace as KeyspaceTable } from './generated/keyspace.ts';
import { RANGE_MAP, RANGE_MAP_REQUEST } from './generated/layout.ts';
import { NodeAddress as NodeAddressTable } from './generated/node-address.ts';
import { RangeDescriptor as RangeDescriptorTable } from './generated/range-descriptor.ts';
import { RangeMapRequest as RangeMapRequestTable } from './generated/range-map-request.ts';
import { RangeMap as RangeMapTable } from './generated/range-map.ts';
import { ProtocolError } from './holdfast-error.ts';
import {
  ADDRESS_BYTES_MAX,
  KEYSPACE_NAME_BYTES_MAX,
  LEADERLESS_REPLICAS_MAX,
  REPLICAS_MAX,
} from './limits.ts';

interface NodeAddress {
  readonly nodeId: NodeId;
  /** Address for frames. */
  readonly address: Address;
}

/** `start` and `end` are keys in the common order of all ranges, opaque to `wire`. */
export interface RangeDescriptor {
  readonly rangeId: RangeId;
  /** First key; empty = from the beginning. */
  readonly start: Uint8Array;
  /** Key after the last; empty = to the end. */
  readonly end: Uint8Array;
  readonly replicas: readonly NodeId[];
  /** 0 = unknown. A hint, which the response to a wrong guess corrects. */
  readonly leaderHint: NodeId | 0;
  /** Increases with every change of the descriptor; below 2^53. */
  readonly generation: number;
}

export interface Keyspace {
  readonly keyspaceId: KeyspaceId;
  readonly name: string;
  readonly replication: 'raft' | 'leaderless';
  /** Copies of an async keyspace; 0 for raft. */
  readonly factor: number;
  /** The nodes that hold an async keyspace; absent for raft. */
  readonly replicas?: readonly NodeId[];
  /** Default time to live of values, in milliseconds; 0 = no expiry. */
  readonly defaultTtlMs: number;
  /** In bytes; 0 = KEY_BYTES_MAX. */
  readonly keyBytesMax: number;
  /** In bytes; 0 = VALUE_BYTES_MAX. */
  readonly valueBytesMax: number;
  /** The revision at which an earlier keyspace gave up this name; absent if there was none. */
  readonly nameFreedAt?: number | undefined;
}

/** Everything that a client needs to send each operation to the right node. */
export interface RangeMap {
  /** Increases with every change of the map; below 2^53. */
  readonly generation: number;
  readonly nodes: readonly NodeAddress[];
  readonly ranges: readonly RangeDescriptor[];
  readonly keyspaces: readonly Keyspace[];
  /**
   * The other ranges are those of the map with this generation, except where `ranges` has their keys. Absent: there are no
   * others.
   */
  readonly base?: number;
  /** With `base`: only these keyspaces have changed, and `keyspaces` has those of them that still exist. Absent: it has all. */
  readonly changedKeyspaces?: readonly KeyspaceId[] | undefined;
}

export interface RangeMapRequest {
  /** Of the sender's map, 0 = none. An equal map is returned empty, with the same generation. Another one can have a `base`. */
  readonly generation: number;
  /** The answer has every change of a keyspace that was complete before the request, or is an error. */
  readonly isLinearizable?: boolean;
}

export function encodeRangeMapRequest(
  kernels: Kernels,
  version: number,
  requestId: number,
  { generation, isLinearizable = false }: RangeMapRequest,
): Uint8Array {
  const payload = buildTable((builder) => {
    RangeMapRequestTable.startRangeMapRequest(builder);
    RangeMapRequestTable.addGeneration(builder, BigInt(generation));
    RangeMapRequestTable.addIsLinearizable(builder, isLinearizable);
    return RangeMapRequestTable.endRangeMapRequest(builder);
  });
  return encodeFrame(kernels, { type: FrameType.rangeMapRequest, requestId, version }, payload);
}

/** @throws ProtocolError */
export function readRangeMapRequest(payload: Uint8Array): Required<RangeMapRequest> {
  const table = RangeMapRequestTable.getRootAsRangeMapRequest(openTable(payload, RANGE_MAP_REQUEST));
  return {
    generation: toU53(table.generation(), 'generation'),
    isLinearizable: table.isLinearizable(),
  };
}

export function encodeRangeMap(
  kernels: Kernels,
  version: number,
  requestId: number,
  map: RangeMap | Uint8Array,
): Uint8Array {
  const payload = map instanceof Uint8Array ? map : rangeMapPayload(map);
  return encodeFrame(kernels, { type: FrameType.rangeMap, requestId, version }, payload);
}

/** The payload for {@link encodeRangeMap}, so that a map is encoded once and sent many times. */
export function rangeMapPayload(map: RangeMap): Uint8Array {
  return buildTable((builder) => {
    const nodes = RangeMapTable.createNodesVector(
      builder,
      map.nodes.map((node) =>
        NodeAddressTable.createNodeAddress(builder, node.nodeId, builder.createString(node.address)),
      ),
    );
    const ranges = RangeMapTable.createRangesVector(
      builder,
      map.ranges.map((range) => buildRange(builder, range)),
    );
    const keyspaces = RangeMapTable.createKeyspacesVector(
      builder,
      map.keyspaces.map((keyspace) =>
        KeyspaceTable.createKeyspace(
          builder,
          keyspace.keyspaceId,
          builder.createString(keyspace.name),
          keyspace.replication === 'raft' ? 0 : 1,
          keyspace.factor,
          BigInt(keyspace.defaultTtlMs),
          keyspace.keyBytesMax,
          keyspace.valueBytesMax,
          keyspace.replicas === undefined
            ? 0
            : KeyspaceTable.createReplicasVector(builder, [...keyspace.replicas]),
          BigInt(keyspace.nameFreedAt ?? 0),
        ),
      ),
    );
    const base = BigInt(map.base ?? 0);
    const changed =
      map.changedKeyspaces && RangeMapTable.createChangedKeyspacesVector(builder, [...map.changedKeyspaces]);
    return RangeMapTable.createRangeMap(
      builder,
      BigInt(map.generation),
      nodes,
      ranges,
      keyspaces,
      base,
      changed ?? 0,
      changed !== undefined,
    );
  });
}

function buildRange(builder: Builder, range: RangeDescriptor): number {
  assert(range.replicas.length <= REPLICAS_MAX, 'more than REPLICAS_MAX replicas');
  const start = builder.createByteVector(range.start);
  const end = builder.createByteVector(range.end);
  const replicas = RangeDescriptorTable.createReplicasVector(builder, [...range.replicas]);
  return RangeDescriptorTable.createRangeDescriptor(
    builder,
    range.rangeId,
    start,
    end,
    replicas,
    range.leaderHint,
    BigInt(range.generation),
  );
}

/** A copy of the map. @throws ProtocolError */
export function readRangeMap(payload: Uint8Array): RangeMap {
  const table = RangeMapTable.getRootAsRangeMap(openTable(payload, RANGE_MAP));
  const nodes = Array.from({ length: table.nodesLength() }, (_, i): NodeAddress => {
    const node = present(table.nodes(i));
    return {
      nodeId: node.nodeId() as NodeId,
      address: toText(node.address(Encoding.UTF8_BYTES), ADDRESS_BYTES_MAX, 'address'),
    };
  });
  const ranges = Array.from({ length: table.rangesLength() }, (_, i) => readRange(present(table.ranges(i))));
  const keyspaces = Array.from({ length: table.keyspacesLength() }, (_, i): Keyspace => {
    const keyspace = present(table.keyspaces(i));
    const replicas = keyspace.replicasLength();
    if (replicas > LEADERLESS_REPLICAS_MAX)
      throw new ProtocolError('limit', `${replicas} replicas of a keyspace`);
    return {
      keyspaceId: keyspace.keyspaceId() as KeyspaceId,
      name: toText(keyspace.name(Encoding.UTF8_BYTES), KEYSPACE_NAME_BYTES_MAX, 'keyspace name'),
      replication: keyspace.replication() === 0 ? 'raft' : 'leaderless',
      factor: keyspace.factor(),
      ...(replicas > 0 && {
        replicas: Array.from({ length: replicas }, (_r, at) => (keyspace.replicas(at) ?? 0) as NodeId),
      }),
      defaultTtlMs: toU53(keyspace.defaultTtlMs(), 'default time to live'),
      keyBytesMax: keyspace.keyBytesMax(),
      valueBytesMax: keyspace.valueBytesMax(),
      nameFreedAt: toU53(keyspace.nameFreedAt(), 'nameFreedAt') || undefined,
    };
  });
  const base = toU53(table.base(), 'base');
  const generation = toU53(table.generation(), 'generation');
  const changedKeyspaces =
    base > 0 && table.hasKeyspaceChanges()
      ? Array.from(
          { length: table.changedKeyspacesLength() },
          (_, i) => table.changedKeyspaces(i) as KeyspaceId,
        )
      : undefined;
  return {
    generation,
    nodes,
    ranges,
    keyspaces,
    ...(base > 0 && { base }),
    ...(changedKeyspaces && { changedKeyspaces }),
  };
}

function readRange(table: RangeDescriptorTable): RangeDescriptor {
  const count = table.replicasLength();
  if (count > REPLICAS_MAX) throw new ProtocolError('limit', `${count} replicas`);
  return {
    rangeId: table.rangeId() as RangeId,
    start: copyBytes(table.startArray() ?? EMPTY_BYTES),
    end: copyBytes(table.endArray() ?? EMPTY_BYTES),
    replicas: Array.from({ length: count }, (_, i) => (table.replicas(i) ?? 0) as NodeId),
    leaderHint: table.leaderHint() as NodeId | 0,
    generation: toU53(table.generation(), 'generation'),
  };
}

function present<T>(table: T | null): T {
  assert(table !== null, 'verified');
  return table;
}
