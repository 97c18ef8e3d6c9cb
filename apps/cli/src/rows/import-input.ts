import { createReadStream, createWriteStream, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip, type Gunzip } from 'node:zlib';
import { decodeFileChunks } from '@holdfast/io';
import { STANDARD_INPUT, standardInput } from '../standard-input.ts';
import { UsageError } from '../usage-error.ts';

export const STANDARD_STREAM = '-';
/** Names of open descriptors. Even if one stands for a regular file, no progress can be stored beside it. */
const DESCRIPTOR_PATH = /^\/(?:dev\/std(?:in|out|err)|(?:dev|proc\/\w+)\/fd\/\d+)$/;
const GZIP_MAGIC = Buffer.of(0x1f, 0x8b);

export function isRegularFile(path: string): boolean {
  return path !== STANDARD_STREAM && statSync(path).isFile() && !DESCRIPTOR_PATH.test(path);
}

/** The text of an import: files of lines one after the other, or a stream. Each is decompressed if it begins like gzip. */
export class ImportInput implements Disposable {
  /** Of the current pass, before decompression. */
  bytesRead = 0;
  #paths: readonly string[];
  readonly #names: readonly string[];
  readonly #encoding: string | undefined;
  #source: Readable | undefined;
  #folder: string | undefined;

  constructor(paths: readonly string[], encoding?: string) {
    this.#paths = paths;
    this.#names = paths.map((path) => (path === STANDARD_STREAM ? STANDARD_INPUT : path));
    this.#encoding = encoding;
  }

  /** Whether it can be read more than once. */
  get isRepeatable(): boolean {
    return this.#paths.every(isRegularFile);
  }

  /** In bytes; 0 for a stream. */
  get size(): number {
    return this.isRepeatable ? this.#paths.reduce((sum, path) => sum + statSync(path).size, 0) : 0;
  }

  /** Copies a stream into a temporary file, so that it can be read more than once. */
  async makeRepeatable(): Promise<void> {
    if (this.isRepeatable) return;
    this.#folder = mkdtempSync(join(tmpdir(), 'holdfast-import-'));
    const copy = join(this.#folder, 'input');
    await pipeline(this.#read(this.#paths[0]), createWriteStream(copy));
    this.#paths = [copy];
  }

  /** Begins a pass. @throws UsageError if compressed data are damaged, EncodingError */
  async *open(): AsyncGenerator<string> {
    this.bytesRead = 0;
    let last = '\n';
    for (const [i, path] of this.#paths.entries()) {
      // The last line of a file can lack its end.
      if (!last.endsWith('\n')) yield (last = '\n');
      const bytes = decompress(this.#read(path), this.#names[i]);
      for await (last of decodeFileChunks(bytes, this.#names[i], { encoding: this.#encoding })) yield last;
    }
  }

  [Symbol.dispose](): void {
    this.#source?.destroy();
    if (this.#folder !== undefined) rmSync(this.#folder, { recursive: true, force: true });
  }

  async *#read(path: string): AsyncGenerator<Buffer> {
    this.#source?.destroy();
    this.#source = path === STANDARD_STREAM ? standardInput() : createReadStream(path);
    for await (const chunk of this.#source as AsyncIterable<Buffer>) {
      this.bytesRead += chunk.length;
      yield chunk;
    }
  }
}

/** The bytes of a file, decompressed if they begin like gzip. @throws UsageError */
export async function* decompress(chunks: AsyncGenerator<Buffer>, path: string): AsyncGenerator<Uint8Array> {
  let head = Buffer.alloc(0);
  for (let next; head.length < GZIP_MAGIC.length && (next = await chunks.next()).done !== true;)
    head = Buffer.concat([head, next.value]);
  async function* all(): AsyncGenerator<Buffer> {
    yield head;
    yield* chunks;
  }
  if (!head.subarray(0, GZIP_MAGIC.length).equals(GZIP_MAGIC)) return yield* all();
  const damaged = (reason: string): UsageError =>
    new UsageError(`${path} is damaged or incomplete gzip: ${reason}`);
  const gunzip = createGunzip();
  const feeding = feed(gunzip, all());
  feeding.catch((error: unknown) => gunzip.destroy(error as Error));
  try {
    yield* gunzip as AsyncIterable<Buffer>;
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException;
    throw code.startsWith('Z_') ? damaged(message) : error;
  }
  if (!(await feeding)) throw damaged('data follow the zeros after its end');
}

/**
 * Writes one chunk at a time, because zlib takes a zero after a member for the end, and silently ignores the rest.
 *
 * @returns whether all that zlib has ignored is zeros
 */
async function feed(gunzip: Gunzip, chunks: AsyncIterable<Buffer>): Promise<boolean> {
  let offset = 0;
  for await (const chunk of chunks) {
    if (gunzip.bytesWritten === offset) await new Promise((resolve) => gunzip.write(chunk, resolve));
    if (chunk.subarray(Math.max(0, gunzip.bytesWritten - offset)).some((byte) => byte !== 0)) {
      gunzip.end();
      return false;
    }
    offset += chunk.length;
  }
  gunzip.end();
  return true;
}
