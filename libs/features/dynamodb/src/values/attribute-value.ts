import { invalid, invalidParameter, malformed } from '../errors.ts';
import { ITEM_DEPTH_MAX, ITEM_VALUES_MAX } from '../limits.ts';
import { compareNumbers, sizeOfNumber, toCanonicalNumber } from './number.ts';

/**
 * A value as the API writes it, with exactly one member. Numbers and base64 are canonical, so equal scalars have equal text. Values
 * are never changed, so items share them.
 */
export interface Value {
  readonly S?: string;
  readonly N?: string;
  readonly B?: string;
  readonly BOOL?: boolean;
  readonly NULL?: true;
  readonly SS?: readonly string[];
  readonly NS?: readonly string[];
  readonly BS?: readonly string[];
  readonly L?: readonly Value[];
  readonly M?: Item;
}

/** Attributes by name. It has no prototype, because any name is valid. */
export type Item = Readonly<Record<string, Value>>;

/** The data type descriptors of the API. */
export const VALUE_TYPES = ['S', 'N', 'B', 'BOOL', 'NULL', 'SS', 'NS', 'BS', 'L', 'M'] as const;
/** The name of the only member of a {@link Value}. */
export type ValueType = (typeof VALUE_TYPES)[number];
/** The types that keys can have. */
export type ScalarType = 'S' | 'N' | 'B';
/** Sets of strings, numbers and binary values, which are never empty. */
export type SetType = 'SS' | 'NS' | 'BS';

const TYPES: ReadonlySet<string> = new Set(VALUE_TYPES);
const EMPTY_SETS = {
  SS: 'An string set  may not be empty',
  NS: 'An number set  may not be empty',
  BS: 'Binary sets should not be empty',
};

/** A new item without a prototype, with the attributes of the sources. Later sources override earlier ones. */
export function createItem(...sources: readonly (Item | undefined)[]): Record<string, Value> {
  // The result of `Object.create(null)` is a hash table, which V8 takes twice as long to fill, enumerate and serialize.
  return Object.assign(Object.setPrototypeOf({}, null) as object, ...sources) as Record<string, Value>;
}

/** The type of a value that has been validated. */
export function typeOf(value: Value): ValueType {
  for (const type in value) return type as ValueType;
  throw new TypeError('a value has a type');
}

/** Whether this is one of the three types of sets. */
export function isSetType(type: ValueType): type is SetType {
  return type === 'SS' || type === 'NS' || type === 'BS';
}

/** Whether values of this type have an order, and can be keys. */
export function isScalarType(type: ValueType): type is ScalarType {
  return type === 'S' || type === 'N' || type === 'B';
}

/** Whether parsed JSON is an object, and neither an array nor null. */
export function isObject(json: unknown): json is Readonly<Record<string, unknown>> {
  return typeof json === 'object' && json !== null && !Array.isArray(json);
}

/** Counts the attributes and elements of an item. */
export class ValueCount {
  #count = 0;

  /** @throws DynamoDbError */
  add(count: number): void {
    if ((this.#count += count) > ITEM_VALUES_MAX)
      throw invalid(
        `An item, or the values of the expressions of a request, can have at most ${ITEM_VALUES_MAX} attributes and elements`,
      );
  }

  /** @throws DynamoDbError */
  addAll(values: readonly Value[]): void {
    this.add(values.length);
    for (const { L, M, SS, NS, BS } of values) {
      if (L !== undefined || M !== undefined) this.addAll(L ?? Object.values(M as Item));
      else this.add((SS ?? NS ?? BS)?.length ?? 0);
    }
  }
}

/** Validates the attributes of a request. @throws DynamoDbError */
export function readItem(json: unknown, count = new ValueCount(), depth = 1): Item {
  if (!isObject(json)) throw malformed('Attributes must be a JSON object');
  const item = createItem();
  for (const name in json) {
    if (name === '' && depth === 1) throw invalidParameter('Empty attribute name');
    item[readText(name)] = readValue(json[name], count, depth);
  }
  return item;
}

/** Validates a value of a request, and makes it canonical. @throws DynamoDbError */
export function readValue(json: unknown, count = new ValueCount(), depth = 1): Value {
  if (depth > ITEM_DEPTH_MAX) throw tooDeep();
  if (!isObject(json)) throw malformed('An AttributeValue must be a JSON object');
  count.add(1);
  const type = readType(json);
  const content = json[type];
  if (type === 'S') return { S: readText(content) };
  if (type === 'N') return { N: readScalar(type, content, count) };
  if (type === 'B') return { B: readScalar(type, content, count) };
  if (type === 'M') return { M: readItem(content, count, depth + 1) };
  if (type === 'BOOL' || type === 'NULL') {
    if (typeof content !== 'boolean') throw malformed(`${type} must be a JSON boolean`);
    if (type === 'BOOL') return { BOOL: content };
    if (!content) throw invalidParameter('Null attribute value types must have the value of true');
    return { NULL: true };
  }
  if (!Array.isArray(content)) throw malformed(`${type} must be a JSON array`);
  if (type === 'L') return { L: content.map((element) => readValue(element, count, depth + 1)) };
  if (content.length === 0) throw invalidParameter(EMPTY_SETS[type]);
  count.add(content.length);
  const elements = content.map((element) => readScalar(type[0] as ScalarType, element, count));
  if (new Set(elements).size < elements.length)
    throw invalidParameter(
      `Input collection [${content.slice(0, 100).join(', ').slice(0, 1000)}] contains duplicates.`,
    );
  return { [type]: elements };
}

function readType(json: Readonly<Record<string, unknown>>): ValueType {
  const refuse = (problem: string): Error =>
    invalid(`Supplied AttributeValue ${problem}, must contain exactly one of the supported datatypes`);
  let type: string | undefined;
  for (const name in json) {
    if (!TYPES.has(name) || json[name] === null) continue;
    if (type !== undefined) throw refuse('has more than one datatypes set');
    type = name;
  }
  if (type === undefined) throw refuse('is empty');
  return type as ValueType;
}

function readScalar(type: ScalarType, json: unknown, count: ValueCount): string {
  const text = readText(json);
  if (type === 'S') return text;
  if (type === 'N') {
    const number = toCanonicalNumber(text);
    // Five characters can stand for 126.
    count.add(Math.max(0, number.length - text.length) >> 4);
    return number;
  }
  if (!isBase64(text)) throw malformed('A binary value must be base64 with padding');
  return text;
}

function readText(json: unknown): string {
  if (typeof json !== 'string') throw malformed('Strings, numbers and binary values must be JSON strings');
  if (!json.isWellFormed()) throw invalidParameter('A string has a surrogate without its partner');
  return json;
}

/** Whether a text is canonical base64. Decoding alone cannot tell, because Node.js skips invalid characters. */
export function isBase64(text: string): boolean {
  return text === '' || Buffer.from(text, 'base64').toString('base64') === text;
}

/** The error for nesting beyond `ITEM_DEPTH_MAX`. */
export function tooDeep(): Error {
  return invalid('Nesting Levels have exceeded supported limits');
}

/** The nesting of lists and maps; 1 for a value without elements. */
export function depthOf({ L, M }: Value): number {
  let depth = 0;
  for (const element of L ?? []) depth = Math.max(depth, depthOf(element));
  for (const name in M) depth = Math.max(depth, depthOf(M[name]));
  return 1 + depth;
}

/** The size in bytes by which DynamoDB limits and bills an item ("Item sizes and formats" in its developer guide). */
export function sizeOfItem(item: Item | undefined): number {
  let size = 0;
  for (const name in item) size += Buffer.byteLength(name) + sizeOfValue(item[name]);
  return size;
}

/** The size of a value in bytes, by the rules of {@link sizeOfItem}. */
export function sizeOfValue(value: Value): number {
  const type = typeOf(value);
  if (isScalarType(type)) return sizeOfScalar(type, value[type] as string);
  if (isSetType(type))
    return (value[type] ?? []).reduce((sum, text) => sum + sizeOfScalar(type[0] as ScalarType, text), 0);
  if (value.L !== undefined) return value.L.reduce((sum, element) => sum + 1 + sizeOfValue(element), 3);
  return value.M === undefined ? 1 : 3 + Object.keys(value.M).length + sizeOfItem(value.M);
}

function sizeOfScalar(type: ScalarType, text: string): number {
  if (type !== 'B') return type === 'N' ? sizeOfNumber(text) : Buffer.byteLength(text);
  return (3 * text.length) / 4 - (text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0);
}

/** The bytes of a string or a binary value. */
export function toBytes({ S, B = '' }: Value): Buffer {
  return S === undefined ? Buffer.from(B, 'base64') : Buffer.from(S);
}

/** Strings and binary values are ordered by their bytes. Undefined unless both are scalars of the same type. */
export function compareValues(left: Value, right: Value): number | undefined {
  const type = typeOf(left);
  if (!isScalarType(type) || type !== typeOf(right)) return undefined;
  if (type === 'N') return compareNumbers(left.N as string, right.N as string);
  return Buffer.compare(toBytes(left), toBytes(right));
}

/** Whether two values are equal, regardless of the order within sets and maps. */
export function isEqual(left: Value, right: Value | undefined): boolean {
  const type = typeOf(left);
  if (right === undefined || type !== typeOf(right)) return false;
  if (isSetType(type)) {
    const elements = new Set(left[type]);
    return elements.size === right[type]?.length && right[type].every((text) => elements.has(text));
  }
  if (left.L !== undefined)
    return left.L.length === right.L?.length && left.L.every((element, i) => isEqual(element, right.L?.[i]));
  return left.M === undefined ? left[type] === right[type] : isSameItem(left.M, right.M as Item);
}

/** Whether two items have the same attributes, with equal values. */
export function isSameItem(left: Item, right: Item): boolean {
  const names = Object.keys(left);
  return (
    names.length === Object.keys(right).length && names.every((name) => isEqual(left[name], right[name]))
  );
}
