/**
 * The messages of KV Connect, the protocol of Deno KV: `proto/schema/datapath.proto` in denoland/denokv, versions 1 to
 * 3. Byte fields of what is read are views.
 */
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { EMPTY_BYTES } from '@holdfast/io';
import { MessageError, MessageReader } from './message-reader.ts';
import { VERSIONSTAMP_BYTES } from './versionstamp.ts';

/** How the bytes of a value are to be read. */
export const ValueEncoding = { v8: 1, u64: 2, bytes: 3 } as const;
export type ValueEncoding = (typeof ValueEncoding)[keyof typeof ValueEncoding];

export interface KvValue {
  readonly encoding: ValueEncoding;
  readonly data: Uint8Array;
}

export interface KvEntry extends KvValue {
  readonly key: Uint8Array;
  readonly versionstamp: Uint8Array;
}

/** Keys `[start, end)`. */
export interface ReadRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  /** Most entries. Fewer mean that the range has no more. */
  readonly limit: number;
  readonly reverse: boolean;
}

export const MutationType = {
  set: 1,
  delete: 2,
  sum: 3,
  // The comments in the schema have these two the wrong way round.
  max: 4,
  min: 5,
  /** The versionstamp of the commit becomes the last part of the key. */
  setVersionstampedKey: 9,
} as const;
export type MutationType = (typeof MutationType)[keyof typeof MutationType];

export interface KvCheck {
  readonly key: Uint8Array;
  /** Empty: the key has no value. */
  readonly versionstamp: Uint8Array;
}

export interface KvMutation {
  readonly type: MutationType;
  readonly key: Uint8Array;
  /** Undefined for a deletion. */
  readonly value: KvValue | undefined;
  /** Milliseconds since 1970 by the clock of the client; 0: never. */
  readonly expiresAtMs: number;
  /** Whether it has limits for the result of a sum. No client sends them. */
  readonly isLimited: boolean;
}

export interface AtomicWrite {
  readonly checks: readonly KvCheck[];
  readonly mutations: readonly KvMutation[];
  /** Number of messages for queues. */
  readonly enqueues: number;
}

export const WriteStatus = { unspecified: 0, success: 1, checkFailure: 2 } as const;
const READ_SUCCESS = 1;
const U64_BYTES = 8;
const { LengthDelimited, Varint } = WireType;

/** Ranges of one read. Deno's own service has the same limits on ranges, checks, mutations and watched keys. */
export const READ_RANGES_MAX = 10;
/** Checks of one write. */
export const CHECKS_MAX = 100;
/** Mutations of one write. */
export const MUTATIONS_MAX = 1000;
/** Keys of one watch. */
export const WATCHED_KEYS_MAX = 10;
/** Fields of a request, including repeated and unknown ones. */
export const REQUEST_FIELDS_MAX = 2048;
/** Fields of a range, check, mutation, value or watched key, including repeated and unknown ones. */
export const PART_FIELDS_MAX = 16;

/** Adds an element to a repeated field. @throws MessageError beyond the limit, so that the rest is not decoded. */
function addLimited<T>(list: T[], element: T, countMax: number, what: string): void {
  if (list.push(element) > countMax) throw new MessageError(`the request has more than ${countMax} ${what}`);
}

/** @throws MessageError */
export function readSnapshotRead(bytes: Uint8Array): readonly ReadRange[] {
  const ranges: ReadRange[] = [];
  for (const message = new MessageReader(bytes, REQUEST_FIELDS_MAX); message.next();) {
    if (message.field === 1) addLimited(ranges, readRange(message.bytes()), READ_RANGES_MAX, 'ranges');
  }
  return ranges;
}

function readRange(bytes: Uint8Array): ReadRange {
  let [start, end, limit, reverse] = [EMPTY_BYTES, EMPTY_BYTES, 0, false];
  for (const message = new MessageReader(bytes, PART_FIELDS_MAX); message.next();) {
    if (message.field === 1) start = message.bytes();
    else if (message.field === 2) end = message.bytes();
    else if (message.field === 3) limit = message.integer();
    else if (message.field === 4) reverse = message.boolean();
  }
  return { start, end, limit, reverse };
}

export function writeSnapshotRead(ranges: readonly ReadRange[]): Uint8Array {
  const writer = new BinaryWriter();
  for (const { start, end, limit, reverse } of ranges) {
    writer.tag(1, LengthDelimited).fork();
    writer.tag(1, LengthDelimited).bytes(start).tag(2, LengthDelimited).bytes(end);
    writer.tag(3, Varint).int32(limit).tag(4, Varint).bool(reverse).join();
  }
  return writer.finish();
}

/** @param isStrong the read included all completed writes */
export function writeSnapshotReadOutput(
  ranges: readonly (readonly KvEntry[])[],
  isStrong: boolean,
): Uint8Array {
  const writer = new BinaryWriter();
  for (const entries of ranges) {
    writer.tag(1, LengthDelimited).fork();
    for (const entry of entries) writeEntry(writer, 1, entry);
    writer.join();
  }
  return writer.tag(4, Varint).bool(isStrong).tag(8, Varint).int32(READ_SUCCESS).finish();
}

/** @throws MessageError also when the server has refused the read */
export function readSnapshotReadOutput(bytes: Uint8Array): readonly (readonly KvEntry[])[] {
  const ranges: KvEntry[][] = [];
  let status: number | undefined;
  let isDisabled = false;
  for (const message = new MessageReader(bytes); message.next();) {
    if (message.field === 1) ranges.push(readEntries(message.bytes()));
    else if (message.field === 2) isDisabled = message.boolean();
    else if (message.field === 8) status = message.integer();
  }
  // Version 2 of the protocol has no status.
  if (isDisabled || (status !== undefined && status !== READ_SUCCESS))
    throw new MessageError('the server does not serve reads now');
  return ranges;
}

function readEntries(bytes: Uint8Array): KvEntry[] {
  const entries: KvEntry[] = [];
  for (const message = new MessageReader(bytes); message.next();) {
    if (message.field === 1) entries.push(readEntry(message.bytes()));
  }
  return entries;
}

function writeEntry(
  writer: BinaryWriter,
  field: number,
  { key, data, encoding, versionstamp }: KvEntry,
): void {
  writer.tag(field, LengthDelimited).fork();
  writer.tag(1, LengthDelimited).bytes(key).tag(2, LengthDelimited).bytes(data);
  writer.tag(3, Varint).int32(encoding).tag(4, LengthDelimited).bytes(versionstamp).join();
}

function readEntry(bytes: Uint8Array): KvEntry {
  let [key, data, versionstamp, encoding] = [EMPTY_BYTES, EMPTY_BYTES, EMPTY_BYTES, 0];
  for (const message = new MessageReader(bytes); message.next();) {
    if (message.field === 1) key = message.bytes();
    else if (message.field === 2) data = message.bytes();
    else if (message.field === 3) encoding = message.integer();
    else if (message.field === 4) versionstamp = message.bytes();
  }
  return { key, data, encoding: toEncoding(encoding), versionstamp };
}

/** @throws MessageError */
export function readAtomicWrite(bytes: Uint8Array): AtomicWrite {
  const checks: KvCheck[] = [];
  const mutations: KvMutation[] = [];
  let enqueues = 0;
  for (const message = new MessageReader(bytes, REQUEST_FIELDS_MAX); message.next();) {
    if (message.field === 1) addLimited(checks, readCheck(message.bytes()), CHECKS_MAX, 'checks');
    else if (message.field === 2)
      addLimited(mutations, readMutation(message.bytes()), MUTATIONS_MAX, 'mutations');
    else if (message.field === 3) enqueues++;
  }
  return { checks, mutations, enqueues };
}

function readCheck(bytes: Uint8Array): KvCheck {
  let [key, versionstamp] = [EMPTY_BYTES, EMPTY_BYTES];
  for (const message = new MessageReader(bytes, PART_FIELDS_MAX); message.next();) {
    if (message.field === 1) key = message.bytes();
    else if (message.field === 2) versionstamp = message.bytes();
  }
  if (versionstamp.length !== 0 && versionstamp.length !== VERSIONSTAMP_BYTES)
    throw new MessageError(`a versionstamp has ${VERSIONSTAMP_BYTES} bytes`);
  return { key, versionstamp };
}

function readMutation(bytes: Uint8Array): KvMutation {
  let [key, type, expiresAtMs, isLimited] = [EMPTY_BYTES, 0, 0, false];
  const value: Uint8Array[] = [];
  for (const message = new MessageReader(bytes, PART_FIELDS_MAX); message.next();) {
    if (message.field === 1) key = message.bytes();
    else if (message.field === 2) value.push(message.bytes());
    else if (message.field === 3) type = message.integer();
    else if (message.field === 4) expiresAtMs = message.integer();
    else if (message.field === 5 || message.field === 6) isLimited ||= message.bytes().length > 0;
  }
  if (!isMutationType(type)) throw new MessageError(`there is no mutation of type ${type}`);
  // Deno sends an empty value with a deletion.
  const needsValue = type !== MutationType.delete;
  return { type, key, value: needsValue ? readValue(value) : undefined, expiresAtMs, isLimited };
}

/** @param parts protobuf merges the occurrences of a field that is a message */
function readValue(parts: readonly Uint8Array[]): KvValue {
  let [data, encoding] = [EMPTY_BYTES, 0];
  for (const bytes of parts) {
    for (const message = new MessageReader(bytes, PART_FIELDS_MAX); message.next();) {
      if (message.field === 1) data = message.bytes();
      else if (message.field === 2) encoding = message.integer();
    }
  }
  if (encoding === ValueEncoding.u64 && data.length !== U64_BYTES)
    throw new MessageError('a KvU64 has 8 bytes');
  return { data, encoding: toEncoding(encoding) };
}

/** @param versionstamp of the commit, if it succeeded */
export function writeAtomicWriteOutput(
  status: number,
  versionstamp: Uint8Array = EMPTY_BYTES,
  failedCheck?: number,
): Uint8Array {
  const writer = new BinaryWriter().tag(1, Varint).int32(status).tag(2, LengthDelimited).bytes(versionstamp);
  if (failedCheck !== undefined) writer.tag(4, Varint).uint32(failedCheck);
  return writer.finish();
}

/** The watched keys. @throws MessageError */
export function readWatch(bytes: Uint8Array): readonly Uint8Array[] {
  const keys: Uint8Array[] = [];
  for (const message = new MessageReader(bytes, REQUEST_FIELDS_MAX); message.next();) {
    if (message.field === 1) addLimited(keys, readWatchKey(message.bytes()), WATCHED_KEYS_MAX, 'keys');
  }
  return keys;
}

function readWatchKey(bytes: Uint8Array): Uint8Array {
  let key = EMPTY_BYTES;
  for (const message = new MessageReader(bytes, PART_FIELDS_MAX); message.next();) {
    if (message.field === 1) key = message.bytes();
  }
  return key;
}

/**
 * The current entries of all watched keys, in the order of the request; undefined for a key without a value. Each counts
 * as changed, because Deno reads an unchanged one as deleted.
 */
export function writeWatchOutput(entries: readonly (KvEntry | undefined)[]): Uint8Array {
  const writer = new BinaryWriter().tag(1, Varint).int32(READ_SUCCESS);
  for (const entry of entries) {
    writer.tag(2, LengthDelimited).fork().tag(1, Varint).bool(true);
    if (entry !== undefined) writeEntry(writer, 2, entry);
    writer.join();
  }
  return writer.finish();
}

function isMutationType(type: number): type is MutationType {
  return (Object.values(MutationType) as number[]).includes(type);
}

function toEncoding(encoding: number): ValueEncoding {
  if (encoding === ValueEncoding.v8 || encoding === ValueEncoding.u64 || encoding === ValueEncoding.bytes)
    return encoding;
  throw new MessageError(`there is no encoding ${encoding} of values`);
}
