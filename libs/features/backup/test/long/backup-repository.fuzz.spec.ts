/**
 * Processes with wrong clocks make backups and increments, apply retention and restore, all at once on one bucket that
 * lists in any order, and are killed at random requests. The log backup runs beside them.
 * `HOLDFAST_TEST_BACKUP_SEEDS` sets the number of seeds.
 */
import { createBackup, listBackups, removeBackups, shipLog } from '@holdfast/backup';
import { Prng, randomChance, randomInteger, randomPick } from '@holdfast/io';
import type { BackupProcess } from '@holdfast/sim/testing/backup-processes';
import { RepositoryCluster } from '@holdfast/sim/testing/backup-repository';
import { expect, it } from 'vitest';

const SEEDS = Number(process.env['HOLDFAST_TEST_BACKUP_SEEDS'] ?? 3);
const LANES = 3;
const COMMANDS_PER_LANE = 10;
const STALL_MS = 12_000;

class Run {
  readonly cluster: RepositoryCluster;
  readonly #random: Prng;
  readonly #last: number;
  /** The objects of another cluster with the same configured id. */
  readonly #foreign: readonly string[];
  /** The revision of every backup that ever had a manifest. */
  readonly #made = new Map<string, number>();
  /** The highest revision of a backup whose command has succeeded. */
  #acknowledged = 0;
  readonly violations = new Set<string>();

  constructor(seed: number, other: RepositoryCluster) {
    this.cluster = new RepositoryCluster(seed, other.bucket);
    this.#foreign = [...other.bucket.keys()];
    this.#random = new Prng(seed);
    this.#last = randomPick(this.#random, [1, 1, 2, 3]);
  }

  /** @returns a function that ends the log once it has all writes, and gives the time that it has reached */
  async startLog(): Promise<() => Promise<number>> {
    const process = this.cluster.process();
    process.onChange = () => this.#checkBucket();
    const abort = new AbortController();
    let shipped = Promise.withResolvers<number>();
    const ended = shipLog(process.world, { signal: abort.signal, onShipped: (ms) => shipped.resolve(ms) });
    const next = (): Promise<number> =>
      Promise.race([(shipped = Promise.withResolvers()).promise, ended.then(() => 0)]);
    await next();
    return async () => {
      const shippedMs = await next().then(next);
      abort.abort();
      await ended;
      return shippedMs;
    };
  }

  async lane(name: string): Promise<void> {
    const random = this.#random;
    for (let i = 0; i < COMMANDS_PER_LANE; i++) {
      await this.cluster.write(`${name}${i % 3}`, randomChance(random, 0.2) ? undefined : i);
      const process = this.cluster.process();
      process.onChange = () => this.#checkBucket();
      const killed = Promise.withResolvers<void>();
      let requestsLeft = randomChance(random, 0.25) ? randomInteger(random, 1, 40) : -1;
      let stallsLeft = randomChance(random, 0.4) ? 1 : 0;
      process.onRequest = async (kind, object) => {
        if (--requestsLeft === 0) {
          process.kill();
          killed.resolve();
        }
        // A deletion waits for a lock until it is renewed, so only a longer task depends on being left out.
        if (kind === 'list' || !object.startsWith('parts/') || stallsLeft-- <= 0) return;
        await new Promise<void>((resolve) => void process.world.clock.schedule(STALL_MS, resolve));
      };
      const isRestore = this.#acknowledged > 0 && randomChance(random, 0.3);
      await Promise.race([isRestore ? this.#restore(process) : this.#backUp(process), killed.promise]);
    }
  }

  async #backUp({ world }: BackupProcess): Promise<void> {
    const backup = await createBackup(world, { incremental: randomChance(this.#random, 0.5) });
    this.#acknowledged = Math.max(this.#acknowledged, backup.revision);
    const { removed } = await removeBackups(world, backup, { last: this.#last });
    expect(removed).not.toContain(backup.id);
  }

  /** It must succeed whatever the others do, with a backup that is at least as new as all that were acknowledged. */
  async #restore({ world }: BackupProcess): Promise<void> {
    const least = this.#acknowledged;
    const { backup } = await this.cluster.expectRestores({}, world);
    expect(this.#made.get(backup.id)).toBeGreaterThanOrEqual(least);
  }

  /** These hold after every single change, because any process can be killed there. */
  #checkBucket(): void {
    const { bucket } = this.cluster;
    const own = this.cluster.manifests().filter(({ id }) => !this.#foreign.includes(`manifests/${id}`));
    const needed = [...this.#foreign];
    for (const { id, revision, base, parts } of own) {
      this.#made.set(id, revision);
      needed.push(...parts.map(({ name }) => name), ...(base === undefined ? [] : [`manifests/${base}`]));
    }
    const promised = [...this.#made].sort(([x, a], [y, b]) => b - a || (x < y ? 1 : -1)).slice(0, this.#last);
    needed.push(...promised.map(([id]) => `manifests/${id}`));
    for (const name of needed) if (!bucket.has(name)) this.violations.add(`${name} is needed and missing`);
  }

  async checkListed(shippedMs: number): Promise<void> {
    const { backups, damaged } = await listBackups(this.cluster.world);
    expect(damaged).toEqual([]);
    const own = backups.filter(({ id }) => this.#made.has(id));
    expect(own.length).toBeGreaterThanOrEqual(this.#last);
    for (const { id } of own) await this.cluster.expectRestores({ backup: id });
    const { createdAtMs } = own[own.length - this.#last];
    for (const atMs of [createdAtMs, Math.floor((createdAtMs + shippedMs) / 2), shippedMs - 1]) {
      await this.cluster.expectRestores({ atMs });
    }
  }

  /** Dead processes keep nothing from being deleted. */
  async checkRetention(): Promise<void> {
    const { world } = this.cluster;
    const backup = await createBackup(world);
    await removeBackups(world, backup, { last: 1 });
    const { backups } = await listBackups(world);
    expect(backups.filter(({ identity }) => identity === backup.identity)).toEqual([backup]);
  }
}

it.each(Array.from({ length: SEEDS }, (_, i) => i + 1))(
  'every listed backup restores, and retention keeps what it promises (seed %i)',
  async (seed) => {
    const other = new RepositoryCluster(seed + 1_000_000);
    await other.run(other.write('foreign', 1));
    await other.run(createBackup(other.world));
    const run = new Run(seed, other);
    const { cluster } = run;
    const endLog = await cluster.run(run.startLog());
    await cluster.run(Promise.all(Array.from({ length: LANES }, (_, lane) => run.lane(`lane-${lane}/`))));
    const shippedMs = await cluster.run(endLog());
    expect([...run.violations]).toEqual([]);
    await cluster.run(run.checkListed(shippedMs));
    await cluster.run(run.checkRetention());
  },
);
