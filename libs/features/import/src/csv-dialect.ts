import { InputError, validUtf8 } from './input.ts';
import { concatBytes } from '@holdfast/io';

/** The delimiters that are detected. */
const DELIMITERS = [',', ';', '\t', '|'];
/** Detection looks at so many characters. */
const SAMPLE_CHARS = 64 * 1024;

/** How a file of CSV is written. */
export interface CsvDialect {
  /** One character. Default: that of a first line such as `sep=;`, or else a comma, semicolon, tab or `|`, as in the header. */
  readonly delimiter?: string | undefined;
  /** A label of the WHATWG Encoding Standard, such as `windows-1252`. A byte order mark overrides it. Default UTF-8. */
  readonly encoding?: string | undefined;
}

interface Layout {
  readonly delimiter: string;
  /** The length of a first line such as `sep=;`, by which programs tell Excel the delimiter. */
  readonly preambleChars: number;
}

/** The text of a file in chunks, without its byte order mark. @throws InputError */
export async function* decodeText(
  input: AsyncIterable<Uint8Array>,
  encoding = 'utf-8',
): AsyncGenerator<string> {
  const chunks = withLongFirstChunk(input);
  try {
    const head = (await chunks.next()).value ?? new Uint8Array();
    const decoder = createDecoder(readByteOrderMark(head) ?? encoding);
    const all = prepend(head, chunks);
    const advice = '; name the encoding of the file, such as --encoding windows-1252';
    const decode = (chunk?: Uint8Array): string => {
      try {
        return decoder.decode(chunk, { stream: chunk !== undefined });
      } catch {
        throw new InputError(`the file is not valid ${decoder.encoding}${advice}`);
      }
    };
    for await (const chunk of decoder.encoding === 'utf-8' ? validUtf8(all, advice) : all)
      yield decode(chunk);
    yield decode();
  } finally {
    await chunks.return(undefined);
  }
}

export async function* prepend<T>(first: T, rest: AsyncIterable<T>): AsyncGenerator<T> {
  yield first;
  yield* rest;
}

/** The first chunk is long enough for any byte order mark, unless the whole input is shorter. */
async function* withLongFirstChunk(input: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, undefined> {
  let head: Uint8Array = new Uint8Array();
  for await (const chunk of input) {
    if (head.length >= 3) yield chunk;
    else if ((head = concatBytes([head, chunk])).length >= 3) yield head;
  }
  if (head.length < 3) yield head;
}

function readByteOrderMark([a, b, c]: Uint8Array): string | undefined {
  if (a === 0xff && b === 0xfe) return 'utf-16le';
  if (a === 0xfe && b === 0xff) return 'utf-16be';
  return a === 0xef && b === 0xbb && c === 0xbf ? 'utf-8' : undefined;
}

function createDecoder(encoding: string): InstanceType<typeof TextDecoder> {
  try {
    return new TextDecoder(encoding, { fatal: true });
  } catch {
    throw new InputError(
      `the encoding ${JSON.stringify(encoding)} is unknown; examples are windows-1252, macintosh and shift_jis`,
    );
  }
}

/**
 * Finds the delimiter in the beginning of a file. If the header has several, the one wins that gives the most records as many fields
 * as the header. The result does not depend on the sizes of the chunks.
 *
 * @param isWhole the file ends after `text`
 * @returns undefined if more text is needed
 * @throws InputError if two delimiters fit equally well
 */
export function detectLayout(text: string, isWhole: boolean, given: string | undefined): Layout | undefined {
  if (given !== undefined && !/^[^"\r\n]$/u.test(given))
    throw new InputError('the delimiter must be one character other than a quote or a line break');
  const isEnough = isWhole || text.length >= SAMPLE_CHARS;
  const unquoted = text.slice(0, SAMPLE_CHARS).replaceAll(/"[^"]*"?/g, '_');
  const [header = '', ...records] = unquoted.split(/[\r\n]+/).filter((line) => line !== '');
  if (records.length === 0 && !isEnough) return undefined;
  const preamble = /^("?)sep=([^"\r\n])\1(?:\r\n?|\n)/i.exec(text);
  if (preamble !== null) return { delimiter: given ?? preamble[2], preambleChars: preamble[0].length };
  if (header.includes('\0'))
    throw new InputError(
      'the header has a zero byte; if the file is text, name its encoding, such as --encoding utf-16le',
    );
  const candidates = given === undefined ? DELIMITERS.filter((one) => header.includes(one)) : [given];
  if (candidates.length <= 1) return { delimiter: candidates.at(0) ?? ',', preambleChars: 0 };
  if (!isEnough) return undefined;
  // The last record of a sample can be cut off.
  if (text.length >= SAMPLE_CHARS) records.pop();
  const [best, second] = candidates
    .map((delimiter) => {
      const fields = header.split(delimiter).length;
      return { delimiter, fitting: records.filter((line) => line.split(delimiter).length === fields).length };
    })
    .sort((a, b) => b.fitting - a.fitting);
  if (best.fitting > second.fitting) return { delimiter: best.delimiter, preambleChars: 0 };
  throw new InputError(
    `the delimiter could be ${JSON.stringify(best.delimiter)} or ${JSON.stringify(second.delimiter)}; choose it with --delimiter`,
  );
}
