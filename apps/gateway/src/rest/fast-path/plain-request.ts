import type { IncomingHttpHeaders } from 'node:http';
import { isHost } from '@holdfast/http';

/** Longest request line with header fields, in bytes. */
const HEAD_BYTES_MAX = 16 * 1024;
const METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD', 'PUT', 'DELETE', 'POST', 'PATCH', 'OPTIONS']);
const LINE_END = ' HTTP/1.1\r\n';
const HEAD_END = '\r\n\r\n';
const TARGET = /^\/[!-~]*$/;
/** One header field (RFC 9112, section 5), without folding, control characters and bare line feeds. */
const FIELD = /([\w!#$%&'*+.^`|~-]+):([\t\x20-\x7e\x80-\xff]*)\r\n/y;
const LENGTH = /^\d{1,12}$/;

/** A request whose end is known from its head. */
export interface PlainRequest {
  readonly method: string;
  /** The request target, which begins with a slash. */
  readonly url: string;
  /** As in `IncomingMessage`. No field is repeated. */
  readonly headers: IncomingHttpHeaders;
  readonly headBytes: number;
  readonly bodyBytes: number;
  /** Whether the fields have no meaning beyond that of the request itself, such as `Expect` and `Origin` have. */
  readonly isSimple: boolean;
}

type Fields = Pick<PlainRequest, 'headers' | 'bodyBytes' | 'isSimple'> & {
  /** With the empty line behind them. */
  readonly text: string;
};

/**
 * Reads the heads of the requests of one connection, in a strict subset of HTTP/1.1 whose framing no parser can
 * understand differently. Most clients repeat their header fields, which are parsed once then.
 */
export class PlainRequestReader {
  #last: Fields | undefined;

  /**
   * @param bytes everything that was received of a request
   * @returns undefined for a request outside of the subset
   */
  read(bytes: Buffer): PlainRequest | 'incomplete' | undefined {
    const text = bytes.toString('latin1', 0, Math.min(bytes.length, HEAD_BYTES_MAX));
    const methodEnd = text.indexOf(' ');
    const lineEnd = text.indexOf(LINE_END, methodEnd + 1);
    const fieldsStart = lineEnd + LINE_END.length;
    let fields = this.#last;
    if (fields === undefined || lineEnd < 0 || !text.startsWith(fields.text, fieldsStart)) {
      const end = text.indexOf(HEAD_END);
      if (end < 0) return text.length < HEAD_BYTES_MAX ? 'incomplete' : undefined;
      if (lineEnd < 0 || end < fieldsStart) return undefined;
      // A text of its own, which does not keep the memory of the body.
      fields = parseFields(bytes.toString('latin1', fieldsStart, end + HEAD_END.length));
      if (fields === undefined) return undefined;
      this.#last = fields;
    }
    const method = text.slice(0, methodEnd);
    const url = text.slice(methodEnd + 1, lineEnd);
    if (!METHODS.has(method) || !TARGET.test(url)) return undefined;
    const { headers, bodyBytes, isSimple } = fields;
    return { method, url, headers, headBytes: fieldsStart + fields.text.length, bodyBytes, isSimple };
  }
}

function parseFields(text: string): Fields | undefined {
  const headers = Object.create(null) as Record<string, string>;
  const end = text.length - 2;
  FIELD.lastIndex = 0;
  while (FIELD.lastIndex < end) {
    const field = FIELD.exec(text);
    if (field === null) return undefined;
    const name = field[1].toLowerCase();
    if (name in headers) return undefined;
    headers[name] = withoutOuterSpace(field[2]);
  }
  const { host, connection = 'keep-alive', 'content-length': length = '0' } = headers;
  if ('transfer-encoding' in headers || 'upgrade' in headers || !LENGTH.test(length)) return undefined;
  // Nothing follows the last request of a connection.
  if (connection.toLowerCase() !== 'keep-alive') return undefined;
  const isSimple =
    host !== undefined && isHost(host) && headers['expect'] === undefined && headers['origin'] === undefined;
  return { text, headers, bodyBytes: Number(length), isSimple };
}

/** Without spaces and tabs at both ends. `trim` also removes bytes that are part of a value. */
function withoutOuterSpace(text: string): string {
  let start = 0;
  let end = text.length;
  while (start < end && isSpace(text.charCodeAt(start))) start++;
  while (end > start && isSpace(text.charCodeAt(end - 1))) end--;
  return text.slice(start, end);
}

function isSpace(code: number): boolean {
  return code === 0x20 || code === 0x09;
}
