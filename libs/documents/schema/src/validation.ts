import {
  Char,
  compareDecimals,
  type DecimalDigits,
  findEnd,
  firstItem,
  isMultiple,
  listElements,
  listMembers,
  readDecimal,
  readShortNumber,
  skipColon,
  skipComma,
  skipPlain,
  skipString,
  unescapeString,
} from '@holdfast/json';
import { canonicalize, ITEM_STEPS, readBytes } from './json-text.ts';
import { LimitError, type Meter } from './meter.ts';
import {
  type Applicators,
  type ArrayRules,
  JsonType,
  type ObjectRules,
  type Property,
  type Rule,
  type SchemaNode,
  type Size,
  TYPE_OF_BYTE,
} from './schema-node.ts';

/**
 * Most schemas that are being applied inside each other.
 *
 * It is far below what the stack allows, which differs between machines.
 */
const VALIDATION_DEPTH_MAX = 800;
/** The steps to apply a schema to a value, or to look up a name, beyond those for its bytes. */
const NODE_STEPS = 4;
const INVALID = -1;

const REQUIRED: Rule = { keyword: 'required', message: 'it is missing' };
const DEPENDENT: Rule = {
  keyword: 'dependentRequired',
  message: 'it is missing, and another member requires it',
};
const NAME: Rule = { keyword: 'propertyNames', message: 'its name is not allowed' };
const UNIQUE: Rule = { keyword: 'uniqueItems', message: 'it equals an earlier element' };
const NOT: Rule = { keyword: 'not', message: 'it must not match the schema' };
const ANY_OF: Rule = { keyword: 'anyOf', message: 'it matches none of the alternatives' };
const ONE_OF: Rule = { ...ANY_OF, keyword: 'oneOf' };
const ONLY_ONE: Rule = { keyword: 'oneOf', message: 'it matches more than one alternative' };

interface Failure {
  /** The position of the value. */
  readonly at: number;
  readonly rule: Rule;
  /** The name of the member that the value lacks. */
  readonly missing: string | undefined;
}

/** The positions of the members or elements of a value that schemas have evaluated. Undefined: no schema asks for them. */
type Evaluated = number[] | undefined;

/**
 * Validates one document where it is, without building its values. The document is valid JSON without repeated members.
 *
 * Methods that take the position of a value return the position after it, or `INVALID` with the reason in {@link failure}.
 * All of them throw a LimitError when the work exceeds a limit.
 */
export class Validation {
  failure: Failure = { at: 0, rule: NOT, missing: undefined };
  readonly #json: Uint8Array;
  readonly #meter: Meter;
  #depth = 0;

  constructor(json: Uint8Array, meter: Meter) {
    this.#json = json;
    this.#meter = meter;
  }

  validate(node: SchemaNode, at: number, evaluated?: Evaluated): number {
    const type = TYPE_OF_BYTE[this.#json[at]];
    this.#meter.charge(NODE_STEPS);
    if ((node.types & type) === 0) return this.#fail(at, node.typeRule);
    if (++this.#depth > VALIDATION_DEPTH_MAX)
      throw new LimitError(`it must be validated with at most ${VALIDATION_DEPTH_MAX} nested schemas`);
    const rest =
      type === JsonType.object
        ? node.unevaluatedProperties
        : type === JsonType.array
          ? node.unevaluatedItems
          : undefined;
    const own = rest === undefined ? evaluated : [];
    // 0: nothing has read the value to its end yet.
    let end = 0;
    if (type === JsonType.string) end = this.#validateString(node, at);
    else if (type === JsonType.object && node.object) end = this.#validateObject(node.object, at, own);
    else if (type === JsonType.array && node.array) end = this.#validateArray(node.array, at, own);
    else if (type === JsonType.number) end = this.#validateNumber(node, at);
    if (end >= 0 && type !== JsonType.string && node.values.length > 0) end = this.#validateValue(node, at);
    if (end >= 0 && node.applicators) end = this.#apply(node.applicators, at, end, own);
    if (end === 0) end = this.#skip(at);
    if (end >= 0 && rest && !this.#validateRest(rest, at, end, new Set(own), evaluated)) end = INVALID;
    this.#depth--;
    return end;
  }

  #validateString(node: SchemaNode, at: number): number {
    let text = this.#json;
    let start = at + 1;
    let stop = skipPlain(text, start, text.length);
    let end = stop + 1;
    if (text[stop] !== Char.quote) {
      end = skipString(text, at, text.length);
      text = unescapeString(text, start, end - 1);
      start = 0;
      stop = text.length;
      this.#meter.charge(ITEM_STEPS);
    }
    this.#meter.charge(end - at);
    for (const values of node.values)
      if (values.strings.get(text, start, stop) !== true) return this.#fail(at, values);
    const { length } = node;
    // A character has one to four bytes.
    if (length !== undefined && (stop - start > length.max || stop - start < 4 * length.min)) {
      let characters = 0;
      for (let i = start; i < stop; i++) if ((text[i] & 0xc0) !== 0x80) characters++;
      if (!this.#hasSize(at, length, characters)) return INVALID;
    }
    for (const rule of node.patterns)
      if (!rule.pattern.test(text, start, stop, this.#meter)) return this.#fail(at, rule);
    return end;
  }

  #validateNumber(node: SchemaNode, at: number): number {
    const end = this.#skip(at);
    const needsInteger = (node.types & JsonType.number) === JsonType.integer;
    if (!needsInteger && node.bounds.length === 0 && node.multipleOf === undefined) return end;
    const short = readShortNumber(this.#json, at, end);
    let exact: DecimalDigits | undefined;
    if (needsInteger && !Number.isInteger(short) && (exact = this.#readDecimal(at, end)).exponent < 0)
      return this.#fail(at, node.typeRule);
    for (const bound of node.bounds) {
      let order = short - bound.shortLimit;
      // A short number is below 10^15, so the sign of a much larger limit decides.
      if (
        Number.isNaN(order) &&
        !Number.isNaN(short) &&
        bound.limit.digits.length + bound.limit.exponent > 15
      )
        order = -bound.limit.sign;
      if (Number.isNaN(order)) order = compareDecimals((exact ??= this.#readDecimal(at, end)), bound.limit);
      if (order === 0 ? bound.isExclusive : order * bound.direction < 0) return this.#fail(at, bound);
    }
    if (node.multipleOf === undefined) return end;
    const { divisor } = node.multipleOf;
    this.#meter.charge((end - at + 4 * divisor.digits.length) * (2 + divisor.digits.length));
    return isMultiple(exact ?? this.#readDecimal(at, end), divisor) ? end : this.#fail(at, node.multipleOf);
  }

  /** `enum` and `const`, for a value that is not a string. */
  #validateValue(node: SchemaNode, at: number): number {
    const { text, end } = canonicalize(this.#json, at, this.#meter);
    const violated = node.values.find(({ others }) => !others.has(text));
    return violated === undefined ? end : this.#fail(at, violated);
  }

  #validateObject(rules: ObjectRules, start: number, evaluated: Evaluated): number {
    const json = this.#json;
    let members = 0;
    let required = 0;
    let at = firstItem(json, start);
    this.#meter.charge(at - start);
    for (; json[at] !== Char.closeObject; members++) {
      let nameEnd = skipPlain(json, at + 1, json.length);
      let property: Property | undefined;
      if (json[nameEnd++] === Char.quote) property = rules.properties?.get(json, at + 1, nameEnd - 1);
      else {
        nameEnd = skipString(json, at, json.length);
        property = rules.properties?.get(readBytes(json, at));
        this.#meter.charge(ITEM_STEPS);
      }
      if (property?.isRequired === true) required++;
      const value = skipColon(json, nameEnd, json.length);
      this.#meter.charge(NODE_STEPS + value - at);
      const end = this.#validateMember(rules, property?.schema, at, value, evaluated);
      if (end < 0) return INVALID;
      at = skipComma(json, end);
      this.#meter.charge(at - end);
    }
    if (!this.#hasSize(start, rules.size, members)) return INVALID;
    const isComplete = required === rules.required.length && !rules.hasDependencies;
    return isComplete || this.#hasMembers(rules, start, at, evaluated) ? at + 1 : INVALID;
  }

  #validateMember(
    rules: ObjectRules,
    own: SchemaNode | undefined,
    nameAt: number,
    at: number,
    evaluated: Evaluated,
  ): number {
    if (rules.names !== undefined && this.validate(rules.names, nameAt) < 0) return this.#fail(at, NAME);
    let end = own === undefined ? 0 : this.validate(own, at);
    if (rules.patterns.length > 0) {
      const name = readBytes(this.#json, nameAt);
      for (const { pattern, schema } of rules.patterns)
        if (end >= 0 && pattern.test(name, 0, name.length, this.#meter)) end = this.validate(schema, at);
    }
    if (end === 0 && rules.additional !== undefined) end = this.validate(rules.additional, at);
    if (end === 0) return this.#skip(at);
    evaluated?.push(at);
    return end;
  }

  /** `required`, `dependentRequired` and `dependentSchemas`. */
  #hasMembers(rules: ObjectRules, start: number, end: number, evaluated: Evaluated): boolean {
    const present = new Set(this.#listProperties(rules, start, end).map(({ property }) => property));
    const hasAll = (wanted: readonly Property[], rule: Rule): boolean => {
      this.#meter.charge(wanted.length);
      const missing = wanted.find((property) => !present.has(property));
      if (missing !== undefined) this.failure = { at: start, rule, missing: missing.name };
      return missing === undefined;
    };
    return (
      hasAll(rules.required, REQUIRED) &&
      [...present].every(
        ({ requires, implies }) =>
          hasAll(requires, DEPENDENT) && (!implies || this.validate(implies, start, evaluated) >= 0),
      )
    );
  }

  /** The members of an object that its rules name. */
  #listProperties(
    rules: ObjectRules,
    start: number,
    end: number,
  ): { readonly property: Property; readonly at: number }[] {
    const members = listMembers(this.#json, start);
    this.#meter.charge(end - start + ITEM_STEPS * (1 + members.length));
    return members.flatMap(({ nameAt, at }) => {
      const property = rules.properties?.get(readBytes(this.#json, nameAt));
      return property === undefined ? [] : [{ property, at }];
    });
  }

  #validateArray(rules: ArrayRules, start: number, evaluated: Evaluated): number {
    const json = this.#json;
    const { prefix, items, contains, matches } = rules;
    const earlier = rules.isUnique ? new Set<string>() : undefined;
    let elements = 0;
    let matching = 0;
    let at = firstItem(json, start);
    this.#meter.charge(at - start);
    for (; json[at] !== Char.closeArray; elements++) {
      const schema = elements < prefix.length ? prefix[elements] : items;
      const end = schema === undefined ? this.#skip(at) : this.validate(schema, at);
      if (end < 0) return INVALID;
      const isMatch = contains !== undefined && this.validate(contains, at) >= 0;
      if (isMatch) matching++;
      if (isMatch || schema !== undefined) evaluated?.push(at);
      if (earlier?.add(canonicalize(json, at, this.#meter).text).size === elements)
        return this.#fail(at, UNIQUE);
      at = skipComma(json, end);
      this.#meter.charge(at - end);
    }
    const isValid =
      this.#hasSize(start, rules.size, elements) && (!contains || this.#hasSize(start, matches, matching));
    return isValid ? at + 1 : INVALID;
  }

  /** @param known the end of the value, or 0 */
  #apply(rules: Applicators, at: number, known: number, evaluated: Evaluated): number {
    let end = known;
    for (const schema of rules.allOf) if ((end = this.validate(schema, at, evaluated)) < 0) return INVALID;
    if (rules.anyOf && (end = this.#choose(rules.anyOf, ANY_OF, at, evaluated)) < 0) return INVALID;
    if (rules.oneOf && (end = this.#choose(rules.oneOf, ONE_OF, at, evaluated)) < 0) return INVALID;
    if (rules.not && this.validate(rules.not, at) >= 0) return this.#fail(at, NOT);
    if (rules.condition === undefined) return end;
    const branch = this.#attempt(rules.condition, at, evaluated) >= 0 ? rules.whenTrue : rules.whenFalse;
    return branch === undefined ? end : this.validate(branch, at, evaluated);
  }

  #choose(alternatives: readonly SchemaNode[], rule: Rule, at: number, evaluated: Evaluated): number {
    let end = INVALID;
    let failures: { readonly schema: SchemaNode; readonly failure: Failure }[] | undefined;
    for (const schema of alternatives) {
      const found = this.#attempt(schema, at, evaluated);
      if (found >= 0 && end >= 0 && rule === ONE_OF) return this.#fail(at, ONLY_ONE);
      if (found >= 0 && rule === ANY_OF && evaluated === undefined) return found;
      if (found >= 0) end = found;
      else if (this.failure.at !== at || this.failure.rule.keyword !== 'type')
        (failures ??= []).push({ schema, failure: this.failure });
    }
    if (end >= 0) return end;
    // The failure of the one alternative that was meant says more than the failure of all: `Optional[Address]`, or a tagged union.
    const meant =
      failures?.length === 1 ? failures : failures?.filter(({ schema }) => this.#hasTags(schema, at));
    if (meant?.length !== 1) return this.#fail(at, rule);
    this.failure = meant[0].failure;
    return INVALID;
  }

  /** Whether the members that a schema fixes to one value have that value. */
  #hasTags(schema: SchemaNode, at: number): boolean {
    const rules = schema.object ?? schema.applicators?.allOf.at(0)?.object;
    if (rules === undefined || this.#json[at] !== Char.openObject) return true;
    return this.#listProperties(rules, at, this.#skip(at)).every(
      ({ property: { schema: tag }, at: value }) => {
        const isTag = tag?.values.some(({ keyword }) => keyword === 'const') === true;
        return !isTag || this.validate(tag, value) >= 0;
      },
    );
  }

  /** Applies a schema that may fail without consequences. */
  #attempt(schema: SchemaNode, at: number, evaluated: Evaluated): number {
    const before = evaluated?.length ?? 0;
    const end = this.validate(schema, at, evaluated);
    if (end < 0 && evaluated !== undefined) evaluated.length = before;
    return end;
  }

  /** `unevaluatedProperties` and `unevaluatedItems`. */
  #validateRest(
    schema: SchemaNode,
    start: number,
    end: number,
    done: ReadonlySet<number>,
    evaluated: Evaluated,
  ): boolean {
    const json = this.#json;
    const all =
      json[start] === Char.openArray
        ? listElements(json, start)
        : listMembers(json, start).map(({ at }) => at);
    this.#meter.charge(end - start + ITEM_STEPS * (1 + all.length));
    for (const at of all) evaluated?.push(at);
    return all.every((at) => done.has(at) || this.validate(schema, at) >= 0);
  }

  #hasSize(at: number, { min, max, minRule, maxRule }: Size, size: number): boolean {
    return (size >= min && size <= max) || this.#fail(at, size < min ? minRule : maxRule) >= 0;
  }

  #readDecimal(at: number, end: number): DecimalDigits {
    this.#meter.charge(2 * ITEM_STEPS + end - at);
    return readDecimal(this.#json, at, end);
  }

  #skip(at: number): number {
    const end = findEnd(this.#json, at);
    this.#meter.charge(end - at);
    return end;
  }

  #fail(at: number, rule: Rule): number {
    this.failure = { at, rule, missing: undefined };
    return INVALID;
  }
}
