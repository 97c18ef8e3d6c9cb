import { decodeUtf8, encodeUtf8 } from '@holdfast/io';
import { Char, findSyntaxProblem, skipSpace, skipString } from '@holdfast/json';
import { compile } from './compile.ts';
import { decodeCodePoints, encodeCodePoints, lookUpProperty } from './pattern/code-points.ts';
import { SchemaError } from './schema-error.ts';
import type { SchemaNode } from './schema-node.ts';
import type { KeySchema } from './key-rule.ts';
import { normalize } from './normalize.ts';

/** The JSON text of a schema, in bytes, without white space. */
export const SCHEMA_BYTES_MAX: number = 128 * 1024;
/** Different Unicode properties, such as `\p{L}`, in the patterns of a schema. */
const SCHEMA_UNICODE_PROPERTIES_MAX = 16;
/** Above the longest table of a property, in characters. */
const TABLE_CHARS = 8192;

/** Everything that determines the verdicts of a schema. Replicas store it as JSON. */
export interface SchemaDefinition {
  /** The JSON Schema. */
  readonly text: string;
  /**
   * The code points of the Unicode properties in its patterns, by name. They are fixed with the schema, because replicas can run on
   * versions of Node.js with different versions of Unicode.
   */
  readonly unicode?: Readonly<Record<string, string>> | undefined;
  /** Of a table of DynamoDB: the attributes from which the key of each row must follow. */
  readonly key?: KeySchema | undefined;
}

/** Checks a JSON Schema, rewrites it as draft 2020-12 without white space, and fixes its Unicode properties. @throws SchemaError */
export function createDefinition(source: string): SchemaDefinition {
  const compacted = compact(source);
  const text = normalize(toBytes(compacted)) ?? compacted;
  const unicode = new Map<string, string>();
  compile(toBytes(text), (name) => {
    if (!unicode.has(name)) {
      if (unicode.size === SCHEMA_UNICODE_PROPERTIES_MAX)
        throw new SchemaError(`a schema uses at most ${SCHEMA_UNICODE_PROPERTIES_MAX} Unicode properties`);
      const set = lookUpProperty(name);
      if (set === undefined)
        throw new SchemaError(`"${name.slice(0, 64)}" is not a Unicode property of ECMAScript`);
      unicode.set(name, encodeCodePoints(set));
    }
    return decodeCodePoints(unicode.get(name) ?? '');
  });
  return unicode.size === 0 ? { text } : { text, unicode: Object.fromEntries(unicode) };
}

/** @throws SchemaError */
export function compileDefinition({ text, unicode = {} }: SchemaDefinition): SchemaNode {
  const tables = Object.entries(unicode);
  if (
    tables.length > SCHEMA_UNICODE_PROPERTIES_MAX ||
    tables.some(([name, table]) => name.length + table.length > TABLE_CHARS)
  )
    throw new SchemaError('the tables of Unicode properties are too large');
  const sets = new Map(tables.map(([name, table]) => [name, decodeCodePoints(table)]));
  return compile(toBytes(text), (name) => {
    const set = sets.get(name);
    if (set === undefined) throw new SchemaError('the definition lacks a Unicode property');
    return set;
  });
}

function toBytes(text: string): Uint8Array {
  const bytes = encodeUtf8(text);
  if (bytes === undefined) throw new SchemaError('the schema is not valid Unicode');
  if (bytes.length > SCHEMA_BYTES_MAX)
    throw new SchemaError(`the schema has ${bytes.length} bytes, and the limit is ${SCHEMA_BYTES_MAX}`);
  return bytes;
}

/** Numbers keep their digits. A text that is not JSON is returned as it is. */
function compact(source: string): string {
  const bytes = encodeUtf8(source);
  if (bytes === undefined || findSyntaxProblem(bytes) !== undefined) return source;
  let length = 0;
  for (
    let at = skipSpace(bytes, 0, bytes.length);
    at < bytes.length;
    at = skipSpace(bytes, at, bytes.length)
  ) {
    const end = bytes[at] === Char.quote ? skipString(bytes, at, bytes.length) : at + 1;
    while (at < end) bytes[length++] = bytes[at++];
  }
  return decodeUtf8(bytes.subarray(0, length)) ?? source;
}
