import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { GENERATED_FILES } from '../../../tools/api/generated-files.ts';
import { ROOT } from '../../../tools/root.ts';

it.each(Object.entries(GENERATED_FILES))(
  '%s is current; `npm run gen -- api` rewrites it',
  async (path, generate) => {
    expect(readFileSync(join(ROOT, path), 'utf8')).toBe(await generate());
  },
);
