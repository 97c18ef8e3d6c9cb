/**
 * Builds the console page into `dist/web`, unless it is newer than its sources. Plain JavaScript, because `npm start`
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
  const libraries = ['features/import', 'base/io', 'base/json', 'documents/schema', 'documents/query'].map(
    (name) => join(root, '../../../libs', name, 'src'),
  );
  const sources = [root, ...libraries].flatMap((folder) =>
    readdirSync(folder, { recursive: true }).map((name) => join(folder, name)),
  );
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
    resolve: {
      conditions: ['holdfast-source', ...defaultClientConditions],
      // This build brings the streams and buffers of Node.js with it.
      alias: { 'csv-parse': 'csv-parse/browser/esm' },
    },
    build: {
      outDir,
      emptyOutDir: true,
      target: 'es2023',
      // The content security policy forbids scripts and styles in `data:` URLs.
      assetsInlineLimit: 0,
      modulePreload: { polyfill: false },
      reportCompressedSize: false,
      rolldownOptions: {
        // The table library has `use client`, which only frameworks with server components read.
        onLog: (level, log, handle) => log.code === 'MODULE_LEVEL_DIRECTIVE' || handle(level, log),
      },
      license: { fileName: 'assets/licences.txt' },
    },
    oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
  });
}
