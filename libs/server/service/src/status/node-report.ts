import { z } from 'zod';

/** The report of a data node at `/status`. */
export const nodeReportSchema = z.object({
  id: z.number(),
  pid: z.number(),
  version: z.string(),
  address: z.string(),
  /** Equal for the nodes of one machine. */
  machine: z.string().optional(),
  state: z.enum(['opened', 'serving', 'draining', 'expelled', 'stopped', 'failed']),
  /** It knows a leader for every range. */
  ready: z.boolean(),
  /** Why it is not ready, and what to do. Absent when it is. */
  reason: z.string().optional(),
  uptimeSeconds: z.number(),
  /** Peers with an open connection. */
  connected: z.array(z.number()),
  /** The other members, as gossip describes them. */
  peers: z.array(
    z.object({
      id: z.number(),
      verdict: z.enum(['alive', 'suspect', 'dead']),
      /** Empty when unknown. */
      zone: z.string(),
      agent: z.string(),
      /** The port of its own status. */
      httpPort: z.number().optional(),
    }),
  ),
  /** The nodes that a recovery has given up. They stay members until their removal is complete. */
  lostNodes: z.array(z.number()).readonly().optional(),
  /** No stored credential has been accepted since a recovery. */
  areCredentialsSuspended: z.boolean().optional(),
  /** Keyspaces that accept only deletions, because their unique indexes or schemas have not held since a recovery. */
  recoveringKeyspaces: z.number().optional(),
  requestsInFlight: z.number(),
  revision: z.number(),
  /** The disk is nearly full. */
  isShortOfSpace: z.boolean().optional(),
  /** A disk operation has not returned for many seconds. */
  isDiskStalled: z.boolean().optional(),
  /** Why the node is much slower than its peers. Absent when it is not. */
  slowness: z.enum(['disk', 'pauses']).optional(),
  clock: z.object({
    /** Wall clock of the machine minus the time of the node. */
    wallOffsetMs: z.number(),
    /** Jumps of the wall clock since the node started. */
    jumps: z.number(),
    /** False while the node leads no ranges because its time differs from that of the majority. */
    isAgreed: z.boolean(),
  }),
  /** Which protections are configured, for `holdfast doctor`. */
  security: z.object({
    isProduction: z.boolean(),
    /** Clients need a token, and none of those for nodes. */
    hasClientToken: z.boolean(),
    hasMetricsToken: z.boolean(),
    /** In milliseconds since 1970. Absent without TLS. */
    certificateExpiresAtMs: z.number().optional(),
    certificateValidFromMs: z.number().optional(),
  }),
  /** Encryption at rest. Absent when it is off. */
  encryption: z
    .object({
      /** Id of the active master key. */
      activeKey: z.string(),
      /** Ids of the other master keys that files still need, and the number of files that are not under the active key yet. */
      oldKeys: z.array(z.string()),
      oldKeyFiles: z.number(),
      /** Files that are not encrypted yet. */
      plaintextFiles: z.number(),
      plaintextBytes: z.number(),
      /** Why the conversion of a file has failed. It is tried again. */
      error: z.string().optional(),
    })
    .optional(),
  ranges: z.array(
    z.object({
      id: z.number(),
      role: z.string(),
      /** 0 = unknown. */
      leader: z.number(),
      term: z.number(),
      commit: z.number(),
      applied: z.number(),
      last: z.number(),
      voters: z.array(z.number()).optional(),
      /** The entry at which an exception has stopped the replica, and its message. Absent when none has. */
      stopped: z.object({ index: z.number(), reason: z.string() }).optional(),
    }),
  ),
});

export type NodeReport = z.output<typeof nodeReportSchema>;
