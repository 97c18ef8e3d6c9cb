import { type Address, assert, type NodeId } from '@holdfast/io';
import {
  FRAME_BYTES_MAX,
  type HandshakeSelf,
  PROTOCOL_VERSION_MAX,
  PROTOCOL_VERSION_MIN,
} from '@holdfast/wire';
import { type DirectoryIdentity, parseClusterId } from '../identity.ts';
import type { NodeOptions } from '../node-options.ts';
import { TokenCheck } from './token-check.ts';

/** What a node sends about itself in handshakes, and the tokens that it accepts. */
export interface NodeSelf extends HandshakeSelf {
  /** Where other nodes can reach this one. */
  readonly address: Address;
  /** Number of its data directory: {@link DirectoryIdentity.diskId}. */
  readonly diskId: number;
  /** The durable {@link DirectoryIdentity.epoch}. */
  diskEpoch: number;
  /** See `UnsafeRecovery`; usually empty. */
  readonly lostNodes: readonly NodeId[];
  /** For nodes. */
  readonly tokens: TokenCheck;
  readonly clientTokens: TokenCheck;
}

/** @throws IdentityError unless the cluster id has 32 hexadecimal digits */
export function handshakeSelf(
  options: Pick<
    NodeOptions,
    'clusterId' | 'nodeId' | 'address' | 'agent' | 'zone' | 'tokens' | 'clientTokens'
  >,
  { diskId, epoch, recovery }: Pick<DirectoryIdentity, 'diskId' | 'epoch' | 'recovery'>,
): NodeSelf {
  const { tokens = [], clientTokens = tokens } = options;
  assert(tokens.length > 0 || clientTokens.length === 0, 'where clients need a token, nodes do');
  return {
    clusterId: parseClusterId(options.clusterId),
    nodeId: options.nodeId,
    versionMin: PROTOCOL_VERSION_MIN,
    versionMax: PROTOCOL_VERSION_MAX,
    frameBytesMax: FRAME_BYTES_MAX,
    agent: options.agent ?? 'holdfast',
    zone: options.zone,
    address: options.address,
    diskId,
    diskEpoch: epoch,
    lostNodes: recovery?.lostNodes ?? [],
    tokens: new TokenCheck(tokens),
    clientTokens: new TokenCheck(clientTokens),
  };
}
