import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';

const ROOT = dirname(dirname(dirname(import.meta.dirname)));
const PAGES = join(ROOT, 'docs', 'operations');

it.each(readdirSync(PAGES).filter((name) => name.endsWith('.md') && name !== 'README.md'))(
  '%s names the tests that execute its procedures',
  (name) => {
    const page = readFileSync(join(PAGES, name), 'utf8');
    const tests = Array.from(page.matchAll(/`(tests\/[\w/.-]+\.spec\.ts)`/g), ([, path = '']) => path);
    expect(tests).not.toEqual([]);
    expect(tests.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
  },
);
