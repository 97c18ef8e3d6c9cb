/** The output of `etcdctl get --prefix '' -w json`: `{"header": …, "kvs": [{"key": base64, "value": base64, …}, …], "count": n}`. */
import { prepend, splitArray, type Unreadable } from '@holdfast/import';
import { decodeUtf8 } from '@holdfast/io';
import { findJsonProblem } from '@holdfast/json';
import { UsageError } from '../usage-error.ts';
import type { Numbered } from './import-rows.ts';
import { decodeBase64, RowError } from './json-row.ts';

/** The header has four numbers. In characters. */
const HEAD_CHARS = 4096;
const HEAD = /^\s*\{\s*"header"\s*:\s*\{[^{}]*\}\s*(?:,\s*"kvs"\s*:\s*(?=\[)|(?<end>\})\s*$)/;
const NOT_A_DUMP = 'this is not the output of etcdctl get with -w json';

/**
 * The keys of a dump, each with its position as its line. Those with a lease are left out, because they would become permanent.
 *
 * @throws UsageError when the input is no dump, or only a part of one
 */
export async function* readEtcdDump(
  chunks: AsyncGenerator<string>,
  onLeased: () => void,
): AsyncGenerator<Numbered | Unreadable> {
  let head = '';
  for (let next; head.length < HEAD_CHARS && (next = await chunks.next()).done !== true;) head += next.value;
  const found = HEAD.exec(head.slice(0, HEAD_CHARS));
  if (found === null) throw new UsageError(NOT_A_DUMP);
  if (found.groups?.['end'] !== undefined) return;
  let [line, tail] = [0, ''];
  const keepTail = (char: string): void => {
    if ((tail += char).length > HEAD_CHARS) throw new UsageError(NOT_A_DUMP);
  };
  for await (const record of splitArray(prepend(head.slice(found[0].length), chunks), keepTail)) {
    line++;
    const row = 'reason' in record ? { ...record, line } : toRow(record.text, line);
    if (row === undefined) onLeased();
    else yield row;
  }
  if (tail.includes('"more":true'))
    throw new UsageError('the dump has only a part of the keys: run etcdctl get without --limit');
  if (!/^(?:,"\w+":\w+)*\}$/.test(tail)) throw new UsageError(NOT_A_DUMP);
}

/** Undefined for a key with a lease. */
function toRow(text: string, line: number): Numbered | Unreadable | undefined {
  try {
    // Empty values and zeros are omitted.
    const { key, value = '', lease = 0 } = (JSON.parse(text) ?? {}) as Readonly<Record<string, unknown>>;
    if (Number(lease) !== 0) return undefined;
    const bytes = decodeBase64('value', value);
    return { line, entry: { key: decodeBase64('key', key), bytes, contentType: chooseContentType(bytes) } };
  } catch (error) {
    return { line, reason: error instanceof RowError ? error.message : 'it is not valid JSON' };
  }
}

/** Values of etcd have no type. Their bytes are kept, and objects and arrays become visible to queries. */
function chooseContentType(bytes: Buffer): string {
  const text = decodeUtf8(bytes);
  if (text === undefined || text.includes('\0')) return 'application/octet-stream';
  return /^\s*[[{]/.test(text) && findJsonProblem(bytes) === undefined
    ? 'application/json'
    : 'text/plain; charset=utf-8';
}
