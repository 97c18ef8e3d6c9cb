import { utf8 } from '@holdfast/io';

/** The content type of a Deno KV value that JSON cannot represent, such as one with a `Date`: as V8 has serialized it. */
export const V8_TYPE: Uint8Array = utf8('application/octet-stream; type=v8');
