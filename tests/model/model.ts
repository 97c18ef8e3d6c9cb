/**
 * `npm run fuzz -- model --minutes N --seed S`: the model test over HTTP against real processes, which are killed and paused
 * meanwhile. Exits with 0 when the store behaved like the model, with 1 when it did not, and with 2 for invalid arguments.
 */
import { randomInt } from 'node:crypto';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Prng, randomChance, randomInteger, randomPick } from '@holdfast/io';
import type { ModelTest } from '@holdfast/sim';
import { TestCluster } from '../framework/cluster.ts';
import { runRealModelTest } from './real-model-test.ts';

const MINUTES_MAX = 60;
const VIOLATIONS_SHOWN = 5;

/** Kills or pauses one process at a time, until `endMs`. All processes run again afterwards. */
async function injectFaults(
  cluster: TestCluster,
  { recorder }: ModelTest,
  random: Prng,
  endMs: number,
): Promise<void> {
  for (let reportMs = performance.now() + 60_000; performance.now() < endMs;) {
    if (performance.now() > reportMs) {
      reportMs += 60_000;
      const changes = recorder.coverage.entries().filter(([name]) => /^event: (split|merge)$/.test(name));
      console.log(
        `${recorder.answers} answers, ${changes.map(([name, count]) => `${count} ${name.slice(7)}s`).join(', ')}`,
      );
    }
    await sleep(randomInteger(random, 1_000, 8_000));
    const name = randomPick(random, [...cluster.nodes, ...cluster.nodes, 'gateway']);
    const startMs = performance.now();
    const event = randomChance(random, 0.4) ? 'kill' : 'pause';
    if (event === 'kill') await cluster.end(name, 'SIGKILL');
    else cluster.signal(name, 'SIGSTOP');
    await sleep(randomInteger(random, 100, 4_000));
    if (event === 'kill') await cluster.restart(name);
    else cluster.signal(name, 'SIGCONT');
    recorder.happened(event, { startMs, endMs: performance.now() });
  }
}

async function main(args: string[]): Promise<number> {
  const { values } = parseArgs({ args, options: { minutes: { type: 'string' }, seed: { type: 'string' } } });
  const minutes = Number(values.minutes ?? 1);
  const seed = Number(values.seed ?? randomInt(1, 2 ** 31));
  if (!(minutes > 0 && minutes <= MINUTES_MAX) || !Number.isSafeInteger(seed)) {
    console.error(
      `Usage: npm run fuzz -- model [--minutes N] [--seed S], with at most ${MINUTES_MAX} minutes`,
    );
    return 2;
  }
  console.log(`model test: seed ${seed}, ${minutes} min of faults`);
  await using cluster = await TestCluster.start();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => {
      cluster.kill();
      process.exit(1);
    });
  }
  const options = { seed, gatewayUrl: cluster.gatewayUrl, thinkMs: 200, deadlineMs: 5_000 };
  const { test, violations } = await runRealModelTest(cluster, options, (running) =>
    injectFaults(cluster, running, new Prng(seed).fork(), performance.now() + minutes * 60_000),
  );
  const { coverage, history, answers } = test.recorder;
  for (const [name, count] of coverage.entries()) {
    if (!name.includes(' during ')) console.log(`${String(count).padStart(9)}  ${name}`);
  }
  const events = history.reduce((sum, entry) => sum + (entry.type === 'watch' ? entry.events.length : 0), 0);
  console.log(
    `${answers} answers and ${events} events of watches were checked: ${violations.length} violations`,
  );
  if (violations.length === 0) return 0;
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-model-'));
  writeFileSync(join(directory, 'violations.txt'), violations.join('\n\n'));
  writeFileSync(
    join(directory, 'history.jsonl'),
    history.map((entry) => `${JSON.stringify(entry)}\n`).join(''),
  );
  writeFileSync(join(directory, 'cluster.log'), cluster.log);
  console.error(
    `\n${violations.slice(0, VIOLATIONS_SHOWN).join('\n\n')}\n\nviolations, history and logs: ${directory}`,
  );
  return 1;
}

process.exitCode = await main(process.argv.slice(2));
