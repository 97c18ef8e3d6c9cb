/** What a schema of zod can be, within its wrappers and unions. */
import type { ZodSchema } from './zod-schema.ts';

/** One alternative. */
export interface Form {
  /** Only of an object. */
  readonly fields?: ReadonlyMap<string, ZodSchema> | undefined;
  /** The values of a record. */
  readonly others: readonly ZodSchema[];
  readonly items: readonly ZodSchema[];
  /** All its values, if it lists them. */
  readonly values?: readonly unknown[] | undefined;
  /** It refuses other members. */
  readonly isStrict?: boolean | undefined;
  /** Its code gets the stored value first, and could read any member in it. */
  readonly hasCode?: boolean | undefined;
  /** It takes any value as it is. */
  readonly isOpen?: boolean | undefined;
}

/** What an object must have to be read as an alternative. */
export interface Marks {
  readonly required: readonly string[];
  readonly tags: Readonly<Record<string, readonly unknown[]>>;
}

const FORMS = new WeakMap<ZodSchema, readonly Form[]>();
const MARKS = new WeakMap<Form, Marks>();
const OPEN_TYPES: readonly unknown[] = ['any', 'unknown', 'custom'];
const OPTIONAL_TYPES: readonly unknown[] = ['optional', 'default', 'prefault', 'undefined', 'void'];
const SCALAR: Form = { others: [], items: [] };
const ABSENT: Form = { ...SCALAR, values: [undefined] };
const NULL: Form = { ...SCALAR, values: [null] };
/** It has a result for every value, and for none. */
const LENIENT: Form = { ...SCALAR };

export function listForms(schema: ZodSchema): readonly Form[] {
  let forms = FORMS.get(schema);
  if (forms === undefined) FORMS.set(schema, (forms = collectForms(schema)));
  return forms;
}

export function findMarks(form: Form): Marks {
  const cached = MARKS.get(form);
  if (cached !== undefined) return cached;
  const fields = [...(form.fields ?? [])].map(([name, field]) => ({ name, forms: listForms(field) }));
  const isOptional = (one: Form): boolean =>
    one === LENIENT ||
    (one.isOpen ?? false) ||
    (one.hasCode ?? false) ||
    (one.values?.includes(undefined) ?? false);
  const tags = fields
    .filter(({ forms }) => forms.every(({ values, hasCode = false }) => values !== undefined && !hasCode))
    .map(({ name, forms }): [string, unknown[]] => [
      name,
      forms.flatMap(({ values = [] }) => values).filter(isJson),
    ]);
  const required = fields.filter(({ forms }) => !forms.some(isOptional)).map(({ name }) => name);
  const marks = { required, tags: Object.fromEntries(tags) };
  MARKS.set(form, marks);
  return marks;
}

function collectForms(schema: ZodSchema): readonly Form[] {
  const { def = {} } = schema;
  const { type, shape, catchall, valueType, element, items = [], rest } = def;
  if (def.options !== undefined) return def.options.flatMap(listForms);
  if (def.left !== undefined && def.right !== undefined) return combine(def.left, def.right);
  if (def.in !== undefined && def.out !== undefined) {
    // The first side of a pipe gets the stored value. Unless that drops members itself, the second one decides.
    const first = def.in.def?.type;
    if (first === 'transform')
      return listForms(def.out).map((form) => Object.assign({}, form, { hasCode: true }));
    if (OPEN_TYPES.includes(first)) return [...listForms(def.out), LENIENT];
    return first === 'pipe' ? combine(def.in, def.out) : listForms(def.in);
  }
  const inner = def.innerType ?? def.getter?.();
  const forms = inner === undefined ? [] : listForms(inner);
  if (OPTIONAL_TYPES.includes(type)) return [...forms, ABSENT];
  if (type === 'nullable' || type === 'null') return [...forms, NULL];
  if (type === 'catch' || type === 'transform' || def.coerce === true) return [...forms, LENIENT];
  if (inner !== undefined) return forms;
  if (OPEN_TYPES.includes(type))
    return [{ fields: new Map(), others: [schema], items: [schema], isOpen: true }];
  const others = valueType ?? catchall;
  const isStrict = others?.def?.type === 'never';
  return [
    {
      fields: (shape ?? valueType) === undefined ? undefined : new Map(Object.entries(shape ?? {})),
      others: others === undefined || isStrict ? [] : [others],
      items: [element, ...items, rest].filter((one) => one !== undefined && one !== null),
      values: def.values ?? (def.entries && Object.values(def.entries)),
      isStrict,
    },
  ];
}

function combine(left: ZodSchema, right: ZodSchema): readonly Form[] {
  return listForms(left).flatMap((one) => listForms(right).map((other) => intersect(one, other)));
}

function intersect(left: Form, right: Form): Form {
  const fields = new Map(left.fields);
  for (const [name, field] of right.fields ?? []) {
    const other = fields.get(name);
    fields.set(
      name,
      other === undefined ? field : { '~standard': field['~standard'], def: { left: other, right: field } },
    );
  }
  return {
    fields: (left.fields ?? right.fields) && fields,
    others: [...left.others, ...right.others],
    items: [...left.items, ...right.items],
    isStrict: left.isStrict === true || right.isStrict,
    hasCode: left.hasCode === true || right.hasCode,
    isOpen: left.isOpen === true || right.isOpen,
    values: left.values?.includes(undefined) === true ? left.values : undefined,
  };
}

function isJson(value: unknown): boolean {
  return value !== undefined && typeof value !== 'bigint';
}
