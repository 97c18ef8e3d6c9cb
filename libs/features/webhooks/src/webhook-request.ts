/** The request for one attempt, signed according to Standard Webhooks 1.0 (https://www.standardwebhooks.com). */
import { createHmac, hash } from 'node:crypto';
import { type MessageInfo, toJsonForm } from '@holdfast/coordination';
import type { WebhookRecord } from './webhook-record.ts';

export interface WebhookRequest {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
  /** For the whole exchange, from the lookup of the host to the end of the response. */
  readonly timeoutMs: number;
}

type Message = Pick<MessageInfo, 'id' | 'body' | 'group' | 'enqueuedAtMs' | 'schedule' | 'scheduledAtMs'>;

/**
 * The id and the body are the same in every attempt.
 *
 * @param secrets the valid ones, unwrapped
 * @param nowMs milliseconds since 1970
 */
export function buildRequest(
  webhook: WebhookRecord,
  secrets: readonly string[],
  message: Message,
  nowMs: number,
): WebhookRequest {
  const { url, timeoutMs, format, companion, queue } = webhook;
  // The id of a message is unique only in its queue, and several queues can have the same receiver.
  const id = `msg_${hash('sha256', `${companion}/${queue}`).slice(0, 16)}_${message.id}`;
  const timestamp = String(Math.floor(nowMs / 1000));
  const isPlain = format === 'plain';
  const body = Buffer.from(isPlain ? message.body : toCloudEvent(webhook, id, message));
  const signatures = secrets.map((text) => {
    const hmac = createHmac('sha256', Buffer.from(text.slice('whsec_'.length), 'base64'));
    return `v1,${hmac.update(`${id}.${timestamp}.`).update(body).digest('base64')}`;
  });
  const headers = {
    'content-type': isPlain ? 'application/json' : 'application/cloudevents+json',
    'user-agent': 'holdfast-webhooks',
    'webhook-id': id,
    'webhook-timestamp': timestamp,
    'webhook-signature': signatures.join(' '),
  };
  return { url, headers, body, timeoutMs };
}

/**
 * CloudEvents 1.0 in the structured mode, because the signature would not cover the header fields of the binary mode. `data` is always
 * an object: the SDK for JavaScript (10.0.0) loses 0, `false` and `""`.
 */
function toCloudEvent({ keyspace, queue }: WebhookRecord, id: string, message: Message): string {
  const attributes = JSON.stringify({
    specversion: '1.0',
    id,
    source: `/v1/keyspaces/${keyspace}/queues/${encodeURIComponent(queue)}`,
    type: 'holdfast.message',
    time: new Date(message.enqueuedAtMs).toISOString(),
    datacontenttype: 'application/json',
  });
  const { group, schedule, scheduledAtMs, body } = message;
  // The body is not parsed, so that its numbers keep all their digits.
  return `${attributes.slice(0, -1)},"data":${toJsonForm({ group, schedule, scheduledAtMs, body })}}`;
}
