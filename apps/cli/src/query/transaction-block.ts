import { HoldfastError } from '@holdfast/client';

/** Comments, strings and quoted names, also unfinished ones. The group is a complete comment. */
export const QUOTED = /(--[^\r\n]*|\/\*[^]*?\*\/)|\/\*[^]*|'[^']*'?|"[^"]*"?/g;

/**
 * The statements between `BEGIN;` and `COMMIT;`, and none for a block that ends with `ROLLBACK;`. Undefined for any other text.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` if the block has no end
 */
export function splitTransaction(text: string): readonly string[] | undefined {
  const blank = text.replaceAll(QUOTED, ({ length }, comment?: string) =>
    (comment === undefined ? 'x' : ' ').repeat(length),
  );
  if (!/^\s*BEGIN\b/i.test(blank)) return undefined;
  const parts = [...blank.matchAll(/[^;\s][^;]*/g)];
  const [first, last] = [parts[0], parts[parts.length - 1]].map(([words]) => words.trim().toUpperCase());
  if (first !== 'BEGIN' || (last !== 'COMMIT' && last !== 'ROLLBACK'))
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: 'a transaction begins with "BEGIN;" and ends with "COMMIT;"',
    });
  if (last === 'ROLLBACK') return [];
  return parts.slice(1, -1).map(({ 0: { length }, index }) => text.slice(index, index + length));
}
