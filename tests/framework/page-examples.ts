/** An example of a page of the documentation. */
export interface PageExample {
  /** The heading above it. */
  readonly title: string;
  readonly code: string;
  /** The output that the page shows. */
  readonly output: string;
}

/** The blocks of a page in this language that are followed by their output, in order. */
export function findExamples(page: string, language: 'bash' | 'ts'): readonly PageExample[] {
  const examples: PageExample[] = [];
  const pattern = new RegExp(
    `^## (.+)$|^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\`\\n\\n\`\`\`text\\n([\\s\\S]*?)^\`\`\``,
    'gm',
  );
  let title = '';
  for (const [, heading, code = '', output = ''] of page.matchAll(pattern)) {
    if (heading === undefined) examples.push({ title, code, output });
    else title = heading;
  }
  return examples;
}

/** The number of blocks in this language, with and without an output. */
export function iterateBlocks(page: string, language: 'bash' | 'ts'): number {
  return page.match(new RegExp(`^\`\`\`${language}$`, 'gm'))?.length ?? 0;
}
