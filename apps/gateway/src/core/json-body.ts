import { extendRouteConfig, parseStrictJson, strictJsonSteps, validate } from '@holdfast/http';
import { decodeUtf8, EMPTY_BYTES } from '@holdfast/io';
import { freeMemory } from '@holdfast/io-node';
import { type StrictJson } from '@holdfast/json';
import { HoldfastError } from '@holdfast/wire';
import { createParamDecorator } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import type { z } from 'zod';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** For routes with large documents: members with these names keep their original text. */
    readonly rawMembers?: ReadonlySet<string>;
    /** With `rawMembers`: most JSON values outside of those. Default: `BODY_VALUES_MAX`. */
    readonly valuesMax?: number | undefined;
  }
}

/** `application/json` and `…+json`. Other charsets than UTF-8 are not valid for JSON (RFC 8259, section 8.1). */
const JSON_TYPE = /^application\/(?:[\w.+-]+\+)?json\s*(?:;\s*charset=(?:"utf-8"|utf-8)\s*)?$/i;
/** Documents up to this size, in bytes, are parsed without interruption. */
const SMALL_DOCUMENT_BYTES = 16 * 1024;

/** A large document that is already parsed. */
class LargeDocument {
  readonly bytes: number;
  readonly json: StrictJson;

  constructor(bytes: number, json: StrictJson) {
    this.bytes = bytes;
    this.json = json;
  }
}

/**
 * Call this when the body of a request is complete, before its handler. It parses large documents in steps, so that
 * other requests are not delayed. {@link JsonBody} uses the result.
 *
 * @param done receives the body for the handler, or a HoldfastError HF_BAD_REQUEST.
 */
export function prepareBody(
  { headers, routeOptions, server }: FastifyRequest,
  body: Buffer,
  done: (error: Error | null, body?: unknown) => void,
): void {
  const { rawMembers, valuesMax } = routeOptions.config;
  if (rawMembers === undefined || body.length <= SMALL_DOCUMENT_BYTES || !isJson(headers)) {
    done(null, body);
    return;
  }
  server.longWork.run(strictJsonSteps(body, rawMembers, valuesMax)).then((json) => {
    const document = new LargeDocument(body.length, json);
    freeMemory(body);
    done(null, document);
  }, done);
}

/** Whether the body was parsed in steps. Otherwise it is small enough to be validated without interruption too. */
export function hasLargeDocument({ body }: Pick<FastifyRequest, 'body'>): boolean {
  return body instanceof LargeDocument;
}

interface JsonBodyOptions {
  readonly bytesMax: number;
  /** Members that keep their original text. */
  readonly rawMembers?: ReadonlySet<string>;
  /** With `rawMembers`: most JSON values outside of those. Default: `BODY_VALUES_MAX`. */
  readonly valuesMax?: number;
}

/**
 * The body of the request as strict JSON, which `SchemaPipe` validates. With `rawMembers`, the route accepts a body of up
 * to `bytesMax` instead of the size of a value, and a large one is parsed in steps before the controller runs.
 */
export function JsonBody(schema: z.ZodType, options: JsonBodyOptions): ParameterDecorator {
  const { bytesMax, rawMembers, valuesMax } = options;
  return (target, name, index) => {
    const parse = createParamDecorator((_: unknown, context) =>
      parseJsonBody(context.getArgByIndex<FastifyRequest>(0), options),
    );
    parse({ schema })(target, name, index);
    if (rawMembers === undefined) return;
    const handler = Reflect.get(target, name ?? '') as object;
    extendRouteConfig(handler, { rawMembers, valuesMax, options: { bodyLimit: bytesMax } });
  };
}

/**
 * Like {@link JsonBody}, for a route whose schema depends on the request.
 *
 * @throws HoldfastError HF_UNSUPPORTED_MEDIA_TYPE; HF_BATCH_TOO_LARGE; HF_BAD_REQUEST with the name of the field.
 */
export function readJsonBody<S extends z.ZodType>(
  request: Pick<FastifyRequest, 'headers' | 'body'>,
  schema: S,
  options: JsonBodyOptions,
): z.output<S> {
  return readMember(schema, parseJsonBody(request, options), []);
}

/**
 * The text of a JSON body, for a route that parses it by itself.
 *
 * @throws HoldfastError HF_UNSUPPORTED_MEDIA_TYPE; HF_BAD_REQUEST unless it is UTF-8.
 */
export function readJsonText(request: Pick<FastifyRequest, 'headers' | 'body'>): string {
  const text = decodeUtf8(readJsonBytes(request));
  if (text === undefined) throw new HoldfastError('HF_BAD_REQUEST', { detail: 'the body is not UTF-8' });
  return text;
}

/** The bytes of a JSON body, as a plain array, whose views cost less than those of a `Buffer`. @throws HoldfastError HF_UNSUPPORTED_MEDIA_TYPE. */
export function readJsonBytes({ headers, body }: Pick<FastifyRequest, 'headers' | 'body'>): Uint8Array {
  checkJsonType(headers);
  return body instanceof Uint8Array ? new Uint8Array(body.buffer, body.byteOffset, body.length) : EMPTY_BYTES;
}

function checkJsonType(headers: FastifyRequest['headers']): void {
  if (!isJson(headers)) {
    throw new HoldfastError('HF_UNSUPPORTED_MEDIA_TYPE', { detail: 'the body must be application/json' });
  }
}

function parseJsonBody(
  { headers, body }: Pick<FastifyRequest, 'headers' | 'body'>,
  { bytesMax, rawMembers }: JsonBodyOptions,
): unknown {
  checkJsonType(headers);
  const bytes = body instanceof Uint8Array ? body : new Uint8Array(0);
  if ((body instanceof LargeDocument ? body.bytes : bytes.length) > bytesMax) {
    throw new HoldfastError('HF_BATCH_TOO_LARGE', { detail: `the limit of the body is ${bytesMax} bytes` });
  }
  return body instanceof LargeDocument ? body.json : parseStrictJson(bytes, rawMembers);
}

/**
 * Validates a part of a document.
 *
 * @param place path of the part in the document
 * @throws HoldfastError HF_BAD_REQUEST with the name of the field.
 */
export function readMember<S extends z.ZodType>(
  schema: S,
  json: unknown,
  place: readonly PropertyKey[],
): z.output<S> {
  const result = validate(schema, json);
  if (result.success) return result.data;
  throw new HoldfastError('HF_BAD_REQUEST', { detail: problemText(result.error, place) });
}

/** Names a part of a document in the error of `read`. @param place such as `operations.2` */
export function atPlace<T>(place: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw toPlacedError(place, error);
  }
}

/** The error of {@link atPlace}, for a loop in which formatting each place would cost too much. */
export function toPlacedError(place: string, error: unknown): unknown {
  if (!(error instanceof HoldfastError)) return error;
  return new HoldfastError(error.code, { detail: `${place}: ${error.detail ?? error.info.title}` });
}

function isJson(headers: FastifyRequest['headers']): boolean {
  return JSON_TYPE.test(headers['content-type'] ?? '') && headers['content-encoding'] === undefined;
}

/** The first problem and its position, without the invalid value. */
function problemText({ issues }: z.ZodError, outside: readonly PropertyKey[]): string {
  const [issue] = issues;
  const place = [...outside, ...issue.path].map(String).join('.');
  return place === '' ? issue.message : `${place}: ${issue.message}`;
}
