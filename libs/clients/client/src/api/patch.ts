import { asError, utf8 } from '@holdfast/io';
import { stringifyExactJson } from '@holdfast/json';
import { checkPatch } from '@holdfast/expression';
import { encodeFieldCondition } from '@holdfast/query';
import type { RequestedStep } from '@holdfast/transport';
import { badRequest, toPatchFlags } from '@holdfast/wire';
import type { FieldCondition, PatchStepOptions } from './options.ts';
import { encodeParameters } from './query/parameters.ts';
import { refuseCarriers } from './unknown-members.ts';

/**
 * A merge patch (RFC 7396) for documents of the type `T`. Objects are merged, `null` removes an optional member, and every other
 * value, an array too, replaces the member. A merge patch cannot store `null`, so a required member does not accept it: use the
 * operation `replace` of a JSON Patch. Only documents that are objects have merge patches.
 */
export type MergePatch<T> = unknown extends T
  ? unknown
  : T extends readonly unknown[]
    ? never
    : T extends object
      ? MemberPatch<T>
      : never;

type MemberPatch<T> = unknown extends T
  ? unknown
  : T extends readonly unknown[]
    ? T
    : T extends object
      ? {
          readonly [Name in keyof T]?:
            | MemberPatch<T[Name]>
            | (Record<string, never> extends Pick<T, Name> ? null : never);
        }
      : Exclude<T, null>;

/** A JSON Pointer (RFC 6901) whose first token is a member of `T`, such as `/address/city`. The empty one is the whole document. */
export type Pointer<T> = unknown extends T
  ? string
  : T extends readonly unknown[]
    ? '' | `/${string}`
    : '' | `/${PointerToken<keyof T>}` | `/${PointerToken<keyof T>}/${string}`;

/** A name with `/` or `~` is written with escapes. */
type PointerToken<Name> = Name extends `${string}${'/' | '~'}${string}` ? string : Name & (string | number);

/**
 * An operation of a JSON Patch (RFC 6902), or one of three more. `increment` adds like `+` in SQL; a missing member counts as 0.
 * `add_to_set` appends a value unless the array has an equal element; a missing member counts as an empty array.
 * `remove_from_set` removes all equal elements.
 */
export type PatchOperation<T = unknown> =
  | {
      readonly op: 'add' | 'replace' | 'test' | 'add_to_set' | 'remove_from_set';
      readonly path: Pointer<T>;
      readonly value: unknown;
    }
  | { readonly op: 'increment'; readonly path: Pointer<T>; readonly value: number | bigint }
  | { readonly op: 'remove'; readonly path: Pointer<T> }
  | { readonly op: 'move' | 'copy'; readonly from: Pointer<T>; readonly path: Pointer<T> };

/** @throws HoldfastError `HF_BAD_REQUEST` for an invalid patch */
export function encodePatch(
  patch: unknown,
  isJsonPatch: boolean,
  { create, returning, ttlMs, lease }: PatchStepOptions,
): Pick<RequestedStep, 'value' | 'patchFlags' | 'ttlMs'> {
  let text: string | undefined;
  try {
    text = stringifyExactJson(patch, true);
  } catch (cause) {
    throw badRequest(`the patch has no JSON form: ${asError(cause).message}`);
  }
  if (text === undefined) throw badRequest('the patch has no JSON form');
  // RFC 7396 would replace the whole document, which a caller who passes null or an array by mistake does not expect.
  if (!isJsonPatch && !text.startsWith('{'))
    throw badRequest('the changes of an update must be an object: use set to replace a document');
  refuseCarriers(patch, text);
  const value = utf8(text);
  const patchFlags = toPatchFlags({ isJsonPatch, create, returning, hasTtl: (ttlMs ?? lease) !== undefined });
  checkPatch(value, patchFlags);
  return { value, patchFlags, ttlMs };
}

/** @throws HoldfastError `HF_QUERY_INVALID`, `HF_QUERY_TOO_LARGE`, `HF_BAD_REQUEST` */
export function encodeCondition(where: FieldCondition, keyspace: string): Uint8Array {
  const { text, parameters } = typeof where === 'string' ? { text: where, parameters: [] } : where;
  return encodeFieldCondition({ text, ...encodeParameters(parameters) }, keyspace);
}
