import { utf8 } from '@holdfast/io';
import type { GetOperation, PutOperation } from '@holdfast/transport';
import { OpKind } from '@holdfast/wire';

/** A put of `value of <key>` in keyspace `users`. */
export function put(key: string, more: Partial<PutOperation> = {}): PutOperation {
  return { kind: OpKind.put, keyspace: 'users', key: utf8(key), value: utf8(`value of ${key}`), ...more };
}

/** A strong get in keyspace `users`. */
export function get(key: string, more: Partial<GetOperation> = {}): GetOperation {
  return { kind: OpKind.get, keyspace: 'users', key: utf8(key), ...more };
}
