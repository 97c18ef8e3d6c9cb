/**
 * `npm run fuzz -- cost`: searches for requests that block an event loop or take much memory. Exits with 0 when it finds none,
 * with 1 when it does, and with 2 for invalid arguments.
 */
import { randomInt } from 'node:crypto';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from '../framework/server-processes.ts';
import { type CaseKind, CASES } from './cases.ts';
import { BLOCK_MS_MAX, type Case, CostFuzzer, describeTrial } from './fuzzer.ts';

const USAGE = `Usage: npm run fuzz -- cost [--minutes N] [--seed S] [--kind KIND] [--block-ms N] [--build CHECKOUT] [--case FILE]...
Kinds: ${Object.keys(CASES).join(', ')}`;
/** Kinds with more genes get more of the time. */
const SCHEDULE: readonly CaseKind[] = [
  'writes',
  'statements',
  'routes',
  'writes',
  'statements',
  'routes',
  'denoKv',
  'patches',
  'dynamoDb',
  'statements',
  'routes',
  'leaderless',
  'queues',
];

async function main(args: string[]): Promise<number> {
  const text = { type: 'string' } as const;
  const options = {
    minutes: text,
    seed: text,
    kind: text,
    'block-ms': text,
    build: text,
    case: { ...text, multiple: true },
  } as const;
  const { values } = parseArgs({ args, options });
  const minutes = Number(values.minutes ?? 1);
  const seed = Number(values.seed ?? randomInt(1, 2 ** 31));
  const blockMsMax = Number(values['block-ms'] ?? BLOCK_MS_MAX);
  const kinds = SCHEDULE.filter((kind) => kind === (values.kind ?? kind));
  if (!(minutes > 0 && blockMsMax > 0) || !Number.isSafeInteger(seed) || kinds.length === 0) {
    console.error(USAGE);
    return 2;
  }
  await using fuzzer = new CostFuzzer(resolve(values.build ?? ROOT), seed, blockMsMax);
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    process.once(signal, () => void fuzzer[Symbol.asyncDispose]().then(() => process.exit(1)));
  let findings = 0;
  for (const file of values.case ?? []) {
    const trial = await fuzzer.confirm(JSON.parse(readFileSync(file, 'utf8')) as Case);
    console.log(`${file}\n${describeTrial(trial)}`);
    if (fuzzer.exceedsLimits(trial)) findings++;
  }
  if (values.case !== undefined) return findings === 0 ? 0 : 1;

  console.log(`cost fuzzer: seed ${seed}, ${minutes} min`);
  let directory: string | undefined;
  let trials = 0;
  for (const endMs = performance.now() + minutes * 60_000; performance.now() < endMs; trials++) {
    const trial = await fuzzer.step(kinds[trials % kinds.length]);
    if (!fuzzer.exceedsLimits(trial)) continue;
    directory ??= mkdtempSync(join(tmpdir(), 'holdfast-cost-findings-'));
    const file = join(directory, `${++findings}.json`);
    writeFileSync(file, JSON.stringify({ kind: trial.kind, genome: trial.genome }));
    console.log(`npm run fuzz -- cost --case ${file}\n${describeTrial(trial)}`);
  }
  for (const [name, trial] of fuzzer.fittest) {
    if (name.endsWith('blockMs'))
      console.log(`the longest block within the limit, ${trial.kind}:\n${describeTrial(trial)}`);
  }
  console.log(`${trials} cases: ${findings} exceeded a limit`);
  return findings === 0 ? 0 : 1;
}

process.exitCode = await main(process.argv.slice(2));
