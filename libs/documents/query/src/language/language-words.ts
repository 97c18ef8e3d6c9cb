import { FUNCTION_NAMES, RESERVED } from './dialects.ts';

/** Keywords and aggregates that can also be the names of fields. */
const UNRESERVED =
  'ANALYZE AVG COUNT CREATE DROP ELSE END EXISTS GLOBAL INDEX INSERT INTERVAL INTO JOIN LEFT MAX MIN ON REMOVE RETURNING SUM THEN TIMESTAMPTZ UNIQUE VALUES WHEN';

/** The keywords and functions that an editor offers for completion, in upper case and sorted. */
export const LANGUAGE_WORDS: readonly string[] = [
  ...new Set([...RESERVED, ...UNRESERVED.split(' '), ...FUNCTION_NAMES]),
].toSorted();
