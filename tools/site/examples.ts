/** The code examples of a Markdown page. The site shows them as tabs, and tests run them: docs/TESTING.md. */

export interface CodeBlock {
  /** As written after the fence: `ts`, `python`, `bash`. */
  readonly language: string;
  readonly code: string;
  /** The next `text` block of its example, if there is one. Several blocks can share it. */
  readonly output: string | undefined;
}

/** Blocks in different languages, with nothing but their outputs between them. They do the same. */
export interface Example {
  /** The heading above it. */
  readonly title: string;
  readonly blocks: readonly CodeBlock[];
  /** Offsets in the page. The end is exclusive. */
  readonly start: number;
  readonly end: number;
}

const TABS: Readonly<Record<string, string>> = { ts: 'TypeScript', python: 'Python', bash: 'curl' };

export function parseExamples(page: string): Example[] {
  const examples: { title: string; blocks: CodeBlock[]; start: number; end: number }[] = [];
  let title = '';
  for (const { 0: all, 1: heading, 2: language, 3: code, index } of page.matchAll(
    /^#+ (.+)$|^```(\S*)\n([^]*?)^```$/gm,
  )) {
    title = heading ?? title;
    const last = examples.at(-1);
    const open = last !== undefined && page.slice(last.end, index).trim() === '' ? last : undefined;
    const end = index + all.length;
    if (language === 'text' && open !== undefined && open.blocks.at(-1)?.output === undefined) {
      open.blocks = open.blocks.map((block) => ({ ...block, output: block.output ?? code }));
      open.end = end;
    } else if (Object.hasOwn(TABS, language)) {
      const block = { language, code, output: undefined };
      if (open === undefined || open.blocks.some((other) => other.language === language)) {
        examples.push({ title, blocks: [block], start: index, end });
      } else {
        open.blocks.push(block);
        open.end = end;
      }
    }
  }
  return examples;
}

/** Puts each example with several languages into the component `LanguageTabs` of the theme. */
export function withTabs(page: string): string {
  const fence = (language: string, code: string): string => `\`\`\`${language}\n${code}\`\`\`\n\n`;
  const toPanel = ({ language, code, output = '' }: CodeBlock): string =>
    `<template #${TABS[language]}>\n\n${fence(language, code)}${output === '' ? '' : fence('text', output)}</template>\n`;
  const toTabs = (blocks: readonly CodeBlock[]): string =>
    `<LanguageTabs labels="${blocks.map(({ language }) => TABS[language]).join()}">\n${blocks.map(toPanel).join('')}</LanguageTabs>`;
  return parseExamples(page)
    .filter(({ blocks }) => blocks.length > 1)
    .reduceRight(
      (text, { blocks, start, end }) => text.slice(0, start) + toTabs(blocks) + text.slice(end),
      page,
    );
}
