import { checkPatch, encodeFieldCondition, type OpResult } from '@holdfast/client';
import { keyText, utf8 } from '@holdfast/io';
import {
  badRequest,
  HoldfastError,
  isJsonType,
  PATCHED_PUT,
  type PatchSettings,
  toPatchFlags,
} from '@holdfast/wire';
import { type GivenParameters, readParameters } from '../statements/statement-schema.ts';
import { valueMembers } from './json-value.ts';
import { lifetimeMember } from './lifetime.ts';

/** The content type of a document that a patch creates. */
const JSON_TYPE = utf8('application/json');

/** The fields of an operation or of a step for a patch. @throws HoldfastError HF_BAD_REQUEST. */
export function toPatch(
  text: Uint8Array,
  settings: PatchSettings,
): { readonly value: Uint8Array; readonly contentType: Uint8Array; readonly patchFlags: number } {
  const patchFlags = toPatchFlags(settings);
  checkPatch(text, patchFlags);
  return { value: text, contentType: JSON_TYPE, patchFlags };
}

/** The document that a patch was asked to return, as members of a JSON object, each after a comma. Empty if there is none. */
export function returnedMembers(
  result: Pick<OpResult, 'value' | 'contentType' | 'expiresAtMs' | 'lease'>,
  asBase64: boolean,
): string {
  const { value, contentType } = result;
  if (value.length === 0) return '';
  return `${lifetimeMember(result)},${valueMembers(value, contentType, asBase64)}`;
}

/**
 * Encodes a condition on fields; undefined when there is none.
 *
 * @throws HoldfastError HF_BAD_REQUEST, HF_QUERY_INVALID, HF_QUERY_TOO_LARGE.
 */
export function toFieldCondition(
  keyspace: string,
  given: GivenParameters & { readonly where?: string | undefined },
): Uint8Array | undefined {
  const { where, parameters = given.parameter_types } = given;
  if (where !== undefined) return encodeFieldCondition({ text: where, ...readParameters(given) }, keyspace);
  if (parameters === undefined) return undefined;
  throw new HoldfastError('HF_BAD_REQUEST', {
    detail: 'parameters belong to a condition, but where is missing',
  });
}

/** Checks a put whose value is a JSON Patch. @throws HoldfastError `HF_BAD_REQUEST` */
export function checkPatchedPut({
  value,
  contentType,
}: Readonly<Record<'value' | 'contentType', Uint8Array>>): void {
  if (!isJsonType(keyText(contentType))) throw badRequest('a put with a patch needs a content type of JSON');
  checkPatch(value, PATCHED_PUT);
}
