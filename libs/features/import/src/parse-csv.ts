import { CsvError, type Options, parse } from 'csv-parse';
import { type CsvDialect, detectLayout } from './csv-dialect.ts';
import { unescapeFormula } from './csv-writer.ts';
import { InputError, prepend } from './input.ts';

/** Longest record of CSV in an imported file, in bytes. A longer one stops the import. */
const CSV_RECORD_BYTES_MAX = 4 * 1024 * 1024;
const QUOTES_ADVICE = 'Add --quotes text if quotes are ordinary characters in this file';

interface ParseOptions extends Pick<Options, 'columns' | 'relax_column_count' | 'skip_empty_lines'> {
  readonly cast?: (text: string, isQuoted: boolean) => unknown;
}

export interface CsvRecord<T> {
  readonly record: T;
  /** Its last line. */
  readonly line: number;
  /** That of the file. */
  readonly delimiter: string;
}

/**
 * The records of CSV. Their type follows from the options. Any line can end with CRLF, LF or CR.
 *
 * @throws InputError
 */
export async function* parseCsv<T>(
  input: AsyncIterable<string>,
  dialect: CsvDialect,
  options: ParseOptions,
): AsyncGenerator<CsvRecord<T>> {
  const texts = input[Symbol.asyncIterator]();
  try {
    for (let head = ''; ;) {
      const next = await texts.next();
      if (next.done !== true) head += next.value;
      const layout = detectLayout(head, next.done === true, dialect);
      if (layout === undefined) continue;
      const { delimiter, preamble } = layout;
      return yield* parseText<T>(
        prepend(head.slice(preamble.length), { [Symbol.asyncIterator]: () => texts }),
        { ...dialect, delimiter },
        options,
        countLineEnds(preamble),
      );
    }
  } finally {
    await texts.return?.();
  }
}

/** @param skippedLines the lines of the file before the text */
async function* parseText<T>(
  texts: AsyncIterable<string>,
  { delimiter, quotes, trim = false, unescapeFormulas }: CsvDialect & { readonly delimiter: string },
  { cast = (text) => text, ...options }: ParseOptions,
  skippedLines: number,
): AsyncGenerator<CsvRecord<T>> {
  // Inside of quotes, the parser counts CRLF as two lines.
  let surplusLines = -skippedLines;
  /** The lines up to the end of the last record or the header, without the empty ones between records. */
  let recordLines = skippedLines + (options.columns === undefined ? 0 : 1);
  const records: CsvRecord<T>[] = [];
  let [isHeader, width] = [options.columns === undefined, 0];
  const parser = parse({
    skip_empty_lines: true,
    ...options,
    delimiter,
    trim,
    quote: quotes === 'text' ? false : '"',
    // The media type text/tab-separated-values has no quoting, so a field can have a single quote character.
    relax_quotes: delimiter === '\t',
    max_record_size: CSV_RECORD_BYTES_MAX,
    // By default, the first line end is the only one, and any other becomes a part of a field.
    record_delimiter: ['\r\n', '\n', '\r'],
    cast(text, { quoting, lines, index }) {
      if (isHeader) width = text.trim() === '' && index === 0 ? 0 : index + 1;
      if (quoting && /[\r\n]/.test(text)) {
        surplusLines += text.split('\r\n').length - 1;
        if (
          quotes === undefined &&
          ((!isHeader && width === 1) || ('\t|'.includes(delimiter) && text.includes(delimiter)))
        )
          throw new InputError(
            `line ${lines - surplusLines - countLineEnds(text)}: a field begins with a quote that encloses lines that could be records. ${QUOTES_ADVICE}, or --quotes csv if that is one field`,
          );
      }
      return cast(unescapeFormulas === true ? unescapeFormula(text) : text, quoting);
    },
    on_record(record, { lines, empty_lines: emptyLines }) {
      isHeader &&= width === 0;
      recordLines = lines - surplusLines - emptyLines;
      records.push({ record: record as T, line: lines - surplusLines, delimiter });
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
    const line = recordLines + parser.info.empty_lines + 1;
    if (error.code === 'CSV_MAX_RECORD_SIZE') {
      const limit = CSV_RECORD_BYTES_MAX.toLocaleString('en-US');
      throw new InputError(`line ${line}: the record has more than ${limit} bytes, or a quote is not closed`);
    }
    if (error.code === 'CSV_QUOTE_NOT_CLOSED')
      throw new InputError(`line ${line}: a quote is not closed. ${QUOTES_ADVICE}`);
    if (error.code === 'INVALID_OPENING_QUOTE')
      throw new InputError(
        `line ${parser.info.lines - surplusLines}: a field has a quote, but does not begin with one. ${QUOTES_ADVICE}, or --trim if spaces precede it, or write "007" for a formula such as ="007"`,
      );
    const message = error.message.replace(/(?<= line )\d+/, (one) => String(Number(one) - surplusLines));
    throw new InputError(error.code.endsWith('_QUOTE') ? `${message}. ${QUOTES_ADVICE}` : message);
  };
  for await (const text of texts) {
    check(await new Promise((resolve) => parser.write(text, resolve)));
    yield* records.splice(0);
  }
  parser.end();
  check(await ended);
  yield* records;
}

function countLineEnds(text: string): number {
  return text.split(/\r\n?|\n/).length - 1;
}
