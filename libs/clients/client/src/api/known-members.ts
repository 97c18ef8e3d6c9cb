/** Tells the cluster which members a model knows, so that a write removes no others (docs/reference/patches.md). */
import { isPlainObject, type Members } from './unknown-members.ts';
import type { ZodSchema } from './zod-schema.ts';

/** The member `known` of the operation `assign`. */
export type Known =
  | true
  | {
      readonly members: Readonly<Record<string, Known>> | undefined;
      readonly others: Known | false | undefined;
      readonly items: Known | undefined;
    };

/** What a schema can be, within its wrappers and unions. */
interface Forms {
  readonly fields: Map<string, ZodSchema[]>;
  /** The values of records. */
  readonly others: ZodSchema[];
  readonly items: ZodSchema[];
  hasObject: boolean;
  /** It refuses other members. */
  isStrict: boolean;
  /** Its code gets the stored value first, and could read any member in it. */
  hasCode: boolean;
  /** It takes any value as it is. */
  isOpen: boolean;
}

interface Place {
  /** Elements are paired by their known members, so all of those are listed. */
  readonly isInArray: boolean;
  readonly hasCode: boolean;
  /** The stored members that the code of the model has converted. */
  readonly converted: readonly string[];
}

const FORMS = new WeakMap<ZodSchema, Forms>();
const OPEN_TYPES: readonly unknown[] = ['any', 'unknown', 'custom'];

/** It describes only the objects and arrays that the document has, so it ends for a recursive model. */
export function describeKnown(schema: ZodSchema, document: unknown, converted: readonly string[]): Known {
  return describe([schema], [document], { isInArray: false, hasCode: false, converted });
}

/** @param values all that are in one place of the document, as the elements of an array are */
function describe(schemas: readonly ZodSchema[], values: readonly unknown[], outer: Place): Known {
  const objects = values.filter(isPlainObject);
  const elements = values.filter(Array.isArray).flat();
  if (objects.length + elements.length === 0) return true;
  const forms = schemas.length === 1 ? findForms(schemas[0]) : collectForms(schemas);
  if (forms.isOpen) return true;
  const place = { ...outer, hasCode: outer.hasCode || forms.hasCode };
  const items = describe(forms.items, elements, { ...place, isInArray: true });
  const described =
    forms.hasObject && objects.length > 0 ? describeObjects(forms, objects, place) : undefined;
  const { members, others } = described ?? { others: true };
  if (items === true && others === true && Object.values(members ?? {}).every((one) => one === true))
    return true;
  return { members, others, items: items === true ? undefined : items };
}

function describeObjects(
  { fields, others, isStrict }: Forms,
  objects: readonly Members[],
  place: Place,
): Omit<Exclude<Known, true>, 'items'> {
  const isRecord = others.length > 0;
  const members = place.hasCode ? place.converted.map((name): [string, Known] => [name, true]) : [];
  for (const [name, schemas] of fields) {
    const values = objects.filter((object) => Object.hasOwn(object, name)).map((object) => object[name]);
    const known = describe(schemas, values, place);
    if (known !== true || isRecord || place.isInArray || values.length < objects.length)
      members.push([name, known]);
  }
  const listed = members.length === 0 ? undefined : Object.fromEntries(members);
  if (!isRecord) return { members: listed, others: isStrict || place.hasCode ? false : undefined };
  const rest = objects.flatMap(Object.entries).flatMap(([name, value]) => (fields.has(name) ? [] : [value]));
  return { members: listed, others: describe(others, rest, place) };
}

function findForms(schema: ZodSchema): Forms {
  const forms = FORMS.get(schema) ?? collectForms([schema]);
  FORMS.set(schema, forms);
  return forms;
}

function collectForms(schemas: readonly ZodSchema[]): Forms {
  const flags = { hasObject: false, isStrict: false, hasCode: false, isOpen: false };
  const forms: Forms = { fields: new Map(), others: [], items: [], ...flags };
  const add = ({ def = {} }: ZodSchema): void => {
    const { shape, catchall, valueType, element, items = [], rest, options = [] } = def;
    for (const [name, field] of Object.entries(shape ?? {}))
      forms.fields.set(name, [...(forms.fields.get(name) ?? []), field]);
    const others = valueType ?? catchall;
    if (others?.def?.type === 'never') forms.isStrict = true;
    else if (others !== undefined) forms.others.push(others);
    forms.items.push(...[element, ...items, rest].filter((one) => one !== undefined && one !== null));
    forms.hasObject ||= (shape ?? valueType) !== undefined;
    forms.isOpen ||= OPEN_TYPES.includes(def.type);
    // The first side of a pipe gets the stored value. Unless that drops members itself, the second one decides.
    const first = def.in?.def?.type;
    const isPassed = first === 'transform' || first === 'pipe' || OPEN_TYPES.includes(first);
    forms.hasCode ||= first === 'transform';
    const sides = [OPEN_TYPES.includes(first) ? undefined : def.in, isPassed ? def.out : undefined];
    for (const inner of [...options, ...sides, def.innerType, def.left, def.right, def.getter?.()])
      if (inner !== undefined) add(inner);
  };
  for (const schema of schemas) add(schema);
  return forms;
}
