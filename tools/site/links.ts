/** Links in Markdown pages, and in the HTML that is built from them. */
import { posix } from 'node:path';

/** Code and comments come first, so that nothing inside them counts as a link. */
const LINK =
  /^ *```[\s\S]*?^ *```|(`+)[^\n]*?\1|<!--[\s\S]*?-->|(?<=\]\(|\s(?:href|src|srcset)=")([^\s)"]+)/gm;
const OUTSIDE = /^([a-z][a-z+.-]*:|\/\/)/i;

/** Replaces the target of each link and image that leads to another file of the repository. */
export function replaceLinks(markdown: string, replace: (target: string) => string): string {
  return markdown.replaceAll(LINK, (match, _ticks, target?: string) =>
    target === undefined || target.startsWith('#') || OUTSIDE.test(target) ? match : replace(target),
  );
}

/** The targets that `replaceLinks` would replace. */
export function findLinks(markdown: string): string[] {
  const targets: string[] = [];
  replaceLinks(markdown, (target) => {
    targets.push(target);
    return target;
  });
  return targets;
}

/**
 * Where a file of the repository is on the site: `docs/` is the root, and the rest is in `repository/`.
 * A `README.md` is the index of its folder, except in `docs/`, whose index is the landing page.
 */
export function toSitePath(path: string): string {
  if (path === 'docs/README.md') return 'contents.md';
  const moved = path.startsWith('docs/') ? path.slice('docs/'.length) : `repository/${path}`;
  return moved.replace(/\/README\.md$/, '/index.md');
}

/**
 * One line for each link to a file or an anchor that the site does not have, and for each script, style sheet or image
 * from another host.
 *
 * @param files every file of the site by its path, with its text if it is HTML
 * @param base the path under which the site is served, with a slash at both ends
 */
export function findBrokenLinks(files: ReadonlyMap<string, string | undefined>, base: string): string[] {
  const anchors = new Map(
    Array.from(files, ([path, html = '']) => [
      path,
      new Set(Array.from(html.matchAll(/\sid="([^"]*)"/g), ([, id]) => id)),
    ]),
  );
  const problems = new Set<string>();
  for (const [path, html = ''] of files) {
    // A script can contain templates of links.
    const markup = html.replaceAll(/(<script\b[^>]*>)[^]*?<\/script>/g, '$1');
    for (const [, tag, link] of markup.matchAll(/<(\w+)\s(?:[^<>]*?\s)?(?:href|src)="([^"]*)"/g)) {
      if (OUTSIDE.test(link)) {
        if (tag !== 'a' && !link.startsWith('data:'))
          problems.add(`${path}: loads ${link} from another host`);
        continue;
      }
      const { pathname, hash } = new URL(link, `http://site${posix.join(base, path)}`);
      const file = decodeURIComponent(pathname.replace(/\/$/, '/index.html'));
      const ids = file.startsWith(base) ? anchors.get(file.slice(base.length)) : undefined;
      if (ids === undefined) problems.add(`${path}: ${link} leads to no file`);
      else if (file.endsWith('.html') && hash !== '' && !ids.has(decodeURIComponent(hash.slice(1))))
        problems.add(`${path}: ${link} leads to no heading`);
    }
  }
  return [...problems];
}
