import type { BatchReport, RunReport } from '../runs/report.ts';
import { formatNumbers, formatSteps, type Kept } from '../runs/mask.ts';
import { hex, type WorldName } from '../runs/worlds.ts';

/** Prints one line for a successful run, and a page for a failed one. */
export function printRun(world: WorldName, report: RunReport, canary: string | undefined, kept?: Kept): void {
  const { seed, failure, hash, events, simulatedMs, operations } = report;
  const work = `${operations.ok} ok, ${operations.fail} failed, ${operations.info} unknown`;
  console.log(
    `seed ${seed}  ${hex(hash)}  ${(simulatedMs / 1000).toFixed(1)} s simulated, ${events} events, ${work}`,
  );
  if (failure === undefined) return;
  console.log(`\nFAILED  ${failure.invariant}\n  ${failure.detail.replaceAll('\n', '\n  ')}`);
  if (failure.lastEvents.length > 0) console.log(`last events\n  ${failure.lastEvents.join('\n  ')}`);
  const planted = canary === undefined ? '' : ` --canary ${canary}`;
  const faults = kept?.faults === undefined ? '' : ` --keep-faults ${formatNumbers(kept.faults)}`;
  const steps = kept?.steps === undefined ? '' : ` --keep-steps ${formatSteps(kept.steps)}`;
  console.log(`replay\n  npm run sim -- --world ${world} --seed ${seed}${planted}${faults}${steps}\n`);
}

/** Prints the table of a batch, with the required events that are `missing`. */
export function printBatch(
  batch: BatchReport,
  missing: readonly string[],
  seconds: number,
  twice: number,
): void {
  console.log('\ncoverage');
  for (const [name, count] of batch.coverage.entries())
    console.log(`  ${String(count).padStart(9)}  ${name}`);
  for (const name of missing) console.log(`    NEVER SEEN  ${name}`);
  console.log(
    `\n${batch.seeds} seeds, ${twice} of them twice, in ${seconds.toFixed(1)} s: ` +
      `${(batch.simulatedMs / 1000).toFixed(0)} simulated seconds, ${batch.ok} operations completed, ` +
      `${batch.failures.length} failed`,
  );
}
