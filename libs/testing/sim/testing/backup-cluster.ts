import type { BackupWorld, ObjectStore } from '@holdfast/backup';
import type { DirectClient } from '@holdfast/client/direct';
import { Prng } from '@holdfast/io';
import type { NodeSettings } from '@holdfast/store';
import { uncompressedCodec } from '../src/world/backup-codec.ts';
import { SimulatedCluster } from '../src/cluster/simulated-cluster.ts';

/** A simulated cluster with a client, and a place for backups. */
export class BackupCluster extends SimulatedCluster {
  readonly client: DirectClient;
  readonly backups: BackupWorld;

  constructor(seed: number, objects: ObjectStore, settings: Partial<NodeSettings> = {}) {
    super({ seed, settings: { memtableBytes: 16 * 1024, ...settings } });
    this.startAll();
    this.client = this.connect(0);
    this.backups = {
      client: this.client,
      objects,
      clock: this.addClientMachine(1).clock,
      random: new Prng(seed),
      codec: uncompressedCodec,
    };
  }
}
