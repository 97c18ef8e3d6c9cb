/** An export of a table of DynamoDB to S3, in the format `DYNAMODB_JSON`: lines such as `{"Item":{"id":{"S":"a"}}}`. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { JsonRecord, Unreadable } from '@holdfast/import';
import { decodeFile } from '@holdfast/io';
import { parseJson } from '@holdfast/json';
import { findRowKey, type KeyAttribute } from '@holdfast/schema';
import { UsageError } from '../usage-error.ts';
import type { Numbered } from './import-rows.ts';

const MANIFEST = 'manifest-files.json';
const KEY_TYPES = ['S', 'N', 'B'] as const;

/**
 * The data files of the export in a directory, at any depth.
 *
 * @throws UsageError unless it has exactly one export, with all files of its manifest
 */
export function listExportFiles(directory: string): readonly string[] {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) =>
    join(directory, name),
  );
  const manifests = paths.filter((path) => basename(path) === MANIFEST);
  if (manifests.length > 1)
    throw new UsageError(`${directory} has ${manifests.length} exports: name the directory of one`);
  const files =
    manifests.length === 1
      ? readManifest(manifests[0])
      : paths.filter((path) => path.endsWith('.json.gz')).sort();
  const missing = files.find((path) => !existsSync(path));
  if (missing !== undefined) throw new UsageError(`the export is not complete: ${missing} is missing`);
  if (files.length === 0) throw new UsageError(`${directory} has no export of DynamoDB`);
  return files;
}

function readManifest(path: string): readonly string[] {
  const lines = decodeFile(readFileSync(path), path)
    .split('\n')
    .filter((line) => line.trim() !== '');
  try {
    return lines.map((line) =>
      join(dirname(path), 'data', basename((JSON.parse(line) as { dataFileS3Key: string }).dataFileS3Key)),
    );
  } catch {
    throw new UsageError(`${path} is not the manifest of an export`);
  }
}

/**
 * The items of an export, with the documents and the keys that a table stores for them.
 *
 * @param keyNames the partition key, and possibly the sort key
 */
export async function* readItems(
  records: AsyncIterable<JsonRecord | Unreadable>,
  keyNames: readonly string[],
): AsyncGenerator<Numbered | Unreadable> {
  // No other format needs this large library.
  const { DynamoDbError, encodeItem, readItem } = await import('@holdfast/dynamodb');
  const toRow = ({ text, line }: JsonRecord): Numbered | Unreadable => {
    const { Item: attributes } = (parseJson(text) ?? {}) as { readonly Item?: unknown };
    if (attributes === undefined)
      return { line, reason: 'it has no member Item, as the lines of a full export do' };
    const item = readItem(attributes);
    const bytes = Buffer.from(encodeItem(item));
    const toAttribute = (name: string): KeyAttribute => ({
      name,
      type: KEY_TYPES.find((type) => item[name]?.[type] !== undefined) ?? 'S',
    });
    const key = findRowKey(keyNames.map(toAttribute), bytes);
    if (typeof key !== 'string') return { line, reason: `it has no key at ${key.pointer}: ${key.message}` };
    return { line, entry: { key: Buffer.from(key), bytes, contentType: 'application/json' } };
  };
  for await (const record of records) {
    try {
      yield 'reason' in record ? record : toRow(record);
    } catch (error) {
      if (error instanceof DynamoDbError) yield { line: record.line, reason: error.message };
      else if (error instanceof SyntaxError) yield { line: record.line, reason: 'it is not valid JSON' };
      else throw error;
    }
  }
}
