/** Collects what VitePress builds from: the pages of `docs/`, and every file of the repository that they lead to. */
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { ROOT } from '../root.ts';
import { withTabs } from './examples.ts';
import { replaceLinks, toSitePath } from './links.ts';
import { findUnlisted } from './navigation.ts';

const IMAGE = /\.(png|svg|webp)$/;

/**
 * Writes the pages to `directory`, with links that work on the site.
 *
 * @param repositoryUrl where GitHub shows the files of this commit. Without it, the site gets a copy of each linked source file.
 * @returns one line for each link to a missing file, and for each page that is not in the navigation
 */
export function writeSources(directory: string, repositoryUrl: string | undefined): string[] {
  const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
  const documents = globSync('**/*.md', { cwd: join(ROOT, 'docs'), exclude: ['api'] });
  const problems = findUnlisted(new Map(documents.map((path) => [path, read(`docs/${path}`)]))).map(
    (path) => `docs/${path} is not in the navigation: add it to docs/README.md`,
  );
  // A set visits what is added to it during the loop.
  const pages = new Set(documents.map((path) => `docs/${path}`));
  for (const page of pages) {
    const from = (target: string): string => `./${posix.relative(posix.dirname(toSitePath(page)), target)}`;
    const text = replaceLinks(read(page), (link) => {
      const [file, anchor] = link.split('#');
      const hash = anchor === undefined ? '' : `#${anchor}`;
      const path = resolveFile(posix.join(posix.dirname(page), file));
      if (path === undefined) {
        problems.push(`${page}: ${link} leads to no file, or to a folder without a README.md`);
        return link;
      }
      const target = toSitePath(path);
      if (path.endsWith('.md')) {
        pages.add(path);
        return from(target.replace(/\.md$/, '.html')) + hash;
      }
      if (IMAGE.test(path)) {
        cpSync(join(ROOT, path), join(directory, target));
        return from(target);
      }
      if (repositoryUrl !== undefined) return `${repositoryUrl}/${path}${hash}`;
      // Browsers display text files, and would download the others. VitePress leaves out folders like `.github`.
      const copy = `${target.replaceAll('/.', '/_')}.txt`;
      cpSync(join(ROOT, path), join(directory, 'public', copy));
      return from(copy);
    });
    const output = join(directory, toSitePath(page));
    mkdirSync(dirname(output), { recursive: true });
    // An empty output only tells the tests to run the example above it.
    writeFileSync(output, withTabs(text).replaceAll('\n```text\n```\n', ''));
  }
  return problems;
}

/** A link to a folder shows its `README.md`, as on GitHub. */
function resolveFile(path: string): string | undefined {
  if (!existsSync(join(ROOT, path))) return undefined;
  return statSync(join(ROOT, path)).isDirectory() ? resolveFile(posix.join(path, 'README.md')) : path;
}
