import { writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { CASES } from './cases.ts';
import { applyLog, GOLDEN_FILE, readGoldenLog } from './golden-log.ts';

it('the golden log has every case; UPDATE=1 appends the missing ones', async () => {
  const listMissing = (): string[] => {
    const recorded = new Set(readGoldenLog().map(({ name }) => name));
    return Object.keys(CASES).filter((name) => !recorded.has(name));
  };
  if (process.env['UPDATE'] === '1' && listMissing().length > 0) {
    const log = readGoldenLog(GOLDEN_FILE);
    for (const name of listMissing())
      log.push(
        await applyLog(
          name,
          CASES[name].map(([source, add]) => [source, (range) => range.encode(add)]),
        ),
      );
    writeFileSync(GOLDEN_FILE, `${JSON.stringify(log, undefined, 2)}\n`);
  }
  expect(listMissing()).toEqual([]);
});
