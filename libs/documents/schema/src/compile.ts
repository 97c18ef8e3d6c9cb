import { keyText } from '@holdfast/io';
import {
  Char,
  type DecimalDigits,
  findEnd,
  findJsonProblem,
  listElements,
  listMembers,
  readDecimal,
  readShortNumber,
  skipSpace,
} from '@holdfast/json';
import { FORMATS } from './formats.ts';
import {
  canonicalize,
  findPointer,
  findRepeatedName,
  readBytes,
  readSource,
  readString,
  toSegment,
} from './json-text.ts';
import { LimitError, Meter } from './meter.ts';
import type { FindProperty } from './pattern/parse-pattern.ts';
import { Pattern } from './pattern/pattern.ts';
import { resolveUri } from './resolve-uri.ts';
import { SchemaError } from './schema-error.ts';
import {
  Applicators,
  ArrayRules,
  createSize,
  JsonType,
  ObjectRules,
  type Property,
  SchemaNode,
  type Size,
  TYPE_OF_BYTE,
} from './schema-node.ts';
import { StringTable } from './string-table.ts';
import { adviseOnKeyword } from './keyword-advice.ts';

/** The size of all patterns of a schema: about one for each character, with repetitions such as `{1,64}` written out. */
const PATTERN_SIZE_MAX = 100_000;
/** Deepest nesting of subschemas, and longest chain of references and combinations that apply to one value. */
export const SCHEMA_DEPTH_MAX = 64;
/** Longest `$id`, in characters, after it is resolved. */
export const SCHEMA_ID_CHARS_MAX = 1024;
/** A message shows so many characters of a part of the schema. */
const EXCERPT_CHARS = 120;

export const DIALECT = 'https://json-schema.org/draft/2020-12/schema';
/** Keywords without an effect on validation. The last four are from OpenAPI and from the metadata of zod. */
const ANNOTATIONS: ReadonlySet<string> = new Set(
  `title description default examples deprecated readOnly writeOnly $comment contentEncoding contentMediaType contentSchema
   discriminator example externalDocs id`.split(/\s+/),
);
/** The keywords that replicas enforce. They are part of the format of commands, so a new one needs a new version. */
export const KEYWORDS: ReadonlySet<string> = new Set(
  `$schema $id $anchor $ref $defs definitions allOf anyOf oneOf not if then else unevaluatedProperties unevaluatedItems
  type const enum minimum maximum exclusiveMinimum exclusiveMaximum multipleOf minLength maxLength pattern format
  prefixItems items contains uniqueItems minItems maxItems minContains maxContains properties required patternProperties
  additionalProperties propertyNames dependentRequired dependentSchemas minProperties maxProperties`.split(
    /\s+/,
  ),
);

const BOUNDS = {
  minimum: [1, false, 'at least'],
  exclusiveMinimum: [1, true, 'greater than'],
  maximum: [-1, false, 'at most'],
  exclusiveMaximum: [-1, true, 'less than'],
} as const;

/** A keyword that is being compiled. */
interface Site {
  readonly node: SchemaNode;
  readonly keyword: string;
  /** The position of its value. */
  readonly at: number;
  /** The URI against which references are resolved. */
  readonly base: string;
  readonly depth: number;
  /** Of the node, by the bytes of their names. */
  readonly properties: Map<string, readonly [Uint8Array, Property]>;
}

/** Compiles a JSON Schema of draft 2020-12. Every keyword is enforced, is a known annotation, or is refused. @throws SchemaError */
export function compile(json: Uint8Array, findProperty: FindProperty): SchemaNode {
  const problem = findJsonProblem(json);
  if (problem !== undefined) throw new SchemaError(`the schema is not JSON: ${problem}`);
  try {
    return new Compiler(json, findProperty).compile();
  } catch (error) {
    if (!(error instanceof LimitError)) throw error;
    throw new SchemaError('the values of "enum" and "const" are too large or too deeply nested');
  }
}

class Compiler {
  readonly #json: Uint8Array;
  readonly #findProperty: FindProperty;
  readonly #meter = new Meter();
  /** By their locations. */
  readonly #nodes = new Map<string, SchemaNode>();
  /** The schemas with an `$id` or an `$anchor`, by their URIs. */
  readonly #named = new Map<string, SchemaNode>();
  readonly #references: Site[] = [];
  readonly #patterns = new Map<string, Pattern>();
  #patternSize = 0;

  constructor(json: Uint8Array, findProperty: FindProperty) {
    this.#json = json;
    this.#findProperty = findProperty;
  }

  compile(): SchemaNode {
    const json = this.#json;
    const repeated = findRepeatedName(json, this.#meter);
    if (repeated !== undefined) throw createError(findPointer(json, repeated), 'the member is repeated');
    const root = this.#compileNode(skipSpace(json, 0, json.length), '', 'false', 'schema:/', 0);
    for (const site of this.#references)
      (site.node.applicators ??= new Applicators()).allOf.unshift(this.#resolve(site));
    const heights = new Map<SchemaNode, number>();
    for (const node of this.#nodes.values()) measureHeight(node, heights, 0);
    return root;
  }

  /** @param owner the keyword that has this schema, which is the rule that the schema `false` enforces */
  #compileNode(at: number, location: string, owner: string, outerBase: string, depth: number): SchemaNode {
    const json = this.#json;
    if (depth > SCHEMA_DEPTH_MAX)
      throw createError(location, `schemas are nested deeper than ${SCHEMA_DEPTH_MAX} levels`);
    const node = new SchemaNode(location);
    this.#nodes.set(location, node);
    if (json[at] === Char.lowerF) {
      node.types = 0;
      node.typeRule = { keyword: owner, message: 'it is not allowed' };
    }
    if (TYPE_OF_BYTE[json[at]] === JsonType.boolean) return node;
    if (json[at] !== Char.openObject) throw createError(location, 'a schema is an object or a boolean');
    const members = new Map(listMembers(json, at).map((one) => [readString(json, one.nameAt), one.at]));
    const properties: Site['properties'] = new Map();
    const id = members.get('$id');
    const base =
      id === undefined
        ? outerBase
        : this.#readId({ node, keyword: '$id', at: id, base: outerBase, depth, properties });
    if (id !== undefined || depth === 0) this.#name(base, node);
    for (const [keyword, value] of members)
      if (!ANNOTATIONS.has(keyword))
        this.#compileKeyword({ node, keyword, at: value, base, depth, properties });
    if (properties.size > 0) {
      const rules = (node.object ??= new ObjectRules());
      rules.properties = new StringTable([...properties.values()]);
      rules.required = [...properties.values()].map(([, one]) => one).filter(({ isRequired }) => isRequired);
    }
    return node;
  }

  #compileKeyword(site: Site): void {
    const isKnown =
      this.#compileCore(site) ||
      this.#compileApplicator(site) ||
      this.#compileScalar(site) ||
      this.#compileArray(site) ||
      this.#compileObject(site);
    if (!isKnown || !KEYWORDS.has(site.keyword))
      throw refuse(site, `this keyword cannot be enforced: ${adviseOnKeyword(site.keyword)}`);
  }

  #compileCore(site: Site): boolean {
    switch (site.keyword) {
      case '$schema':
        if (this.#readText(site).replace(/#$/, '') !== DIALECT)
          throw refuse(site, `this dialect is unknown: generate the schema for ${DIALECT}`);
        return true;
      case '$anchor':
        if (!/^[A-Za-z_][\w.-]*$/.test(this.#readText(site)))
          throw refuse(site, 'it is not the name of an anchor');
        this.#name(`${site.base}#${this.#readText(site)}`, site.node);
        return true;
      case '$ref':
        this.#references.push(site);
        return true;
      case '$defs':
      case 'definitions':
        this.#compileMembers(site);
        return true;
      default:
        return site.keyword === '$id';
    }
  }

  #compileApplicator(site: Site): boolean {
    const { node, keyword } = site;
    const fields = { not: 'not', if: 'condition', else: 'whenFalse' } as const;
    switch (keyword) {
      case 'allOf':
      case 'anyOf':
      case 'oneOf':
        (node.applicators ??= new Applicators())[keyword] = this.#compileElements(site);
        return true;
      case 'not':
      case 'if':
      case 'then':
      case 'else':
        (node.applicators ??= new Applicators())[keyword === 'then' ? 'whenTrue' : fields[keyword]] =
          this.#compileChild(site);
        return true;
      case 'unevaluatedProperties':
      case 'unevaluatedItems':
        node[keyword] = this.#compileChild(site);
        return true;
      default:
        return false;
    }
  }

  #compileScalar(site: Site): boolean {
    const { node, keyword, at } = site;
    const requiring = (text: string): { keyword: string; message: string } => ({
      keyword,
      message: `it must ${text} ${toExcerpt(readSource(this.#json, at))}`,
    });
    switch (keyword) {
      case 'type':
        node.types = this.#readTypes(site);
        node.typeRule = requiring('have the type');
        return true;
      case 'const':
        node.values = [...node.values, { ...requiring('be'), ...this.#compileValues([at]) }];
        return true;
      case 'enum':
        node.values = [
          ...node.values,
          { ...requiring('be one of'), ...this.#compileValues(this.#readList(site)) },
        ];
        return true;
      case 'minimum':
      case 'maximum':
      case 'exclusiveMinimum':
      case 'exclusiveMaximum': {
        const [direction, isExclusive, words] = BOUNDS[keyword];
        const limit = this.#readNumber(site);
        const shortLimit =
          limit.sign === 0 ? 0 : readShortNumber(this.#json, site.at, findEnd(this.#json, site.at));
        node.bounds = [
          ...node.bounds,
          { ...requiring(`be ${words}`), limit, shortLimit, direction, isExclusive },
        ];
        return true;
      }
      case 'multipleOf':
        node.multipleOf = { ...requiring('be a multiple of'), divisor: this.#readNumber(site) };
        if (node.multipleOf.divisor.sign <= 0) throw refuse(site, 'it must be positive');
        return true;
      case 'minLength':
      case 'maxLength':
        return this.#limit(site, (node.length ??= createSize()), 'characters');
      case 'pattern':
      case 'format': {
        const source = keyword === 'format' ? FORMATS.get(this.#readText(site)) : this.#readText(site);
        if (keyword === 'format') node.format = this.#readText(site);
        const rule = requiring(keyword === 'format' ? 'have the format' : 'match');
        if (source !== undefined)
          node.patterns = [...node.patterns, { ...rule, pattern: this.#compilePattern(site, source) }];
        return true;
      }
      default:
        return false;
    }
  }

  #compileArray(site: Site): boolean {
    const getRules = (): ArrayRules => (site.node.array ??= new ArrayRules());
    switch (site.keyword) {
      case 'prefixItems':
        getRules().prefix = this.#compileElements(site);
        return true;
      case 'items':
      case 'contains':
        getRules()[site.keyword] = this.#compileChild(site);
        return true;
      case 'uniqueItems':
        this.#expect(site, JsonType.boolean, 'a boolean');
        getRules().isUnique = this.#json[site.at] === Char.lowerT;
        return true;
      case 'minItems':
      case 'maxItems':
        return this.#limit(site, getRules().size, 'elements');
      case 'minContains':
      case 'maxContains':
        return this.#limit(site, getRules().matches, 'elements that match "contains"');
      default:
        return false;
    }
  }

  #compileObject(site: Site): boolean {
    const getRules = (): ObjectRules => (site.node.object ??= new ObjectRules());
    switch (site.keyword) {
      case 'properties':
        for (const { nameAt, schema } of this.#compileMembers(site))
          this.#getProperty(site, nameAt).schema = schema;
        return true;
      case 'required':
        for (const property of this.#readProperties(site)) property.isRequired = true;
        return true;
      case 'patternProperties':
        getRules().patterns = this.#compileMembers(site).map(({ nameAt, schema }) => ({
          pattern: this.#compilePattern(site, readString(this.#json, nameAt)),
          schema,
        }));
        return true;
      case 'additionalProperties':
      case 'propertyNames':
        getRules()[site.keyword === 'propertyNames' ? 'names' : 'additional'] = this.#compileChild(site);
        return true;
      case 'dependentRequired':
        this.#expect(site, JsonType.object, 'an object');
        for (const { nameAt, at } of listMembers(this.#json, site.at))
          this.#getProperty(site, nameAt).requires = this.#readProperties({ ...site, at });
        return (getRules().hasDependencies = true);
      case 'dependentSchemas':
        for (const { nameAt, schema } of this.#compileMembers(site))
          this.#getProperty(site, nameAt).implies = schema;
        return (getRules().hasDependencies = true);
      case 'minProperties':
      case 'maxProperties':
        return this.#limit(site, getRules().size, 'members');
      default:
        return false;
    }
  }

  #compileChild({ node, keyword, at, base, depth }: Site, segment = ''): SchemaNode {
    return this.#compileNode(at, node.location + toSegment(keyword) + segment, keyword, base, depth + 1);
  }

  #compileElements(site: Site): SchemaNode[] {
    const elements = this.#readList(site);
    if (elements.length === 0) throw refuse(site, 'it must have at least one schema');
    return elements.map((at, i) => this.#compileChild({ ...site, at }, `/${i}`));
  }

  #compileMembers(site: Site): readonly { readonly nameAt: number; readonly schema: SchemaNode }[] {
    this.#expect(site, JsonType.object, 'an object');
    return listMembers(this.#json, site.at).map(({ nameAt, at }) => ({
      nameAt,
      schema: this.#compileChild({ ...site, at }, toSegment(readString(this.#json, nameAt))),
    }));
  }

  #compileValues(values: readonly number[]): Omit<SchemaNode['values'][number], 'keyword' | 'message'> {
    const json = this.#json;
    const isString = (at: number): boolean => json[at] === Char.quote;
    const toType = (at: number): number =>
      TYPE_OF_BYTE[json[at]] === JsonType.number && readDecimal(json, at, findEnd(json, at)).exponent >= 0
        ? JsonType.integer
        : TYPE_OF_BYTE[json[at]];
    return {
      strings: new StringTable(values.filter(isString).map((at) => [readBytes(json, at), true])),
      others: new Set(
        values.filter((at) => !isString(at)).map((at) => canonicalize(json, at, this.#meter).text),
      ),
      types: values.reduce((types, at) => types | toType(at), 0),
    };
  }

  #compilePattern(site: Site, source: string): Pattern {
    const charge = (size: number): void => {
      this.#patternSize += size;
      if (this.#patternSize > PATTERN_SIZE_MAX)
        throw new SchemaError(
          `the patterns have more than ${PATTERN_SIZE_MAX} parts: use "maxLength" in place of large repetitions`,
        );
    };
    try {
      const pattern = this.#patterns.get(source) ?? new Pattern(source, this.#findProperty, charge);
      this.#patterns.set(source, pattern);
      return pattern;
    } catch (error) {
      throw error instanceof SchemaError ? refuse(site, error.message) : error;
    }
  }

  #limit(site: Site, size: Size, unit: string): true {
    const { sign, digits, exponent } = this.#readNumber(site);
    if (sign < 0 || exponent < 0) throw refuse(site, 'it must be an integer that is not negative');
    const side = site.keyword.startsWith('min') ? 'min' : 'max';
    size[side] = Number(`0${digits}e${exponent}`);
    const message = `it must have at ${side === 'min' ? 'least' : 'most'} ${size[side]} ${unit}`;
    size[`${side}Rule`] = { keyword: site.keyword, message };
    return true;
  }

  #getProperty({ properties }: Site, nameAt: number): Property {
    const bytes = readBytes(this.#json, nameAt).slice();
    const name = readString(this.#json, nameAt);
    const entry = properties.get(keyText(bytes)) ?? [
      bytes,
      { name, schema: undefined, isRequired: false, requires: [], implies: undefined },
    ];
    properties.set(keyText(bytes), entry);
    return entry[1];
  }

  #readProperties(site: Site): readonly Property[] {
    return this.#readList(site).map((at) => {
      this.#expect({ ...site, at }, JsonType.string, 'a list of names');
      return this.#getProperty(site, at);
    });
  }

  #readTypes(site: Site): number {
    const names = this.#json[site.at] === Char.openArray ? this.#readList(site) : [site.at];
    if (names.length === 0) throw refuse(site, 'it must name a type');
    return names.reduce((types, at) => {
      const name = this.#readText({ ...site, at });
      if (!Object.hasOwn(JsonType, name))
        throw refuse(
          site,
          `the types are ${Object.keys(JsonType).join(', ')}: declare the JSON form of the value, such as a string for a date`,
        );
      return types | JsonType[name as keyof typeof JsonType];
    }, 0);
  }

  #readId(site: Site): string {
    const id = resolveUri(site.base, this.#readText(site).replace(/#$/, ''));
    if (id.includes('#')) throw refuse(site, 'it must not have a fragment: use "$anchor"');
    if (id.length > SCHEMA_ID_CHARS_MAX)
      throw refuse(site, `it has more than ${SCHEMA_ID_CHARS_MAX} characters`);
    return id;
  }

  #name(uri: string, node: SchemaNode): void {
    if (this.#named.has(uri))
      throw createError(node.location, 'another schema has the same "$id" or "$anchor": rename one of them');
    this.#named.set(uri, node);
  }

  #resolve(site: Site): SchemaNode {
    const [address, ...rest] = this.#readText(site).split('#');
    const uri = resolveUri(site.base, address);
    const resource = this.#named.get(uri);
    if (resource === undefined)
      throw refuse(site, 'other documents are never fetched: copy the schema into "$defs"');
    const fragment = decodeFragment(rest.join('#'));
    const isPointer = fragment === '' || fragment.startsWith('/');
    const target = isPointer
      ? this.#nodes.get(resource.location + fragment)
      : this.#named.get(`${uri}#${fragment}`);
    if (target === undefined) throw refuse(site, 'it does not refer to a schema');
    return target;
  }

  #readText(site: Site): string {
    this.#expect(site, JsonType.string, 'a string');
    return readString(this.#json, site.at);
  }

  #readNumber(site: Site): DecimalDigits {
    this.#expect(site, JsonType.number, 'a number');
    return readDecimal(this.#json, site.at, findEnd(this.#json, site.at));
  }

  #readList(site: Site): readonly number[] {
    this.#expect(site, JsonType.array, 'an array');
    return listElements(this.#json, site.at);
  }

  #expect(site: Site, type: number, name: string): void {
    if (TYPE_OF_BYTE[this.#json[site.at]] !== type) throw refuse(site, `it must be ${name}`);
  }
}

/** The longest chain of schemas that a node applies to its own value. @throws SchemaError for a cycle, which would never end */
function measureHeight(node: SchemaNode, heights: Map<SchemaNode, number>, depth: number): number {
  let height = heights.get(node);
  if (height === undefined && depth <= SCHEMA_DEPTH_MAX) {
    const {
      allOf = [],
      anyOf = [],
      oneOf = [],
      not,
      condition,
      whenTrue,
      whenFalse,
    } = node.applicators ?? {};
    const implied = node.object?.properties?.values.map(({ implies }) => implies) ?? [];
    height = 0;
    for (const child of [...allOf, ...anyOf, ...oneOf, not, condition, whenTrue, whenFalse, ...implied])
      if (child !== undefined) height = Math.max(height, 1 + measureHeight(child, heights, depth + 1));
    heights.set(node, height);
  }
  if (height !== undefined && height <= SCHEMA_DEPTH_MAX) return height;
  const problem = `it refers to itself for the same value, or through more than ${SCHEMA_DEPTH_MAX} schemas`;
  throw createError(node.location, problem);
}

function decodeFragment(fragment: string): string {
  try {
    return decodeURIComponent(fragment);
  } catch {
    return fragment;
  }
}

function toExcerpt(text: string): string {
  return text.length > EXCERPT_CHARS ? `${text.slice(0, EXCERPT_CHARS).toWellFormed()}…` : text;
}

function refuse({ node, keyword }: Site, problem: string): SchemaError {
  return createError(node.location + toSegment(keyword), problem);
}

function createError(location: string, problem: string): SchemaError {
  return new SchemaError(`at ${JSON.stringify(toExcerpt(location))} in the schema: ${problem}`);
}
