import type { IndexDefinition, Value } from '../schema.ts';
import { fields } from './statement.ts';

/**
 * Whether two rows conflict in a unique index. An array has one value for each element, so they conflict when they share
 * a value in every field of the index. A missing field conflicts with nothing.
 */
export function conflict(index: IndexDefinition, x: Value, y: Value): boolean {
  return index.fields.every((field) => {
    const others: readonly unknown[] = [fields(y)[field] ?? []].flat();
    return [fields(x)[field] ?? []].flat().some((element) => others.includes(element));
  });
}
