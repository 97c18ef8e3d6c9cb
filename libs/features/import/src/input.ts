/** What all formats share. */
const LINE_FEED = 0x0a;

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

/** Like {@link detectFormat}, with the extension `.tsv`, which exports do not write. */
export function detectImportFormat(path: string): Format {
  return /\.tsv(?:\.gz)?$/i.test(path) ? 'csv' : detectFormat(path);
}

/** Passes on the chunks of valid UTF-8. The parsers would replace invalid bytes, and so merge different keys. */
export async function* validUtf8(input: AsyncIterable<Uint8Array>, advice = ''): AsyncGenerator<Uint8Array> {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let line = 1;
  const check = (bytes?: Uint8Array): void => {
    try {
      decoder.decode(bytes, { stream: bytes !== undefined });
    } catch {
      throw new InputError(`line ${line} is not valid UTF-8${advice}`);
    }
  };
  for await (const chunk of input) {
    for (let start = 0; start < chunk.length;) {
      const next = chunk.indexOf(LINE_FEED, start) + 1;
      check(chunk.subarray(start, next || chunk.length));
      if (next === 0) break;
      line += 1;
      start = next;
    }
    yield chunk;
  }
  check();
}
