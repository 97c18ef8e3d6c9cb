import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT, START_MS } from '../../framework/launched-cluster.ts';
import { run } from '../../framework/page-session.ts';
import { skipIf } from '../../framework/skip-if.ts';

// The measurement reads `/proc`.
it(
  'measures the table of the page',
  { ...skipIf(process.platform !== 'linux', 'needs Linux'), timeout: START_MS },
  async () => {
    const script = ['--conditions=holdfast-source', join(ROOT, 'tools', 'bench', 'sizing.ts')];
    const { stdout } = await run(process.execPath, [...script, '5000', '10000']);
    const [head = '', , ...lines] = stdout.split('\n').filter((line) => line.startsWith('|'));
    expect(readFileSync(join(ROOT, 'docs', 'operations', 'README.md'), 'utf8')).toContain(`\n${head}\n`);
    const rows = lines.map((line) => line.replaceAll(',', '').split('|').slice(1, -1).map(Number));
    expect(rows.map(([keys, dataMB]) => [keys, dataMB])).toEqual([
      [5000, 1],
      [10_000, 3],
    ]);
    for (const figure of rows.flat()) expect(figure, stdout).toBeGreaterThan(0);
  },
);
