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

export interface Signature {
  readonly accessKeyId: string;
  readonly region: string;
  readonly fields: readonly string[];
  readonly value: string;
}

export interface SignedRequest {
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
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
  const signedAtMs = DATE.test(String(date))
    ? Date.parse(String(date).replace(DATE, '$1-$2-$3:$4:$5'))
    : Number.NaN;
  if (Number.isNaN(signedAtMs) || !REQUIRED_FIELDS.every((name) => fields.map(toHttp1).includes(name))) {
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
  const { url: path, headers, body, digest } = request;
  // The signer takes this field for the digest, and then ignores the body.
  const hasItsBody = (headers['x-amz-content-sha256'] ?? digest) === digest;
  const signed = Object.fromEntries(fields.map((name) => [name, String(headers[toHttp1(name)] ?? '')]));
  const options = {
    method: 'POST',
    path,
    service: 'dynamodb',
    region,
    body,
    headers: signed,
    extraHeadersToInclude: Object.fromEntries(fields.map((name) => [name, true])),
    // It would add these by itself.
    extraHeadersToIgnore: { host: true, 'content-length': true, 'content-type': true },
  };
  const expected = String(
    aws4.sign(options, { accessKeyId, secretAccessKey }).headers?.['Authorization'],
  ).slice(-value.length);
  return hasItsBody && timingSafeEqual(Buffer.from(expected), Buffer.from(value));
}

/** Over HTTP/2, the SDK for JavaScript signs the pseudo-header. */
function toHttp1(field: string): string {
  return field === ':authority' ? 'host' : field;
}
