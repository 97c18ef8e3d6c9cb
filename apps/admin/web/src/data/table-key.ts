import { findRowKey, type KeySchema } from '@holdfast/schema';
import type { Violation } from '../api/request.ts';

/** The key of an item of a DynamoDB table, or why it has none. @param json valid */
export function findItemKey(schema: KeySchema, json: string): string | Violation {
  return findRowKey(schema, new TextEncoder().encode(json));
}
