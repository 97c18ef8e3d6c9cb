/** An invalid statement. The message has the position and the expected syntax. */
export class QueryError extends Error {
  override readonly name = 'QueryError';
  /** From 1. */
  readonly line: number;
  /** In characters, from 1. */
  readonly column: number;

  /** @param at position in the text, from 0; undefined = the rows, and no part of the text, have shown the problem */
  constructor(text: string, at: number | undefined, reason: string) {
    const before = text.slice(0, at).split('\n');
    const line = before.length;
    const column = Array.from(before.at(-1) ?? '').length + 1;
    super(at === undefined ? reason : `line ${line}, column ${column}: ${reason}`);
    this.line = line;
    this.column = column;
  }
}
