export { DynamoDb } from './dynamodb.ts';
export { DynamoDbError } from './errors.ts';
export { REQUEST_BYTES_MAX } from './limits.ts';
export { formatBody, parseBody } from './requests/body.ts';
export type { RequestOptions } from './requests/call.ts';
export { ALL_RIGHTS, type Rights } from './requests/cluster.ts';
export { formatError, toDynamoDbError } from './store-errors.ts';
export { readItem } from './values/attribute-value.ts';
export { encodeItem } from './values/document.ts';
