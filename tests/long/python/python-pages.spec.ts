/**
 * Runs the `python` blocks of every page, each as a program of its own, in order and against an empty cluster. A block whose
 * first line is `# name.py` is saved under that name; without an output below it, it is a module for later blocks.
 */
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT, sharedCluster } from '../../framework/cluster.ts';
import { pythonSkipReason, runPython } from '../../framework/python.ts';

const BLOCK = /^```python\n(?<code>[^]*?)^```\n(?:\n```text\n(?<output>[^]*?)^```)?/gm;
const skipReason = pythonSkipReason();
const pages = globSync(['README.md', 'docs/**/*.md', 'sdks/python/README.md'], { cwd: ROOT })
  .map((path) => ({ path, blocks: [...readFileSync(join(ROOT, path), 'utf8').matchAll(BLOCK)] }))
  .filter(({ blocks }) => blocks.length > 0);

it('finds the examples of the guide', () => {
  expect(pages.find(({ path }) => path === 'docs/guide/python.md')?.blocks.length).toBeGreaterThan(8);
});

it.for(pages)('the Python examples of $path print what it shows', async ({ blocks }, context) => {
  context.skip(skipReason !== undefined, skipReason);
  const cluster = await sharedCluster();
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-python-'));
  context.onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  // The default deadline of five seconds is too short on a saturated machine.
  const patient = [
    'import runpy, sys, holdfast_kv as h',
    'for kind in (h.Client, h.AsyncClient): kind.__init__.__kwdefaults__["deadline_ms"] = 60_000',
    `sys.path.insert(0, ${JSON.stringify(directory)})`,
    'runpy.run_path(sys.argv[1], run_name="__main__")',
  ].join('\n');

  for (const { groups: { code = '', output } = {} } of blocks) {
    const name = /^# ([\w-]+\.py)\n/.exec(code)?.[1];
    expect(output ?? name, `an example needs its output:\n${code}`).toBeDefined();
    const file = join(directory, name ?? 'example.py');
    writeFileSync(file, code.replaceAll('http://127.0.0.1:7700', cluster.gatewayUrl));
    if (output === undefined) continue;
    const variables = { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey };
    expect(await runPython(['-c', patient, file], variables), code).toBe(output);
  }
});
