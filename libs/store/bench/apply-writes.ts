/**
 * The processor time of one replica to apply a put, with and without an idempotency key:
 * `node --conditions=source libs/store/bench/apply-writes.ts`. The tree is on a simulated disk, flushes included.
 */
import { rangeId, utf8 } from '@holdfast/io';
import { Tree } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import { CommandBuilder } from '../src/log/commands/command-builder.ts';
import { CommandReader } from '../src/log/commands/command-reader.ts';
import { StateMachine } from '../src/range/state/state-machine.ts';

const ROUNDS = 7;
const COMMANDS = 150;
const PUTS_PER_COMMAND = 64;
const KEYS = 50_000;
const TIME_MS = Date.UTC(2026, 11, 23);
const WINDOW_MS = 300_000;
/** Like those of the client library. */
const KEY_PREFIX = 'yF3kX0bVq1mZ8sT5uWn2Rg';
const VALUE = new Uint8Array(256).fill(0x78);
const CONTENT_TYPE = utf8('application/octet-stream');

const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' });
const machine = new StateMachine(tree, rangeId(2));
let puts = 0;
let index = 0;

function nextCommand(isNamed: boolean): Uint8Array {
  const builder = new CommandBuilder();
  for (let i = 0; i < PUTS_PER_COMMAND; i++) {
    puts++;
    if (isNamed) {
      const fingerprint = new Uint8Array(16).fill(puts);
      builder.once(
        utf8(KEY_PREFIX + puts.toString(36)),
        fingerprint,
        TIME_MS + WINDOW_MS + Math.floor(puts / 64),
      );
    }
    builder.put(1, utf8(`key-${String((puts * 7919) % KEYS).padStart(12, '0')}`), CONTENT_TYPE, VALUE, 0);
  }
  return builder.finish(puts * 2, TIME_MS).slice();
}

/** @returns microseconds per put */
async function measure(isNamed: boolean): Promise<number> {
  const commands = Array.from({ length: COMMANDS }, () => nextCommand(isNamed));
  const before = process.cpuUsage();
  for (const data of commands) {
    await tree.writable();
    const command = new CommandReader(data);
    const mark = { index: ++index, term: 1, revision: command.lastRevision, timeMs: TIME_MS };
    await machine.apply(command, mark, undefined);
  }
  const { user, system } = process.cpuUsage(before);
  return (user + system) / (COMMANDS * PUTS_PER_COMMAND);
}

const costs: { readonly plain: number; readonly named: number }[] = [];
for (let round = 0; round <= ROUNDS; round++) {
  costs.push({ plain: await measure(false), named: await measure(true) });
}
await tree.close();
const median = (values: readonly number[]): string =>
  values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)].toFixed(1);
// The first round is the warm-up.
const measured = costs.slice(1);
console.log(`put                           ${median(measured.map(({ plain }) => plain))} us`);
console.log(`put with an idempotency key   ${median(measured.map(({ named }) => named))} us`);
