/** Read by VitePress when `main.ts` runs it, after the pages have been collected in `dist`. */
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { slug } from 'github-slugger';
import { defineConfig } from 'vitepress';
import { toSitePath } from '../links.ts';
import { parseNavigation } from '../navigation.ts';

const { SITE_BASE: base, SITE_REPOSITORY: repository } = process.env;
/** Pages for contributors would crowd the guides out of the search results. */
const NOT_SEARCHED = /^(adr|formats|repository)\/|^(contents|TESTING)\.md$/;
/** These are not pages of VitePress, so its router must leave the links to the browser. */
const REFERENCES = [
  { text: 'HTTP API reference', link: '/reference/http/', target: '_self' },
  { text: 'TypeScript API reference', link: '/reference/typescript/', target: '_self' },
  { text: 'Python API reference', link: '/reference/python-api/holdfast_kv.html', target: '_self' },
];

function toSidebarItem({ text, link, items }, depth) {
  if (link !== undefined)
    return { text, link: `/${toSitePath(posix.join('docs', link)).replace(/(index)?\.md$/, '')}` };
  const children = items.map((item) => toSidebarItem(item, depth + 1));
  return {
    text,
    collapsed: depth > 0,
    items: text === 'Reference' ? [...REFERENCES, ...children] : children,
  };
}

const firstLink = (item) => item.link ?? firstLink(item.items[0]);
const contents = readFileSync(new URL('../../../docs/README.md', import.meta.url), 'utf8');
const sidebar = parseNavigation(contents).map((section) => toSidebarItem(section, 0));

export default defineConfig({
  title: 'Holdfast',
  description: 'A distributed, fault-tolerant key-value store for plain HTTP and JSON',
  base,
  srcDir: 'dist',
  outDir: '../../.holdfast/site',
  cacheDir: 'node_modules/.cache',
  head: [['link', { rel: 'icon', href: `${base}mark.svg` }]],
  metaChunk: true,
  // The search index is one chunk, and is loaded only for a search.
  vite: { build: { chunkSizeWarningLimit: 2000 } },
  // `findBrokenLinks` checks the finished site instead, with anchors and the API references.
  ignoreDeadLinks: true,
  markdown: {
    // The default themes lack the contrast that WCAG demands.
    theme: { light: 'github-light-high-contrast', dark: 'github-dark-default' },
    // The same anchors as on GitHub, so that one link works in both places.
    anchor: { slugify: (heading) => slug(heading) },
    // GitHub has no `{.class}` syntax: braces are text.
    attrs: { disable: true },
    languageAlias: {
      caddyfile: 'nginx',
      ebnf: 'ini',
      envoy: 'yaml',
      haproxy: 'ini',
      traefik: 'yaml',
      'traefik-routes': 'yaml',
    },
    config(markdown) {
      // Vue would evaluate `{{ … }}` in inline code.
      const inlineCode = markdown.renderer.rules.code_inline;
      markdown.renderer.rules.code_inline = (...args) => inlineCode(...args).replace('<code', '<code v-pre');
      // GitHub draws these charts. The site has only the table beside each, which spares it a large library.
      const { fence } = markdown.renderer.rules;
      markdown.renderer.rules.fence = (tokens, at, ...rest) =>
        tokens[at].info === 'mermaid' ? '' : fence(tokens, at, ...rest);
    },
  },
  themeConfig: {
    logo: '/mark.svg',
    nav: sidebar
      .slice(0, 4)
      .map((section) =>
        section.text === 'Reference'
          ? { text: section.text, items: section.items.filter(({ link }) => link !== undefined) }
          : { text: section.text, link: firstLink(section) },
      ),
    sidebar,
    outline: [2, 3],
    socialLinks: repository === undefined ? undefined : [{ icon: 'github', link: repository }],
    footer: { message: 'Released under the Apache License 2.0.' },
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        _render: (source, env, markdown) =>
          NOT_SEARCHED.test(env.relativePath) ? '' : markdown.render(source, env),
      },
    },
  },
});
