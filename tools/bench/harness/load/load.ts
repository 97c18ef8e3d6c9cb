/**
 * The load generator: a process of its own, driven by messages of its parent (`protocol.ts`). One per system, so that
 * its CPU time can be told apart from that of the servers.
 */
import { Prng } from '@holdfast/io';
import type { Driver } from './driver.ts';
import { makeDriver } from './drivers.ts';
import { KeyChooser } from './key-chooser.ts';
import { Keys } from './keys.ts';
import { probe } from './probe.ts';
import type { LoadReply, LoadRequest, LoadTarget } from './protocol.ts';
import { runPoint } from './run-point.ts';

const PREPARE_CLIENTS = 64;

interface Prepared {
  readonly driver: Driver;
  readonly keys: Keys;
  readonly chooser: KeyChooser;
}

let prepared: Prepared | undefined;
const random = new Prng(42);

process.on('message', (request: LoadRequest) => {
  handle(request).catch((error: unknown) => {
    reply({ type: 'failed', error: error instanceof Error ? (error.stack ?? error.message) : String(error) });
  });
});
process.on('disconnect', () => process.exit(0));

function reply(message: LoadReply): void {
  process.send?.(message);
}

async function handle(request: LoadRequest): Promise<void> {
  if (request.type === 'prepare') {
    prepared = await prepare(request.target, request.keys);
    reply({ type: 'prepared' });
    return;
  }
  if (request.type === 'end') {
    prepared?.driver.close();
    process.exit(0);
  }
  if (prepared === undefined) throw new Error('prepare comes first');
  const { driver, keys, chooser } = prepared;
  const measuring = (): void => reply({ type: 'measuring' });
  reply(
    request.type === 'run'
      ? await runPoint({ driver, chooser, random }, request, measuring)
      : await probe(driver, keys, request.everyMs, request.seconds, measuring),
  );
}

/** Connects and writes `count` keys. As many are left for inserts. */
async function prepare(target: LoadTarget, count: number): Promise<Prepared> {
  const keys = new Keys(2 * count);
  const driver = makeDriver(target, keys);
  await driver.connect(PREPARE_CLIENTS);
  let next = 0;
  const writer = async (client: number): Promise<void> => {
    while (next < count) {
      const key = next++;
      let error = await put(driver, client, key);
      // A cluster that has just started may still be choosing its leaders.
      for (let attempt = 0; error !== undefined && attempt < 20; attempt++) {
        await new Promise((resolve) => setTimeout(resolve, 250));
        error = await put(driver, client, key);
      }
      if (error !== undefined) throw new Error(`a key cannot be written: ${error}`);
    }
  };
  await Promise.all(Array.from({ length: PREPARE_CLIENTS }, (_, client) => writer(client)));
  return { driver, keys, chooser: new KeyChooser(random, count, keys.count) };
}

function put(driver: Driver, client: number, key: number): Promise<string | undefined> {
  return new Promise((resolve) => driver.start(client, 'put', key, resolve));
}
