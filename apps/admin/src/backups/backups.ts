import type { ClusterConnection } from '@holdfast/access';
import {
  type BackupWorld,
  findMissingKeys,
  type ListedBackups,
  listBackups,
  type NeededKey,
  readIdentity,
  type SegmentKeys,
} from '@holdfast/backup';
import { type BackupPlace, backupWorld, openPlace, parsePlace } from '@holdfast/backup/node';
import { HoldfastError } from '@holdfast/wire';

export interface BackupsOptions {
  /** Undefined when backups are not configured. */
  readonly place: string | undefined;
  /** The first one encrypts, and all of them decrypt; undefined: backups are not encrypted. */
  readonly keys: readonly Uint8Array[] | undefined;
  /** Called on the first use. */
  readonly connect: () => ClusterConnection;
}

/** The longest wait for the nodes, in milliseconds. */
const CONNECT_MS = 30_000;

interface Opened {
  readonly place: BackupPlace;
  readonly cluster: ClusterConnection;
  readonly world: BackupWorld;
}

/** The backups of this cluster, with a separate connection, so that they do not delay small requests. */
export class Backups {
  readonly #options: BackupsOptions;
  readonly #segmentKeys: SegmentKeys = new Map();
  #opened: Promise<Opened> | undefined;

  constructor(options: BackupsOptions) {
    this.#options = options;
  }

  /** @throws HoldfastError HF_UNSUPPORTED when backups are not configured */
  demand(): string {
    const { place } = this.#options;
    if (place !== undefined) return place;
    const detail =
      'backups are off until HOLDFAST_BACKUP_TO of the admin app is set to a directory or an s3:// URL';
    throw new HoldfastError('HF_UNSUPPORTED', { detail });
  }

  async world(): Promise<BackupWorld> {
    return (await this.#open()).world;
  }

  /** `identity` is that of this cluster, which has none before its first backup. `missingKeys` are those that the backups and the log of this cluster need, and that this process lacks. */
  async list(): Promise<
    ListedBackups & { readonly identity: string | undefined; readonly missingKeys: readonly NeededKey[] }
  > {
    const world = await this.world();
    const listed = await listBackups(world, undefined, this.#segmentKeys);
    const identity = await readIdentity(world, undefined);
    return { ...listed, identity, missingKeys: findMissingKeys(world, listed.keys, identity) };
  }

  async close(): Promise<void> {
    const opened = await this.#opened?.catch(() => undefined);
    opened?.place.close();
    await opened?.cluster.close();
  }

  #open(): Promise<Opened> {
    const place = this.demand();
    this.#opened ??= this.#openAt(place).catch((error: unknown) => {
      this.#opened = undefined;
      throw error;
    });
    return this.#opened;
  }

  async #openAt(text: string): Promise<Opened> {
    const { keys, connect } = this.#options;
    const place = await openPlace(parsePlace(text));
    const cluster = connect();
    try {
      // Only then does the client have the id of the cluster and its ranges.
      await cluster.client.ready(CONNECT_MS);
    } catch (error) {
      place.close();
      await cluster.close();
      throw error;
    }
    return { place, cluster, world: backupWorld(cluster.client, place.objects, keys) };
  }
}
