import { EncryptedDirectory } from '@holdfast/encryption';
import { masterKeys, newKey } from '@holdfast/encryption/testing';
import { type Clock, DiskError, type DiskLock, sleep } from '@holdfast/io';
import { DATA_LAYOUT } from '@holdfast/store';
import { expect, it } from 'vitest';
import { DATA_DIRECTORY } from '../../src/cluster/directories.ts';
import type { WrapDisk } from '../../src/cluster/store-cluster.ts';
import { runSeed } from '../../src/runs/worlds.ts';

const [FIRST_KEY, SECOND_KEY] = [newKey(), newKey()];
/** Seeds of each world. `ENCRYPTED_SEEDS=50` searches for longer. */
const SEEDS = Number(process.env['ENCRYPTED_SEEDS'] ?? 2);

const RETRY_MS = 100;

/** Converts its tables in the background, as the disk of a data node does. */
class ConvertingDirectory extends EncryptedDirectory {
  readonly #clock: Clock;

  constructor(options: ConstructorParameters<typeof EncryptedDirectory>[0] & { readonly clock: Clock }) {
    super(options);
    this.#clock = options.clock;
  }

  override async lock(directory: string): Promise<DiskLock> {
    try {
      const lock = await super.lock(directory);
      if (directory === DATA_DIRECTORY) void this.convert();
      return lock;
    } catch (error) {
      // Encryption cannot be turned on while the disk is full. An operator would try again when it has space.
      if (!(error instanceof DiskError) || error.operation !== 'encrypt') throw error;
      await sleep(this.#clock, RETRY_MS);
      return this.lock(directory);
    }
  }
}

/** From this life on, a machine has encryption. Each further restart changes the active key. */
function encryptFrom(firstLife: number): WrapDisk {
  return ({ disk, clock }, life) => {
    if (life < firstLife) return disk;
    const keys = life % 2 === 0 ? masterKeys(FIRST_KEY, SECOND_KEY) : masterKeys(SECOND_KEY, FIRST_KEY);
    const options = { disk, keys, clock, directory: DATA_DIRECTORY, bytesPerSecond: 200_000 };
    return new ConvertingDirectory({ ...DATA_LAYOUT, ...options });
  };
}

const RUNS = (['cluster', 'leaderless'] as const).flatMap((world) =>
  Array.from({ length: SEEDS }, (_, i) => [world, i + 1] as const),
);

it.each(RUNS)(
  'the world %s holds with seed %i while nodes turn encryption on and rotate keys',
  async (world, seed) => {
    const { failure } = await runSeed(world, seed, { wrapDisk: encryptFrom(1 + (seed % 2)) });
    expect(failure).toBeUndefined();
  },
);
