import { CsvError, parse } from 'csv-parse';
import { Blocks } from './blocks.ts';
import type { Cell } from './column-types.ts';
import { type CsvDialect, detectLayout, nameOption } from './csv-dialect.ts';
import { unescapeFormula } from './csv-writer.ts';
import { InputError, prepend } from './input.ts';

/** Longest record of CSV in an imported file, in bytes. A longer one stops the import. */
const CSV_RECORD_BYTES_MAX = 4 * 1024 * 1024;
/** No text of this length exceeds that limit. */
const PLAIN_CHARS_MAX = CSV_RECORD_BYTES_MAX / 4;

export interface CsvRecord {
  /** An empty line has one. */
  readonly cells: readonly Cell[];
  /** Its last line. */
  readonly line: number;
  /** That of the file. */
  readonly delimiter: string;
}

/** The records of CSV. Any line can end with CRLF, LF or CR. @throws InputError */
export function parseCsv(input: AsyncIterable<string>, dialect: CsvDialect): Blocks<CsvRecord> {
  return new Blocks(parseChunks(input, dialect));
}

async function* parseChunks(
  input: AsyncIterable<string>,
  dialect: CsvDialect,
): AsyncGenerator<readonly CsvRecord[]> {
  const texts = input[Symbol.asyncIterator]();
  const rest = { [Symbol.asyncIterator]: () => texts };
  try {
    for (let head = ''; ;) {
      const next = await texts.next();
      if (next.done !== true) head += next.value;
      const layout = detectLayout(head, next.done === true, dialect);
      if (layout === undefined) continue;
      const { delimiter, preamble } = layout;
      const reader = new RecordReader({ ...dialect, delimiter }, countLineEnds(preamble));
      let text = head.slice(preamble.length);
      while (reader.isPlain(text)) {
        // A CR at the end can be half of a CRLF.
        const lines = text.split(text.includes('\r') ? /\r\n|\r(?!$)|\n/ : '\n');
        text = lines.pop() ?? '';
        yield reader.split(lines);
        const more = await texts.next();
        if (more.done === true) break;
        text += more.value;
      }
      return yield* reader.parse(prepend(text, rest));
    }
  } finally {
    await texts.return?.();
  }
}

/** Reads the records of one file in their order. */
class RecordReader {
  readonly #dialect: CsvDialect & { readonly delimiter: string };
  /** The last line of the last record. */
  #line: number;
  /** The fields of the header; 0 before it. */
  #width = 0;

  /** @param skippedLines the lines of the file before the records */
  constructor(dialect: CsvDialect & { readonly delimiter: string }, skippedLines: number) {
    this.#dialect = dialect;
    this.#line = skippedLines;
  }

  /** Whether each line of the text is a record, and each delimiter ends a field. Splitting such text takes a tenth of the time of parsing it. */
  isPlain(text: string): boolean {
    const { quotes, trim } = this.#dialect;
    return trim !== true && text.length <= PLAIN_CHARS_MAX && (quotes === 'text' || !text.includes('"'));
  }

  /** @param lines of a text that {@link isPlain} */
  split(lines: readonly string[]): readonly CsvRecord[] {
    return lines.map((line) => {
      const cells = line.split(this.#dialect.delimiter).map((text) => this.#toCell(text, false));
      return this.#toRecord(cells, this.#line + 1);
    });
  }

  /** @param texts the rest of the file, from the beginning of a record */
  async *parse(texts: AsyncIterable<string>): AsyncGenerator<readonly CsvRecord[]> {
    const { delimiter, quotes, trim = false } = this.#dialect;
    const advice = `Add ${nameOption(this.#dialect, 'quotes', 'text')} if quotes are ordinary characters in this file`;
    // Inside of quotes, the parser counts CRLF as two lines.
    let surplusLines = -this.#line;
    const records: CsvRecord[] = [];
    const parser = parse({
      relax_column_count: true,
      delimiter,
      trim,
      quote: quotes === 'text' ? false : '"',
      // The media type text/tab-separated-values has no quoting, so a field can have a single quote character.
      relax_quotes: delimiter === '\t',
      max_record_size: CSV_RECORD_BYTES_MAX,
      // By default, the first line end is the only one, and any other becomes a part of a field.
      record_delimiter: ['\r\n', '\n', '\r'],
      cast: (text, { quoting, lines }) => {
        if (quoting && /[\r\n]/.test(text)) {
          surplusLines += text.split('\r\n').length - 1;
          if (
            quotes === undefined &&
            (this.#width === 1 || ('\t|'.includes(delimiter) && text.includes(delimiter)))
          )
            throw new InputError(
              `line ${lines - surplusLines - countLineEnds(text)}: a field begins with a quote that encloses lines that could be records. ${advice}, or ${nameOption(this.#dialect, 'quotes', 'csv')} if that is one field`,
            );
        }
        return this.#toCell(text, quoting);
      },
      on_record: (cells: readonly unknown[], { lines }) => {
        records.push(this.#toRecord(cells as readonly Cell[], lines - surplusLines));
        return null;
      },
    });
    // In browsers, the parser has an old kind of stream, which takes only text and cannot be iterated.
    const ended = new Promise<Error | undefined>((resolve) =>
      parser.on('error', resolve).on('end', resolve).resume(),
    );
    const check = (error: Error | null | undefined): void => {
      if (!error) return;
      if (!(error instanceof CsvError)) throw error;
      const line = this.#line + 1;
      if (error.code === 'CSV_MAX_RECORD_SIZE') {
        const limit = CSV_RECORD_BYTES_MAX.toLocaleString('en-US');
        throw new InputError(
          `line ${line}: the record has more than ${limit} bytes, or a quote is not closed`,
        );
      }
      if (error.code === 'CSV_QUOTE_NOT_CLOSED')
        throw new InputError(`line ${line}: a quote is not closed. ${advice}`);
      if (error.code === 'INVALID_OPENING_QUOTE')
        throw new InputError(
          `line ${parser.info.lines - surplusLines}: a field has a quote, but does not begin with one. ${advice}, or ${nameOption(this.#dialect, 'trim')} if spaces precede it, or write "007" for a formula such as ="007"`,
        );
      const message = error.message.replace(/(?<= line )\d+/, (one) => String(Number(one) - surplusLines));
      throw new InputError(error.code.endsWith('_QUOTE') ? `${message}. ${advice}` : message);
    };
    for await (const text of texts) {
      check(await new Promise((resolve) => parser.write(text, resolve)));
      yield records.splice(0);
    }
    parser.end();
    check(await ended);
    yield records;
  }

  #toCell(text: string, isQuoted: boolean): Cell {
    return { text: this.#dialect.unescapeFormulas === true ? unescapeFormula(text) : text, isQuoted };
  }

  #toRecord(cells: readonly Cell[], line: number): CsvRecord {
    this.#line = line;
    if (this.#width === 0 && (cells.length > 1 || cells[0].text.trim() !== '')) this.#width = cells.length;
    return { cells, line, delimiter: this.#dialect.delimiter };
  }
}

function countLineEnds(text: string): number {
  return text.split(/\r\n?|\n/).length - 1;
}
