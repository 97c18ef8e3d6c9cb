import { parseArgs } from 'node:util';
import { Prng, randomChance, randomPick } from '@holdfast/io';
import type { NodeSettings } from '@holdfast/store';
import { FAULT_NAMES, type FaultName } from '../faults/process-faults.ts';

/**
 * Bugs that are planted to show that they would be found. `lost-writes`: all disks go back to what they held a moment ago,
 * as if acknowledged writes had never been synced. `stale-reads`: clients ask any replica and take it for the truth.
 */
const CANARIES = ['lost-writes', 'stale-reads'] as const;
type Canary = (typeof CANARIES)[number];

export const USAGE = `Usage: npm run chaos -- [options]

  --minutes N        how long faults come (default 1; fractions are fine)
  --seed S           plan of the faults, choices of the clients, settings (default: a fresh one, printed)
  --workload KIND    focused: registers, sets, lists, counters and a bank (default); model: the model test over HTTP
  --faults NAMES     all, or names separated by commas (default: the seed chooses)
  --storage KIND     app: the data node as it is shipped; small: small memtables, segments and logs
                     (default: the seed chooses)
  --encryption MODE  on or off: encryption at rest (default: the seed chooses)
  --delay-ms N       the nodes are this far apart in each direction, apart from the faults (default 0)
  --canary NAME      plant a bug, which the run must then find: ${CANARIES.join(', ')}
  --verbose          the steps of the run as they happen

Faults: ${FAULT_NAMES.join(', ')}`;

type Storage = 'app' | 'small';

export interface ChaosOptions {
  readonly seed: number;
  readonly minutes: number;
  readonly workload: 'focused' | 'model';
  readonly faults: readonly FaultName[];
  readonly storage: Storage;
  readonly isEncrypted: boolean;
  /** Between any two nodes, one way. */
  readonly delayMs: number;
  readonly canary: Canary | undefined;
  readonly verbose: boolean;
  /** The command that repeats this run. */
  readonly command: string;
}

const DELAY_MS_MAX = 200;
const MINUTES_MAX = 24 * 60;

/** @throws Error with a message for people. */
export function readOptions(argv: readonly string[], freshSeed: number): ChaosOptions {
  const { values } = parseArgs({
    args: [...argv],
    options: {
      seed: { type: 'string' },
      minutes: { type: 'string' },
      workload: { type: 'string', default: 'focused' },
      faults: { type: 'string' },
      storage: { type: 'string' },
      encryption: { type: 'string' },
      'delay-ms': { type: 'string', default: '0' },
      canary: { type: 'string' },
      verbose: { type: 'boolean' },
    },
  });
  const seed = Number(values.seed ?? freshSeed);
  if (!Number.isSafeInteger(seed) || seed < 0)
    throw new Error(`--seed takes a whole number, not ${values.seed}`);
  const minutes = Number(values.minutes ?? 1);
  if (!(minutes > 0 && minutes <= MINUTES_MAX))
    throw new Error(`--minutes takes a number up to ${MINUTES_MAX}`);
  const canary = CANARIES.find((known) => known === values.canary);
  if (canary !== values.canary) throw new Error(`there is no canary ${values.canary}`);
  const delayMs = Number(values['delay-ms']);
  if (!(delayMs >= 0 && delayMs <= DELAY_MS_MAX))
    throw new Error(`--delay-ms takes a number up to ${DELAY_MS_MAX}`);
  const { workload } = values;
  if (workload !== 'focused' && workload !== 'model') throw new Error('--workload is focused or model');
  const asked = [
    `--minutes ${minutes}`,
    `--seed ${seed}`,
    `--workload ${workload}`,
    ...(values.faults === undefined ? [] : [`--faults ${values.faults}`]),
    ...(values.storage === undefined ? [] : [`--storage ${values.storage}`]),
    ...(values.encryption === undefined ? [] : [`--encryption ${values.encryption}`]),
    ...(delayMs === 0 ? [] : [`--delay-ms ${delayMs}`]),
    ...(canary === undefined ? [] : [`--canary ${canary}`]),
  ];
  return {
    seed,
    minutes,
    workload,
    faults: parseFaults(values.faults, seed),
    storage: parseStorage(values.storage, seed),
    isEncrypted: parseEncryption(values.encryption, seed),
    delayMs,
    canary,
    verbose: values.verbose ?? false,
    command: `npm run chaos -- ${asked.join(' ')}`,
  };
}

function parseFaults(names: string | undefined, seed: number): readonly FaultName[] {
  if (names === undefined) return drawFaults(new Prng(seed).fork());
  if (names === 'all') return FAULT_NAMES;
  return names.split(',').map((name) => {
    const known = FAULT_NAMES.find((candidate) => candidate === name);
    if (known === undefined) throw new Error(`there is no fault ${name}`);
    return known;
  });
}

/** Swarm testing (Groce et al. 2012): two of three seeds have only some faults, so that none hides the effects of others. */
function drawFaults(random: Prng): readonly FaultName[] {
  const some = randomChance(random, 1 / 3) ? [] : FAULT_NAMES.filter(() => randomChance(random, 0.5));
  return some.length === 0 ? FAULT_NAMES : some;
}

function parseStorage(name: string | undefined, seed: number): Storage {
  if (name === undefined) return randomChance(new Prng(seed), 0.5) ? 'app' : 'small';
  if (name !== 'app' && name !== 'small') throw new Error('--storage is app or small');
  return name;
}

function parseEncryption(mode: string | undefined, seed: number): boolean {
  if (mode === undefined) return randomChance(new Prng(seed).fork(), 0.5);
  if (mode !== 'on' && mode !== 'off') throw new Error('--encryption is on or off');
  return mode === 'on';
}

/** Store settings with which a minute sees flushes, compactions, dropped segments and snapshots. */
export function smallStorage(seed: number): Partial<NodeSettings> {
  const random = new Prng(seed);
  return {
    segmentBytes: randomPick(random, [64, 256, 1_024]) * 1024,
    memtableBytes: randomPick(random, [16, 64, 256]) * 1024,
    logKeepBytes: randomPick(random, [0, 16, 64]) * 1024,
    logBytesMax: randomPick(random, [64, 256, 1_024]) * 1024,
    retentionMs: randomPick(random, [1_000, 10_000, 600_000]),
  };
}
