import type {
  CallOptions,
  DescribeOptions,
  DirectIndexes,
  Indexes,
  KeyspaceInfo,
  KeyspaceRepair,
  Keyspaces,
  KeyspaceSettings,
  ReplicaState,
} from '@holdfast/client';
import { EMPTY_BYTES, type KeyspaceId } from '@holdfast/io';
import { describeMissingKeyspace, HoldfastError, keyspaceNotFound } from '@holdfast/wire';
import { AccessDenied } from '../grants/access-denied.ts';
import type { Caller } from '../grants/caller.ts';
import type { Role } from '../grants/principal.ts';
import type { Services } from './services.ts';

/**
 * The longest retention that can be set without rights on the cluster, in milliseconds.
 *
 * It is the default of the nodes. Old versions count towards no quota, so a longer one could fill the disks.
 */
export const TENANT_RETENTION_MS_MAX: number = 10 * 60 * 1000;

/** Keyspaces are created by administrators of the cluster, changed by their own ones, and visible to every caller with a grant in them. */
export class CallerKeyspaces implements Keyspaces {
  readonly #services: Services;
  readonly #keyspaces: Keyspaces;
  readonly #caller: Caller;

  constructor(services: Services, caller: Caller) {
    this.#services = services;
    this.#keyspaces = services.client.keyspaces;
    this.#caller = caller;
  }

  async create(name: string, settings?: KeyspaceSettings, options?: CallOptions): Promise<KeyspaceInfo> {
    this.#caller.permitCluster('admin');
    const info = await this.#keyspaces.create(name, settings, options);
    await this.#services.jwts?.settle(name);
    return info;
  }

  /** @param page only the first keyspaces after a name */
  async list(
    { sizes, ...options }: DescribeOptions = {},
    page?: { readonly after: string; readonly limit: number },
  ): Promise<readonly KeyspaceInfo[]> {
    const visible = (await this.#keyspaces.list(options))
      .filter((info) => info.name > (page?.after ?? '') && this.#caller.maySee(info))
      .slice(0, page?.limit);
    return sizes === true ? this.#addSizes(visible, options) : visible;
  }

  /** @throws HoldfastError `HF_KEYSPACE_NOT_FOUND`, whether it is missing or hidden */
  async describe(name: string, { sizes, ...options }: DescribeOptions = {}): Promise<KeyspaceInfo> {
    if (!this.#caller.maySee({ name }))
      throw new AccessDenied('HF_KEYSPACE_NOT_FOUND', {}, describeMissingKeyspace(name));
    const info = await this.#find(name, options);
    if (!this.#caller.maySee(info))
      throw new AccessDenied('HF_KEYSPACE_NOT_FOUND', {}, describeMissingKeyspace(name));
    return sizes === true ? (await this.#addSizes([info], options))[0] : info;
  }

  async update(name: string, settings: KeyspaceSettings, options?: CallOptions): Promise<KeyspaceInfo> {
    const known = await this.#permit('admin', name, options);
    const retentionMsMax = Math.max(TENANT_RETENTION_MS_MAX, known.retentionMs);
    if ((settings.retentionMs ?? 0) > retentionMsMax && !this.#caller.mayCluster('admin')) {
      const detail = `Only an administrator of the cluster can raise retention_ms above ${retentionMsMax}, because old versions take disk space that all keyspaces share.`;
      throw new HoldfastError('HF_FORBIDDEN', { detail });
    }
    // It gives the keyspace ranges of its own, and moves load between the nodes.
    if ((settings.leaderZone ?? known.leaderZone ?? '') !== (known.leaderZone ?? ''))
      this.#caller.permitCluster('admin');
    if ((settings.quotaBytes ?? known.quotaBytes ?? 0) !== (known.quotaBytes ?? 0))
      this.#caller.permitCluster('admin');
    // Repeating these settings must not undo a concurrent change by an administrator of the cluster.
    const own = this.#caller.mayCluster('admin')
      ? settings
      : { ...settings, leaderZone: undefined, quotaBytes: undefined };
    return this.#keyspaces.update(name, own, options);
  }

  async delete(name: string, options?: CallOptions): Promise<KeyspaceInfo> {
    await this.#permit('admin', name, options);
    try {
      return await this.#keyspaces.delete(name, options);
    } finally {
      this.#services.purger?.wake();
    }
  }

  /** Their reports count all keys. */
  async replicas(name: string, options?: CallOptions): Promise<readonly ReplicaState[]> {
    await this.#permit('read', name, options);
    return this.#keyspaces.replicas(name, options);
  }

  async repair(name: string, options?: CallOptions): Promise<KeyspaceRepair> {
    await this.#permit('admin', name, options);
    return this.#keyspaces.repair(name, options);
  }

  /** A size counts all keys, so it is only for those who can read them all. */
  async #addSizes(
    keyspaces: readonly KeyspaceInfo[],
    options: CallOptions,
  ): Promise<readonly KeyspaceInfo[]> {
    const readable = keyspaces.filter((info) =>
      this.#caller.mayRead(info, { start: EMPTY_BYTES, end: EMPTY_BYTES }),
    );
    const sized = await this.#services.client.keyspaceAdmin.addSizes(readable, options);
    const byId = new Map(sized.map((info) => [info.id, info]));
    return keyspaces.map((info) => byId.get(info.id) ?? info);
  }

  /** Checks the name, and then the id too, because a grant can belong to an earlier keyspace of the same name. */
  async #permit(role: Role, name: string, options: CallOptions | undefined): Promise<KeyspaceInfo> {
    this.#caller.permitKeyspace(role, { name });
    const info = await this.#find(name, options);
    this.#caller.permitKeyspace(role, info);
    return info;
  }

  async #find(name: string, { deadlineMs, signal }: CallOptions = {}): Promise<KeyspaceInfo> {
    const info = await this.#keyspaces.describe(name, { deadlineMs, signal });
    if (info === undefined) throw keyspaceNotFound(name);
    return info;
  }
}

export interface CallerIndexes extends Indexes {
  verifyPage(
    keyspace: string,
    name: string,
    after: string,
    options: CallOptions,
  ): ReturnType<DirectIndexes['verifyPage']>;
}

/** Indexes are changed by the administrators of their keyspace, and visible to readers of all its keys. */
export function bindIndexes(indexes: DirectIndexes, caller: Caller): CallerIndexes {
  const permit = (role: Role, name: string): string | KeyspaceId => caller.permitKeyspace(role, { name });
  return {
    list: async (keyspace, ...rest) => indexes.list(permit('read', keyspace), ...rest),
    describe: async (keyspace, ...rest) => indexes.describe(permit('read', keyspace), ...rest),
    create: async (keyspace, ...rest) => indexes.create(permit('admin', keyspace), ...rest),
    delete: async (keyspace, ...rest) => indexes.delete(permit('admin', keyspace), ...rest),
    rebuild: async (keyspace, ...rest) => indexes.rebuild(permit('admin', keyspace), ...rest),
    verify: async (keyspace, ...rest) => indexes.verify(caller.permitInspection('admin', keyspace), ...rest),
    verifyPage: async (keyspace, ...rest) =>
      indexes.verifyPage(caller.permitInspection('admin', keyspace), ...rest),
  };
}
