import { quoteForShell } from '@holdfast/io';
import { InputError } from './input.ts';

/** The delimiters that are detected. */
const DELIMITERS = [',', ';', '\t', '|'];
/** Detection looks at so many characters. */
const SAMPLE_CHARS = 64 * 1024;

/** How a file of CSV is written. */
export interface CsvDialect {
  /** What advice calls an option, and its value. Default: as on the command line. */
  readonly nameOption?: ((option: AdvisedOption, value?: string) => string) | undefined;
  /** One character. Default: that of a first line such as `sep=;`, or else a comma, semicolon, tab or `|`, as in the header. */
  readonly delimiter?: string | undefined;
  /** The lines above the header, such as a title. */
  readonly skipLines?: number | undefined;
  /** Whether quotes enclose fields. Default: `csv`, unless a quote in a file with tabs, `|` or one column seems to enclose several rows. */
  readonly quotes?: 'csv' | 'text' | undefined;
  /** Spaces around fields are not a part of them. */
  readonly trim?: boolean | undefined;
  /** Removes the apostrophes that an export has put before formulas. */
  readonly unescapeFormulas?: boolean | undefined;
}

interface Layout {
  readonly delimiter: string;
  /** The skipped lines, and a line such as `sep=;`, by which programs tell Excel the delimiter. */
  readonly preamble: string;
}

/**
 * Finds the delimiter in the beginning of a file: the one that gives the most records as many fields as the header. The first line can
 * be a title, so one that it lacks wins if it divides more records evenly. The result does not depend on the sizes of the chunks.
 *
 * @param isWhole the file ends after `head`
 * @returns undefined if more text is needed
 * @throws InputError if two delimiters fit equally well
 */
export function detectLayout(head: string, isWhole: boolean, dialect: CsvDialect): Layout | undefined {
  const { delimiter: given, skipLines = 0, quotes } = dialect;
  if (given !== undefined && !/^[^"\r\n]$/u.test(given))
    throw new InputError('the delimiter must be one character other than a quote or a line break');
  const isEnough = isWhole || head.length >= SAMPLE_CHARS;
  const sample = head.slice(0, SAMPLE_CHARS);
  const end = String.raw`(?:\r\n|\r(?=[^\n])|\n)`;
  const found = new RegExp(`^(?:[^\r\n]*${end}){${skipLines}}(?:("?)sep=([^"\r\n])\\1${end})?`, 'i').exec(
    sample,
  );
  if (found === null && !isEnough) return undefined;
  if (found === null) throw new InputError(`the beginning of the file has no ${skipLines} lines to skip`);
  const [preamble, named] = [found[0], given ?? found.at(2)];
  const text = sample.slice(preamble.length);
  const unquoted = quotes === 'text' ? text : text.replaceAll(/"[^"]*"?/g, '_');
  const [header = '', ...records] = unquoted.split(/[\r\n]+/).filter((line) => line.trim() !== '');
  if (!isEnough && (records.length === 0 || named === undefined)) return undefined;
  if (named !== undefined) return { delimiter: named, preamble };
  // The last record of a sample can be cut off.
  if (head.length >= SAMPLE_CHARS) records.pop();
  const [best, second] = DELIMITERS.map((delimiter) => {
    const byFields = Map.groupBy(records, (line) => line.split(delimiter).length);
    const fields = header.split(delimiter).length;
    if (fields > 1) return { delimiter, score: byFields.get(fields)?.length ?? 0 };
    const most = Math.max(0, ...[...byFields].map(([count, lines]) => (count > 1 ? lines.length : 0)));
    return { delimiter, score: 2 * most > records.length ? most - 0.5 : -1 };
  }).sort((a, b) => b.score - a.score);
  if (best.score > second.score || !header.includes(best.delimiter))
    return { delimiter: best.delimiter, preamble };
  throw new InputError(
    `the delimiter could be ${JSON.stringify(best.delimiter)} or ${JSON.stringify(second.delimiter)}; choose it with ${nameOption(dialect, 'delimiter')}`,
  );
}

/** An option that an error can suggest, by its name on the command line. */
export type AdvisedOption = 'decimal' | 'delimiter' | 'null' | 'quotes' | 'skip-lines' | 'trim';

/** An option and its value, as the user of this import sets them. */
export function nameOption(dialect: CsvDialect, option: AdvisedOption, value?: string): string {
  return (
    dialect.nameOption?.(option, value) ??
    (value === undefined ? `--${option}` : `--${option} ${quoteForShell(value)}`)
  );
}
