import {
  isKeyspaceName,
  type KeyspaceRecord,
  type LeaderlessSettings,
  RETENTION_MS_MAX,
  type StagingState,
} from '@holdfast/catalog';
import { encodeUtf8, type NodeId, type Revision } from '@holdfast/io';
import type { CallOptions } from '@holdfast/transport';
import {
  type DataSize,
  HoldfastError,
  isStagingKeyspace,
  KEY_BYTES_MAX,
  KEYSPACE_NAME_BYTES_MAX,
  LEADERLESS_REPLICAS_MAX,
  TTL_MS_MAX,
  VALUE_BYTES_MAX,
  ZONE_BYTES_MAX,
} from '@holdfast/wire';
import type { UpdateKeyspaceBody } from '@holdfast/transport/api';
import type { KeyspaceRepair, ReplicaState } from './leaderless-replicas.ts';
import type { DefinitionOptions, ConditionalOptions } from '../cluster-records.ts';

/** Settings of a keyspace. */
export interface KeyspaceSettings extends Omit<UpdateKeyspaceBody, 'replicationFactor'> {}

/** A keyspace and its state. */
export interface KeyspaceInfo extends Required<
  Omit<KeyspaceSettings, 'replication' | 'leaderZone' | 'quotaBytes'>
> {
  /** The limit for its size, in bytes. Absent: no limit. */
  readonly quotaBytes?: number | undefined;
  /** It exceeded its quota when it was last measured. */
  readonly isFull?: true | undefined;
  /** The creator of a table of DynamoDB. A gateway does not report it. */
  readonly owner?: KeyspaceRecord['owner'];
  /** The preferred zone of its leaders. Absent: any zone. */
  readonly leaderZone?: string | undefined;
  /** The kind of replication, with the nodes of a leaderless keyspace. */
  readonly replication:
    | 'raft'
    | (LeaderlessSettings & { readonly replicas: readonly { readonly node: NodeId }[] });
  readonly name: string;
  readonly id: number;
  /** `deleting`: not usable any more; see {@link DirectKeyspaces.deleted}. */
  readonly state: 'active' | 'deleting';
  /** Revision of the last change of these settings. */
  readonly revision: Revision;
  /** After a restore has replaced the keyspace: its first id. Not reported over a gateway. */
  readonly origin?: number | undefined;
  /** The revision of the latest restore of this keyspace alone, or of some of its rows, that can have undone a migration. Absent: none. */
  readonly restoredAt?: number | undefined;
  /** The purpose of a temporary keyspace of a restore or a drill. A gateway does not report it. */
  readonly staging?: StagingState | undefined;
  /** The definition of a table of DynamoDB. A gateway reports only its key attributes. */
  readonly table?: KeyspaceRecord['table'];
  /**
   * Only with the option `sizes`: an estimate of its rows and their bytes. Absent if the token cannot read all its keys, or if its nodes
   * have not responded in time.
   */
  readonly size?: DataSize | undefined;
}

/** Options for reading keyspaces. */
export interface DescribeOptions extends CallOptions {
  /** Adds {@link KeyspaceInfo.size}, which takes a request to each range. Default: false. */
  readonly sizes?: boolean | undefined;
}

const NAME_RULE = `a name has at most ${KEYSPACE_NAME_BYTES_MAX} letters, digits, ".", "_" and "-", a letter or digit first`;

const MERGING_VALUES = ['counter', 'set', 'concurrent'] as const;

/** The settings of a keyspace, validated and with their defaults. */
export interface Chosen extends Pick<
  KeyspaceRecord,
  'defaultTtlMs' | 'keyBytesMax' | 'valueBytesMax' | 'retentionMs' | 'leaderZone' | 'quotaBytes'
> {
  readonly replication: 'raft' | LeaderlessSettings;
}

/** Refuses a name that users cannot give to a keyspace. @throws HoldfastError `HF_KEYSPACE_INVALID` */
export function checkKeyspaceName(name: string): void {
  if (!isKeyspaceName(name)) throw new HoldfastError('HF_KEYSPACE_INVALID', { detail: NAME_RULE });
  if (isStagingKeyspace(name)) {
    const detail = 'names that begin with holdfast-restore- or holdfast-drill- are reserved';
    throw new HoldfastError('HF_KEYSPACE_INVALID', { detail });
  }
}

/** The settings after an update. What the change omits stays as it is, also among the options of a leaderless keyspace. */
export function changeSettings(before: KeyspaceSettings, change: KeyspaceSettings): KeyspaceSettings {
  const after = overlay(before, change);
  return typeof before.replication === 'object' && typeof change.replication === 'object'
    ? { ...after, replication: overlay(before.replication, change.replication) }
    : after;
}

function overlay<T extends object>(before: T, change: T): T {
  return {
    ...before,
    ...Object.fromEntries(Object.entries(change).filter(([, value]) => value !== undefined)),
  };
}

/** The settings with their defaults. @throws HoldfastError `HF_KEYSPACE_INVALID` */
export function checkedSettings(settings: KeyspaceSettings): Chosen {
  const { defaultTtlMs = 0, keyBytesMax = 0, valueBytesMax = 0 } = settings;
  const { retentionMs = 0, leaderZone = '', quotaBytes = 0 } = settings;
  const replication = checkedReplication(settings.replication);
  if (replication !== 'raft' && retentionMs !== 0) {
    const detail = 'a leaderless keyspace keeps no old versions: retentionMs must be 0';
    throw new HoldfastError('HF_KEYSPACE_INVALID', { detail });
  }
  if (
    leaderZone !== '' &&
    (replication !== 'raft' || (encodeUtf8(leaderZone)?.length ?? Infinity) > ZONE_BYTES_MAX)
  ) {
    const detail = `only a strong keyspace has a leaderZone, of at most ${ZONE_BYTES_MAX} bytes`;
    throw new HoldfastError('HF_KEYSPACE_INVALID', { detail });
  }
  const mayExpire =
    replication === 'raft' || (replication.values !== 'counter' && replication.values !== 'set');
  if (!mayExpire && defaultTtlMs !== 0) {
    throw new HoldfastError('HF_KEYSPACE_INVALID', { detail: 'counters and sets that merge do not expire' });
  }
  if (replication !== 'raft' && replication.values === 'set' && valueBytesMax !== 0) {
    const detail = 'sets that merge can exceed any limit that each replica keeps: valueBytesMax must be 0';
    throw new HoldfastError('HF_KEYSPACE_INVALID', { detail });
  }
  const limits: readonly (readonly [string, number, number])[] = [
    ['defaultTtlMs', defaultTtlMs, TTL_MS_MAX],
    ['keyBytesMax', keyBytesMax, KEY_BYTES_MAX],
    ['valueBytesMax', valueBytesMax, VALUE_BYTES_MAX],
    ['retentionMs', retentionMs, RETENTION_MS_MAX],
    ['quotaBytes', quotaBytes, Number.MAX_SAFE_INTEGER],
  ];
  for (const [field, value, max] of limits) {
    if (Number.isSafeInteger(value) && value >= 0 && value <= max) continue;
    throw new HoldfastError('HF_KEYSPACE_INVALID', {
      detail: `${field} must be an integer from 0 to ${max}`,
    });
  }
  return {
    replication,
    defaultTtlMs,
    keyBytesMax,
    valueBytesMax,
    retentionMs,
    ...(leaderZone !== '' && { leaderZone }),
    ...(quotaBytes !== 0 && { quotaBytes }),
  };
}

function checkedReplication(replication: KeyspaceSettings['replication'] = 'raft'): Chosen['replication'] {
  if (replication === 'raft') return replication;
  const mode = replication.mode === 'async' ? 'leaderless' : replication.mode;
  const { factor = 3, write = 1, read = 1, values = 'latest' } = replication;
  const isCount = (value: number, max: number): boolean =>
    Number.isInteger(value) && value >= 1 && value <= max;
  if (mode !== 'leaderless' || !isCount(factor, LEADERLESS_REPLICAS_MAX)) {
    throw new HoldfastError('HF_KEYSPACE_INVALID', {
      detail: `replication is "raft", or has mode "leaderless" and a factor from 1 to ${LEADERLESS_REPLICAS_MAX}`,
    });
  }
  if (!isCount(write, factor) || !isCount(read, factor)) {
    const detail = 'write and read must be integers from 1 to the factor of the keyspace';
    throw new HoldfastError('HF_KEYSPACE_INVALID', { detail });
  }
  if (values === 'latest') return { mode, factor, write, read };
  if (MERGING_VALUES.includes(values)) return { mode, factor, write, read, values };
  const detail = 'values are latest, counter, set or concurrent';
  throw new HoldfastError('HF_KEYSPACE_INVALID', { detail });
}

/**
 * The keyspaces of a cluster. Clients receive changes with their next map, and request one when they use an unknown
 * name.
 *
 * When two callers change the same keyspace concurrently, one gets `HF_CONFLICT`.
 */
export interface Keyspaces {
  /**
   * Creates a keyspace. If one with this name and these settings exists, it is returned. First completes an interrupted
   * deletion of the same name.
   *
   * @throws HoldfastError `HF_KEYSPACE_INVALID`, `HF_KEYSPACE_EXISTS`, `HF_UNSUPPORTED`.
   */
  create(name: string, settings?: KeyspaceSettings, options?: DefinitionOptions): Promise<KeyspaceInfo>;
  /** All keyspaces by name, including those whose deletion has not reached every range. */
  list(options?: DescribeOptions): Promise<readonly KeyspaceInfo[]>;
  /** The settings and the state of a keyspace; undefined if there is none with this name. */
  describe(name: string, options?: DescribeOptions): Promise<KeyspaceInfo | undefined>;
  /**
   * Changes the given settings. Omitted ones stay, also within `replication`, and existing values keep their time to live. The
   * later writes of this client, or of its gateway, get the new default time to live at once; those of others within ten seconds.
   *
   * @throws HoldfastError `HF_KEYSPACE_NOT_FOUND`, `HF_KEYSPACE_INVALID`, `HF_CONFLICT`, `HF_UNSUPPORTED`.
   */
  update(name: string, settings: KeyspaceSettings, options?: ConditionalOptions): Promise<KeyspaceInfo>;
  /**
   * Deletes a keyspace. When this resolves, it is neither readable nor writable, its watches have ended, and its name
   * is free. Gateways remove its data in the background. The deadline applies to each step.
   *
   * The deletion is final after the first step. After a later failure the outcome is `unknown` and the keyspace is not
   * found any more; the same call, {@link create} or a purge completes the deletion.
   *
   * @returns the deleted keyspace
   * @throws HoldfastError `HF_KEYSPACE_NOT_FOUND`, `HF_CONFLICT`; `HF_KEYSPACE_INVALID` for the default keyspace.
   */
  delete(name: string, options?: DefinitionOptions): Promise<KeyspaceInfo>;
  /**
   * The replicas of a leaderless keyspace, with what they lack.
   * @throws HoldfastError `HF_KEYSPACE_NOT_FOUND`; `HF_UNSUPPORTED` for strong keyspaces
   */
  replicas(name: string, options?: CallOptions): Promise<readonly ReplicaState[]>;
  /**
   * Makes the replicas of a leaderless keyspace equal. They also do this by themselves. The deadline applies to each node; what
   * a node has begun continues after it.
   * @throws HoldfastError as {@link replicas}
   */
  repair(name: string, options?: CallOptions): Promise<KeyspaceRepair>;
}

/** {@link Keyspaces} over connections to the nodes, with the work that gateways do in the background. */
export interface DirectKeyspaces extends Keyspaces {
  /** Deleted keyspaces with remaining data. Their names can belong to new keyspaces. */
  deleted(options?: CallOptions): Promise<readonly KeyspaceInfo[]>;
  /**
   * Removes the remaining data of deleted keyspaces of this name. After an interruption, call it again from any client:
   * it continues. Returns the number of removed keys; the deadline applies to each step.
   */
  purge(name: string, options?: CallOptions): Promise<number>;
}
