import { QueryError } from '@holdfast/query';

/** Undefined for an invalid statement, whose execution reports what is wrong with it. */
export function holds(test: (text: string) => boolean, text: string): boolean | undefined {
  try {
    return test(text);
  } catch (error) {
    if (error instanceof QueryError) return undefined;
    throw error;
  }
}
