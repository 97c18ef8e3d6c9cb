import { execFile } from 'node:child_process';
import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, it } from 'vitest';
import { findGaps } from '../../../tools/sdk/completeness.ts';
import { generateTypeScript } from '../../../tools/sdk/typescript.ts';
import { WITHOUT_AUTH } from '../../framework/gateway-cluster.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

const ROOT = join(import.meta.dirname, '..', '..', '..');
/** A copy, because packing the SDK rewrites its folder. It is inside of the checkout, where it finds the types of Node.js. */
const PACKAGE = join(ROOT, '.holdfast', 'typescript-sdk');
const GENERATED = join(PACKAGE, 'src', 'generated');
const run = promisify(execFile);

beforeAll(async () => {
  await rm(PACKAGE, { recursive: true, force: true });
  await cp(join(ROOT, 'sdks', 'typescript'), PACKAGE, {
    recursive: true,
    filter: (path) => !/(dist|generated)$/.test(path),
  });
  await generateTypeScript(GENERATED);
});

it('the SDK has every operation', () => {
  expect(findGaps(GENERATED, { files: 'sdk.gen.ts', name: /^export const (\w+) =/gm }, '')).toEqual([]);
});

it('the SDK compiles, and works against a cluster', async () => {
  const tsc = join(ROOT, 'node_modules', '.bin', 'tsc');
  await run(tsc, ['-p', PACKAGE]);
  await run(tsc, ['-p', join(PACKAGE, 'smoke')]);
  await using cluster = await InProcessCluster.start(WITHOUT_AUTH);
  const { stdout } = await run(process.execPath, [join(PACKAGE, 'smoke', 'smoke.ts'), cluster.gatewayUrl]);
  expect(stdout).toBe('every call did what it says\n');
});
