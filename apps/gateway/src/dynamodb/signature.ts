/** Signature Version 4 in the header field `Authorization`. A request is verified by signing it again. */
import { timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { DynamoDbError } from '@holdfast/dynamodb';
import aws4 from 'aws4';

const AUTHORIZATION =
  /^AWS4-HMAC-SHA256 Credential=([^/\s]+)\/\d{8}\/([\w-]{1,64})\/dynamodb\/aws4_request, ?SignedHeaders=([\w:;-]+), ?Signature=([0-9a-f]{64})$/;
const DATE = /^(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\dZ)$/;
/** Without these, a captured signature would be valid for another server, time or operation. */
const REQUIRED_FIELDS = ['host', 'x-amz-date', 'x-amz-target'];
/** The greatest difference between the time of a signature and that of the gateway, in milliseconds. */
const SKEW_MS = 15 * 60 * 1000;

const DIGEST_FIELD = 'x-amz-content-sha256';
/** The signer always has these fields, but must cover only those that the caller has signed. */
const UNSIGNED_BY_DEFAULT = { host: true, [DIGEST_FIELD]: true };

export interface Signature {
  readonly accessKeyId: string;
  readonly region: string;
  readonly fields: readonly string[];
  readonly value: string;
}

export interface SignedRequest {
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  /** The SHA-256 of the body, in hexadecimal. */
  readonly digest: string;
}

/** Checks what does not depend on the secret or the body. @throws DynamoDbError */
export function readSignature(headers: IncomingHttpHeaders, nowMs: number): Signature {
  const { authorization, 'x-amz-date': date = '' } = headers;
  if (authorization === undefined)
    throw new DynamoDbError('MissingAuthenticationTokenException', 'Request is missing Authentication Token');
  const [, accessKeyId, region, names = '', value] = AUTHORIZATION.exec(authorization) ?? [];
  const fields = names.split(';');
  const signedAtMs = parseDate(String(date));
  if (
    Number.isNaN(signedAtMs) ||
    !REQUIRED_FIELDS.every((name) => fields.some((field) => toHttp1(field) === name))
  ) {
    const message = `The request needs a Signature Version 4 for the service dynamodb that covers ${REQUIRED_FIELDS.join(', ')}`;
    throw new DynamoDbError('IncompleteSignatureException', message);
  }
  // With this text and the field `Date` of the response, the SDKs correct their clocks.
  if (Math.abs(nowMs - signedAtMs) > SKEW_MS)
    throw new DynamoDbError(
      'InvalidSignatureException',
      `Signature expired: ${String(date)} is more than 15 minutes from ${new Date(nowMs).toISOString()}`,
    );
  return { accessKeyId, region, fields, value };
}

/** @throws DynamoDbError */
export function verifySignature(signature: Signature, request: SignedRequest, secretAccessKey: string): void {
  if (isSigned(signature, request, secretAccessKey)) return;
  // aiodynamo signs the host without its port. Only the gateways of this cluster accept the access key, at whatever port.
  const headers = { ...request.headers, host: request.headers.host?.replace(/:\d+$/, '') };
  if (isSigned(signature, { ...request, headers }, secretAccessKey)) return;
  const message =
    'The request signature we calculated does not match the signature you provided. Check your secret access key, and that no proxy changes the path or a signed header field.';
  throw new DynamoDbError('InvalidSignatureException', message);
}

function isSigned(signature: Signature, request: SignedRequest, secretAccessKey: string): boolean {
  const { accessKeyId, region, fields, value } = signature;
  const { url: path, headers, digest } = request;
  const hasItsBody = (headers[DIGEST_FIELD] ?? digest) === digest;
  // The signer takes this field for the digest, also if it is not signed, so the body is not hashed again.
  const signed: Record<string, string> = { [DIGEST_FIELD]: digest };
  const extraHeadersToInclude: Record<string, boolean> = {};
  for (const name of fields) {
    if (name !== DIGEST_FIELD) signed[name] = String(headers[toHttp1(name)] ?? '');
    extraHeadersToInclude[name] = true;
  }
  const options = {
    method: 'POST',
    path,
    service: 'dynamodb',
    region,
    headers: signed,
    extraHeadersToInclude,
    extraHeadersToIgnore: UNSIGNED_BY_DEFAULT,
  };
  const expected = String(
    aws4.sign(options, { accessKeyId, secretAccessKey }).headers?.['Authorization'],
  ).slice(-value.length);
  return hasItsBody && timingSafeEqual(Buffer.from(expected), Buffer.from(value));
}

/** Most requests of one second have the same date. */
let lastDate = { text: '', ms: Number.NaN };

/** @returns milliseconds since 1970, or NaN */
function parseDate(text: string): number {
  if (text !== lastDate.text)
    lastDate = { text, ms: DATE.test(text) ? Date.parse(text.replace(DATE, '$1-$2-$3:$4:$5')) : Number.NaN };
  return lastDate.ms;
}

/** Over HTTP/2, the SDK for JavaScript signs the pseudo-header. */
function toHttp1(field: string): string {
  return field === ':authority' ? 'host' : field;
}
