import { Char, type DecimalDigits } from '@holdfast/json';
import type { Pattern } from './pattern/pattern.ts';
import type { StringTable } from './string-table.ts';

/** The types of JSON Schema, as bits. `number` includes `integer`. */
export const JsonType = {
  null: 1,
  boolean: 2,
  integer: 4,
  number: 12,
  string: 16,
  array: 32,
  object: 64,
} as const;
export const ANY_TYPE = 127;

/** The {@link JsonType} of a value by its first byte. */
export const TYPE_OF_BYTE: Uint8Array = new Uint8Array(256).fill(JsonType.number);
TYPE_OF_BYTE[Char.lowerN] = JsonType.null;
TYPE_OF_BYTE[Char.lowerT] = JsonType.boolean;
TYPE_OF_BYTE[Char.lowerF] = JsonType.boolean;
TYPE_OF_BYTE[Char.quote] = JsonType.string;
TYPE_OF_BYTE[Char.openArray] = JsonType.array;
TYPE_OF_BYTE[Char.openObject] = JsonType.object;

/** A keyword with what it requires, for the message of its violation. */
export interface Rule {
  readonly keyword: string;
  /** Such as `it must be at least 3`. */
  readonly message: string;
}

/** Stands for a keyword that a schema does not have, and is never reported. */
const NO_RULE: Rule = { keyword: '', message: '' };
const CONTAINS: Rule = { keyword: 'contains', message: 'it must have a matching element' };

/** Limits of a length or a count. */
export interface Size {
  min: number;
  max: number;
  minRule: Rule;
  maxRule: Rule;
}

export function createSize(): Size {
  return { min: 0, max: Infinity, minRule: NO_RULE, maxRule: NO_RULE };
}

export interface Bound extends Rule {
  readonly limit: DecimalDigits;
  /** The limit as `readShortNumber` returns it. */
  readonly shortLimit: number;
  /** 1 for a minimum, and -1 for a maximum. */
  readonly direction: number;
  readonly isExclusive: boolean;
}

/** The values of `enum` or `const`. */
export interface Values extends Rule {
  readonly strings: StringTable<true>;
  /** The canonical texts of the other values. */
  readonly others: ReadonlySet<string>;
  /** Their {@link JsonType}s. */
  readonly types: number;
}

/** What an object's schema says about one name. */
export interface Property {
  readonly name: string;
  schema: SchemaNode | undefined;
  isRequired: boolean;
  /** `dependentRequired` */
  requires: readonly Property[];
  /** `dependentSchemas` */
  implies: SchemaNode | undefined;
}

export class ObjectRules {
  properties: StringTable<Property> | undefined;
  required: readonly Property[] = [];
  hasDependencies = false;
  patterns: readonly { readonly pattern: Pattern; readonly schema: SchemaNode }[] = [];
  additional: SchemaNode | undefined;
  names: SchemaNode | undefined;
  readonly size: Size = createSize();
}

export class ArrayRules {
  prefix: readonly SchemaNode[] = [];
  items: SchemaNode | undefined;
  contains: SchemaNode | undefined;
  isUnique = false;
  readonly size: Size = createSize();
  /** Of the elements that match `contains`. */
  readonly matches: Size = { ...createSize(), min: 1, minRule: CONTAINS };
}

/** The keywords that apply further schemas to the same value. */
export class Applicators {
  /** Includes the target of `$ref`. */
  allOf: SchemaNode[] = [];
  anyOf: readonly SchemaNode[] | undefined;
  oneOf: readonly SchemaNode[] | undefined;
  not: SchemaNode | undefined;
  condition: SchemaNode | undefined;
  whenTrue: SchemaNode | undefined;
  whenFalse: SchemaNode | undefined;
}

/** A compiled schema or subschema. Only the compiler changes it. */
export class SchemaNode {
  /** Where it is in the schema, as a JSON pointer. */
  readonly location: string;
  /** The {@link JsonType}s that it accepts; 0 for the schema `false`. */
  types: number = ANY_TYPE;
  typeRule: Rule = NO_RULE;
  values: readonly Values[] = [];
  bounds: readonly Bound[] = [];
  multipleOf: (Rule & { readonly divisor: DecimalDigits }) | undefined;
  length: Size | undefined;
  /** `pattern`, and a `format` that is checked. */
  patterns: readonly (Rule & { readonly pattern: Pattern })[] = [];
  /** Also one that is not checked. */
  format: string | undefined;
  object: ObjectRules | undefined;
  array: ArrayRules | undefined;
  applicators: Applicators | undefined;
  unevaluatedProperties: SchemaNode | undefined;
  unevaluatedItems: SchemaNode | undefined;

  constructor(location: string) {
    this.location = location;
  }
}
