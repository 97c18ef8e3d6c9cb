import { CsvError, type Options, parse } from 'csv-parse';
import { InputError, validUtf8 } from './input.ts';

/** Longest record of CSV in an imported file, in bytes. A longer one stops the import. */
const CSV_RECORD_BYTES_MAX = 4 * 1024 * 1024;

interface ParseOptions extends Pick<Options, 'columns' | 'relax_column_count' | 'skip_empty_lines'> {
  readonly cast?: (text: string, isQuoted: boolean) => unknown;
}

/**
 * The records of CSV in UTF-8, each with its last line. Their type follows from the options. Any line can end with CRLF, LF or CR.
 *
 * @throws InputError
 */
export async function* parseCsv<T>(
  input: AsyncIterable<Uint8Array>,
  { cast = (text) => text, ...options }: ParseOptions,
): AsyncGenerator<{ readonly record: T; readonly line: number }> {
  // Inside of quotes, the parser counts CRLF as two lines.
  let surplusLines = 0;
  /** The lines up to the end of the last record or the header, without the empty ones between records. */
  let recordLines = options.columns === undefined ? 0 : 1;
  const records: { readonly record: T; readonly line: number }[] = [];
  const parser = parse({
    skip_empty_lines: true,
    ...options,
    bom: true,
    max_record_size: CSV_RECORD_BYTES_MAX,
    // By default, the first line end is the only one, and any other becomes a part of a field.
    record_delimiter: ['\r\n', '\n', '\r'],
    cast(text, { quoting }) {
      if (quoting) surplusLines += text.split('\r\n').length - 1;
      return cast(text, quoting);
    },
    on_record(record, { lines, empty_lines: emptyLines }) {
      recordLines = lines - surplusLines - emptyLines;
      records.push({ record: record as T, line: lines - surplusLines });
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
    if (error)
      throw new InputError(
        error.message.replace(/(?<= line )\d+/, (line) => String(Number(line) - surplusLines)),
      );
  };
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  for await (const chunk of validUtf8(input)) {
    const text = decoder.decode(chunk, { stream: true });
    check(await new Promise((resolve) => parser.write(text, resolve)));
    yield* records.splice(0);
  }
  parser.end();
  check(await ended);
  yield* records;
}
