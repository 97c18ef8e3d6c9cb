import { CsvError, type Options, parse } from 'csv-parse';
import { type CsvDialect, detectLayout } from './csv-dialect.ts';
import { InputError, prepend } from './input.ts';

/** Longest record of CSV in an imported file, in bytes. A longer one stops the import. */
const CSV_RECORD_BYTES_MAX = 4 * 1024 * 1024;

interface ParseOptions
  extends CsvDialect, Pick<Options, 'columns' | 'relax_column_count' | 'skip_empty_lines'> {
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
  options: ParseOptions,
): AsyncGenerator<CsvRecord<T>> {
  const texts = input[Symbol.asyncIterator]();
  try {
    for (let head = ''; ;) {
      const next = await texts.next();
      if (next.done !== true) head += next.value;
      const layout = detectLayout(head, next.done === true, options.delimiter);
      if (layout === undefined) continue;
      const { delimiter, preambleChars } = layout;
      return yield* parseText<T>(
        prepend(head.slice(preambleChars), { [Symbol.asyncIterator]: () => texts }),
        { ...options, delimiter },
        Math.sign(preambleChars),
      );
    }
  } finally {
    await texts.return?.();
  }
}

/** @param skippedLines the lines of the file before the text */
async function* parseText<T>(
  texts: AsyncIterable<string>,
  { cast = (text) => text, ...options }: ParseOptions & { readonly delimiter: string },
  skippedLines: number,
): AsyncGenerator<CsvRecord<T>> {
  // Inside of quotes, the parser counts CRLF as two lines.
  let surplusLines = -skippedLines;
  /** The lines up to the end of the last record or the header, without the empty ones between records. */
  let recordLines = skippedLines + (options.columns === undefined ? 0 : 1);
  const records: CsvRecord<T>[] = [];
  const parser = parse({
    skip_empty_lines: true,
    ...options,
    // The media type text/tab-separated-values has no quoting, so a field can have a single quote character.
    relax_quotes: options.delimiter === '\t',
    max_record_size: CSV_RECORD_BYTES_MAX,
    // By default, the first line end is the only one, and any other becomes a part of a field.
    record_delimiter: ['\r\n', '\n', '\r'],
    cast(text, { quoting }) {
      if (quoting) surplusLines += text.split('\r\n').length - 1;
      return cast(text, quoting);
    },
    on_record(record, { lines, empty_lines: emptyLines }) {
      recordLines = lines - surplusLines - emptyLines;
      records.push({ record: record as T, line: lines - surplusLines, delimiter: options.delimiter });
      return null;
    },
  });
  // In browsers, the parser has an old kind of stream, which takes only text and cannot be iterated.
  const ended = new Promise<Error | undefined>((resolve) =>
    parser.on('error', resolve).on('end', resolve).resume(),
  );
  const check = (error: Error | null | undefined): void => {
    if (error instanceof CsvError && error.code === 'CSV_MAX_RECORD_SIZE') {
      const line = recordLines + parser.info.empty_lines + 1;
      const limit = CSV_RECORD_BYTES_MAX.toLocaleString('en-US');
      throw new InputError(`line ${line}: the record has more than ${limit} bytes, or a quote is not closed`);
    }
    if (error instanceof CsvError && error.code === 'INVALID_OPENING_QUOTE')
      throw new InputError(
        `line ${parser.info.lines - surplusLines}: a field has a quote, but does not begin with one: put the field in quotes and double those inside it, or write "007" for a formula such as ="007"`,
      );
    if (error)
      throw new InputError(
        error.message.replace(/(?<= line )\d+/, (line) => String(Number(line) - surplusLines)),
      );
  };
  for await (const text of texts) {
    check(await new Promise((resolve) => parser.write(text, resolve)));
    yield* records.splice(0);
  }
  parser.end();
  check(await ended);
  yield* records;
}
