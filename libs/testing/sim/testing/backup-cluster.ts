import type { BackupWorld, ObjectStore } from '@holdfast/backup';
import type { DirectClient } from '@holdfast/client/direct';
import { Prng } from '@holdfast/io';
import type { NodeSettings } from '@holdfast/store';
import { uncompressedCodec } from '../src/world/backup-codec.ts';
import { CalmCluster } from './calm-cluster.ts';

/** A simulated cluster with a client, and a place for backups. */
export class BackupCluster extends CalmCluster {
  readonly client: DirectClient;
  readonly backups: BackupWorld;

  constructor(seed: number, objects: ObjectStore, settings: Partial<NodeSettings> = {}) {
    super({ seed, settings: { memtableBytes: 16 * 1024, ...settings } });
    this.start();
    this.client = this.connect(0);
    this.backups = {
      client: this.client,
      objects,
      clock: this.cluster.client(1).clock,
      random: new Prng(seed),
      codec: uncompressedCodec,
    };
  }
}
