import { assert, copyBytes, EMPTY_BYTES, equalBytes, type Kernels, type NodeId } from '@holdfast/io';
import { Encoding } from 'flatbuffers';
import { buildTable, createDetail, openTable, toText, toU53 } from './control-codec.ts';
import { type ErrorCode, errorCode, errorNumber } from './errors.ts';
import { encodeFrame, FrameType } from './frame.ts';
import { HelloAck as HelloAckTable } from './generated/hello-ack.ts';
import { Hello as HelloTable } from './generated/hello.ts';
import { HELLO, HELLO_ACK } from './generated/layout.ts';
import { HoldfastError, ProtocolError } from './holdfast-error.ts';
import {
  ADDRESS_BYTES_MAX,
  AGENT_BYTES_MAX,
  CLUSTER_ID_BYTES,
  DETAIL_BYTES_MAX,
  FRAME_BYTES_MAX,
  HANDSHAKE_FRAME_BYTES_MAX,
  TOKEN_BYTES_MAX,
  ZONE_BYTES_MAX,
} from './limits.ts';
import { commonVersion } from './version.ts';

export const PeerRole = { client: 1, node: 2 } as const;
export type PeerRole = (typeof PeerRole)[keyof typeof PeerRole];

/** First frame of a connection, from the side that opened it. All other frames are invalid before it is accepted. */
export interface Hello {
  /** CLUSTER_ID_BYTES bytes; empty when a client does not know the cluster yet. */
  readonly clusterId: Uint8Array;
  /** 0 for a client. */
  readonly nodeId: NodeId | 0;
  /** The node that the sender expects; 0 = any. */
  readonly toNodeId: NodeId | 0;
  readonly role: PeerRole;
  readonly versionMin: number;
  readonly versionMax: number;
  /** Largest frame the sender accepts, in bytes. */
  readonly frameBytesMax: number;
  /** Bearer token; empty when none is configured. */
  readonly token: string;
  /** Address of the sender for other nodes; empty for a client. */
  readonly address: string;
  /** Name and version of the software, for logs. */
  readonly agent: string;
  /** Id of the data directory, chosen when it was created; 0 for a client. Below 2^53. */
  readonly diskId: number;
  /** Revision of the membership record that the node uses; absent for a client, and for a node without one. */
  readonly membership?: number | undefined;
  /** Grows while the data directory is written to, so that an older copy of it can be recognized. Absent for a client. */
  readonly diskEpoch?: number | undefined;
  /** A client asks the accepting node to relay this connection to `toNodeId`, which then responds to the hello. */
  readonly wantsRelay?: boolean;
}

export interface HelloAck {
  /** Undefined = accepted. Otherwise the connection is closed after this frame. */
  readonly refusal: ErrorCode | undefined;
  /** Protocol version of all following frames; 0 after a rejection. */
  readonly version: number;
  readonly nodeId: NodeId | 0;
  readonly clusterId: Uint8Array;
  readonly frameBytesMax: number;
  readonly detail: string;
  readonly agent: string;
  /** Of a node. Clients in the same zone prefer it. */
  readonly zone?: string | undefined;
}

/** Data of the accepting side for its response. */
export interface HandshakeSelf {
  readonly clusterId: Uint8Array;
  readonly nodeId: NodeId;
  readonly versionMin: number;
  readonly versionMax: number;
  readonly frameBytesMax: number;
  readonly agent: string;
  /** Of a node. Clients in the same zone prefer it. */
  readonly zone?: string | undefined;
}

/** Handshake frames have this version in every release, because none has been negotiated. */
const HANDSHAKE_VERSION = 1;

export function encodeHello(kernels: Kernels, requestId: number, hello: Hello): Uint8Array {
  assert(hello.versionMin <= hello.versionMax, 'version range');
  const payload = buildTable((builder) => {
    const clusterId = builder.createByteVector(hello.clusterId);
    const token = builder.createString(hello.token);
    const address = builder.createString(hello.address);
    const agent = builder.createString(hello.agent);
    HelloTable.startHello(builder);
    HelloTable.addClusterId(builder, clusterId);
    HelloTable.addNodeId(builder, hello.nodeId);
    HelloTable.addToNodeId(builder, hello.toNodeId);
    HelloTable.addRole(builder, hello.role);
    HelloTable.addVersionMin(builder, hello.versionMin);
    HelloTable.addVersionMax(builder, hello.versionMax);
    HelloTable.addFrameBytesMax(builder, hello.frameBytesMax);
    HelloTable.addToken(builder, token);
    HelloTable.addAddress(builder, address);
    HelloTable.addAgent(builder, agent);
    HelloTable.addStorage(builder, BigInt(hello.diskId));
    HelloTable.addMembership(builder, BigInt(hello.membership ?? 0));
    HelloTable.addDiskEpoch(builder, hello.diskEpoch ?? 0);
    HelloTable.addWantsRelay(builder, hello.wantsRelay ?? false);
    return HelloTable.endHello(builder);
  });
  return encodeFrame(kernels, { type: FrameType.hello, requestId, version: HANDSHAKE_VERSION }, payload);
}

/** @throws ProtocolError */
export function readHello(payload: Uint8Array): Hello {
  const table = HelloTable.getRootAsHello(openTable(payload, HELLO));
  const role = table.role();
  if (role !== PeerRole.client && role !== PeerRole.node)
    throw new ProtocolError('malformed', `role ${role}`);
  const versionMin = table.versionMin();
  const versionMax = table.versionMax();
  if (versionMin === 0 || versionMin > versionMax) throw new ProtocolError('malformed', 'version range');
  const frameBytesMax = table.frameBytesMax();
  if (frameBytesMax < HANDSHAKE_FRAME_BYTES_MAX)
    throw new ProtocolError('limit', `frames of ${frameBytesMax} bytes`);
  return {
    clusterId: readClusterId(table.clusterIdArray()),
    nodeId: table.nodeId() as NodeId | 0,
    toNodeId: table.toNodeId() as NodeId | 0,
    role,
    versionMin,
    versionMax,
    frameBytesMax,
    token: toText(table.token(Encoding.UTF8_BYTES), TOKEN_BYTES_MAX, 'token'),
    address: toText(table.address(Encoding.UTF8_BYTES), ADDRESS_BYTES_MAX, 'address'),
    agent: toText(table.agent(Encoding.UTF8_BYTES), AGENT_BYTES_MAX, 'agent'),
    diskId: toU53(table.storage(), 'diskId'),
    membership: toU53(table.membership(), 'membership') || undefined,
    diskEpoch: table.diskEpoch() || undefined,
    ...(table.wantsRelay() && { wantsRelay: true }),
  };
}

/**
 * The response of the accepting side. Before this call it has checked the token ({@link refuseHello}) and the
 * membership of the node.
 */
export function answerHello(hello: Hello, self: HandshakeSelf): HelloAck {
  if (hello.clusterId.length > 0 && !equalBytes(hello.clusterId, self.clusterId)) {
    return refuseHello(self, 'HF_WRONG_CLUSTER', 'the cluster ids differ');
  }
  if (hello.role === PeerRole.node && (hello.nodeId === 0 || hello.clusterId.length === 0)) {
    return refuseHello(self, 'HF_WRONG_NODE', 'a node must send its id and its cluster id');
  }
  if (hello.role === PeerRole.client && hello.nodeId !== 0) {
    return refuseHello(self, 'HF_WRONG_NODE', 'a client has no node id');
  }
  if (hello.nodeId === self.nodeId) return refuseHello(self, 'HF_WRONG_NODE', 'this is my own id');
  if (hello.toNodeId !== 0 && hello.toNodeId !== self.nodeId) {
    return refuseHello(
      self,
      'HF_WRONG_NODE',
      `node ${hello.toNodeId} was asked for, this is node ${self.nodeId}`,
    );
  }
  const version = commonVersion(self.versionMin, self.versionMax, hello.versionMin, hello.versionMax);
  if (version === undefined) {
    const ranges = `${hello.versionMin} to ${hello.versionMax} offered, ${self.versionMin} to ${self.versionMax} spoken`;
    return refuseHello(self, 'HF_VERSION_MISMATCH', ranges);
  }
  return {
    refusal: undefined,
    version,
    nodeId: self.nodeId,
    clusterId: self.clusterId,
    frameBytesMax: self.frameBytesMax,
    detail: '',
    agent: self.agent,
    zone: self.zone,
  };
}

/** A rejection. It contains the reason, and nothing else about cluster and node. */
export function refuseHello(self: HandshakeSelf, refusal: ErrorCode, detail: string): HelloAck {
  return {
    refusal,
    version: 0,
    nodeId: 0,
    clusterId: EMPTY_BYTES,
    frameBytesMax: self.frameBytesMax,
    detail,
    agent: self.agent,
  };
}

export function encodeHelloAck(kernels: Kernels, requestId: number, ack: HelloAck): Uint8Array {
  const payload = buildTable((builder) => {
    const clusterId = builder.createByteVector(ack.clusterId);
    const detail = createDetail(builder, ack.detail);
    const agent = builder.createString(ack.agent);
    const zone = ack.zone === undefined || ack.zone === '' ? 0 : builder.createString(ack.zone);
    HelloAckTable.startHelloAck(builder);
    HelloAckTable.addStatus(builder, ack.refusal === undefined ? 0 : errorNumber(ack.refusal));
    HelloAckTable.addVersion(builder, ack.version);
    HelloAckTable.addNodeId(builder, ack.nodeId);
    HelloAckTable.addClusterId(builder, clusterId);
    HelloAckTable.addFrameBytesMax(builder, ack.frameBytesMax);
    HelloAckTable.addDetail(builder, detail);
    HelloAckTable.addAgent(builder, agent);
    HelloAckTable.addZone(builder, zone);
    return HelloAckTable.endHelloAck(builder);
  });
  return encodeFrame(kernels, { type: FrameType.helloAck, requestId, version: HANDSHAKE_VERSION }, payload);
}

/** @throws ProtocolError */
export function readHelloAck(payload: Uint8Array): HelloAck {
  const table = HelloAckTable.getRootAsHelloAck(openTable(payload, HELLO_ACK));
  const status = table.status();
  const zone = toText(table.zone(Encoding.UTF8_BYTES), ZONE_BYTES_MAX, 'zone');
  return {
    refusal: status === 0 ? undefined : errorCode(status),
    version: table.version(),
    nodeId: table.nodeId() as NodeId | 0,
    clusterId: readClusterId(table.clusterIdArray()),
    frameBytesMax: Math.min(table.frameBytesMax(), FRAME_BYTES_MAX),
    detail: toText(table.detail(Encoding.UTF8_BYTES), DETAIL_BYTES_MAX, 'detail'),
    ...(zone !== '' && { zone }),
    agent: toText(table.agent(Encoding.UTF8_BYTES), AGENT_BYTES_MAX, 'agent'),
  };
}

/** Why the connection cannot be used after this response, or undefined. */
export function checkHelloAck(hello: Hello, ack: HelloAck): HoldfastError | undefined {
  if (ack.refusal !== undefined) {
    return new HoldfastError(ack.refusal, {
      outcome: 'not_applied',
      detail: `rejected by the peer: ${ack.detail}`,
    });
  }
  if (ack.version < hello.versionMin || ack.version > hello.versionMax) {
    return new ProtocolError('version', `version ${ack.version} was not offered`);
  }
  if (ack.clusterId.length === 0 || ack.nodeId === 0 || ack.frameBytesMax < HANDSHAKE_FRAME_BYTES_MAX) {
    return new ProtocolError('malformed', 'acceptance without cluster, node or frame size');
  }
  if (hello.clusterId.length > 0 && !equalBytes(hello.clusterId, ack.clusterId)) {
    return new HoldfastError('HF_WRONG_CLUSTER', { detail: 'the peer belongs to another cluster' });
  }
  if (hello.toNodeId !== 0 && hello.toNodeId !== ack.nodeId) {
    return new HoldfastError('HF_WRONG_NODE', {
      detail: `node ${ack.nodeId} responds at the address of node ${hello.toNodeId}`,
    });
  }
  return undefined;
}

function readClusterId(bytes: Uint8Array | null): Uint8Array {
  if (bytes === null || bytes.length === 0) return EMPTY_BYTES;
  if (bytes.length !== CLUSTER_ID_BYTES)
    throw new ProtocolError('malformed', `cluster id of ${bytes.length} bytes`);
  return copyBytes(bytes);
}
