import { CsvWriter } from '@holdfast/import';
import { toGrid } from './result-grid.ts';

/** The file, and what the user should know about it. @param texts a JSON object for each row @throws Error for text that UTF-8 cannot represent */
export function toCsv(
  texts: readonly string[],
  names: readonly string[] = [],
): {
  readonly text: string;
  readonly remarks: readonly string[];
} {
  const [plain, spread] = [toGrid(texts, names, false), toGrid(texts, names)];
  // An import would keep the prefix that tells a field from the columns `_key` and `_value`.
  const { columns, rows } = spread.columns.some((name) => name.startsWith('_value.')) ? plain : spread;
  const csv = new CsvWriter(columns);
  const text = csv.formatHeader() + rows.map((row) => csv.formatValues(row)).join('');
  if (!text.isWellFormed())
    throw new Error('A text has a lone surrogate, which CSV cannot represent. Export JSON.');
  const remarks = listOmissions(texts, names);
  return { text, remarks: [...remarks, ...csv.listRemarks(remarks.length > 0)] };
}

/** What an export of `SELECT *` lacks, in any format. @param names columns that the statement has, even if no row does */
export function listOmissions(texts: readonly string[], names: readonly string[]): readonly string[] {
  const { columns, rows } = toGrid(texts, names, false);
  if (columns.join() !== '_key,_value') return [];
  const omitted = rows.filter(([, value]) => value === undefined).length;
  return omitted === 0
    ? []
    : [
        `The result omits the values that are not JSON (${omitted}), so an import cannot restore their rows. holdfast export writes them.`,
      ];
}
