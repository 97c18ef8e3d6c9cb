import { CsvWriter } from '@holdfast/import';
import { toGrid } from './result-grid.ts';

/** The file, and what the user should know about it. @param texts a JSON object for each row @throws Error for text that UTF-8 cannot represent */
export function toCsv(texts: readonly string[]): {
  readonly text: string;
  readonly remarks: readonly string[];
} {
  const spread = toGrid(texts);
  // An import would keep the prefix that tells a field from the columns `_key` and `_value`.
  const { columns, rows } = spread.columns.some((name) => name.startsWith('_value.'))
    ? toGrid(texts, false)
    : spread;
  const csv = new CsvWriter(columns);
  const text = csv.formatHeader() + rows.map((row) => csv.formatValues(row)).join('');
  if (!text.isWellFormed())
    throw new Error('A text has a lone surrogate, which CSV cannot represent. Export JSON.');
  return { text, remarks: csv.listRemarks() };
}
