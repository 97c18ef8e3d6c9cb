/** The bodies of requests and responses. Both can have megabytes, so they are converted in steps between which the caller can pause. */
import { StrictParser } from '@holdfast/json';
import { invalid, malformed } from '../errors.ts';
import { REQUEST_VALUES_MAX } from '../limits.ts';
import { isObject } from '../values/attribute-value.ts';

type Steps<T> = Generator<undefined, T, undefined>;

const NO_MEMBERS: ReadonlySet<string> = new Set();
/** The members of responses with many items. */
const LISTS: ReadonlySet<string> = new Set(['Items', 'Responses', 'Records']);

/** Parses the JSON of a request. An empty body counts as `{}`. @throws DynamoDbError */
export function* parseBody(body: Uint8Array): Steps<unknown> {
  try {
    return body.length === 0 ? {} : yield* new StrictParser(body, NO_MEMBERS, REQUEST_VALUES_MAX).document();
  } catch (error) {
    if (error instanceof RangeError)
      throw invalid(`The request has more than ${REQUEST_VALUES_MAX} JSON values`);
    throw error instanceof SyntaxError ? malformed(error.message) : error;
  }
}

/** Serializes a response, and yields after about every 64 KiB of a list. */
export function* formatBody(output: object): Steps<Buffer> {
  if (!Object.keys(output).some((name) => LISTS.has(name))) return Buffer.from(JSON.stringify(output));
  const parts: Buffer[] = [];
  let text = '';
  // Only objects contain lists, and an element of a list is at most one item or record.
  function* write(json: unknown): Steps<void> {
    if (Array.isArray(json)) {
      text += '[';
      for (const [i, element] of json.entries()) {
        text += (i === 0 ? '' : ',') + JSON.stringify(element);
        if (text.length < 65_536) continue;
        parts.push(Buffer.from(text));
        text = '';
        yield;
      }
      text += ']';
    } else if (isObject(json)) {
      text += '{';
      for (const [i, [name, member]] of Object.entries(json)
        .filter(([, one]) => one !== undefined)
        .entries()) {
        text += `${i === 0 ? '' : ','}${JSON.stringify(name)}:`;
        yield* write(member);
      }
      text += '}';
    } else text += JSON.stringify(json);
  }
  yield* write(output);
  return Buffer.concat([...parts, Buffer.from(text)]);
}
