/** Stored text that is shown to people must not act on their terminal or their shell. */
import { toHex } from './hex.ts';
import { utf8 } from './text.ts';

/** Control characters, line separators, the overrides of the writing direction, and lone surrogates. */
const CONTROL = /[\p{Cc}\p{Cs}\u2028-\u202e\u2066-\u2069]/u;
const CONTROLS = new RegExp(CONTROL, 'gu');
const SHELL_ESCAPED = new RegExp(String.raw`${CONTROL.source}|['\\!]`, 'gu');

/** Writes control characters other than tabs and line feeds as escapes of JSON, so JSON keeps its meaning. */
export function escapeControls(text: string): string {
  return text.replaceAll(CONTROLS, (control) =>
    control === '\t' || control === '\n'
      ? control
      : `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/**
 * A text as one field of a line. It becomes a JSON string if it has a control character or white space at an end, or if it begins with a
 * quote or like the notation for bytes, so different texts never look the same.
 */
export function formatField(text: string): string {
  return CONTROL.test(text) || /^(?:["\s]|base64(?:url)?:)|\s$/.test(text)
    ? escapeControls(JSON.stringify(text))
    : text;
}

/**
 * One word of Bash or Zsh, on one line. Use it after a `#` too, because an interactive Zsh has no comments.
 * Control characters need the quotes `$'…'` of POSIX.1-2024; older shells read those as harmless text.
 */
export function quoteForShell(word: string): string {
  // Zsh expands a word that begins with an equals sign.
  if (/^(?!=)[\w@%+=:,./-]+$/.test(word)) return word;
  if (!CONTROL.test(word)) return `'${word.replaceAll("'", String.raw`'\''`)}'`;
  const escape = (character: string): string =>
    character === '\n' ? String.raw`\n` : toHex(utf8(character)).replaceAll(/../g, String.raw`\x$&`);
  return `$'${word.replaceAll(SHELL_ESCAPED, escape)}'`;
}
