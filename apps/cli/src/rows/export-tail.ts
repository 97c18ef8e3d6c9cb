import { closeSync, createReadStream, openSync, readSync, statSync } from 'node:fs';
import { Readable } from 'node:stream';
import type { Format } from '@holdfast/import';
import { decodeFileChunks } from '@holdfast/io';
import { UsageError } from '../usage-error.ts';
import { createRowCsvWriter, readEntries } from './row-format.ts';

/** The position from which an export continues. Its last key is written again, because it can have more values than the file has. */
export interface ExportTail {
  /** The key of the last complete row; undefined when there is none. */
  readonly key: Buffer | undefined;
  /** Length of the file before the first row of that key, in bytes. */
  readonly bytes: number;
}

const PIECE_BYTES = 64 * 1024;

/** Finds the last key of an interrupted export. @throws UsageError. */
export async function readTail(path: string, format: Format, isRaw = false): Promise<ExportTail> {
  return format === 'csv' ? tailOfCsv(path, isRaw) : tailOfLines(path);
}

/** Every line break ends a row, so reading the end of the file is sufficient. */
async function tailOfLines(path: string): Promise<ExportTail> {
  let tail: ExportTail = { key: undefined, bytes: 0 };
  for (const { line, start } of readLinesBackwards(path)) {
    for await (const key of readKeys('ndjson', line)) {
      if (tail.key?.equals(key) === false) return tail;
      tail = { key, bytes: start };
    }
  }
  return tail;
}

/** Quoted fields can contain line breaks, so the whole file must be read. */
async function tailOfCsv(path: string, isRaw: boolean): Promise<ExportTail> {
  const pieces: Buffer[] = [];
  for await (const piece of createReadStream(path) as AsyncIterable<Buffer>) pieces.push(piece);
  const whole = Buffer.concat(pieces);
  const ends = endsOfRecords(whole);
  const last = ends.at(-1) ?? 0;
  if (last < Buffer.byteLength(createRowCsvWriter(true).formatHeader())) return { key: undefined, bytes: 0 };
  // Only the byte order mark tells whether the keys have apostrophes.
  if (whole.toString('utf8', 0, 3).startsWith('\uFEFF') === isRaw)
    throw new UsageError(
      `${path} was written ${isRaw ? 'without' : 'with'} --raw, and must be resumed likewise`,
    );
  let tail: ExportTail = { key: undefined, bytes: last };
  let rows = 0;
  for await (const key of readKeys('csv', whole.subarray(0, last), !isRaw)) {
    if (tail.key?.equals(key) !== true) tail = { key, bytes: ends[rows] };
    rows++;
  }
  // The positions would belong to other rows.
  if (rows !== ends.length - 1)
    throw new UsageError(`${path} has empty lines or other line ends than an export`);
  return tail;
}

async function* readKeys(format: Format, text: Buffer, unescapeFormulas = false): AsyncGenerator<Buffer> {
  for await (const row of readEntries(format, decodeFileChunks(Readable.from([text]), 'the export'), {
    unescapeFormulas,
  })) {
    if ('reason' in row) throw new UsageError(`one of the last lines is no row: ${row.reason}`);
    yield row.entry.key;
  }
}

/** The complete lines of a file with their positions, from the last to the first. */
function* readLinesBackwards(path: string): Generator<{ readonly line: Buffer; readonly start: number }> {
  const file = openSync(path, 'r');
  try {
    let rest = Buffer.alloc(0);
    for (let at = statSync(path).size; at > 0;) {
      const length = Math.min(PIECE_BYTES, at);
      at -= length;
      const piece = Buffer.alloc(length);
      readSync(file, piece, 0, length, at);
      rest = Buffer.concat([piece, rest]);
      for (let end = rest.lastIndexOf('\n'); end >= 0; end = rest.length - 1) {
        const start = rest.subarray(0, end).lastIndexOf('\n') + 1;
        if (start === 0 && at > 0) break;
        yield { line: rest.subarray(start, end), start: at + start };
        rest = rest.subarray(0, start);
      }
    }
  } finally {
    closeSync(file);
  }
}

/** The positions after line breaks outside of quotes. */
function endsOfRecords(bytes: Buffer): number[] {
  const ends: number[] = [];
  let quoted = false;
  for (const [i, byte] of bytes.entries()) {
    if (byte === 0x22) quoted = !quoted;
    else if (byte === 0x0a && !quoted) ends.push(i + 1);
  }
  return ends;
}
