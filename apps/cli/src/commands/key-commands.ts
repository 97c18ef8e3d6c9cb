import { createReadStream } from 'node:fs';
import { randomUUID } from 'node:crypto';
import { readRevisionAt, VALUE_BYTES_MAX } from '@holdfast/client';
import { decodeFile } from '@holdfast/io';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { ClusterError } from '../cluster-error.ts';
import { connectionOptions, type ConnectionOptions } from '../connection.ts';
import { moment } from '../moment.ts';
import type { Output } from '../output.ts';
import { jsonRow, keyField, keyMember, valueLine } from '../rows/json-row.ts';
import { ClientStore } from '../store/client-store.ts';
import { READ_LEVELS, SCAN_LEVELS, type ReadLevel } from '../store/store.ts';
import { STANDARD_INPUT, standardInput } from '../standard-input.ts';
import { nonEmpty, duration, UsageError, wholeNumber } from '../usage-error.ts';

interface KeyOptions extends ConnectionOptions {
  readonly keyspace: string;
}
export interface ReadOptions {
  readonly consistency?: ReadLevel;
  readonly revision?: number;
}
interface WriteOptions extends KeyOptions {
  readonly ifRevision?: number;
  readonly ifAbsent?: boolean;
  readonly where?: string;
  readonly idempotencyKey?: string;
}
interface ScanOptions extends KeyOptions, ReadOptions {
  readonly prefix?: string;
  readonly start?: string;
  readonly end?: string;
  readonly reverse?: boolean;
  readonly keysOnly?: boolean;
  readonly limit?: number;
}

const TEXT_TYPE = 'text/plain; charset=utf-8';
const revision = wholeNumber(1, Number.MAX_SAFE_INTEGER);

/** `get`, `put`, `patch`, `del`, `incr` and `scan`. */
export function addKeyCommands(program: Command, output: Output): void {
  reads(keys(program.command('get')).argument('<key>', 'the key'))
    .description('print the value of a key')
    .action(async (key: string, options: KeyOptions & ReadOptions) => {
      await using store = await ClientStore.open(options);
      const value = await store.get(options.keyspace, Buffer.from(key), options);
      if (value === undefined) throw keyNotFound();
      if (options.json === true) output.json(jsonRow({ key: Buffer.from(key), ...value }));
      else output.bytes(value.bytes);
    });

  writes(keys(program.command('put')).argument('<key>', 'the key'))
    .argument('[value]', 'the value as text; without it and without --file, standard input')
    .option('-f, --file <file>', 'the value is what this file holds')
    .option('--content-type <type>', `media type of the value (default: ${TEXT_TYPE})`)
    .option('--ttl <time>', 'the value ends after this long: 30s, 15m, 2h, 7d', timeToLive)
    .description('write a value')
    .action(
      async (
        key: string,
        value: string | undefined,
        options: WriteOptions & {
          readonly file?: string;
          readonly contentType?: string;
          readonly ttl?: number;
        },
      ) => {
        const { keyspace, file, ttl: ttlMs, contentType = TEXT_TYPE } = options;
        if (value !== undefined && file !== undefined) throw new UsageError('give either a value or --file');
        const bytes =
          value === undefined
            ? await readValue(file === undefined ? standardInput() : createReadStream(file))
            : Buffer.from(value);
        await using store = await ClientStore.open(options);
        const written = await store.put(keyspace, Buffer.from(key), bytes, {
          ...options,
          contentType,
          ttlMs,
        });
        printRevision(output, options, { key, revision: written });
        if (options.contentType === undefined && isDocument(bytes))
          output.note(
            'The value was stored as text. For queries and indexes to see its fields, add --content-type application/json.',
          );
      },
    );

  writes(keys(program.command('patch')).argument('<key>', 'the key of a JSON document'))
    .argument(
      '[patch]',
      'an object to merge, or an array of JSON Patch operations; without it, standard input',
    )
    .option('--create', 'begin with an empty object if the key has no value')
    .option('--ttl <time>', 'the value ends after this long (default: it keeps its expiry)', timeToLive)
    .description('change a part of a document, and print the result')
    .action(
      async (
        key: string,
        patch: string | undefined,
        options: WriteOptions & { readonly create?: boolean; readonly ttl?: number },
      ) => {
        const text = patch ?? decodeFile(await readValue(standardInput()), STANDARD_INPUT);
        if (!/^\s*[[{]/.test(text))
          throw new UsageError('a patch is a JSON object or array: use put to replace a document');
        await using store = await ClientStore.open(options);
        const value = await store.patch(options.keyspace, Buffer.from(key), Buffer.from(text), {
          ...options,
          ttlMs: options.ttl,
        });
        if (options.json === true) output.json(jsonRow({ key: Buffer.from(key), ...value }));
        else output.line(valueLine(value.bytes, value.contentType));
      },
    );

  writes(keys(program.command('del')).alias('delete').argument('<key>', 'the key'))
    .description('remove a key')
    .action(async (key: string, options: WriteOptions) => {
      await using store = await ClientStore.open(options);
      printRevision(output, options, {
        key,
        revision: await store.delete(options.keyspace, Buffer.from(key), options),
      });
    });

  keys(program.command('incr'))
    .argument('<key>', 'the key of a counter')
    .argument('[delta]', 'what is added', wholeNumber(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER), 1)
    .option(
      '--idempotency-key <key>',
      'count once, however often this is sent; a new one with the value "new"',
      nonEmpty,
    )
    .option('--ttl <time>', 'delete the counter this long after its creation: 500ms, 90s, 15m', timeToLive)
    .description('add to a counter; -- before a negative number')
    .action(
      async (
        key: string,
        delta: number,
        options: KeyOptions & { readonly idempotencyKey?: string; readonly ttl?: number },
      ) => {
        const idempotencyKey = options.idempotencyKey === 'new' ? randomUUID() : options.idempotencyKey;
        await using store = await ClientStore.open(options);
        const { keyspace, ttl: ttlMs } = options;
        const counted = await store.increment(keyspace, Buffer.from(key), delta, { idempotencyKey, ttlMs });
        if (options.json === true) output.json({ key, ...counted });
        else output.line(String(counted.value));
      },
    );

  reads(keys(program.command('scan')), SCAN_LEVELS)
    .argument('[prefix]', 'only keys that begin with this')
    .option('--start <key>', 'first key')
    .option('--end <key>', 'key behind the last')
    .option('--reverse', 'from the last key to the first')
    .option('--keys-only', 'without values')
    .option('-n, --limit <rows>', 'rows at most', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .description('print keys and values in order, one a line; with --json, one object a line')
    .action(async (prefix: string | undefined, options: ScanOptions) => {
      await using store = await ClientStore.open(options);
      const { keyspace, start, end } = options;
      const bounds = {
        prefix: readValueBytes(prefix),
        start: readValueBytes(start),
        end: readValueBytes(end),
      };
      for await (const row of store.scan(keyspace, { ...options, ...bounds })) {
        const { keysOnly = false } = options;
        if (options.json === true)
          output.json(keysOnly ? { ...keyMember(row.key), revision: row.revision } : jsonRow(row));
        else if (keysOnly) output.line(keyField(row.key));
        else output.line(`${keyField(row.key)}\t${valueLine(row.bytes, row.contentType)}`);
      }
    });
}

/** @throws UsageError beyond the size of a value, so that an endless input ends */
export async function readValue(input: AsyncIterable<Buffer>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of input) {
    bytes += chunk.length;
    if (bytes > VALUE_BYTES_MAX) throw new UsageError(`a value has at most ${VALUE_BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** A value with a time to live of 0 would not expire at all. */
function timeToLive(text: string): number {
  const ms = duration(text);
  if (ms === 0) throw new InvalidArgumentError('at least 1ms.');
  return ms;
}

/** Whether the bytes are a JSON object or array. */
function isDocument(bytes: Buffer): boolean {
  try {
    const value: unknown = JSON.parse(bytes.toString());
    return typeof value === 'object' && value !== null;
  } catch {
    return false;
  }
}

function keys(command: Command): Command {
  return connectionOptions(command).option('-k, --keyspace <name>', 'keyspace', 'default');
}

export function reads(command: Command, levels: readonly ReadLevel[] = READ_LEVELS): Command {
  return command
    .addOption(new Option('--consistency <level>', 'read level').choices(levels))
    .option('--revision <revision>', 'as it was at this revision', revision)
    .addOption(
      new Option('--at <time>', 'as it was at this time, for example 2026-12-24T18:00:00Z or "2m ago"')
        .argParser(revisionAtTime)
        .conflicts('revision'),
    )
    .hook('preAction', (parsed) => {
      const { at } = parsed.opts<{ readonly at?: number }>();
      if (at !== undefined) parsed.setOptionValue('revision', at);
    });
}

function revisionAtTime(text: string): number {
  const given = moment(text);
  return readRevisionAt('atMs' in given ? given.atMs : Date.now() - given.agoMs);
}

function writes(command: Command): Command {
  return command
    .option(
      '--if-revision <revision>',
      'only if this is the current revision; 0: only if the key has no value',
      wholeNumber(0, Number.MAX_SAFE_INTEGER),
    )
    .addOption(new Option('--if-absent', 'only if the key has no value').conflicts('ifRevision'))
    .option('--where <condition>', 'only if this is true for the document: "stock >= 1"')
    .option('--idempotency-key <key>', 'apply once, however often this is sent', nonEmpty);
}

function printRevision(
  output: Output,
  { json }: KeyOptions,
  result: { readonly key: string; readonly revision: number },
): void {
  if (json === true) output.json(result);
  else output.line(`revision ${result.revision}`);
}

function keyNotFound(): ClusterError {
  return new ClusterError({
    status: 404,
    code: 'HF_KEY_NOT_FOUND',
    title: 'Key not found',
    outcome: 'not_applied',
  });
}

function readValueBytes(text: string | undefined): Buffer | undefined {
  return text === undefined ? undefined : Buffer.from(text);
}
