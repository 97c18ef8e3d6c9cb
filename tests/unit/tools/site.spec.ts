import { describe, expect, it } from 'vitest';
import { parseExamples, withTabs } from '../../../tools/site/examples.ts';
import { findBrokenLinks, findLinks, toSitePath } from '../../../tools/site/links.ts';
import { findUnlisted, parseNavigation } from '../../../tools/site/navigation.ts';

it('finds the links of a page to other files, but none in code or comments', () => {
  const page = [
    '[`a`](a.md#one) ![b](images/b.webp) <source srcset="c.webp"> [here](#two) [there](https://example.com)',
    '`x[0](code.md)` <!-- [old](comment.md) -->',
    '```html',
    '<script src="block.js"></script>',
    '```',
    '[d](../d.ts)',
  ].join('\n');
  expect(findLinks(page)).toEqual(['a.md#one', 'images/b.webp', 'c.webp', '../d.ts']);
});

it.each([
  ['docs/guide/http.md', 'guide/http.md'],
  ['docs/operations/README.md', 'operations/index.md'],
  ['docs/README.md', 'contents.md'],
  ['README.md', 'repository/index.md'],
])('puts %s at %s', (path, expected) => {
  expect(toSitePath(path)).toBe(expected);
});

describe('the navigation', () => {
  const contents =
    '## Guides\n\n### Data\n\n- [Keys](guide/keys.md): text\n\n## More\n\n- [Log](log/README.md)\n';

  it('has the sections, groups and pages of the table of contents', () => {
    expect(parseNavigation(contents)).toEqual([
      { text: 'Guides', items: [{ text: 'Data', items: [{ text: 'Keys', link: 'guide/keys.md' }] }] },
      { text: 'More', items: [{ text: 'Log', link: 'log/README.md' }] },
    ]);
  });

  it('reaches a page through the index of its folder, but not through any other page', () => {
    const pages = new Map([
      ['README.md', contents],
      ['guide/keys.md', '[hidden](hidden.md)'],
      ['guide/hidden.md', ''],
      ['log/README.md', '[first](first.md#top) [hidden](../guide/hidden.md)'],
      ['log/first.md', ''],
      ['log/second.md', ''],
    ]);
    expect(findUnlisted(pages)).toEqual(['guide/hidden.md', 'log/second.md']);
  });
});

describe('the check of the built site', () => {
  const check = (html: string): string[] =>
    findBrokenLinks(
      new Map([
        ['index.html', '<h2 id="größe">'],
        ['mark.svg', undefined],
        ['guide/page.html', `<h2 id="own">${html}`],
      ]),
      '/holdfast/',
    );

  it.each([
    '<a href="#own">',
    '<a class="x" href="../index.html#gr%C3%B6%C3%9Fe">',
    '<a href="/holdfast/">',
    '<a href="https://example.com">',
    '<img src="../mark.svg">',
  ])('accepts %s', (html) => {
    expect(check(html)).toEqual([]);
  });

  it.each([
    ['<a href="#other">', '#other leads to no heading'],
    ['<a href="../#own">', '../#own leads to no heading'],
    ['<a href="gone.html">', 'gone.html leads to no file'],
    ['<img src="/mark.svg">', '/mark.svg leads to no file'],
    ['<script src="https://example.com/a.js">', 'loads https://example.com/a.js from another host'],
  ])('reports %s', (html, problem) => {
    expect(check(html)).toEqual([`guide/page.html: ${problem}`]);
  });
});

describe('examples', () => {
  const fence = (language: string, code: string): string => `\`\`\`${language}\n${code}\n\`\`\`\n`;
  const [ts, python, bash] = [fence('ts', 'a()'), fence('python', 'b()'), fence('bash', '# c')];
  const [one, two] = [fence('text', '1'), fence('text', '2')];
  const outputsOf = (...parts: string[]) =>
    parseExamples(parts.join('\n')).map(({ blocks }) => blocks.map(({ output }) => output));

  it('share the next output', () => {
    expect(outputsOf(ts, python, one, bash, two)).toEqual([['1\n', '1\n', '2\n']]);
  });

  it('end at text, at another kind of block, and where a language repeats', () => {
    expect(outputsOf(ts, 'Text.\n', python, one)).toEqual([[undefined], ['1\n']]);
    expect(outputsOf(ts, fence('json', '{}'), one)).toEqual([[undefined]]);
    expect(outputsOf(bash, one, bash, two)).toEqual([['1\n'], ['2\n']]);
  });

  it('become tabs, each with its output, if they have several languages', () => {
    expect(withTabs([ts, python, one, 'Text.\n', bash, two].join('\n'))).toBe(
      [
        '<LanguageTabs labels="TypeScript,Python">\n<template #TypeScript>\n',
        ts,
        one,
        '</template>\n<template #Python>\n',
        python,
        one,
        '</template>\n</LanguageTabs>\n\nText.\n',
        bash,
        two,
      ].join('\n'),
    );
  });
});
