/** The documents of a file, by the rules of `holdfast import`. */
import {
  type Column,
  type CsvOptions,
  detectImportFormat,
  InputError,
  type JsonRecord,
  type KeyedDocument,
  type KeyRule,
  readCsvRecords,
  readJsonRecords,
  refuseExtendedJson,
  toDocuments,
  type Unreadable,
} from '@holdfast/import';
import { decodeFileChunks } from '@holdfast/io';
import type { KeySchema } from '@holdfast/schema';
import { findItemKey } from '../data/table-key.ts';

const CHUNK_BYTES = 128 * 1024;
/** The search for repeated keys keeps all keys in the memory of the tab. */
const FILE_BYTES_MAX = 256 * 1024 * 1024;

/** One reading of a file from its start. */
export interface Pass {
  readonly file: File;
  readonly encoding: string | undefined;
  readonly signal: AbortSignal;
  /** Gets the share of the file that has been read. */
  readonly onProgress?: (share: number) => void;
}

/** How the records of a file become rows. */
export interface ImportPlan {
  /** Of CSV. */
  readonly csv: { readonly columns: readonly Column[]; readonly options: CsvOptions } | undefined;
  /** In a table of DynamoDB, the keys follow from its key attributes. */
  readonly key: KeyRule | { readonly table: KeySchema };
}

export function isCsv({ name }: File): boolean {
  return detectImportFormat(name) === 'csv';
}

/** @throws InputError, EncodingError */
export function readText(pass: Pass): AsyncIterable<string> {
  const advice = 'choose its encoding with the setting “Encoding”';
  return decodeFileChunks(readBytes(pass), pass.file.name, { encoding: pass.encoding, advice });
}

/** The bytes of a file, decompressed if they begin like gzip. @throws InputError */
async function* readBytes({ file, signal, onProgress }: Pass): AsyncGenerator<Uint8Array> {
  let [offset, size] = [0, 0];
  const stored = new ReadableStream<Uint8Array<ArrayBuffer>>({
    async pull(controller) {
      if (offset >= file.size) return controller.close();
      onProgress?.(Math.min(1, (offset + CHUNK_BYTES) / file.size));
      controller.enqueue(new Uint8Array(await file.slice(offset, (offset += CHUNK_BYTES)).arrayBuffer()));
    },
  });
  const isGzip = new Uint8Array(await file.slice(0, 2).arrayBuffer()).join() === '31,139';
  const reader = (isGzip ? stored.pipeThrough(new DecompressionStream('gzip')) : stored).getReader();
  const fail = (error: unknown): never => {
    throw isGzip && error instanceof TypeError
      ? new InputError(
          'the file is damaged or incomplete gzip, or has several members, which only holdfast import reads',
        )
      : error;
  };
  for (let next; !(next = await reader.read().catch(fail)).done;) {
    signal.throwIfAborted();
    size += next.value.length;
    if (Math.max(size, file.size) > FILE_BYTES_MAX)
      throw new InputError('the console imports at most 256 MiB; use holdfast import for larger files');
    yield next.value;
  }
}

export function readRecords(pass: Pass, csv: ImportPlan['csv']): AsyncIterable<JsonRecord | Unreadable> {
  const input = readText(pass);
  return csv === undefined
    ? refuseExtendedJson(readJsonRecords(input), 'Use holdfast import --format mongodb')
    : readCsvRecords(input, csv.columns, csv.options);
}

export async function* readDocuments(
  pass: Pass,
  { csv, key }: ImportPlan,
): AsyncGenerator<KeyedDocument | Unreadable> {
  if (!('table' in key)) return yield* toDocuments(readRecords(pass, csv), key);
  for await (const record of toDocuments(readRecords(pass, csv), { prefix: '' })) {
    const found = 'reason' in record ? record.reason : findItemKey(key.table, record.text);
    if (typeof found !== 'string')
      yield { line: record.line, reason: `${found.pointer} ${found.message}`.trim() };
    else yield 'reason' in record ? record : { ...record, key: found };
  }
}

/** Reads the file without writing. @throws InputError if it has a key twice, or cannot be read to its end */
export async function checkKeys(pass: Pass, plan: ImportPlan): Promise<void> {
  const lines = new Map<string, number>();
  for await (const record of readDocuments(pass, plan)) {
    if ('reason' in record) continue;
    const { line, key } = record;
    const earlier = lines.get(key);
    if (earlier !== undefined)
      throw new InputError(
        `line ${line}: its key ${JSON.stringify(key)} is that of line ${earlier}. Choose other key fields, or let the last record win`,
      );
    lines.set(key, line);
  }
}
