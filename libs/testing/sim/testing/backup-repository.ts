import { type BackupWorld, type ChosenBackup, listBackups, restoreBackup } from '@holdfast/backup';
import type { RestoreBackupOptions } from '@holdfast/backup';
import type { DirectClient } from '@holdfast/client/direct';
import { decodeUtf8 } from '@holdfast/io';
import type { NodeSettings } from '@holdfast/store';
import { expect } from 'vitest';
import { uncompressedCodec } from '../src/world/backup-codec.ts';
import { BackupProcess, type Bucket } from './backup-processes.ts';
import { SimulatedCluster } from '../src/cluster/simulated-cluster.ts';

const WAIT_MS_MAX = 1_000_000;

export interface StoredManifest {
  readonly id: string;
  readonly revision: number;
  readonly base?: string;
  readonly parts: readonly { readonly name: string }[];
}

/** A cluster of one node whose processes share a bucket, and a record of what was written to it. */
export class RepositoryCluster extends SimulatedCluster {
  readonly client: DirectClient;
  readonly bucket: Bucket;
  readonly #writes: { readonly revision: number; readonly key: string; readonly value?: number }[] = [];
  #names: number;

  constructor(seed: number, bucket: Bucket = new Map(), settings: Partial<NodeSettings> = {}) {
    super({ seed, nodes: 1, settings });
    this.startAll();
    this.client = this.connect(0);
    this.bucket = bucket;
    this.#names = seed * 100_000;
  }

  process(): BackupProcess {
    const shared = { client: this.client, clock: this.addClientMachine(1).clock, codec: uncompressedCodec };
    return new BackupProcess(shared, this.bucket, this.#names++);
  }

  /** The environment of a new process. */
  get world(): BackupWorld {
    return this.process().world;
  }

  run<T>(work: Promise<T>): Promise<T> {
    return this.settle(work, WAIT_MS_MAX);
  }

  /** Without a value, deletes the key. @returns the revision */
  async write(key: string, value?: number): Promise<number> {
    const rows = this.client.keyspace<number>('default');
    const { revision } = await (value === undefined ? rows.delete(key) : rows.set(key, value));
    this.#writes.push({ revision, key, ...(value !== undefined && { value }) });
    return revision;
  }

  /** Restores the default keyspace beside itself, and requires the rows that it had at the restored revision. */
  async expectRestores(options: RestoreBackupOptions = {}, world = this.world): Promise<ChosenBackup> {
    const to = `copy-${this.#names++}`;
    const choices: ChosenBackup[] = [];
    const onChosen = (chosen: ChosenBackup): void => void choices.push(chosen);
    await restoreBackup(world, { ...options, part: { keyspace: 'default', to }, onChosen });
    const expected = new Map<string | undefined, unknown>();
    for (const { revision, key, value } of this.#writes) {
      if (revision > choices[0].revision) break;
      if (value === undefined) expected.delete(key);
      else expected.set(key, value);
    }
    const found = new Map<string | undefined, unknown>();
    for await (const { key, value } of this.client.keyspace(to).scan()) found.set(key, value);
    expect(found).toEqual(expected);
    await this.client.keyspaces.delete(to);
    return choices[0];
  }

  /** The ids of the sound backups, the oldest first. */
  async listed(): Promise<readonly string[]> {
    return (await this.run(listBackups(this.world))).backups.map(({ id }) => id);
  }

  /** Read without the code under test. */
  manifests(): readonly StoredManifest[] {
    return [...this.bucket]
      .filter(([name]) => name.startsWith('manifests/'))
      .map(([, bytes]) => decodeUtf8(bytes) ?? '')
      .map((text) => JSON.parse(text.slice(0, text.lastIndexOf('}') + 1)) as StoredManifest);
  }
}
