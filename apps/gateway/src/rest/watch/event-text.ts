import { ChangeKind, type ChangeRecord } from '@holdfast/client';
import { toProblem } from '@holdfast/http';
import type { HoldfastError } from '@holdfast/wire';
import { type Encodings, keyMember } from '../listing/row-text.ts';
import { valueMembers } from '../values/json-value.ts';
import { onOneLine } from '../values/one-line.ts';

/** The names of events in the stream. */
const NAMES: Readonly<Record<ChangeKind, string>> = {
  [ChangeKind.put]: 'put',
  [ChangeKind.delete]: 'delete',
  [ChangeKind.expire]: 'expire',
};

// A blank line ends an event. By the standard, there is no event without data. Some readers create one and fail to
// parse it, so these two texts have no blank line.

/** The first line: the delay before a reader reconnects, in milliseconds. */
export const RETRY_TEXT = 'retry: 1000\n';
/** Prevents proxies from closing an idle stream. */
export const HEARTBEAT_TEXT = ':\n';

/** A change without its id, which is the same for all watches. */
export function changeText(record: ChangeRecord, { keysAsBase64, valuesAsBase64 }: Encodings): string {
  const { kind, key, revision } = record;
  const head = `{${keyMember(key, keysAsBase64)},"revision":${revision}`;
  const tail =
    kind === ChangeKind.put ? `,${valueMembers(record.value, record.contentType, valuesAsBase64)}}` : '}';
  return `event: ${NAMES[kind]}\ndata: ${onOneLine(head + tail)}\n`;
}

/** The position for `Last-Event-ID`, and the end of the event. */
export const idText = (resume: number): string => `id: ${resume}\n\n`;

export const progressText = (revision: number): string =>
  `event: progress\ndata: {"revision":${revision}}\n${idText(revision)}`;

/**
 * Changes after the reader's position are no longer kept. Its next request resumes at the oldest available revision;
 * this event reports that the changes in between are lost.
 */
export const compactedText = (oldest: number): string =>
  `event: compacted\ndata: {"oldest":${oldest}}\n${idText(oldest)}`;

/** The last event of a stream: a problem document with the reason. If it is retryable, the reader can reconnect. */
export function endText(error: HoldfastError, requestId: string): string {
  return `event: end\ndata: ${JSON.stringify(toProblem(error, requestId))}\n\n`;
}
