import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';

const ROOT = dirname(dirname(dirname(import.meta.dirname)));
const PAGES = join(ROOT, 'docs', 'operations');

it.each(readdirSync(PAGES).filter((name) => name.endsWith('.md') && name !== 'README.md'))(
  '%s names the tests that execute its procedures, in a comment',
  (name) => {
    const page = readFileSync(join(PAGES, name), 'utf8');
    const [, comment = ''] = /^<!-- Tested by (.*) -->$/m.exec(page) ?? [];
    const tests = comment.match(/tests\/[\w/.-]+\.spec\.ts/g) ?? [];
    expect(tests).not.toEqual([]);
    expect(tests.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
  },
);
