/** What a change becomes: no, one or two events, each as the JSON text of a message (docs/reference/feeds.md). */
import { base64, base64Url, copyBytes, decodeUtf8, equalBytes, pureKernels, toHex } from '@holdfast/io';
import { isPlainJson, JSON_DEPTH_MAX } from '@holdfast/json';
import { CostError, createDocumentBudget, matchesCondition, UNTYPED_VERSION } from '@holdfast/expression';
import type { ChangeRecord } from '@holdfast/transport';
import { ChangeKind, HoldfastError, isJsonType, wallMsOfRevision } from '@holdfast/wire';
import { checkJson } from '../limits.ts';

/** The levels of an event around its values. */
const EVENT_DEPTH = 2;
const TEXT_TYPE = /^text\/[^;]+(?:;\s*charset="?utf-8"?\s*)?$/i;
/** Escapes can make a text six times as long. Above this many characters more, it is base64 instead. */
const ESCAPES_MAX = 64 * 1024;

/** The value of a key at one revision. */
export interface Version {
  readonly revision: number;
  readonly contentType: Uint8Array;
  readonly value: Uint8Array;
}

/** A version as the nodes keep it, which can have expired. */
export interface StoredVersion extends Version {
  /** In milliseconds since 1970; 0 = never. */
  readonly expiresAtMs: number;
}

/** One change of a key, before it is formatted. An absent `old` or `new` means that the key had no value. */
export interface FeedEvent {
  readonly type: 'existing' | 'put' | 'delete' | 'expire';
  readonly key: Uint8Array;
  readonly revision: number;
  readonly old: Version | undefined;
  readonly new: Version | undefined;
  /** With a condition: whether the new value fulfils it. */
  readonly matches?: boolean;
}

/**
 * The events of one change. A value that has expired is deleted a moment later, unless a write replaces it first. Either way it
 * gets an `expire` event, so the old value of every event is the new value of the previous one.
 *
 * @param old the stored version before the change
 */
export function toEvents(change: ChangeRecord, old: StoredVersion | undefined): readonly FeedEvent[] {
  const { kind, key, revision } = change;
  const dueMs = old?.expiresAtMs ?? 0;
  const hasExpired = kind === ChangeKind.expire || (dueMs !== 0 && dueMs <= wallMsOfRevision(revision));
  const type = hasExpired ? 'expire' : 'delete';
  const removal: readonly FeedEvent[] =
    old === undefined ? [] : [{ type, key, revision, old, new: undefined }];
  if (kind !== ChangeKind.put) return removal;
  const put: FeedEvent = { type: 'put', key, revision, old: hasExpired ? undefined : old, new: change };
  return hasExpired ? [...removal, put] : [put];
}

/** The events whose old or new value fulfils a compiled condition. */
export function selectEvents(
  events: readonly FeedEvent[],
  where: Uint8Array | undefined,
): readonly FeedEvent[] {
  if (where === undefined) return events;
  return events.flatMap((event) => {
    const matches = fulfils(where, event.key, event.new);
    return matches || fulfils(where, event.key, event.old) ? { ...event, matches } : [];
  });
}

/** The result depends on the version alone, so it is the same when the version is the old one of the next event. */
function fulfils(where: Uint8Array, key: Uint8Array, version: Version | undefined): boolean {
  if (version === undefined) return false;
  const { revision, value: bytes } = version;
  const contentType = decodeUtf8(version.contentType) ?? '';
  const row = { key, revision, contentType, expiresAtMs: 0, bytes, start: 0, end: bytes.length, epoch: 0 };
  try {
    return matchesCondition(
      where,
      row,
      wallMsOfRevision(revision),
      createDocumentBudget('the condition'),
      UNTYPED_VERSION,
    );
  } catch (error) {
    if (!(error instanceof CostError)) throw error;
    // One row must not stop a feed, and an event too many is better than a missing one.
    return true;
  }
}

/** The JSON text of an event. @param omitsValues the short form for listings, of an event that is too large for them */
export function formatEvent(keyspace: string, event: FeedEvent, omitsValues = false): string {
  const { type, key, revision, matches } = event;
  const keyText = decodeUtf8(key);
  const keyMember =
    keyText === undefined ? `"key_base64url":"${base64Url(key)}"` : `"key":${JSON.stringify(keyText)}`;
  const head = `{"type":"${type}","keyspace":"${keyspace}",${keyMember},"revision":${revision}`;
  const values = omitsValues
    ? '"values_omitted":true'
    : `"old":${formatVersion(event.old)},"new":${formatVersion(event.new)}`;
  return `${head},${matches === undefined ? '' : `"matches":${matches},`}${values}}`;
}

interface ValueType {
  readonly bytes: Uint8Array;
  /** Its member of an event, with a comma; empty without a type. */
  readonly member: string;
  readonly isJson: boolean;
  readonly isText: boolean;
}

/** Most values of a keyspace have the same type. */
let lastType: ValueType | undefined;

function describeType(bytes: Uint8Array): ValueType {
  if (lastType !== undefined && equalBytes(lastType.bytes, bytes)) return lastType;
  const type = decodeUtf8(bytes) ?? '';
  const member = type === '' ? '' : `"content_type":${JSON.stringify(type)},`;
  lastType = { bytes: copyBytes(bytes), member, isJson: isJsonType(type), isText: TEXT_TYPE.test(type) };
  return lastType;
}

function formatVersion(version: Version | undefined): string {
  if (version === undefined) return 'null';
  const type = describeType(version.contentType);
  return `{"revision":${version.revision},${type.member}${formatValue(version.value, type)}}`;
}

/** Formats a value as JSON, text or base64, as listings and watches do. */
function formatValue(value: Uint8Array, { isJson, isText }: ValueType): string {
  const text = isJson || isText ? decodeUtf8(value) : undefined;
  if (text !== undefined && isJson && isEmbeddable(value, text))
    return `"value":${text.replaceAll(/[\r\n]/g, ' ')}`;
  if (text !== undefined && !isJson) {
    const escaped = JSON.stringify(text);
    if (escaped.length - text.length <= ESCAPES_MAX) return `"text":${escaped}`;
  }
  return `"base64":"${base64(value)}"`;
}

/** Whether an event with this value is a valid body of a message. */
function isEmbeddable(value: Uint8Array, text: string): boolean {
  if (value.length <= 2 * (JSON_DEPTH_MAX - EVENT_DEPTH) && isPlainJson(value)) return true;
  try {
    // In brackets alone, a list of several values would pass.
    checkJson('the value', text, Number.POSITIVE_INFINITY);
    checkJson(
      'the value',
      '['.repeat(EVENT_DEPTH) + text + ']'.repeat(EVENT_DEPTH),
      Number.POSITIVE_INFINITY,
    );
    return true;
  } catch (error) {
    if (error instanceof HoldfastError) return false;
    throw error;
  }
}

/** The message group of the events of a key: the key itself if it is short and plain, otherwise its hash. */
export function toGroup(key: Uint8Array): string {
  const isPlain = key.length <= 64 && key.every((byte) => byte >= 0x20 && byte < 0x7f);
  return (isPlain ? decodeUtf8(key) : undefined) ?? toHex(pureKernels.sha256(key).subarray(0, 16));
}
