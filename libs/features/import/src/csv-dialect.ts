import { InputError } from './input.ts';

/** The delimiters that are detected. */
const DELIMITERS = [',', ';', '\t', '|'];
/** Detection looks at so many characters. */
const SAMPLE_CHARS = 64 * 1024;

/** How a file of CSV is written. */
export interface CsvDialect {
  /** One character. Default: that of a first line such as `sep=;`, or else a comma, semicolon, tab or `|`, as in the header. */
  readonly delimiter?: string | undefined;
}

interface Layout {
  readonly delimiter: string;
  /** The length of a first line such as `sep=;`, by which programs tell Excel the delimiter. */
  readonly preambleChars: number;
}

/**
 * Finds the delimiter in the beginning of a file. If the header has several, the one wins that gives the most records as many fields
 * as the header. The result does not depend on the sizes of the chunks.
 *
 * @param isWhole the file ends after `text`
 * @returns undefined if more text is needed
 * @throws InputError if two delimiters fit equally well
 */
export function detectLayout(text: string, isWhole: boolean, given: string | undefined): Layout | undefined {
  if (given !== undefined && !/^[^"\r\n]$/u.test(given))
    throw new InputError('the delimiter must be one character other than a quote or a line break');
  const isEnough = isWhole || text.length >= SAMPLE_CHARS;
  const unquoted = text.slice(0, SAMPLE_CHARS).replaceAll(/"[^"]*"?/g, '_');
  const [header = '', ...records] = unquoted.split(/[\r\n]+/).filter((line) => line !== '');
  if (records.length === 0 && !isEnough) return undefined;
  const preamble = /^("?)sep=([^"\r\n])\1(?:\r\n?|\n)/i.exec(text);
  if (preamble !== null) return { delimiter: given ?? preamble[2], preambleChars: preamble[0].length };
  const candidates = given === undefined ? DELIMITERS.filter((one) => header.includes(one)) : [given];
  if (candidates.length <= 1) return { delimiter: candidates.at(0) ?? ',', preambleChars: 0 };
  if (!isEnough) return undefined;
  // The last record of a sample can be cut off.
  if (text.length >= SAMPLE_CHARS) records.pop();
  const [best, second] = candidates
    .map((delimiter) => {
      const fields = header.split(delimiter).length;
      return { delimiter, fitting: records.filter((line) => line.split(delimiter).length === fields).length };
    })
    .sort((a, b) => b.fitting - a.fitting);
  if (best.fitting > second.fitting) return { delimiter: best.delimiter, preambleChars: 0 };
  throw new InputError(
    `the delimiter could be ${JSON.stringify(best.delimiter)} or ${JSON.stringify(second.delimiter)}; choose it with --delimiter`,
  );
}
