/** Tells the cluster which members a model knows, so that a write removes no others (docs/reference/patches.md). */
import { badRequest } from '@holdfast/wire';
import { findMarks, type Form, listForms, type Marks } from './schema-forms.ts';
import { isPlainObject, type Members } from './unknown-members.ts';
import type { ZodSchema } from './zod-schema.ts';

/** The member `known` of the operation `assign`. */
export type Known = true | (KnownOfObjects & { readonly items: Known | undefined });

interface KnownOfObjects extends Partial<Marks> {
  readonly members?: Readonly<Record<string, Known>> | undefined;
  readonly others?: Known | false | undefined;
  readonly anyOf?: readonly KnownOfObjects[] | undefined;
}

interface Place {
  /** The cluster compares the known members of elements and of alternatives, so all of those are listed. */
  readonly listsAll: boolean;
  readonly hasCode: boolean;
  /** The stored members that the code of the model has converted. */
  readonly converted: readonly string[];
  readonly count: { alternatives: number };
}

/** Their number doubles with each level of a recursive union whose alternatives fit the same objects. */
const ALTERNATIVES_MAX = 20_000;
const RECORD: KnownOfObjects = { others: true };

/** It describes only the objects and arrays that the document has, so it ends for a recursive model. */
export function describeKnown(schema: ZodSchema, document: unknown, converted: readonly string[]): Known {
  return describe([schema], [document], {
    listsAll: false,
    hasCode: false,
    converted,
    count: { alternatives: 0 },
  });
}

/** @param values all that are in one place of the document, as the elements of an array are */
function describe(schemas: readonly ZodSchema[], values: readonly unknown[], outer: Place): Known {
  if (!values.some((value) => typeof value === 'object' && value !== null)) return true;
  const forms = schemas.length === 1 ? listForms(schemas[0]) : [...new Set(schemas.flatMap(listForms))];
  if (
    forms.every(
      ({ fields, items, isOpen }) => isOpen === true || (fields === undefined && items.length === 0),
    )
  )
    return true;
  const place = forms.some(({ hasCode }) => hasCode === true) ? { ...outer, hasCode: true } : outer;
  const arrays = values.filter(Array.isArray);
  const items =
    arrays.length === 0 ||
    describe(
      forms.flatMap((form) => form.items),
      arrays.flat(),
      { ...place, listsAll: true },
    );
  const { members, others, anyOf } = describeUnion(
    forms.filter(({ fields }) => fields !== undefined),
    values.filter(isPlainObject),
    place,
  );
  if (items === true && others === true && Object.values(members ?? {}).every((one) => one === true))
    return true;
  return { members, others, anyOf, items: items === true ? undefined : items };
}

function describeUnion(forms: readonly Form[], objects: readonly Members[], place: Place): KnownOfObjects {
  if (forms.length === 0 || objects.length === 0) return RECORD;
  if (forms.length === 1) return describeObjects(forms[0], objects, place);
  if ((place.count.alternatives += forms.length) > ALTERNATIVES_MAX)
    throw badRequest('the value fits too many alternatives of its model: give each a literal tag');
  const anyOf = forms.map((form) => {
    const { tags, ...marks } = findMarks(form);
    // Code can supply a member that is missing.
    const required = place.hasCode ? [] : marks.required;
    const fits = (object: Members): boolean =>
      required.every((name) => Object.hasOwn(object, name)) &&
      Object.entries(tags).every(([name, all]) => !Object.hasOwn(object, name) || all.includes(object[name]));
    return { required, tags, ...describeObjects(form, objects.filter(fits), { ...place, listsAll: true }) };
  });
  return { anyOf };
}

function describeObjects(
  { fields = new Map<string, ZodSchema>(), others, isStrict = false }: Form,
  objects: readonly Members[],
  place: Place,
): KnownOfObjects {
  const isRecord = others.length > 0;
  const members = place.hasCode ? place.converted.map((name): [string, Known] => [name, true]) : [];
  for (const [name, field] of fields) {
    const values = objects.filter((object) => Object.hasOwn(object, name)).map((object) => object[name]);
    const known = describe([field], values, place);
    if (known !== true || isRecord || place.listsAll || values.length < objects.length)
      members.push([name, known]);
  }
  const listed = members.length === 0 ? undefined : Object.fromEntries(members);
  if (!isRecord) return { members: listed, others: isStrict || place.hasCode ? false : undefined };
  const rest = objects.flatMap(Object.entries).flatMap(([name, value]) => (fields.has(name) ? [] : [value]));
  return { members: listed, others: describe(others, rest, place) };
}
