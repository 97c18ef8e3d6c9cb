import { isWithin } from '@holdfast/io';
import { Char } from '@holdfast/json';
import type { IndexCondition } from './definition.ts';
import type { IndexedDocument, IndexedPaths } from './indexed-document.ts';
import { OrderedWriter, Tag } from './ordered-writer.ts';

/** Compiles the condition of a partial index to a test of documents that `paths` has opened. */
export function compileRowFilter(
  where: IndexCondition | undefined,
  paths: IndexedPaths,
): (document: IndexedDocument) => boolean {
  if (where === undefined) return () => true;
  const numbers = paths.numberFields(where);
  const writer = new OrderedWriter();
  return (document) =>
    where.every(({ spans, collation = 'binary' }, i) => {
      const json = document.json(numbers[i]);
      const start = document.start(numbers[i]);
      writer.clear();
      // No bound is an array or an object, so their type decides.
      if (start === -1) writer.missing();
      else if (collation === 'time') writer.value(json, start, false, json.length, collation);
      else if (json[start] === Char.openArray) writer.byte(Tag.array);
      else if (json[start] === Char.openObject) writer.byte(Tag.object);
      else writer.value(json, start, false, json.length, collation);
      const value = writer.view();
      return spans.some((span) => isWithin(span, value));
    });
}
