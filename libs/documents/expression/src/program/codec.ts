import type { Value } from '../value/value.ts';
import type { WorkBudget } from '../value/work-budget.ts';
import type { Expression, Placeholder } from './expression.ts';

// A program is JSON without names of members: a record is the array of its values. Decoding verifies, so one declaration gives both
// the format and its limits (docs/formats/programs.md).

/** Bytes or JSON that are not a valid program. */
export class ProgramError extends Error {
  override readonly name = 'ProgramError';
}

/** The state of encoding one program. */
export interface Encoding {
  /** The JSON texts of the long constants, each once, with their positions. */
  readonly constants: Map<string, number>;
  /** Whether replicas evaluate the program, and so have to agree about its results. */
  readonly isReplicated: boolean;
  depth: number;
  /** The lowest version of the commands that has its instructions. */
  version: number;
}

/** The state of decoding one program. */
export interface Decoding extends Omit<Encoding, 'constants'> {
  readonly constants: readonly { readonly text: string; readonly value: Value }[];
  readonly budget: WorkBudget;
  /** The expressions that are no operand of another one. */
  readonly roots: Expression[];
  readonly placeholders: Required<Placeholder>[];
}

/** The format of a part of a program. Both methods throw `ProgramError` and `CostError`. */
export interface Codec<T> {
  encode(value: T, encoding: Encoding): unknown;
  decode(json: unknown, decoding: Decoding): T;
}

export type MemberCodecs<T> = { readonly [Name in keyof Required<T>]: Codec<T[Name]> };

export function malformed(expected: string): never {
  throw new ProgramError(`the program is malformed: expected ${expected}`);
}

/** A value that is its own JSON. */
export function scalarOf<T>(expected: string, isValid: (json: unknown) => boolean): Codec<T> {
  return { encode: (value) => value, decode: (json) => (isValid(json) ? (json as T) : malformed(expected)) };
}

export function oneOf<const T extends string | boolean>(...values: readonly T[]): Codec<T> {
  return scalarOf(`one of ${values.join(', ')}`, (json) => values.includes(json as T));
}

export function countUpTo(most: number): Codec<number> {
  return scalarOf('a count', (json) => Number.isInteger(json) && Number(json) >= 0 && Number(json) <= most);
}

export const FLAG: Codec<boolean> = oneOf(false, true);
export const TEXT: Codec<string> = scalarOf('a string', (json) => typeof json === 'string');

export function listOf<T>(item: Codec<T>, most: number, least = 0): Codec<readonly T[]> {
  return {
    encode: (values, encoding) => values.map((value) => item.encode(value, encoding)),
    decode: (json, decoding) =>
      Array.isArray(json) && json.length >= least && json.length <= most
        ? json.map((one) => item.decode(one, decoding))
        : malformed(`a list of ${least} to ${most} items`),
  };
}

/** A list of no item or one. */
export function optional<T>(item: Codec<T>): Codec<T | undefined> {
  const list = listOf(item, 1);
  return {
    encode: (value, encoding) => (value === undefined ? [] : [item.encode(value, encoding)]),
    decode: (json, decoding) => list.decode(json, decoding).at(0),
  };
}

/** The members in the order of their declaration. */
export function recordOf<T>(members: MemberCodecs<T>): Codec<T> {
  const names = Object.keys(members) as (keyof T)[];
  return {
    encode: (value, encoding) => names.map((name) => members[name].encode(value[name], encoding)),
    decode(json, decoding) {
      if (!Array.isArray(json) || json.length !== names.length) malformed(names.join(', '));
      const value = {} as T;
      for (let i = 0; i < names.length; i++) value[names[i]] = members[names[i]].decode(json[i], decoding);
      return value;
    },
  };
}

/** One of several records, each of which begins with its `kind`. */
export function variantOf<T extends { readonly kind: string }>(variants: {
  readonly [Variant in T as Variant['kind']]: MemberCodecs<Omit<Variant, 'kind'>>;
}): Codec<T> {
  const records = new Map<unknown, Codec<T>>(
    Object.entries<object>(variants).map(([kind, members]) => [
      kind,
      recordOf({ kind: TEXT, ...members } as MemberCodecs<T>),
    ]),
  );
  const find = (kind: unknown): Codec<T> => records.get(kind) ?? malformed('a known instruction');
  return {
    encode: (value, encoding) => find(value.kind).encode(value, encoding),
    decode: (json, decoding) => find(Array.isArray(json) ? json[0] : undefined).decode(json, decoding),
  };
}
