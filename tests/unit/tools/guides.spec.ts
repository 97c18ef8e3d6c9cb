import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ROOT } from '../../../tools/root.ts';
import { parseExamples } from '../../../tools/site/examples.ts';

/** About ten minutes of reading, with the code of all languages. Exact rules belong in `docs/reference`. */
const PAGE_WORDS_MAX = 1_300;
const PARAGRAPH_WORDS_MAX = 100;

const countWords = (text: string): number => text.match(/\S+/g)?.length ?? 0;

describe.each(globSync('docs/guide/*.md', { cwd: ROOT }))('%s', (path) => {
  const page = readFileSync(join(ROOT, path), 'utf8');

  it('is short, and has short paragraphs', () => {
    expect(countWords(page)).toBeLessThanOrEqual(PAGE_WORDS_MAX);
    const paragraphs = page.replaceAll(/^```[^]*?^```/gm, '').split(/\n(?=\n|- |\||\d\. )/);
    expect(paragraphs.filter((text) => countWords(text) > PARAGRAPH_WORDS_MAX)).toEqual([]);
  });

  it('connects through a gateway, which enforces rights', () => {
    expect(page).not.toContain('holdfast://');
  });

  // The guides to the libraries themselves have one language each.
  if (/client|python/.test(path)) return;

  it('shows each example of one client library for the other too', () => {
    const lonely = parseExamples(page).filter(
      ({ blocks }) => blocks.filter(({ language }) => language !== 'bash').length === 1,
    );
    expect(lonely.map(({ title }) => title)).toEqual([]);
  });
});
