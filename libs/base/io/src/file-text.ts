/** The text of the files that users hand over. A byte order mark or an option selects the encoding, and no byte is replaced. */
import { concatBytes } from './bytes.ts';
import { decodeUtf8 } from './text.ts';

interface Decoder {
  readonly encoding: string;
  decode(bytes: Uint8Array, options: { stream: boolean }): string;
}
declare const TextDecoder: { new (label: string, options: { fatal: boolean; ignoreBOM: boolean }): Decoder };

interface EncodingOptions {
  /** How the user names an encoding, for the error. Default: with `--encoding`. */
  readonly advice?: string;
  /** A label of the WHATWG Encoding Standard, such as `windows-1252`. A byte order mark overrides it. Default: UTF-8. */
  readonly encoding?: string | undefined;
}

const MARK_BYTES_MAX = 3;

/** A file is not text in its encoding. The message names the file, the line and the remedy. */
export class EncodingError extends Error {
  override readonly name = 'EncodingError';
}

/** The text of a file in UTF-8, or in UTF-16 with a byte order mark, without that mark. @throws EncodingError */
export function decodeFile(bytes: Uint8Array, name: string): string {
  return [...new FileDecoder(bytes, name, undefined).decode(bytes, true)].join('');
}

/**
 * Like {@link decodeFile}, for a stream. No chunk of the result is empty.
 *
 * @param options those of a command that has `--encoding`
 * @throws EncodingError after the text before the invalid bytes
 */
export async function* decodeFileChunks(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
  options?: EncodingOptions,
): AsyncGenerator<string> {
  let head: Uint8Array = new Uint8Array();
  let decoder: FileDecoder | undefined;
  for await (const chunk of chunks) {
    if (decoder !== undefined) yield* decoder.decode(chunk, false);
    else if ((head = concatBytes([head, chunk])).length >= MARK_BYTES_MAX)
      yield* (decoder = new FileDecoder(head, name, options)).decode(head, false);
  }
  yield* decoder?.decode(new Uint8Array(), true) ?? new FileDecoder(head, name, options).decode(head, true);
}

class FileDecoder {
  readonly #decoder: Decoder;
  /** One chunk behind, because a decoder that has failed tells neither its position nor its state. */
  readonly #follower: Decoder;
  readonly #name: string;
  readonly #advice: string;
  #line = 1;
  /** The text is UTF-8, and the decoders hold no part of a character and expect no byte order mark. */
  #isBetweenCharacters: boolean;

  constructor(head: Uint8Array, name: string, options: EncodingOptions | undefined) {
    const marked = readByteOrderMark(head);
    const settings = { fatal: true, ignoreBOM: marked === undefined };
    const label = marked ?? options?.encoding ?? 'utf-8';
    const advice =
      options === undefined
        ? 'save the file as UTF-8'
        : (options.advice ??
          'name the encoding of the file, such as --encoding windows-1252 or --encoding utf-16le');
    try {
      this.#decoder = new TextDecoder(label, settings);
    } catch {
      throw new EncodingError(`the encoding ${JSON.stringify(label)} is unknown; ${advice}`);
    }
    this.#follower = new TextDecoder(label, settings);
    this.#isBetweenCharacters = marked === undefined && this.#decoder.encoding === 'utf-8';
    this.#name = name;
    this.#advice = advice;
  }

  *decode(bytes: Uint8Array, isLast: boolean): Generator<string> {
    // Whole characters of UTF-8 leave the decoders as they are. Decoding them directly is faster, and gives one byte for each of ASCII.
    const direct = this.#isBetweenCharacters && !isLast ? decodeUtf8(bytes) : undefined;
    const whole = direct ?? attempt(this.#decoder, bytes, isLast);
    if (bytes.length > 0)
      this.#isBetweenCharacters = this.#decoder.encoding === 'utf-8' && bytes[bytes.length - 1] < 0x80;
    const text = whole ?? this.#decodeValidStart(bytes);
    // UTF-16 without its mark can be valid UTF-8, in which no name would be recognized.
    if (this.#line === 1 && /^[^\n]*\0/.test(text)) this.#fail('has a zero byte');
    for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) this.#line++;
    if (text !== '') yield text;
    if (whole === undefined) this.#fail(`is not valid ${this.#decoder.encoding.toUpperCase()}`);
    if (!isLast && direct === undefined) attempt(this.#follower, bytes, false);
  }

  #decodeValidStart(bytes: Uint8Array): string {
    let text = '';
    for (let at = 0; at < bytes.length; at++) {
      const more = attempt(this.#follower, bytes.subarray(at, at + 1), false);
      if (more === undefined) break;
      text += more;
    }
    return text;
  }

  #fail(problem: string): never {
    throw new EncodingError(`${this.#name}: line ${this.#line} ${problem}; ${this.#advice}`);
  }
}

function attempt(decoder: Decoder, bytes: Uint8Array, isLast: boolean): string | undefined {
  try {
    return decoder.decode(bytes, { stream: !isLast });
  } catch {
    return undefined;
  }
}

function readByteOrderMark([a, b, c]: Uint8Array): string | undefined {
  if (a === 0xff && b === 0xfe) return 'utf-16le';
  if (a === 0xfe && b === 0xff) return 'utf-16be';
  return a === 0xef && b === 0xbb && c === 0xbf ? 'utf-8' : undefined;
}
