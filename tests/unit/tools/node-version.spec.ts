import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { nodeProblem } from '../../../libs/server/launcher/src/bin/node-version.ts';

it('names the oldest Node.js, as the package does', () => {
  const manifest = join(import.meta.dirname, '..', '..', '..', 'packages', 'server', 'package.json');
  const { engines } = JSON.parse(readFileSync(manifest, 'utf8')) as {
    readonly engines: { readonly node: string };
  };
  const oldest = engines.node.replace('>=', '');
  expect(nodeProblem(`${oldest}.0`)).toBeUndefined();
  expect(nodeProblem('26.0.0')).toBeUndefined();
  expect(nodeProblem('20.20.2')).toBe(`holdfast needs Node.js ${oldest} or newer; this is 20.20.2`);
  expect(nodeProblem('22.18.0')).toContain(oldest);
});
