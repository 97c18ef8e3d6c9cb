/**
 * Builds the dashboard page into `dist/web`, unless it is newer than its sources. Plain JavaScript, because `npm start`
 * runs it first.
 */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

const root = import.meta.dirname;
const outDir = join(root, '..', 'dist', 'web');

function isFresh() {
  const page = join(outDir, 'index.html');
  if (!existsSync(page)) return false;
  const builtMs = statSync(page).mtimeMs;
  const sources = readdirSync(root, { recursive: true }).map((name) => join(root, name));
  return sources.every((path) => statSync(path).mtimeMs <= builtMs);
}

if (!isFresh()) {
  const { build, defaultClientConditions } = await import('vite');
  await build({
    configFile: false,
    root,
    // Relative, so that the page works below any path of a proxy.
    base: './',
    logLevel: 'warn',
    // `npm start` does not compile the libraries.
    resolve: { conditions: ['holdfast-source', ...defaultClientConditions] },
    build: {
      outDir,
      emptyOutDir: true,
      target: 'es2023',
      // The content security policy forbids scripts and styles in `data:` URLs.
      assetsInlineLimit: 0,
      modulePreload: { polyfill: false },
      reportCompressedSize: false,
      license: { fileName: 'assets/licences.txt' },
    },
    oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
  });
}
