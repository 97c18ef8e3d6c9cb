import { type StrictJson, StrictParser } from '@holdfast/json';
import { HoldfastError } from '@holdfast/wire';

const NO_MEMBERS: ReadonlySet<string> = new Set();
/** Most JSON values in the body of a request, not counting what is inside the values to store and the parameters of a query. */
const BODY_VALUES_MAX = 32_768;

/**
 * Parses the body of a request with {@link StrictParser}.
 *
 * @param rawMembers names of members whose values are returned as `RawJson`.
 * @throws HoldfastError HF_BAD_REQUEST, with the position but without the text; HF_BATCH_TOO_LARGE beyond
 * {@link BODY_VALUES_MAX}, because schemas validate every element of an array before they look at its length.
 */
export function parseStrictJson(bytes: Uint8Array, rawMembers = NO_MEMBERS): StrictJson {
  return runToEnd(strictJsonSteps(bytes, rawMembers));
}

/** Runs all steps of some work without interruption, and returns its result. */
export function runToEnd<T>(steps: Iterator<undefined, T, undefined>): T {
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}

/** {@link parseStrictJson} in steps, so that a large document does not delay other requests. */
export function* strictJsonSteps(
  bytes: Uint8Array,
  rawMembers = NO_MEMBERS,
  valuesMax = BODY_VALUES_MAX,
): Generator<undefined, StrictJson, undefined> {
  try {
    return yield* new StrictParser(bytes, rawMembers, valuesMax).document();
  } catch (error) {
    if (error instanceof SyntaxError) throw new HoldfastError('HF_BAD_REQUEST', { detail: error.message });
    if (!(error instanceof RangeError)) throw error;
    const detail = `the body has more than ${valuesMax} JSON values`;
    throw new HoldfastError('HF_BATCH_TOO_LARGE', { detail });
  }
}
