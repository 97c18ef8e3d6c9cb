import { badRequest } from '@holdfast/wire';
import { arrayOf, check, string } from '../arguments/rules.ts';

/** A statement with its parameters, created by {@link sql}. */
export interface Statement {
  readonly text: string;
  readonly parameters: readonly unknown[];
}

const strings = arrayOf(string);

/** The text around the parameters of each statement that {@link sql} has created. */
const templates = new WeakMap<object, readonly string[]>();

/** A backslash that JavaScript would drop silently: that of the LIKE escapes `\_` and `\%`. */
const LOST_BACKSLASH = /(?<!\\)(?:\\\\)*\\[_%]/;
/** Complete strings, quoted names and comments. */
const QUOTED = /'[^']*'|"[^"]*"|--[^\r\n]*[\r\n]|\/\*[^]*?\*\//g;

/**
 * A statement as a template. Inserted values become parameters, never part of the text. An inserted statement of this function
 * becomes a part of the new one, with its parameters.
 *
 * ```ts
 * const filter = sql`city = ${city}`;
 * db.query(sql`SELECT _key FROM users WHERE ${filter} AND age >= ${age}`)
 * ```
 *
 * @throws HoldfastError `HF_BAD_REQUEST` for a value inside quotes or a comment, for a numbered parameter such as `$1`, and for `\_`
 * and `\%`, which need a second backslash in a template
 */
export function sql(parts: TemplateStringsArray, ...values: readonly unknown[]): Statement {
  check('sql is a template tag: its first argument', parts, strings);
  if (parts.length !== values.length + 1) throw badRequest('sql is a template tag: write sql`…`');
  checkTemplate(parts);
  const texts = [parts[0]];
  const parameters: unknown[] = [];
  for (const [i, value] of values.entries()) {
    const inner = templates.get(value as object);
    const [first = '', ...others] = inner ?? ['', ''];
    // White space keeps the texts from forming other tokens together, and a line break ends a comment of the inner one.
    const before = inner === undefined ? '' : ' ';
    const after = inner?.at(-1)?.includes('--') === true ? '\n' : before;
    texts[texts.length - 1] += before + first;
    texts.push(...others);
    texts[texts.length - 1] += after + parts[i + 1];
    parameters.push(...(inner === undefined ? [value] : (value as Statement).parameters));
  }
  // The space keeps a digit after the value from becoming a part of the parameter's number.
  const text = texts.reduce((before, part, i) => `${before}$${i}${/^\d/.test(part) ? ' ' : ''}${part}`);
  const statement = { text, parameters };
  templates.set(statement, texts);
  return statement;
}

function checkTemplate(parts: TemplateStringsArray): void {
  const { raw } = parts as { readonly raw?: unknown };
  if (Array.isArray(raw) && raw.some((part) => LOST_BACKSLASH.test(String(part))))
    throw badRequest('JavaScript removes the backslash of \\_ and \\% in a template: write it twice');
  for (const [i, part] of parts.entries()) {
    const code = (i === parts.length - 1 ? `${part}\n` : part).replaceAll(QUOTED, ' ');
    if (/['"]|--|\/\*/.test(code))
      throw badRequest('a template has a value inside quotes or a comment, or one of these has no end');
    if (/\$\d/.test(code)) throw badRequest('a template has no numbered parameters: insert the value itself');
  }
}

/**
 * Statements are combined only by insertion into a template. Anywhere in a parameter, they would be sent as data.
 *
 * @param json the JSON text of the value
 */
export function containsStatement(value: unknown, json: string): boolean {
  if (!json.includes('"parameters":[')) return false;
  let isFound = false;
  JSON.stringify(value, (_, part: unknown) => {
    isFound ||= templates.has(part as object);
    return typeof part === 'bigint' ? undefined : part;
  });
  return isFound;
}
