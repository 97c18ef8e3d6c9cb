import { compareDecimals, parseDecimal, parseVerbatimJson } from '@holdfast/json';
import { FORMATS, KEYWORDS } from '@holdfast/schema';
import { badRequest } from '@holdfast/wire';
import { DERIVES_VALUES, ENUM_MEMBERS_PREFIX, READ_RULE_PREFIX, READS_STRICTLY } from '../schema-comment.ts';

/** The work of one comparison. A step compares two subschemas, and the conversion of one takes several. */
const STEPS_MAX = 50_000;
const CONVERSION_STEPS = 10;
/** The deepest nesting of subschemas, with references written out. */
const DEPTH_MAX = 200;
/** A step also stands for this many characters that are compared as text. */
const STEP_CHARS = 64;

const WITH_SCHEMAS = ['items', 'additionalProperties', 'propertyNames', 'prefixItems', 'allOf', 'anyOf'];
const WITH_NAMED_SCHEMAS = ['properties', 'patternProperties'];
const OMITTED = ['$schema', '$id', '$anchor', '$defs', 'definitions'];
const NOTHING: Shape = { anyOf: [] };

/** The name that stands for the members of a record where a path needs one. */
export const ANY_MEMBER = '*';

/**
 * A JSON Schema without references, `const`, `oneOf`, boolean schemas, and annotations other than `default` and those of
 * {@link isReadRule}. It allows at least what the schema allows.
 */
export interface Shape {
  readonly [keyword: string]: unknown;
  readonly anyOf?: readonly Shape[];
  readonly properties?: Readonly<Record<string, Shape>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: Shape;
  readonly items?: Shape;
  /** Stands for a part that is not written out: the place of the enclosing schema that it repeats, or null if it is unknown. */
  readonly $recursion?: string | null;
}

/** The names of members, the positions of elements, and null for all elements of an array or all values of a record. */
export type FieldPath = readonly (string | number | null)[];

type Members = Readonly<Record<string, unknown>>;

/** Whether a value of `parseVerbatimJson` is an object of the document, and not a number that keeps its digits. */
export function isMembers(value: unknown): value is Members {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

/**
 * Compares and combines schemas. Whether one schema includes another is costly to decide in general (Habib et al., "Finding Data
 * Compatibility Bugs with JSON Subschema Checking", ISSTA 2021), so this class knows the forms that models produce, and says no to all
 * others. All methods together have one limit of work.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` beyond that limit
 */
export class Shapes {
  readonly #parsed = new Map<string, Shape>();
  #steps = 0;

  parse(schema: string): Shape {
    const root = parseVerbatimJson(schema);
    const shape = this.#parsed.get(schema) ?? this.#convert(root, root, new Map([[root, '']]), []);
    this.#parsed.set(schema, shape);
    return shape;
  }

  /** Whether two schemas have the same rules. Their annotations can differ, except for the defaults of optional fields. */
  isSame(a: string | undefined, b: string | undefined): boolean {
    if (a === b || a === undefined || b === undefined) return a === b;
    if (JSON.stringify(parseVerbatimJson(a)) === JSON.stringify(parseVerbatimJson(b))) return true;
    const [first, second] = [this.parse(a), this.parse(b)];
    return this.includes(first, second, true) && this.includes(second, first, true);
  }

  /**
   * Whether `wide` has every field of `narrow`, and accepts all that a model with that schema writes. Such a model writes no member
   * that its schema does not mention. It must also read those values as before: a field that `narrow` can omit has the same default in
   * both, and the same alternatives compete for a value.
   *
   * @param isWhole both are whole documents, so their recursive parts are decided by this very comparison
   */
  includes(wide: Shape, narrow: Shape, isWhole = false): boolean {
    const [choices, own] = [this.listChoices(wide), this.listChoices(narrow)];
    return own.every((one) => {
      if (!choices.some((choice) => this.#includesChoice(choice, one, isWhole))) return false;
      if (choices.length === 1) return true;
      const [next, old] = [choices, own].map((all) => all.filter((choice) => !this.#excludes(choice, one)));
      return next.length < 2 || this.#toText(next) === this.#toText(old);
    });
  }

  /** A schema for the values of both, and for those in which some fields are of one and some of the other. */
  widen(old: Shape, next: Shape): Shape {
    if (this.includes(next, old)) return next;
    if (this.includes(old, next)) return old;
    // Statements change such objects field by field, so no constant can keep them apart.
    const isOneObject = [old, next].every((shape) => this.findOnlyObject(shape) !== undefined);
    let choices: Shape[] = [];
    for (const choice of [...this.listChoices(old), ...this.listChoices(next)]) {
      const { type } = choice;
      // The fields of an intersection are not merged.
      if (type === undefined && 'allOf' in choice) return {};
      const mixes = (other: Shape): boolean =>
        (type === 'object' || type === 'array') &&
        other['type'] === type &&
        (isOneObject || !this.#excludes(choice, other) || !this.#excludes(other, choice));
      const mixed = choices.filter(mixes);
      const merged = mixed.reduceRight(
        (b, a) => (type === 'object' ? this.#widenObjects(a, b) : this.#widenArrays(a, b)),
        choice,
      );
      choices = [...choices.filter((other) => !mixed.includes(other)), merged];
    }
    choices = [...new Map(choices.map((choice) => [this.#toText(choice), choice])).values()];
    return choices.length === 1 ? choices[0] : { anyOf: choices };
  }

  /**
   * The fields of `old` that `next` lacks in an object whose fields it lists, at any depth. The fields within those are left out.
   *
   * @param onlyRefused only those that a strict object of `next` refuses to read. Each alternative counts alone, so a path can repeat
   */
  listLostFields(old: Shape, next: Shape, onlyRefused = false): readonly FieldPath[] {
    const [before, all] = [old, next].map((shape) => this.listChoices(shape));
    if (onlyRefused && before.length !== 1)
      return before.flatMap((one) => this.listLostFields(one, next, true));
    const readers = onlyRefused ? all.filter((choice) => !this.#excludes(choice, before[0])) : [];
    const after = readers.length > 0 ? readers : all;
    const isLacking = after.some((choice) => (onlyRefused ? isStrict(choice) : 'properties' in choice));
    const enter = (step: string | null, find: (choice: Shape) => Shape | undefined): readonly FieldPath[] => {
      const [a, b] = [before, after].map((choices) => choices.map(find).filter((part) => part !== undefined));
      if (a.length === 0) return [];
      if (b.length > 0)
        return this.listLostFields({ anyOf: a }, { anyOf: b }, onlyRefused).map((rest) => [step, ...rest]);
      return step !== null && isLacking ? [[step]] : [];
    };
    const names = new Set(before.flatMap(({ properties = {} }) => Object.keys(properties)));
    return [
      ...[...names].flatMap((name) =>
        enter(name, ({ properties = {} }) =>
          Object.hasOwn(properties, name) ? properties[name] : undefined,
        ),
      ),
      ...enter(null, ({ items, additionalProperties }) => items ?? additionalProperties),
    ];
  }

  /** Whether a value without this optional field of `old` is read differently if the field has the rule `next`. */
  changesDefault(old: Shape, name: string, next: Shape): boolean {
    const { properties = {}, required = [] } = old;
    const isOptional = Object.hasOwn(properties, name) && !required.includes(name);
    if (!isOptional) return false;
    const [a, b] = [properties[name], next].map((shape) => this.#toText({ value: shape['default'] }));
    return a !== b;
  }

  /** The paths at which a schema has the format of a time. Of a recursive model, they reach the first inner level. */
  listTimes(schema: string): readonly FieldPath[] {
    const root = parseVerbatimJson(schema);
    const found = new Map<string, FieldPath>();
    /** @param open the targets of the enclosing references, of which one may be repeated */
    const visit = (part: unknown, path: FieldPath, open: readonly unknown[]): void => {
      this.#charge(open.length > DEPTH_MAX ? STEPS_MAX : 1);
      if (!isMembers(part) || open.length > new Set(open).size + 1) return;
      const { $ref, format, items, additionalProperties } = part;
      const list = (keyword: string): [string, unknown][] => Object.entries(part[keyword] ?? {});
      if (format === 'date' || format === 'date-time') found.set(JSON.stringify(path), path);
      const target = typeof $ref === 'string' ? resolve(root, $ref) : undefined;
      if (target !== undefined) visit(target, path, [...open, target]);
      for (const [, one] of ['allOf', 'anyOf', 'oneOf'].flatMap(list)) visit(one, path, open);
      for (const [name, one] of list('properties')) visit(one, [...path, name], open);
      for (const [i, one] of list('prefixItems')) visit(one, [...path, Number(i)], open);
      if (items !== undefined) visit(items, [...path, null], open);
      if (additionalProperties !== undefined) visit(additionalProperties, [...path, ANY_MEMBER], open);
    };
    if (schema.includes('"date')) visit(root, [], [root]);
    return [...found.values()];
  }

  /** Whether the schema has the object at this path again at an inner level, as a tree has its nodes. */
  isRepeated(root: Shape, path: readonly string[]): boolean {
    const own = path.map((name) => `properties/${name}/`).join('');
    const places = this.#toText(root).matchAll(/"\$recursion":("(?:[^"\\]|\\.)*")/g);
    return [...places].some(([, text]) => {
      const place = JSON.parse(text) as string;
      return place === '' || own.startsWith(`${place}/`.replaceAll(/anyOf\/\d+\//g, ''));
    });
  }

  /** The alternatives of a shape, each with at most one type. */
  listChoices(shape: Shape): readonly Shape[] {
    this.#charge(1);
    const { anyOf, default: _, ...rest } = shape;
    if (anyOf?.every((choice) => this.#canMerge(choice, rest)) === true)
      return anyOf.flatMap((choice) => this.listChoices({ ...rest, ...choice }));
    const { type } = shape;
    return Array.isArray(type) ? type.map((one: unknown) => ({ ...shape, type: one })) : [shape];
  }

  /** The alternative for objects, if no other one allows an object. */
  findOnlyObject(shape: Shape): Shape | undefined {
    const found = this.listChoices(shape).filter(({ type = 'object' }) => type === 'object');
    return found.length === 1 && 'type' in found[0] ? found[0] : undefined;
  }

  /** The JSON Schema of a shape, in which the parts that are not written out allow any value. */
  format(shape: Shape): unknown {
    if (shape.anyOf?.length === 0) return false;
    const { $recursion: _, ...rules } = shape;
    return mapSubschemas(rules, (part) => this.format(part as Shape));
  }

  /** @param open the places of the enclosing schemas that references can name */
  #convert(schema: unknown, root: unknown, open: ReadonlyMap<unknown, string>, place: string[]): Shape {
    this.#charge(place.length > DEPTH_MAX || open.size > DEPTH_MAX ? STEPS_MAX : CONVERSION_STEPS);
    if (!isMembers(schema)) return schema === false ? NOTHING : {};
    const { $ref, const: constant, oneOf, ...rest } = schema;
    const rules = Object.entries({
      ...rest,
      ...(oneOf !== undefined && { anyOf: oneOf }),
      ...(constant !== undefined && { enum: [constant] }),
    }).filter(([name, value]) => name === 'default' || isRule(name, value) || isReadRule(name, value));
    const hidesReference = ([name, value]: [string, unknown]): boolean =>
      !WITH_SCHEMAS.includes(name) &&
      !WITH_NAMED_SCHEMAS.includes(name) &&
      this.#toText(value).includes('"$ref":');
    const isDoubled = (oneOf && rest['anyOf']) || (constant !== undefined && rest['enum']);
    if (isDoubled || rules.some(hidesReference)) return { $recursion: null };
    const own = mapSubschemas(Object.fromEntries(rules), (part, step) =>
      this.#convert(part, root, open, [...place, step]),
    );
    if (typeof $ref !== 'string') return own;
    const target = resolve(root, $ref);
    const referred =
      target === undefined || open.has(target)
        ? { $recursion: open.get(target) ?? null }
        : this.#convert(target, root, new Map([...open, [target, place.join('/')]]), place);
    return this.#canMerge(own, referred) ? { ...referred, ...own } : { allOf: [referred, own] };
  }

  /**
   * Whether a model never reads a value of `written` with the alternative `choice`. Only null and constants show that: a model can
   * coerce other types, supply missing fields, and ignore unknown ones.
   */
  #excludes(choice: Shape, written: Shape): boolean {
    const differ = (a: Shape = {}, b: Shape = {}): boolean => {
      const [accepted = [], values = []] = [a, b].map((one) => one['enum'] as readonly unknown[] | undefined);
      const pairs = accepted.length * values.length;
      this.#charge((1 + pairs) / STEP_CHARS);
      return pairs > 0 && values.every((value) => typeof value !== 'object' && !accepted.includes(value));
    };
    return (
      (choice['type'] === 'null') !== (written['type'] === 'null') ||
      differ(choice, written) ||
      (written.required ?? []).some((name) => differ(findMember(choice, name), findMember(written, name)))
    );
  }

  #includesChoice(wide: Shape, narrow: Shape, isWhole: boolean): boolean {
    this.#charge(1);
    const includes = (a: Shape = {}, b: Shape = {}): boolean => this.includes(a, b, isWhole);
    const isEqual = (name: string): boolean => {
      const text = this.#toText({ [name]: wide[name] });
      const isOpaque = text.includes(isWhole ? '"$recursion":null' : '"$recursion":');
      return !isOpaque && text === this.#toText({ [name]: narrow[name] });
    };
    const keeps = (name: string): boolean => {
      const [own, other] = [wide[name], narrow[name]];
      switch (name) {
        case 'default':
          return true;
        case '$comment': {
          const [members, old] = [wide, narrow].map(listEnumMembers);
          if (members === undefined) return isEqual(name);
          // Numbers without names, as 0.1.0 has described them, have no meaning that could change.
          return old === undefined ? other === undefined : [...old].every((member) => members.has(member));
        }
        case 'type':
          return own === other || (own === 'number' && other === 'integer');
        case 'enum':
        case 'required': {
          const [all, some] = name === 'enum' ? [own, other] : [other ?? [], own];
          const known = new Set((all as unknown[]).map((value) => this.#toText(value)));
          return Array.isArray(some) && some.every((value) => known.has(this.#toText(value)));
        }
        case 'properties':
          return Object.entries(wide.properties ?? {}).every(
            ([member, shape]) =>
              includes(shape, findMember(narrow, member) ?? NOTHING) &&
              !this.changesDefault(narrow, member, shape),
          );
        case 'items':
          return isEqual('prefixItems') && includes(wide.items, narrow.items);
        case 'additionalProperties':
          return isEqual('patternProperties') && includes(wide[name], narrow[name]);
        default:
          if (!/^(?:min|max|exclusiveM)/.test(name) || other === undefined) return isEqual(name);
          return (/^min|Min/.test(name) ? compareNumbers(own, other) : compareNumbers(other, own)) <= 0;
      }
    };
    const hasFields = Object.keys(narrow.properties ?? {}).every((member) =>
      Object.hasOwn(wide.properties ?? {}, member),
    );
    const ignoresOthers =
      wide.properties !== undefined &&
      (wide.additionalProperties ?? wide['patternProperties']) === undefined &&
      (findOthers(narrow) ?? narrow['patternProperties']) !== undefined;
    // A model without a read rule accepts more, but may read it as another value. One that is no longer strict does not.
    const lostRules = Object.keys(narrow).filter(
      (name) => isReadRule(name, narrow[name]) && !(name === '$comment' && isStrict(narrow)),
    );
    return hasFields && !ignoresOthers && [...Object.keys(wide), ...lostRules].every(keeps);
  }

  /** Other rules, such as `minProperties`, are left out. */
  #widenObjects(a: Shape, b: Shape): Shape {
    const properties = Object.keys({ ...a.properties, ...b.properties }).map((name): [string, Shape] => {
      const [old, next] = [findMember(a, name), findMember(b, name)];
      return [name, old && next ? this.widen(old, next) : (old ?? next ?? {})];
    });
    const [restOfA, restOfB] = [a, b].map((one) =>
      one['patternProperties'] ? undefined : one.additionalProperties,
    );
    const required = new Set(b.required);
    return {
      type: 'object',
      properties: Object.fromEntries(properties),
      required: (a.required ?? []).filter((name) => required.has(name)),
      ...(restOfA && restOfB && { additionalProperties: this.widen(restOfA, restOfB) }),
    };
  }

  #widenArrays(a: Shape, b: Shape): Shape {
    const isTuple = (a['prefixItems'] ?? b['prefixItems']) !== undefined;
    return { type: 'array', ...(!isTuple && { items: this.widen(a.items ?? {}, b.items ?? {}) }) };
  }

  /** Whether the keywords of both fit into one schema. Zod 4.6.7 can repeat those of a model beside the reference to it. */
  #canMerge(a: Shape, b: Shape): boolean {
    return Object.keys(a).every(
      (name) => name === 'default' || !(name in b) || this.#toText(a[name]) === this.#toText(b[name]),
    );
  }

  #toText(value: unknown): string {
    const text = JSON.stringify(value);
    this.#charge(text.length / STEP_CHARS);
    return text;
  }

  #charge(steps: number): void {
    this.#steps += steps;
    if (this.#steps > STEPS_MAX)
      throw badRequest(
        'the changed schemas are too large to compare: change fewer at once, or write the migration yourself',
      );
  }
}

/** The rule of an object for a member; undefined if its model does not write one of this name. */
export function findMember(shape: Shape, name: string): Shape | undefined {
  const { properties = {} } = shape;
  return Object.hasOwn(properties, name) ? properties[name] : findOthers(shape);
}

/** The rule of an object for the members that it does not name; undefined if its model writes none. */
function findOthers({ additionalProperties }: Shape): Shape | undefined {
  return additionalProperties?.anyOf?.length === 0 ? undefined : additionalProperties;
}

/** Whether a JSON Schema has a keyword that is no annotation. */
export function hasRules(schema: string): boolean {
  const root = parseVerbatimJson(schema);
  return isMembers(root) && Object.entries(root).some(([keyword, value]) => isRule(keyword, value));
}

/** Whether a JSON Schema has the comment {@link DERIVES_VALUES}. */
export function derivesValues(schema: string): boolean {
  const root = parseVerbatimJson(schema);
  const comment = isMembers(root) ? root['$comment'] : undefined;
  return typeof comment === 'string' && comment.endsWith(DERIVES_VALUES);
}

/** Whether an object has the comment {@link READS_STRICTLY}. */
export function isStrict({ $comment }: Shape): boolean {
  return typeof $comment === 'string' && $comment.startsWith(READS_STRICTLY);
}

function listEnumMembers({ $comment }: Shape): ReadonlySet<string> | undefined {
  const isEnum = typeof $comment === 'string' && $comment.startsWith(`${ENUM_MEMBERS_PREFIX} `);
  return isEnum ? new Set($comment.split(' ')) : undefined;
}

/** The first of these fields that a path of an expression names or enters. */
export function findUsedField(
  fields: readonly FieldPath[],
  paths: readonly FieldPath[],
): FieldPath | undefined {
  return fields.find((field) =>
    paths.some((path) => field.every((step, i) => step === null || step === path[i])),
  );
}

/** The shape that also allows a member at this path. */
export function addMember(shape: Shape, path: readonly string[], member: Shape): Shape {
  return changeObject(shape, path.slice(0, -1), (object) => ({
    ...object,
    properties: { ...object.properties, [path[path.length - 1]]: member },
  }));
}

/** The shape in which the object at this path cannot have both of two members. */
export function forbidBoth(shape: Shape, path: readonly string[], a: string, b: string): Shape {
  return changeObject(shape, path, (object) => ({
    ...object,
    dependentSchemas: { ...(object['dependentSchemas'] as Members), [a]: { properties: { [b]: false } } },
  }));
}

function changeObject(shape: Shape, path: readonly string[], change: (object: Shape) => Shape): Shape {
  const { anyOf, properties } = shape;
  if (anyOf !== undefined) return { ...shape, anyOf: anyOf.map((one) => changeObject(one, path, change)) };
  if (properties === undefined) return shape;
  if (path.length === 0) return change(shape);
  const [name, ...rest] = path;
  return {
    ...shape,
    properties: { ...properties, [name]: changeObject(properties[name] ?? {}, rest, change) },
  };
}

function mapSubschemas(schema: Members, convert: (part: unknown, step: string) => unknown): Shape {
  const mapAll = (keyword: string, parts: object): [string, unknown][] =>
    Object.entries(parts).map(([name, part]) => [name, convert(part, `${keyword}/${name}`)]);
  const map = (keyword: string, value: unknown): unknown => {
    if (WITH_NAMED_SCHEMAS.includes(keyword)) return Object.fromEntries(mapAll(keyword, value as Members));
    if (!WITH_SCHEMAS.includes(keyword)) return value;
    return Array.isArray(value) ? mapAll(keyword, value).map(([, part]) => part) : convert(value, keyword);
  };
  return Object.fromEntries(Object.entries(schema).map(([keyword, value]) => [keyword, map(keyword, value)]));
}

/** The target of a reference that is a JSON pointer without escapes of URIs. */
function resolve(root: unknown, reference: string): unknown {
  const [hash, ...steps] = reference
    .split('/')
    .map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));
  const enter = (part: unknown, step: string): unknown =>
    typeof part === 'object' && part !== null && Object.hasOwn(part, step)
      ? (part as Members)[step]
      : undefined;
  return hash === '#' ? steps.reduce(enter, root) : undefined;
}

function isRule(keyword: string, value: unknown): boolean {
  return keyword === 'format'
    ? FORMATS.has(String(value))
    : KEYWORDS.has(keyword) && !OMITTED.includes(keyword);
}

/** Whether a cluster ignores this keyword, although it says how a model reads a value. */
function isReadRule(keyword: string, value: unknown): boolean {
  if (keyword === '$comment') return typeof value === 'string' && value.startsWith(READ_RULE_PREFIX);
  return keyword === 'format' ? !isRule(keyword, value) : /^content(?:Encoding|MediaType)$/.test(keyword);
}

function compareNumbers(a: unknown, b: unknown): number {
  return compareDecimals(parseDecimal(JSON.stringify(a)), parseDecimal(JSON.stringify(b)));
}
