export { AllowList, isAllowListEntry } from './allow-list.ts';
export { type PushObserver, WEBHOOK_HELD_BYTES_MAX } from './queue-pusher.ts';
export type { Settlement } from './settlement.ts';
export { WEBHOOK_STALE_MS, WebhookDispatcher } from './webhook-dispatcher.ts';
export {
  listValidSecrets,
  WEBHOOK_CONCURRENCY_MAX,
  WEBHOOK_CONCURRENCY_TOTAL_MAX,
  WEBHOOK_FORMATS,
  WEBHOOK_OVERLAP_MS_MAX,
  WEBHOOK_TIMEOUT_MS_MAX,
  WEBHOOK_URL_CHARS_MAX,
  type WebhookRecord,
  WEBHOOKS_MAX,
  type WebhookSettings,
} from './webhook-record.ts';
export type { WebhookRequest } from './webhook-request.ts';
export { type Resolve, type SendResult, WebhookSender } from './webhook-sender.ts';
export { type ChangedWebhook, type QueueName, WebhookStore } from './webhook-store.ts';
