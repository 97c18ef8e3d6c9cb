/** The first place at which a value breaks the schema of its keyspace. It has no values of the document. */
export interface SchemaViolation {
  /** A JSON pointer (RFC 6901) into the value; empty for the value as a whole. For `required`, it names the missing member. */
  readonly pointer: string;
  /** The keyword of the schema, such as `enum`; `json` for a value that is not JSON or repeats a member; `limit` for too much work. */
  readonly rule: string;
  /** What the rule requires, such as `it must be at least 1`. */
  readonly message: string;
}

/** A longer pointer or message is cut, so that both fit into the detail of an error. In bytes of JSON. */
const PART_BYTES = 200;
const DESCRIPTION = /the value at ("(?:[^"\\]|\\.)*") violates "(\$?\w+)": (.*)$/s;

/** The violation with a pointer and a message that are short enough to be sent and stored. A cut one ends in `…`. */
export function shortenViolation({ pointer, rule, message }: SchemaViolation): SchemaViolation {
  return { pointer: shorten(pointer), rule, message: shorten(message) };
}

/** The detail of `HF_SCHEMA_VIOLATION`. Its form is part of the protocol, because {@link readViolation} parses it. */
export function describeViolation(violation: SchemaViolation): string {
  const { pointer, rule, message } = shortenViolation(violation);
  return `the value at ${JSON.stringify(pointer)} violates "${rule}": ${message}`;
}

/** The violation in the detail of an error; undefined if it names none. */
export function readViolation(detail: string): SchemaViolation | undefined {
  const [, pointer, rule, message] = DESCRIPTION.exec(detail) ?? [];
  if (pointer === undefined) return undefined;
  try {
    return { pointer: JSON.parse(pointer) as string, rule, message };
  } catch {
    return undefined;
  }
}

function shorten(text: string): string {
  let [bytes, length] = [0, 0];
  for (const char of text) {
    bytes += char < '\x80' || !char.isWellFormed() ? JSON.stringify(char).length - 2 : 3 * char.length;
    if (bytes > PART_BYTES) return `${text.slice(0, length)}…`;
    length += char.length;
  }
  return text;
}
