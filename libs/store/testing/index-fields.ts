import { type IndexFields, parseIndexField } from '@holdfast/index';

/** Fields from their text, each after `+` or `-`. */
export function decodeFields(fields: readonly string[]): IndexFields {
  return fields.map((field) => ({
    ...parseIndexField(field.slice(1)),
    descending: field.startsWith('-'),
  }));
}
