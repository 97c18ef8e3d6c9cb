import { appendFileSync, createReadStream, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CsvWriter, type Format, listMembers } from '@holdfast/import';
import { splitLines } from '@holdfast/io';
import { UsageError } from '../usage-error.ts';

/** In JSON text, only an escape can stand for half of a surrogate pair. */
const SURROGATE_ESCAPE = /\\ud[89a-f]/i;
/** Rows of CSV wait in memory up to this many characters, and beyond that in a temporary file. */
const WAITING_CHARS = 4 * 1024 * 1024;

/** Writes JSON objects as NDJSON, an array or CSV. Numbers keep their digits. */
export class DocumentWriter implements Disposable {
  readonly #format: Format;
  readonly #write: (text: string) => void;
  readonly #isRaw: boolean;
  #count = 0;
  /** The header of CSV has the members of all rows, so these are written at the end. */
  readonly #columns = new Set<string>();
  /** The columns have `_key` and `_value`, as those of `SELECT *` do. */
  #hasWholeRows = false;
  #rowsWithoutValue = 0;
  #waiting = '';
  #folder: string | undefined;

  /** @param isRaw see {@link CsvWriter} */
  constructor(format: Format, write: (text: string) => void, isRaw = false) {
    this.#isRaw = isRaw;
    this.#format = format;
    this.#write = write;
  }

  /** Columns that CSV has in this order, even if no row has them. Call it before {@link add}. */
  declare(columns: readonly string[]): void {
    this.#hasWholeRows = columns.includes('_key') && columns.includes('_value');
    if (this.#format === 'csv') for (const name of columns) this.#columns.add(name);
  }

  /** @param json a valid object @throws UsageError for a string that CSV cannot represent */
  add(json: string): void {
    // In JSON, a line break can only stand between two tokens.
    const line = json.replaceAll(/[\r\n]\s*/g, '');
    const isFirst = this.#count++ === 0;
    if (this.#hasWholeRows && !line.includes('"_value":') && line.includes('"_key":'))
      this.#rowsWithoutValue++;
    if (this.#format === 'ndjson') return this.#write(`${line}\n`);
    if (this.#format === 'json') return this.#write(`${isFirst ? '[' : ','}\n${line}`);
    for (const [name, value] of listMembers(line) ?? []) {
      if (!name.isWellFormed() || isIllFormedString(value)) {
        const place = `${JSON.stringify(name)} of row ${this.#count}`;
        throw new UsageError(`${place} has a lone surrogate, which CSV cannot represent: use NDJSON or JSON`);
      }
      this.#columns.add(name);
    }
    this.#waiting += `${line}\n`;
    if (this.#waiting.length < WAITING_CHARS) return;
    this.#folder ??= mkdtempSync(join(tmpdir(), 'holdfast-csv-'));
    appendFileSync(join(this.#folder, 'rows'), this.#waiting);
    this.#waiting = '';
  }

  /** Completes the output after the last row. @returns remarks for the user */
  async end(): Promise<readonly string[]> {
    if (this.#format === 'json') this.#write(this.#count === 0 ? '[]\n' : '\n]\n');
    const remarks =
      this.#rowsWithoutValue === 0
        ? []
        : [
            `The result omits the values that are not JSON (${this.#rowsWithoutValue}), so an import cannot restore their rows. holdfast export writes them.`,
          ];
    if (this.#columns.size === 0) return remarks;
    const columns = [...this.#columns];
    const csv = new CsvWriter(columns, this.#isRaw);
    this.#write(csv.formatHeader());
    const writeRow = (line: string): void => {
      const members = listMembers(line);
      this.#write(csv.formatValues(columns.map((name) => members?.get(name))));
    };
    if (this.#folder !== undefined)
      for await (const line of splitLines(createReadStream(join(this.#folder, 'rows'), 'utf8')))
        writeRow(line);
    for (const line of this.#waiting.split('\n').slice(0, -1)) writeRow(line);
    return [...remarks, ...csv.listRemarks(remarks.length > 0)];
  }

  [Symbol.dispose](): void {
    if (this.#folder !== undefined) rmSync(this.#folder, { recursive: true, force: true });
  }
}

function isIllFormedString(json: string): boolean {
  return json.startsWith('"') && SURROGATE_ESCAPE.test(json) && !(JSON.parse(json) as string).isWellFormed();
}
