/** The navigation of the site is `docs/README.md`, so that readers on GitHub have the same table of contents. */
import { posix } from 'node:path';
import { findLinks } from './links.ts';

/** An entry of the sidebar of VitePress. */
export interface NavigationItem {
  readonly text: string;
  /** Relative to `docs/`. */
  readonly link?: string;
  readonly items?: NavigationItem[];
}

/** `##` starts a section, `###` a group in it, and a list item that starts with a link is a page. */
export function parseNavigation(contents: string): NavigationItem[] {
  const sections: NavigationItem[] = [];
  let current: NavigationItem[] = [];
  for (const [, level, heading, text, link] of contents.matchAll(/^(###?) (.+)$|^- \[(.+?)\]\((.+?)\)/gm)) {
    if (level === undefined) {
      current.push({ text, link });
      continue;
    }
    current = [];
    (level === '##' ? sections : sections.at(-1)?.items)?.push({ text: heading, items: current });
  }
  return sections;
}

/**
 * The pages that a reader cannot find. A page is found if `README.md` links to it, or if the `README.md` of a folder
 * above it does and is found itself, as with the runbooks and the decision records.
 *
 * @param pages the text of each page, by its path relative to `docs/`
 */
export function findUnlisted(pages: ReadonlyMap<string, string>): string[] {
  const listed = new Set(['README.md']);
  for (const path of listed) {
    if (posix.basename(path) !== 'README.md') continue;
    for (const link of findLinks(pages.get(path) ?? '')) {
      const [file] = link.split('#');
      if (!file.startsWith('../')) listed.add(posix.join(posix.dirname(path), file));
    }
  }
  return [...pages.keys()].filter((path) => !listed.has(path));
}
