import { type Keywords, resolveReference, type Subschema, toFreeName, toTypeName } from './subschema.ts';

/** The names that a module can import, in the order of its imports. */
const IMPORTS: Readonly<Record<string, readonly string[]>> = {
  datetime: ['date', 'time', 'timedelta'],
  decimal: ['Decimal'],
  typing: ['Annotated', 'Any', 'Literal'],
  uuid: ['UUID'],
  pydantic: ['AwareDatetime', 'BaseModel', 'Field', 'RootModel'],
};
const SCALARS: Readonly<Record<string, string>> = {
  string: 'str',
  integer: 'int',
  number: 'float',
  boolean: 'bool',
  null: 'None',
};
const FORMATS: ReadonlyMap<unknown, string> = new Map(
  Object.entries({
    'date-time': 'AwareDatetime',
    date: 'date',
    time: 'time',
    duration: 'timedelta',
    uuid: 'UUID',
  }),
);
/** The arguments of `Field` for the limits of each type. */
const LIMITS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  str: { minLength: 'min_length', maxLength: 'max_length' },
  list: { minItems: 'min_length', maxItems: 'max_length' },
  ...Object.fromEntries(
    ['int', 'float', 'Decimal'].map((type) => [
      type,
      { minimum: 'ge', maximum: 'le', exclusiveMinimum: 'gt', exclusiveMaximum: 'lt' },
    ]),
  ),
};
/** Keywords of Python, types that the annotations use, and members of `BaseModel`. A field of such a name gets an alias. */
const RESERVED: readonly string[] = [
  ...`False None True and as assert async await break class continue def del elif else except finally for from global if import in is
  lambda nonlocal not or pass raise return try while with yield bool dict float int list str tuple construct copy from_orm json
  parse_file parse_obj parse_raw schema schema_json update_forward_refs validate Config`.split(/\s+/),
  ...Object.values(IMPORTS).flat(),
];

/**
 * A Python module with pydantic models for the documents of a JSON Schema. Patterns and rules that combine schemas are left out.
 *
 * @param name of the last class, which is that of the whole document, unless the schema has a title
 */
export function toPydantic(root: Subschema, name: string): string {
  const module = new Module(root);
  module.declare(root, name);
  return module.toString();
}

class Module {
  readonly #root: Subschema;
  readonly #names = new Map<Subschema, string>();
  readonly #used = new Set<string>();
  /** The references that are being written out, and whether any class has used one that is not complete. */
  readonly #open = new Set<Subschema>();
  #isRecursive = false;
  readonly #classes: string[] = [];

  constructor(root: Subschema) {
    this.#root = root;
  }

  /** Adds a class after those that it uses, and returns its name. */
  declare(schema: Subschema, wanted: string): string {
    const known = this.#names.get(schema);
    this.#isRecursive ||= this.#open.has(schema);
    if (known !== undefined) return known;
    const { title, description, properties, additionalProperties, patternProperties } =
      typeof schema === 'object' ? schema : ({} as Keywords);
    const taken = new Set([...RESERVED, ...this.#names.values()]);
    const name = toFreeName(toTypeName(typeof title === 'string' ? title : wanted), taken);
    this.#names.set(schema, name);
    this.#open.add(schema);
    const isModel =
      properties !== undefined && [(schema as Keywords).type ?? 'object'].flat().includes('object');
    const extra =
      additionalProperties === false && !patternProperties
        ? 'forbid'
        : (additionalProperties || patternProperties) && 'allow';
    const base = isModel
      ? `${this.#use('BaseModel')}${extra ? `, extra="${extra}"` : ''}`
      : this.#use('RootModel');
    const fields = isModel
      ? this.#toFields(schema as Keywords, name)
      : [`root: ${this.#convert(schema, `${name} item`)}`];
    const docstring = typeof description === 'string' ? [`""${JSON.stringify(description)}""`, ''] : [];
    const lines = [...docstring, ...(fields.length === 0 ? ['pass'] : fields)];
    this.#classes.push([`class ${name}(${base}):`, ...lines.map((line) => line && `    ${line}`)].join('\n'));
    this.#open.delete(schema);
    return name;
  }

  toString(): string {
    const imports = Object.entries(IMPORTS).flatMap(([module, names]) => {
      const used = names.filter((name) => this.#used.has(name));
      return used.length === 0
        ? []
        : [`${module === 'pydantic' ? '\n' : ''}from ${module} import ${used.join(', ')}`];
    });
    const head = [...(this.#isRecursive ? ['from __future__ import annotations\n'] : []), ...imports];
    return [head.join('\n').replace('\n\n\n', '\n\n').trim(), ...this.#classes].join('\n\n\n');
  }

  #toFields({ properties = {}, required = [] }: Keywords, owner: string): readonly string[] {
    const taken = new Set([...RESERVED, ...Object.keys(properties)]);
    return Object.entries(properties).map(([stored, schema]) => {
      const type = this.#convert(schema, `${owner} ${stored}`);
      const isUsable = /^(?!model_)[a-z]\w*$/.test(stored) && !RESERVED.includes(stored);
      const stem = stored
        .replaceAll(/\W/g, '_')
        .toLowerCase()
        .replace(/^(?![a-z])|^(?=model_)/, 'field_');
      const name = isUsable ? stored : toFreeName(RESERVED.includes(stem) ? `${stem}_` : stem, taken);
      taken.add(name);
      const fallback = typeof schema === 'object' ? schema.default : undefined;
      const isAbsent = fallback === undefined && !required.includes(stored);
      const options = [
        ...(fallback !== undefined || isAbsent ? [`default=${toLiteral(fallback ?? null)}`] : []),
        ...(isUsable ? [] : [`alias=${toLiteral(stored)}`]),
        // The default has its JSON form, as has a time or a nested model.
        ...(fallback &&
        /\b(?!Literal|None)[A-Z]|\b(?:date|time|tuple)/.test(type.replaceAll(/"(?:[^"\\]|\\.)*"/g, ''))
          ? ['validate_default=True']
          : []),
        // The schema may not allow null in place of a missing field.
        ...(isAbsent ? ['exclude_if=lambda value: value is None'] : []),
      ];
      const annotation = `${name}: ${isAbsent ? toUnion([type, 'None']) : type}`;
      if (options.length === 0) return annotation;
      const isPlain = options.length === 1 && fallback !== undefined;
      return `${annotation} = ${isPlain ? toLiteral(fallback) : `${this.#use('Field')}(${options.join(', ')})`}`;
    });
  }

  /** @param wanted the name of its class, if it needs one */
  #convert(schema: Subschema, wanted: string): string {
    if (typeof schema === 'boolean') return this.#use('Any');
    const target = schema.$ref === undefined ? undefined : resolveReference(this.#root, schema.$ref);
    if (target !== undefined) {
      // Only a schema that contains others can contain itself, so the others need no class.
      const isLeaf = !JSON.stringify(target.schema).includes('"$ref"');
      return isLeaf ? this.#convert(target.schema, target.name) : this.declare(target.schema, target.name);
    }
    const values = 'const' in schema ? [schema.const] : schema.enum;
    if (values?.every((value) => value === null || typeof value !== 'object') === true && values.length > 0)
      return `${this.#use('Literal')}[${values.map(toLiteral).join(', ')}]`;
    const { anyOf, oneOf, allOf, type = schema.properties ? 'object' : undefined } = schema;
    if (type !== undefined)
      return toUnion([type].flat().map((one) => this.#convertType(schema, one, wanted)));
    const choices = anyOf ?? oneOf ?? (allOf?.length === 1 ? allOf : [true]);
    return toUnion(choices.map((choice) => this.#convert(choice, wanted)));
  }

  #convertType(schema: Keywords, type: string, wanted: string): string {
    const { properties, additionalProperties = true, prefixItems, items = true, format } = schema;
    if (type === 'object')
      return properties
        ? this.declare(schema, wanted)
        : `dict[str, ${this.#convert(additionalProperties, wanted)}]`;
    if (type === 'array' && prefixItems !== undefined) {
      const isTuple =
        schema.minItems === prefixItems.length && (items === false || schema.maxItems === prefixItems.length);
      return isTuple
        ? `tuple[${prefixItems.map((part) => this.#convert(part, wanted)).join(', ')}]`
        : `list[${this.#use('Any')}]`;
    }
    const formatted = type === 'string' ? FORMATS.get(format) : undefined;
    if (formatted !== undefined) return this.#use(formatted);
    const scalar = type === 'number' && format === 'decimal' ? this.#use('Decimal') : SCALARS[type];
    const plain = type === 'array' ? `list[${this.#convert(items, wanted)}]` : scalar;
    const limits = Object.entries(LIMITS[type === 'array' ? 'list' : plain] ?? {}).flatMap(
      ([keyword, option]) => {
        const limit = (schema as Record<string, number | undefined>)[keyword];
        // Zod gives every integer the limits of JavaScript.
        return limit === undefined || Math.abs(limit) === Number.MAX_SAFE_INTEGER
          ? []
          : [`${option}=${limit}`];
      },
    );
    return limits.length === 0
      ? plain
      : `${this.#use('Annotated')}[${plain}, ${this.#use('Field')}(${limits.join(', ')})]`;
  }

  #use(name: string): string {
    this.#used.add(name);
    return name;
  }
}

function toUnion(types: readonly string[]): string {
  const last =
    types.at(-1) === 'None' && types.slice(0, -1).some((type) => type.endsWith(' | None')) ? -1 : undefined;
  return types.includes('Any') ? 'Any' : [...new Set(types.slice(0, last))].join(' | ');
}

function toLiteral(value: unknown): string {
  if (value === null) return 'None';
  if (typeof value === 'boolean') return value ? 'True' : 'False';
  if (Array.isArray(value)) return `[${value.map(toLiteral).join(', ')}]`;
  if (typeof value !== 'object') return JSON.stringify(value);
  return `{${Object.entries(value)
    .map(([name, part]) => `${toLiteral(name)}: ${toLiteral(part)}`)
    .join(', ')}}`;
}
