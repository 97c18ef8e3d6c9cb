import { type Address, isLoopback, parseHost } from '@holdfast/io';
import {
  addressSetting,
  clusterIdSetting,
  type InsecureSettings,
  insecureSettings,
  isWholeTls,
  listSetting,
  logSettings,
  metricsSettings,
  millisecondsSetting,
  nodeTokenSetting,
  numberedSetting,
  portSetting,
  requireInProduction,
  sizeSetting,
  tlsSettings,
  WHOLE_TLS,
} from '@holdfast/service';
import { DEFAULT_SETTINGS } from '@holdfast/store';
import { ZONE_BYTES_MAX } from '@holdfast/wire';
import { z } from 'zod';

interface ProtectionSettings extends InsecureSettings {
  readonly tlsCert?: string | undefined;
  readonly metricsToken?: readonly string[] | undefined;
  readonly encryptionKey?: string | undefined;
  readonly encryptionKeyCommand?: string | undefined;
}

/** The checks of what a data node needs in production. */
export function requireProtections<S extends ProtectionSettings>(): z.core.$ZodCheck<S>[] {
  return [
    requireInProduction<S>('plain-tcp', 'tlsCert'),
    requireInProduction<S>('open-metrics', 'metricsToken'),
    requireInProduction<S>(
      'unencrypted-disk',
      'encryptionKey',
      ({ encryptionKey, encryptionKeyCommand }) => (encryptionKey ?? encryptionKeyCommand) !== undefined,
    ),
  ];
}

/**
 * A refinement: only a node for development that no other machine can reach may run without a token.
 *
 * @param address at which the node is reached; undefined if the settings lack it, which another check reports
 */
export function protectsNodes(
  settings: {
    readonly env: 'development' | 'production';
    readonly nodeToken?: readonly string[] | undefined;
    readonly clientToken?: readonly string[] | undefined;
    readonly listenHost?: string | undefined;
  },
  address: Address | undefined,
): boolean {
  const { env, nodeToken = [], clientToken, listenHost = address && parseHost(address) } = settings;
  const isLocal = listenHost === undefined || isLoopback(listenHost);
  return nodeToken.length > 0 || (isLocal && env !== 'production' && clientToken === undefined);
}

/** The error for {@link protectsNodes}. */
export const UNPROTECTED_NODES = {
  path: ['nodeToken'],
  message:
    'required to listen beyond loopback, with HOLDFAST_ENV=production, and with a client token: otherwise any process that reaches this node could read and write all data',
};

/** The configuration of a data node: `nodeId` is set by `HOLDFAST_NODE_ID`, and so on. */
export const settingsSchema = z
  .object({
    nodeId: z.coerce
      .number()
      .int()
      .min(1)
      .max(0xffff_ffff)
      .describe('Id of this node. An id is never reused.'),
    clusterId: clusterIdSetting.describe('Id of the cluster that this node belongs to.'),
    members: listSetting(numberedSetting(addressSetting))
      .default([])
      .describe(
        'All nodes of a new cluster, including this one: 1=host:port,2=host:port. Not needed by a node that joins a cluster.',
      ),
    seeds: listSetting(addressSetting)
      .optional()
      .describe(
        'Address or DNS name of any member of an existing cluster, host:port; or several. A node that is not in HOLDFAST_MEMBERS joins that cluster by itself at its first start.',
      ),
    join: z
      .stringbool()
      .default(false)
      .describe('With an empty data directory, join an existing cluster instead of creating one.'),
    address: addressSetting
      .optional()
      .describe(
        'Address to listen on, at which other nodes reach this one. Default: the address in HOLDFAST_MEMBERS.',
      ),
    zone: z
      .string()
      .max(ZONE_BYTES_MAX)
      .refine((zone) => Buffer.byteLength(zone) <= ZONE_BYTES_MAX, `has more than ${ZONE_BYTES_MAX} bytes`)
      .default('')
      .describe(
        'Name of the zone or rack that this node shares with others. Replicas are spread over zones.',
      ),
    machine: z
      .string()
      .regex(/^[!-~]{1,253}$/, 'has 1 to 253 printable ASCII characters, and no space')
      .optional()
      .describe(
        'Name of the machine of this node. The replicas of a range are on different machines if possible. Set it on all nodes of a machine or on none. Default: the boot id on Linux, which containers share with their host, and otherwise the host name.',
      ),
    replaceAfterMs: millisecondsSetting
      .default(300_000)
      .describe(
        'Time after which other nodes get the replicas of a dead one, in milliseconds. Longer than a machine takes to restart. Only with more nodes than replicas.',
      ),
    retentionMs: z.coerce
      .number()
      .int()
      .min(DEFAULT_SETTINGS.retentionMs)
      .max(365 * 86_400_000)
      .default(DEFAULT_SETTINGS.retentionMs)
      .describe(
        'Time for which old versions are kept, in milliseconds, unless their keyspace has a longer retention. An incremental backup must follow its base within this time. From ten minutes to a year, and the same on all nodes.',
      ),
    diskStallExitMs: z.coerce
      .number()
      .int()
      .min(0)
      .refine((ms) => ms === 0 || ms >= 15_000, 'must be 0, or at least 15000')
      .default(DEFAULT_SETTINGS.diskStallExitMs)
      .describe(
        'Time after which a disk operation that does not return ends the process, in milliseconds, if all its ranges have a healthy majority without it. At least 15000; 0: never.',
      ),
    dataDirectory: z.string().min(1).describe('Directory for the data of this node.'),
    env: z
      .enum(['development', 'production'])
      .default('development')
      .describe(
        'With `production`, the node does not start without HOLDFAST_NODE_TOKEN, nor without TLS, encryption at rest and a token for metrics unless HOLDFAST_ALLOW_INSECURE waives them.',
      ),
    ...insecureSettings,
    nodeToken: listSetting(nodeTokenSetting)
      .optional()
      .describe(
        'Shared secret that connecting processes must present. Accepts a list during rotation; this node presents the first. Required unless the node listens on loopback only. Read it from a file with HOLDFAST_NODE_TOKEN_FILE.',
      ),
    clientToken: listSetting(nodeTokenSetting)
      .optional()
      .describe(
        'Separate shared secret for clients (gateways, the command line, applications), which then cannot connect as nodes. Accepts a list during rotation. Read it from a file with HOLDFAST_CLIENT_TOKEN_FILE.',
      ),
    ...tlsSettings,
    listenHost: z
      .string()
      .min(1)
      .optional()
      .describe(
        'Host or IP address to listen on for nodes and clients. Default: the host of the address of this node.',
      ),
    httpHost: z
      .string()
      .min(1)
      .default('127.0.0.1')
      .describe('Host or IP address that serves health, metrics and status.'),
    httpPort: portSetting.default(7721).describe('Port that serves HTTP.'),
    drainMs: millisecondsSetting
      .default(3000)
      .describe(
        'Longest wait for the transfer of leadership, for open requests and for clients to disconnect during shutdown, in milliseconds.',
      ),
    leaders: z
      .enum(['together', 'spread'])
      .default('together')
      .describe(
        'Leaders of the ranges. `together`: a cluster starts with all on one node, and nodes of one machine gather them again under load. `spread`: it starts with them distributed. A busy node hands some over in both cases.',
      ),
    initialSplits: z
      .string()
      .default('')
      .transform((text) => text.split(',').filter((key) => key !== ''))
      .refine(
        (keys) => keys.every((key, i) => /^[!-~]{1,64}$/.test(key) && (i === 0 || keys[i - 1] < key)),
        'must be ascending keys of up to 64 printable ASCII characters',
      )
      .describe(
        'Keys at which a new cluster divides the keyspace `default` into ranges, separated by commas. They must be the same on all founding nodes. By default, it is one range until its size or load requires a split, because a transaction across ranges costs twice as much.',
      ),
    finalize: z
      .enum(['automatic', 'manual'])
      .default('automatic')
      .describe(
        'After an upgrade, when the cluster uses the formats of the new release: `automatic`, as soon as all nodes run it; `manual`, after `holdfast cluster finalize`. Until then, nodes can return to the previous release.',
      ),
    memory: sizeSetting
      .default(DEFAULT_SETTINGS.memoryBytes)
      .describe(
        'Memory of this process under a lasting load of writes: 448MiB, 2GiB. With more, it writes less to the disk. Approximately, and without cached files, which the system can reclaim.',
      ),
    compression: listSetting(z.enum(['none', 'lz4', 'zstd']))
      .default(['none'])
      .describe(
        'Compression of tables by level, from level 0 on; the last entry applies to all deeper levels. For data larger than memory: none,none,lz4,lz4,lz4,lz4,zstd. Existing tables stay readable and change when they are compacted.',
      ),
    blockCache: sizeSetting
      .default(64 * 2 ** 20)
      .describe(
        'Memory for blocks of encrypted or compressed tables that were read recently, in addition to HOLDFAST_MEMORY: 64MiB, 2GiB. Leaderless keyspaces have a second cache of this size.',
      ),
    encryptionKey: z
      .preprocess((value) => (Array.isArray(value) ? value.join(',') : value), z.string())
      .optional()
      .describe(
        'Master keys that encrypt the data directory, separated by commas or line breaks: 64 hexadecimal digits each. The first is the active one; the others are only read, during a rotation. Default: no encryption. Read it from a file with HOLDFAST_ENCRYPTION_KEY_FILE.',
      ),
    encryptionKeyCommand: z
      .string()
      .min(1)
      .optional()
      .describe(
        'Shell command that prints the master keys, in place of HOLDFAST_ENCRYPTION_KEY. It runs when the node starts, and must end within 30 seconds.',
      ),
    compactionBytesPerSecond: z.coerce
      .number()
      .int()
      .min(0)
      .default(64 * 2 ** 20)
      .describe(
        'Limit of bytes per second that flushes and compactions write together; compactions wait, flushes do not. Lifted when writes would stall. 0: no limit.',
      ),
    diskReserveBytes: z.coerce
      .number()
      .int()
      .min(0)
      .default(32 * 2 ** 20)
      .describe(
        'Size of a reserve file that is deleted when the disk is full, so that flushes and compaction can finish, in bytes. 0: no reserve.',
      ),
    ...metricsSettings,
    ...logSettings,
  })
  .refine(isWholeTls, WHOLE_TLS)
  .refine(
    (settings) =>
      protectsNodes(
        settings,
        settings.address ?? settings.members.find(({ id }) => id === settings.nodeId)?.value,
      ),
    UNPROTECTED_NODES,
  )
  .check(...requireProtections())
  .refine(
    ({ nodeId, members, join, seeds }) =>
      join || seeds !== undefined || members.some(({ id }) => id === nodeId),
    {
      path: ['members'],
      message:
        'this node is not among them; to join a cluster that exists, set HOLDFAST_SEEDS to one of its nodes',
    },
  )
  .refine(
    ({ nodeId, members, address }) => address !== undefined || members.some(({ id }) => id === nodeId),
    {
      path: ['address'],
      message: 'needed, because this node is not among the members',
    },
  )
  .refine(({ members }) => new Set(members.map(({ id }) => id)).size === members.length, {
    path: ['members'],
    message: 'an id occurs twice',
  });

export type Settings = z.output<typeof settingsSchema>;
