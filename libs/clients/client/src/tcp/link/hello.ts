import type { NodeId } from '@holdfast/io';
import {
  FRAME_BYTES_MAX,
  type Hello,
  PeerRole,
  PROTOCOL_VERSION_MAX,
  PROTOCOL_VERSION_MIN,
} from '@holdfast/wire';
import type { VersionRange } from '../../base/client-options.ts';

/** The versions of this release. */
export const SPOKEN_VERSIONS: VersionRange = { min: PROTOCOL_VERSION_MIN, max: PROTOCOL_VERSION_MAX };

/** The handshake of a client. @param expected the node that should be at this address; 0 = any */
export function parseHello(
  clusterId: Uint8Array,
  expected: NodeId | 0,
  token: string,
  agent: string,
  versions: VersionRange,
): Hello {
  return {
    clusterId,
    nodeId: 0,
    toNodeId: expected,
    role: PeerRole.client,
    versionMin: versions.min,
    versionMax: versions.max,
    frameBytesMax: FRAME_BYTES_MAX,
    token,
    address: '',
    agent,
    diskId: 0,
  };
}
