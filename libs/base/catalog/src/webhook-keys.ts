/** The system records of webhooks are under this prefix, followed by the companion keyspace, a slash and the name of the queue. */
export const WEBHOOK_PREFIX = 'webhook/';
/** Written with every change of a webhook. Gateways poll its revision. */
export const WEBHOOK_CHANGES_KEY = 'webhook-changes';
