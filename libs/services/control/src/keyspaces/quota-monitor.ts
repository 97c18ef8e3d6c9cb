import { companionName, KEYSPACE_CHANGES_KEY } from '@holdfast/catalog';
import { asError, PeriodicTask } from '@holdfast/io';
import type { Transport } from '@holdfast/transport';
import { ClusterRecords } from '../cluster-records.ts';
import type { KeyspaceAdmin } from './keyspace-admin.ts';
import type { KeyspaceInfo } from './keyspaces.ts';
import { estimateSize, forEachConcurrently } from './sizes.ts';

/** The pause between two measurements of the keyspaces that have a quota, in milliseconds. */
const QUOTA_INTERVAL_MS = 5000;

/**
 * Compares keyspaces with their quotas, and records which are full, so that leaders refuse their writes (ADR 0144). It writes only if
 * the record that it has measured against is unchanged, so any number of monitors can run.
 */
export class QuotaMonitor {
  readonly #transport: Transport;
  readonly #admin: Pick<KeyspaceAdmin, 'listAll' | 'setFull'>;
  readonly #failed: ((error: Error) => void) | undefined;
  /** The keyspaces by name, as of {@link #revision} or later. */
  #keyspaces: ReadonlyMap<string, KeyspaceInfo> = new Map();
  #revision: number | undefined;
  readonly #task: PeriodicTask;

  /** @param failed the monitor continues by itself, and a keyspace that cannot be measured keeps its state */
  constructor(
    transport: Transport,
    admin: Pick<KeyspaceAdmin, 'listAll' | 'setFull'>,
    failed?: (error: Error) => void,
  ) {
    this.#transport = transport;
    this.#admin = admin;
    this.#failed = failed;
    this.#task = new PeriodicTask({
      clock: transport.clock,
      intervalMs: QUOTA_INTERVAL_MS,
      run: () => this.#run(),
    });
    this.#task.startNow();
  }

  close(): void {
    this.#task.close();
  }

  async #run(): Promise<void> {
    const report = (error: unknown): void => {
      if (!this.#task.isClosed) this.#failed?.(asError(error));
    };
    await this.#refresh().catch(report);
    await forEachConcurrently([...this.#keyspaces.values()], (info) => this.#measure(info).catch(report));
  }

  async #refresh(): Promise<void> {
    const changes = await new ClusterRecords(this.#transport, () => true).read(KEYSPACE_CHANGES_KEY, {});
    if (changes?.revision === this.#revision) return;
    const active = (await this.#admin.listAll()).filter(
      ({ state, staging }) => state === 'active' && staging === undefined,
    );
    this.#keyspaces = new Map(active.map((info) => [info.name, info]));
    this.#revision = changes?.revision;
  }

  async #measure(info: KeyspaceInfo): Promise<void> {
    if (info.quotaBytes === undefined || this.#task.isClosed) return;
    let bytes = 0;
    for (const part of [info, this.#keyspaces.get(companionName(info))])
      if (part !== undefined) bytes += (await estimateSize(this.#transport, part, {})).bytes;
    const isFull = bytes > info.quotaBytes;
    if (isFull !== (info.isFull === true)) await this.#admin.setFull(info, isFull);
  }
}
