import { dirname, join, relative, resolve } from 'node:path';

const ROOT = join(import.meta.dirname, '..');

/** Rolldown's output options for the servers, both those of `npm start` and those of the package `holdfast` (ADR 0064). */
export const SERVER_OUTPUT = {
  minify: {
    compress: false,
    // Stack traces and profiles need names and line breaks. Even with `keepNames`, mangling renames private methods.
    mangle: false,
    // V8 keeps the source text, and a single character beyond Latin-1 doubles its size.
    codegen: { removeWhitespace: false, asciiOnly: true },
  },
  comments: false,
  // Without a `sourceMappingURL` comment, Node.js does not load the maps, even in a process with `--enable-source-maps`.
  sourcemap: 'hidden',
  sourcemapExcludeSources: true,
  sourcemapPathTransform: (source: string, map: string) => relative(ROOT, resolve(dirname(map), source)),
} as const;
