import { formatField } from '@holdfast/io';

const GAP = '  ';

/** Formats rows as plain columns without colours and lines, for people and for `awk`. */
export function columns(heads: readonly string[], rows: readonly (readonly (string | number)[])[]): string {
  return aligned([
    heads.map((head) => head.toUpperCase().replaceAll(' ', '-')),
    ...rows.map((row) => row.map(cell)),
  ]);
}

/** All lines must have the same number of texts. */
export function aligned(lines: readonly (readonly string[])[]): string {
  const widths = lines[0].map((_, column) =>
    lines.reduce((most, line) => Math.max(most, line[column].length), 0),
  );
  return lines
    .map((line) =>
      line
        .map((text, column) => text.padEnd(widths[column]))
        .join(GAP)
        .trimEnd(),
    )
    .join('\n');
}

/** An empty cell would shift the columns after it. */
function cell(value: string | number): string {
  return value === '' ? '-' : formatField(String(value));
}
