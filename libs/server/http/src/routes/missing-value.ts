/**
 * For `safeParse(…, { error: missingValue })`: a value that was not sent is missing, not of a wrong type. Undefined leaves
 * all other messages as they are.
 */
export function missingValue({ input }: { readonly input?: unknown }): string | undefined {
  return input === undefined ? 'is missing' : undefined;
}
