/** What all formats share. */

/** A file cannot be read to its end, or the options do not fit it. */
export class InputError extends Error {
  override readonly name = 'InputError';
}

/** A record of the input that cannot be written. */
export interface Unreadable {
  readonly line: number;
  readonly reason: string;
}

export const FORMATS = ['ndjson', 'json', 'csv'] as const;
export type Format = (typeof FORMATS)[number];

/** The format for the extension of a file, also before `.gz`; default: NDJSON. */
export function detectFormat(path: string): Format {
  return FORMATS.find((format) => path.toLowerCase().replace(/\.gz$/, '').endsWith(`.${format}`)) ?? 'ndjson';
}

/** Like {@link detectFormat}, with the extensions of files with tabs, which exports do not write. */
export function detectImportFormat(path: string): Format {
  return /\.(?:tsv|tab|txt)(?:\.gz)?$/i.test(path) ? 'csv' : detectFormat(path);
}

export async function* prepend<T>(first: T, rest: AsyncIterable<T>): AsyncGenerator<T> {
  yield first;
  yield* rest;
}
