import { LANGUAGE_WORDS } from '@holdfast/client';

/** The places where only a keyspace can follow. */
const BEFORE_KEYSPACE = /(?:\b(?:FROM|INTO|JOIN|UPDATE)|\bINDEX\s[^]*\bON)\s+$/i;

/**
 * Completes the last word of a statement, in the form that `readline` wants.
 *
 * @param typed the statement up to the cursor
 * @returns the texts that can replace the word, and the word
 */
export function complete(typed: string, keyspaces: readonly string[]): [string[], string] {
  const name = /"?[\w.-]*$/.exec(typed)?.[0] ?? '';
  if (BEFORE_KEYSPACE.test(typed.slice(0, typed.length - name.length))) {
    const start = name.replace('"', '');
    const found = keyspaces.filter((keyspace) => keyspace.startsWith(start));
    const quote = name !== start || !found.every(isPlainName) ? '"' : '';
    return [found.map((keyspace) => quote + keyspace + quote), name];
  }
  const word = /(?<![\w."$])\w+$/.exec(typed)?.[0] ?? '';
  if (word === '') return [[], word];
  const found = LANGUAGE_WORDS.filter((known) => known.startsWith(word.toUpperCase()));
  return [word === word.toLowerCase() ? found.map((known) => known.toLowerCase()) : found, word];
}

function isPlainName(name: string): boolean {
  return /^[a-z_]\w*$/i.test(name) && !LANGUAGE_WORDS.includes(name.toUpperCase());
}
