/** Tells the cluster which members a model knows, so that a write removes no others (docs/reference/patches.md). */
import { findMarks, type Form, listForms, type Marks } from './schema-forms.ts';
import { isPlainObject } from './unknown-members.ts';
import type { ZodSchema } from './zod-schema.ts';

/** The members `known` and `definitions` of the operation `assign`. */
export interface Description {
  readonly known: true | Shape;
  readonly definitions?: readonly Shape[] | undefined;
}

/** A number is the index of a definition. */
type Known = true | number | Shape;

interface Shape extends Partial<Marks> {
  readonly members?: Readonly<Record<string, Known>> | undefined;
  readonly others?: Known | false | undefined;
  readonly anyOf?: readonly Shape[] | undefined;
  readonly items?: Known | undefined;
}

/** A function can create schemas without end. Of further ones, nothing counts as known. */
const DEFINITIONS_MAX = 1000;
const DESCRIPTIONS = new WeakMap<ZodSchema, Description>();

/** Whether the schema tells its members, which only those of zod 4 do. */
export function isTransparent(schema: ZodSchema): boolean {
  return typeof schema.def?.type === 'string';
}

/**
 * Describes the whole model, because the cluster also looks for hidden members in the objects that a write removes.
 *
 * @param converted the stored members that the code of the model has converted
 */
export function describeModel(schema: ZodSchema, converted: readonly string[]): Description {
  if (converted.length > 0) return describe(schema, converted);
  let description = DESCRIPTIONS.get(schema);
  if (description === undefined) DESCRIPTIONS.set(schema, (description = describe(schema, converted)));
  return description;
}

/** Without the members that need no mention, because the value has them and replaces them as a whole. */
export function omitPresent({ known, definitions }: Description, value: unknown): Description {
  if (known === true || typeof known.others === 'number' || !isPlainObject(value))
    return { known, definitions };
  const rest = Object.entries(known.members ?? {}).filter(
    ([name, inner]) => inner !== true || !Object.hasOwn(value, name) || value[name] === undefined,
  );
  return {
    known: { ...known, members: rest.length === 0 ? undefined : Object.fromEntries(rest) },
    definitions,
  };
}

/** Of an object, only some fields. The others stay, like unknown members. */
export function describeFields({ known, definitions }: Description, names: readonly string[]): Description {
  if (known === true) return { known };
  const { members = {}, others } = known;
  const fields = names.map((name): [string, Known] => [
    name,
    Object.hasOwn(members, name) ? members[name] : typeof others === 'number' ? others : true,
  ]);
  if (fields.every(([, inner]) => inner === true)) return { known: true };
  return { known: { members: Object.fromEntries(fields) }, definitions };
}

/** For a schema that does not tell its members: it knows those of the given JSON values, and could hide any other one. */
export function describeValues(values: readonly unknown[], converted: readonly string[]): true | Shape {
  if (!values.some((value) => typeof value === 'object')) return true;
  const arrays = values.filter(Array.isArray);
  const parts = new Map<string, unknown[]>(converted.map((name) => [name, []]));
  for (const [name, part] of values.filter(isPlainObject).flatMap(Object.entries))
    if (parts.get(name)?.push(part) === undefined) parts.set(name, [part]);
  const elements = arrays.flat();
  return {
    members: Object.fromEntries([...parts].map(([name, all]) => [name, describeValues(all, converted)])),
    others: false,
    items: elements.length === 0 ? {} : describeValues(elements, converted),
  };
}

function describe(root: ZodSchema, converted: readonly string[]): Description {
  const places: { readonly forms: readonly Form[]; readonly hasCode: boolean }[] = [];
  let canHide = false;

  const refer = (schemas: readonly ZodSchema[], hasCode: boolean): Known => {
    const forms = [...new Set(schemas.flatMap(listForms))].filter((form) => !isScalar(form));
    if (forms.every(isWhole)) return true;
    const index = places.findIndex(
      (place) =>
        place.hasCode === hasCode &&
        place.forms.length === forms.length &&
        place.forms.every((form, at) => form === forms[at]),
    );
    if (index >= 0) return index;
    return places.length < DEFINITIONS_MAX
      ? places.push({ forms, hasCode }) - 1
      : { others: false, items: {} };
  };

  const describeObject = ({ fields = new Map(), others, isStrict }: Form, hasCode: boolean): Shape => {
    canHide ||= others.length === 0;
    const members = Object.fromEntries([
      ...(hasCode ? converted : []).map((name) => [name, true] as const),
      ...[...fields].map(([name, field]) => [name, refer([field], hasCode)] as const),
    ]);
    if (others.length > 0) return { members, others: refer(others, hasCode) };
    return { members, others: isStrict === true || hasCode ? false : undefined };
  };

  const describeForms = (forms: readonly Form[], isWithinCode: boolean): Shape => {
    const hasCode = isWithinCode || forms.some((form) => form.hasCode === true);
    const inner = refer(
      forms.flatMap((form) => form.items),
      hasCode,
    );
    const items = inner === true ? undefined : inner;
    const objects = forms.filter(({ fields }) => fields !== undefined);
    if (objects.length === 0) return { others: true, items };
    if (objects.length === 1) return { ...describeObject(objects[0], hasCode), items };
    // Code can supply a member that is missing.
    const toAlternative = (form: Form): Shape => ({
      ...findMarks(form),
      ...(hasCode && { required: [] }),
      ...describeObject(form, hasCode),
    });
    return { anyOf: objects.map(toAlternative), items };
  };

  const known = describeForms(listForms(root), false);
  const definitions: Shape[] = [];
  // The list grows meanwhile.
  for (const { forms, hasCode } of places) definitions.push(describeForms(forms, hasCode));
  if (!canHide) return { known: true };
  return { known, definitions: definitions.length === 0 ? undefined : definitions };
}

function isScalar({ fields, items }: Form): boolean {
  return fields === undefined && items.length === 0;
}

/** It takes any value, or is an array or a record of scalars. */
function isWhole({ isOpen, fields, others, items }: Form): boolean {
  const isCollection = fields === undefined || (fields.size === 0 && others.length > 0);
  const isFlat = (form: Form): boolean => isScalar(form) || form.isOpen === true;
  return isOpen === true || (isCollection && [...others, ...items].flatMap(listForms).every(isFlat));
}
