/**
 * Requests and results as the HTTP API has them. Members are in snake case there, and the JSON texts of messages and holders are
 * embedded as values, digit for digit.
 */
import { RawJson } from '@holdfast/json';

/** The members whose values are JSON texts. A parser must return them as {@link RawJson}. */
export const JSON_TEXT_MEMBERS: ReadonlySet<string> = new Set(['body', 'value']);

type CamelCase<Name> = Name extends `${infer First}_${infer Rest}`
  ? `${First}${Capitalize<CamelCase<Rest>>}`
  : Name;

/** The type of {@link fromJsonForm}. */
export type FromJsonForm<T> = T extends RawJson
  ? string
  : T extends readonly (infer Item)[]
    ? readonly FromJsonForm<Item>[]
    : T extends object
      ? { readonly [Name in keyof T as CamelCase<Name>]: FromJsonForm<T[Name]> }
      : T;

/** The text of a request or a result. The caller has checked the syntax of its JSON texts. */
export function toJsonForm(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(toJsonForm).join(',')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const members: string[] = [];
  for (const [name, member] of Object.entries(value)) {
    if (member === undefined) continue;
    const text = JSON_TEXT_MEMBERS.has(name) ? (member as string) : toJsonForm(member);
    members.push(`"${toSnakeCase(name)}":${text}`);
  }
  return `{${members.join(',')}}`;
}

/** A request or a result, from its parsed text. */
export function fromJsonForm<T>(json: T): FromJsonForm<T> {
  return convert(json) as FromJsonForm<T>;
}

function convert(json: unknown): unknown {
  if (json instanceof RawJson) return json.text;
  if (Array.isArray(json)) return json.map(convert);
  if (typeof json !== 'object' || json === null) return json;
  return Object.fromEntries(
    Object.entries(json).map(([name, member]) => [toCamelCase(name), convert(member)]),
  );
}

/** The name of a member in the HTTP API: `ttl_ms` for `ttlMs`. */
export function toSnakeCase(name: string): string {
  return name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

/** The inverse of {@link toSnakeCase}. */
export function toCamelCase(name: string): string {
  return name.replaceAll(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
