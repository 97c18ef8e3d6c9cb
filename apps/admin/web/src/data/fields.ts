/** The fields of a keyspace's documents, which are the columns of the data view. */
import { splitElements, splitMembers } from '../parts/json-text.ts';

/** With more fields, such as in documents that are maps, the others are shown only in the column `value`. */
const FIELDS_SHOWN = 100;
/** The subschemas that are visited for one value. */
const SUBSCHEMAS = 200;

export type FieldType = 'string' | 'number' | 'boolean' | 'json';

export interface Field {
  readonly name: string;
  /** Undefined if it has several types, or has only been null. */
  readonly type: FieldType | undefined;
  readonly isRequired?: boolean;
  /** The JSON texts of an `enum`. */
  readonly choices?: readonly string[];
}

type Members = ReadonlyMap<string, string>;

/** Arrays and objects are `json`. Undefined for null. */
export function findType(json: string): FieldType | undefined {
  if (json === 'null') return undefined;
  if (json.startsWith('"')) return 'string';
  return /^[[{]/.test(json) ? 'json' : /^[tf]/.test(json) ? 'boolean' : 'number';
}

function toCommonType(types: readonly (FieldType | undefined)[]): FieldType | undefined {
  const known = new Set(types.filter((type) => type !== undefined));
  return known.size === 1 ? [...known][0] : undefined;
}

const TYPES: Readonly<Record<string, FieldType>> = {
  '"string"': 'string',
  '"number"': 'number',
  '"integer"': 'number',
  '"boolean"': 'boolean',
  '"array"': 'json',
  '"object"': 'json',
};

/** The members that a JSON Schema declares for a document, in its order. */
export function listDeclaredFields(schema: string): readonly Field[] {
  const root = splitMembers(schema) ?? new Map<string, string>();
  const definitions = new Map<string, string>(
    ['$defs', 'definitions'].flatMap((group) =>
      Array.from(
        splitMembers(root.get(group) ?? '') ?? [],
        ([name, text]) => [`#/${group}/${name}`, text] as const,
      ),
    ),
  );
  /** A schema, and those to which it refers or which it combines. */
  const expand = (texts: readonly string[], keywords: readonly string[]): readonly Members[] => {
    const found: Members[] = [];
    const waiting = new Set(texts);
    for (const text of waiting) {
      const members = splitMembers(text);
      if (members === undefined || found.length === SUBSCHEMAS) continue;
      found.push(members);
      const inner = [
        definitions.get(JSON.parse(members.get('$ref') ?? '""') as string) ?? '',
        ...keywords.flatMap((keyword) => splitElements(members.get(keyword) ?? '')),
      ];
      for (const one of inner) waiting.add(one);
    }
    return found;
  };
  const combining = ['allOf', 'anyOf', 'oneOf'];
  const required = new Set(
    expand([schema], ['allOf']).flatMap((one) => JSON.parse(one.get('required') ?? '[]') as string[]),
  );
  const properties = new Map<string, string[]>();
  for (const one of expand([schema], combining)) {
    for (const [name, text] of splitMembers(one.get('properties') ?? '') ?? [])
      properties.set(name, [...(properties.get(name) ?? []), text]);
  }
  for (const name of required) if (!properties.has(name)) properties.set(name, []);
  return [...properties].slice(0, FIELDS_SHOWN).map(([name, texts]) => {
    const all = expand(texts, combining);
    const choices = all.flatMap((one) => one.get('const') ?? splitElements(one.get('enum') ?? ''));
    const named = all.flatMap((one) => [one.get('type') ?? '', ...splitElements(one.get('type') ?? '')]);
    const type = toCommonType([...named.map((text) => TYPES[text]), ...choices.map(findType)]);
    return { name, type, isRequired: required.has(name), choices };
  });
}

/** The known fields in their order, and then the others of the documents. Types that are not known come from these. */
export function addSampledFields(known: readonly Field[], documents: readonly Members[]): readonly Field[] {
  const fields = new Map(known.map((field) => [field.name, field]));
  for (const document of documents) {
    for (const name of document.keys())
      if (!fields.has(name) && fields.size < FIELDS_SHOWN) fields.set(name, { name, type: undefined });
  }
  return Array.from(fields.values(), (field) => ({
    ...field,
    type: field.type ?? toCommonType(documents.map((one) => findType(one.get(field.name) ?? 'null'))),
  }));
}

/** The member of the document in which a JSON pointer begins, and the rest of the pointer. */
export function splitPointer(pointer: string): { readonly name: string; readonly rest: string } | undefined {
  const found = /^\/([^/]*)(.*)$/s.exec(pointer);
  return found === null
    ? undefined
    : { name: found[1].replaceAll('~1', '/').replaceAll('~0', '~'), rest: found[2] };
}
