import { join } from 'node:path';
import { expect, it } from 'vitest';
import { collectLicences } from '../../../packages/licences.ts';

const MODULES = join(import.meta.dirname, '..', '..', '..', 'node_modules');

it('names each package of a bundle once, with the text of its licence', () => {
  const text = collectLicences([
    join(MODULES, 'rxjs', 'dist', 'a.js'),
    join(MODULES, 'rxjs', 'dist', 'b.js'),
    join(MODULES, '@nestjs', 'core', 'index.js'),
    join(MODULES, '..', 'libs', 'base', 'io', 'src', 'index.ts'),
  ]);
  const [core, rxjs, ...others] = text.split(/^-{80}$/m);
  expect(others).toEqual([]);
  expect(core).toMatch(/^@nestjs\/core \d\S+ \(MIT\)\n\n[^]*Permission is hereby granted/);
  expect(rxjs).toMatch(/^\s*rxjs \d\S+ \(Apache-2\.0\)\n\n[^]*Apache License/);
});
