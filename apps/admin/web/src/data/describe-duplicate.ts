import type { Index } from '@holdfast/transport/http-api';
import { keyspacePath } from '../api/action.ts';
import type { Problem } from '../api/request.ts';
import { readJson } from '../api/resource.ts';
import { splitMembers } from '../parts/json-text.ts';

/** The fields of a violated unique index with their values in a document: `email = "a@example.com"`. Undefined if it cannot be read. */
export async function describeDuplicate(
  { keyspace, index }: NonNullable<Problem['conflict']>,
  json: string,
): Promise<string | undefined> {
  const path = `${keyspacePath(keyspace)}/indexes/${encodeURIComponent(index)}?settings`;
  const found = await readJson<Index>(path).catch(() => undefined);
  if (found === undefined) return undefined;
  const values = found.fields.map(({ path: field }) => {
    let value: string | undefined = json;
    for (const name of field.split('.')) value = splitMembers(value ?? '')?.get(name);
    return value === undefined ? undefined : `${field} = ${value}`;
  });
  // Only the server can evaluate an expression.
  return values.includes(undefined)
    ? `${found.fields.map((field) => field.path).join(', ')} must be unique`
    : values.join(', ');
}
